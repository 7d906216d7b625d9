/**
 * What is drawn over time, against a running demo: votes and witness have lanes, flags and gaps open to their reasons with pointer and
 * keyboard, and two courses of a simulation stand on one axis.
 */
import { check, eventually, objections } from './browser.mjs';

/** Its words are drawn only where there is room for them, but always told to those who cannot see them. */
const flagOf = (page, text) => page.locator(`[data-testid="flag"][aria-label^="${text}"]`);

export const lanes = ({ page, steps, at, settleMs, press, shot }) => ({
  /** After a node was killed: `killed` had it. */
  async reasons(killed, group) {
    await steps.step('votes and witness have lanes beside nodes and groups', async () => {
      await eventually(
        'the votes are kept',
        async () => (await at('votes-row').getAttribute('data-look')) === 'kept',
        settleMs,
      );
      await eventually(
        'the witness has an owner that runs',
        async () => ![null, '', killed].includes(await at('witness-row').getAttribute('data-host')),
        settleMs,
      );
      const bars = await at('votes-row')
        .locator('.bar-l')
        .evaluateAll((all) => all.map((one) => one.title));
      check(
        bars.some((title) => title.includes('3 of 3 held, 2 needed')),
        `the votes say ${JSON.stringify(bars)}`,
      );
      check(
        bars.some((title) => title.includes('none to spare')),
        `nothing is said of the loss: ${JSON.stringify(bars)}`,
      );
    });

    await steps.step('a flag opens to what happened and why, by click and by keyboard', async () => {
      const flag = flagOf(page, `${killed} died`).last();
      await flag.click();
      const told = await at('reasons').innerText();
      check(/was removed/.test(told) && /no heartbeat/.test(told), `the reasons are "${told.slice(0, 200)}"`);
      await shot('reasons');
      const found = await objections(page);
      check(found.length === 0, found.slice(0, 3).join(' | '));
      await page.keyboard.press('Escape');
      await eventually('Escape closes it', async () => !(await at('reasons').isVisible()), settleMs);
      await flag.focus();
      await page.keyboard.press('Enter');
      await eventually('Enter opens it', () => at('reasons').isVisible(), settleMs);
      await page.keyboard.press('Escape');
      check(await flag.evaluate((one) => one === document.activeElement), 'the focus is lost');
    });

    await steps.step('an outage says why it was, and only of its group', async () => {
      await at(`group-${group}`).getByTestId('gap').last().click();
      const told = await at('reasons').innerText();
      check(new RegExp(`move of group '${group}'`).test(told), `the reasons are "${told.slice(0, 200)}"`);
      await page.keyboard.press('Escape');
    });
  },

  /** In a simulation in which `first` has died. */
  async forks(first, second) {
    await steps.step('another course leaves the old one as a button, on the same axis', async () => {
      await flagOf(page, `${first} died`).first().click();
      await at('reasons-look').click();
      await press(`kill-${second}`);
      await eventually('the old course is a button', async () => (await at('course').count()) === 1, settleMs);
      check((await at('course').getAttribute('aria-pressed')) === 'true', 'the two are not compared');
      check((await page.locator('.lane.other').count()) > 0, 'the old course has no lanes');
      await shot('courses');
      const found = await objections(page);
      check(found.length === 0, found.slice(0, 3).join(' | '));
      await at('course').click();
      await eventually('it can be hidden', async () => (await page.locator('.lane.other').count()) === 0, settleMs);
      await at('course').click();
      await at('course-take').click();
      await eventually(
        `one goes on with the old course, in which ${second} lives`,
        async () =>
          (await at(`node-${second}`).getAttribute('data-process')) === 'running' &&
          new RegExp(`${second} dies`).test(await at('course').innerText()),
        settleMs,
      );
    });
  },
});
