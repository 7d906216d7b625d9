/**
 * Models a first-time visitor who reads the page from the top, clicks a what-if question and reads
 * the answer, at human speed. More words or clicks make the measured time longer.
 */
import { eventually } from './browser.mjs';

/** An adult's reading speed (238 words a minute). */
const WORDS_PER_SECOND = 238 / 60;
/** Time to decide, and time to point at a button and press it. */
const [DECIDE_MS, POINT_MS] = [1000, 1100];

/** `startedAt`: when navigation to the page started. */
export async function runFirstVisit({ page, steps, byTestId, startedAt }) {
  await steps.step('a newcomer gets an answer to the first question', async () => {
    const read = async (...locators) => {
      const texts = await Promise.all(locators.map((locator) => locator.innerText()));
      const words = texts.join(' ').split(/\s+/).filter(Boolean).length;
      await page.waitForTimeout((words / WORDS_PER_SECOND) * 1000);
    };
    const choose = async (control) => {
      await page.waitForTimeout(DECIDE_MS);
      await control.hover();
      await page.waitForTimeout(POINT_MS);
      await control.click();
    };
    const menu = byTestId('what-if');
    const question = page.locator('[data-testid^="what-if-cluster lab kill"]').first();
    await menu.waitFor();
    // From the top to the first question.
    await read(byTestId('headline'), byTestId('subline'), byTestId('main-action'), menu);
    await choose(menu);
    await read(question);
    await choose(question);
    await eventually(
      'the forecast answers the what-if',
      async () => /^If .+ dies, .+/.exec(await byTestId('forecast-answer').innerText())?.[0],
    );
    await read(byTestId('forecast-answer'));
    console.log(`measured answer-s ${(Date.now() - startedAt) / 1000}`);
  });
  await steps.step('one click leads back to the live cluster', () => byTestId('sim-leave').click());
}
