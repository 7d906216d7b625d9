/**
 * Who gets in, in a real browser: the owner with a link and without typing anything, and no page from elsewhere, not even one
 * of another user of this computer, to whom the browser shows the cookie.
 */
import { createServer } from 'node:http';
import { check, eventually } from './browser.mjs';

/** Requests of a page from elsewhere must have gone out by then, in milliseconds. */
const SENT_MS = 10_000;

export async function doors({ browser, page, url, steps }) {
  const { origin, searchParams } = new URL(url);
  // The mock server lets everybody in.
  if (!searchParams.has('token')) return;

  await steps.step('the link leaves nothing in the address', async () => {
    await eventually('the page is there', () => page.locator('[data-testid="connection"]').count(), SENT_MS);
    check(page.url() === `${origin}/`, `the address is ${page.url()}`);
  });

  await steps.step('another browser is told in a sentence what to do', async () => {
    const other = await browser.newContext();
    for (const address of [`${origin}/`, url]) {
      const first = await other.newPage();
      const answer = await first.goto(address);
      check(answer.status() === 401, `${address}: status ${answer.status()}`);
      check((await first.locator('body').innerText()).includes('cluster dashboard'), await first.content());
    }
    await other.close();
  });

  await steps.step('a page of another port changes nothing, although it gets the cookie', async () => {
    const cookies = [];
    const stranger = createServer((request, response) => {
      cookies.push(request.headers.cookie ?? '');
      response.setHeader('content-type', 'text/html').end('<!doctype html><title>Prizes</title>');
    });
    await new Promise((resolve) => stranger.listen(0, '127.0.0.1', resolve));
    const group = `${origin}/api/v1/groups/Web`;
    const state = () =>
      page.evaluate(() =>
        fetch('/api/v1/groups/Web')
          .then((answer) => answer.json())
          .then((told) => told.State),
      );
    const before = await state();
    try {
      const lure = await page.context().newPage();
      await lure.goto(`http://127.0.0.1:${stranger.address().port}/`);
      const sent = lure.waitForResponse((answer) => answer.url() === `${group}/offline`, { timeout: SENT_MS });
      await lure.evaluate(
        (to) => fetch(to, { method: 'POST', mode: 'no-cors', credentials: 'include' }).catch(() => null),
        `${group}/offline`,
      );
      check((await sent).status() === 403, `status ${(await sent).status()}`);
      await lure.close();
    } finally {
      stranger.close();
    }
    const cookie = cookies.find((one) => one.includes('wolfden-'));
    check(cookie !== undefined, 'the browser showed no cookie to the other port: then the key of the page is needless');
    const stolen = await fetch(`${group}/offline`, { method: 'POST', headers: { cookie } });
    check(stolen.status === 403, `the cookie alone was enough: status ${stolen.status}`);
    check((await state()) === before, `the group was ${before} and is ${await state()}`);
  });
}
