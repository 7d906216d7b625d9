/**
 * Somebody who has never seen the page: opens it in a clean browser, reads what stands there from the top, finds a question, asks it and
 * reads the answer. All at a person's pace, so a page that needs more words or more clicks needs more time.
 */
import { eventually } from './browser.mjs';

/** Words that an adult reads in a second (238 a minute). */
const WORDS = 238 / 60;
/** To make up one's mind, and to bring the pointer to a button and press it, ms. */
const [DECIDE_MS, POINT_MS] = [1000, 1100];

/** `began`: when the browser was sent to the page. */
export async function newcomer({ page, steps, at, began, settleMs }) {
  await steps.step('a newcomer gets an answer to the first question', async () => {
    const read = async (...places) => {
      const texts = await Promise.all(places.map((place) => place.innerText()));
      const words = texts.join(' ').split(/\s+/).filter(Boolean).length;
      await page.waitForTimeout((words / WORDS) * 1000);
    };
    const question = page.locator('[data-testid^="what-if-"]').first();
    await question.waitFor({ timeout: settleMs });
    // From the top to the first question.
    await read(at('headline'), at('subline'), question);
    await page.waitForTimeout(DECIDE_MS);
    await question.hover();
    await page.waitForTimeout(POINT_MS);
    await question.click();
    await eventually(
      'the answer is there',
      async () => /^If .+ dies, .+/.exec(await at('headline').innerText())?.[0],
      settleMs,
    );
    await read(at('headline'));
    console.log(`measured answer-s ${(Date.now() - began) / 1000}`);
  });
  await steps.step('one click leads back to the live cluster', () => at('sim-leave').click());
}
