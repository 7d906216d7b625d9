/**
 * Access control in a real browser: the link signs the owner in, and pages from other origins are
 * refused, even those on another local port, which receive the cookie.
 */
import { createServer } from 'node:http';
import { check, eventually } from './browser.mjs';

export async function checkAccessControl({ browser, page, url, steps }) {
  const { origin } = new URL(url);

  await steps.step('the token is removed from the URL', async () => {
    await eventually('the page has loaded', () =>
      page.locator('[data-testid="connection"]').count(),
    );
    check([`${origin}/`, `${origin}/#/`].includes(page.url()), `the address is ${page.url()}`);
  });

  await steps.step('another browser gets a 401 with instructions', async () => {
    const other = await browser.newContext();
    for (const address of [`${origin}/`, url]) {
      const otherPage = await other.newPage();
      const response = await otherPage.goto(address);
      check(response.status() === 401, `${address}: status ${response.status()}`);
      check(
        (await otherPage.locator('body').innerText()).includes('cluster dashboard'),
        await otherPage.content(),
      );
    }
    await other.close();
  });

  await steps.step(
    'a page on another port cannot make changes, although it receives the cookie',
    async () => {
      const cookies = [];
      const attackerServer = createServer((request, response) => {
        cookies.push(request.headers.cookie ?? '');
        response.setHeader('content-type', 'text/html').end('<!doctype html><title>Prizes</title>');
      });
      await new Promise((resolve) => attackerServer.listen(0, '127.0.0.1', resolve));
      const groupUrl = `${origin}/api/v1/groups/Web`;
      const groupState = () =>
        page.evaluate(() =>
          fetch('/api/v1/groups/Web')
            .then((response) => response.json())
            .then((body) => body.State),
        );
      const before = await groupState();
      try {
        const attackerPage = await page.context().newPage();
        await attackerPage.goto(`http://127.0.0.1:${attackerServer.address().port}/`);
        const sent = attackerPage.waitForResponse(
          (response) => response.url() === `${groupUrl}/offline`,
        );
        await attackerPage.evaluate(
          (target) =>
            fetch(target, { method: 'POST', mode: 'no-cors', credentials: 'include' }).catch(
              () => null,
            ),
          `${groupUrl}/offline`,
        );
        check((await sent).status() === 403, `status ${(await sent).status()}`);
        await attackerPage.close();
      } finally {
        attackerServer.close();
      }
      const cookie = cookies.find((header) => header.includes('wolfden-'));
      check(
        cookie !== undefined,
        'the browser sent no cookie to the other port, so this step does not test the CSRF token',
      );
      const stolen = await fetch(`${groupUrl}/offline`, { method: 'POST', headers: { cookie } });
      check(stolen.status === 403, `the cookie alone was enough: status ${stolen.status}`);
      check(
        (await groupState()) === before,
        `the group was ${before} and is ${await groupState()}`,
      );
    },
  );
}
