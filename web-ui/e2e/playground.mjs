/**
 * The page as plain files, without a service: a lesson runs to its end, a story of one's own becomes an address, and the simulator is
 * fetched only when it is needed. Prints `N passed, M failed`.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { browserPath, check, eventually, launch, objections, Steps } from './browser.mjs';
import { servePage } from './static-server.mjs';

const LIMIT_MS = 20_000;

const asked = [];
let hasSimulator = true;
const { server, url } = await servePage('/wolfden/', (request, response) => {
  if (request.method === 'GET') asked.push(request.url);
  return !hasSimulator && request.url.endsWith('.wasm') && response.writeHead(404).end();
});

const executablePath = browserPath();
if (executablePath === null) {
  console.error('No Chromium was found. Set CHROMIUM to its path.');
  process.exit(2);
}
const browser = await launch(executablePath);
const context = await browser.newContext({ viewport: { width: 1440, height: 900 } });
const page = await context.newPage();
const problems = [];
page.on('pageerror', (error) => problems.push(error.message));
const steps = new Steps();
const at = (id) => page.locator(`[data-testid="${id}"]`);
const shot = async (name) =>
  process.env.WOLFDEN_PICTURES && (await page.screenshot({ path: `${process.env.WOLFDEN_PICTURES}/${name}.png` }));

await steps.step('the gallery opens by itself, and the simulator is not fetched yet', async () => {
  await page.goto(url);
  await at('gallery').waitFor({ timeout: LIMIT_MS });
  check(!asked.some((path) => path.endsWith('.wasm')), 'the simulator was fetched before anybody needed it');
});

await steps.step('a missing simulator is explained', async () => {
  const lesson = at('story-quorum/two-nodes-with-disk');
  try {
    hasSimulator = false;
    await page.reload();
    await page.getByText('cargo xtask web').waitFor({ timeout: LIMIT_MS });
    check((await lesson.count()) === 0, 'a lesson is offered without a simulator');
  } finally {
    hasSimulator = true;
  }
  await page.reload();
  await lesson.waitFor({ timeout: LIMIT_MS });
});

await steps.step('a lesson asks, and runs to its end', async () => {
  await at('story-quorum/two-nodes-with-disk').click();
  await at('lesson').waitFor({ timeout: LIMIT_MS });
  await at('question').waitFor({ timeout: LIMIT_MS });
  await shot('lesson');
  const found = await objections(page);
  check(found.length === 0, found.slice(0, 3).join(' | '));
  let count = 0;
  await eventually(
    'all questions are answered',
    async () => {
      if ((await at('answer-yes').count()) > 0) {
        await at('answer-yes').click({ timeout: 2000 });
        count += 1;
      }
      return (await at('lesson-done').count()) > 0;
    },
    LIMIT_MS * 2,
  );
  check(count >= 2, `only ${count} questions were asked`);
  check(/^\d+ of \d+ right/.test(await at('lesson-done').innerText()), await at('lesson-done').innerText());
});

await steps.step('a click on the board becomes a line of the script', async () => {
  await page.locator('.r', { has: at('kill-n2') }).hover({ position: { x: 60, y: 12 } });
  await at('kill-n2').click();
  await eventually('the line is there', async () => /kill n2/.test(await at('sim-script').innerText()), LIMIT_MS);
});

await steps.step('what is written is played at once, and a mistake is told with its place', async () => {
  await at('sim-edit').click();
  const text = await at('sim-text').inputValue();
  await at('sim-text').fill(`${text}\nkil n1\n`);
  await eventually(
    'the mistake is told',
    async () => (await at('sim-problem').count()) > 0 && /line \d+/.test(await at('sim-problem').innerText()),
    LIMIT_MS,
  );
  await at('sim-text').fill(text);
  await eventually('it is gone', async () => (await at('sim-problem').count()) === 0, LIMIT_MS);
});

await steps.step('the story is an address that another browser opens', async () => {
  await at('sim-share').click();
  const address = await eventually(
    'the address has the story',
    () => (page.url().includes('#play=') ? page.url() : null),
    LIMIT_MS,
  );
  const other = await (await browser.newContext()).newPage();
  await other.goto(address);
  await eventually(
    'the same story is there',
    async () => /kill n2/.test(await other.locator('[data-testid="sim-script"]').innerText()),
    LIMIT_MS,
  );
});

await steps.step('the log of a real cluster is drawn where it is dropped', async () => {
  await page.goto(`${url}#play`);
  await page.reload();
  const log = readFileSync(
    join(import.meta.dirname, '../../cluster-config/tests/exports/failover_cluster.log'),
    'utf8',
  );
  await page.evaluate((text) => {
    const carried = new DataTransfer();
    carried.items.add(new File([text], 'farm1_cluster.log'));
    document.body.dispatchEvent(new DragEvent('drop', { dataTransfer: carried, bubbles: true, cancelable: true }));
  }, log);
  await at('log-said').waitFor({ timeout: LIMIT_MS });
  check(/SQL was away longest: 9.1 s/.test(await at('log-said').innerText()), await at('log-said').innerText());
  check((await at('token-Files').getAttribute('data-node')) === 'farm1', 'Files is not where it ended');
  await shot('real-log');
  await page.locator('[data-testid="flag"][aria-label^="farm2 died"]').click();
  check(/All routes .* are down/.test(await at('reasons').innerText()), await at('reasons').innerText());
  await shot('real-log-lines');
  await page.keyboard.press('Escape');
  await at('log-incident').last().click();
  check((await page.locator('[data-testid="flag"]').count()) === 1, 'an earlier incident is not shown by itself');
  const found = await objections(page);
  check(found.length === 0, found.slice(0, 3).join(' | '));
});

await steps.step('a copy of that cluster answers "what if", and can be shared', async () => {
  await at('dropped-simulate').click();
  await at('what-if-kill farm1').click({ timeout: LIMIT_MS });
  await eventually(
    'the answer is there',
    async () => /^If farm1 dies, /.test(await at('headline').innerText()),
    LIMIT_MS,
  );
  const answer = await at('headline').innerText();
  await at('sim-share').click();
  const address = await eventually(
    'the address has the copy',
    () => (page.url().includes('#copy=') ? page.url() : null),
    LIMIT_MS,
  );
  const other = await (await browser.newContext()).newPage();
  await other.goto(address);
  await other.locator('[data-testid="sim-step"]').click({ timeout: LIMIT_MS });
  await eventually(
    'another browser has the same copy, and the same answer',
    async () => (await other.locator('[data-testid="headline"]').innerText()) === answer,
    LIMIT_MS,
  );
});

await steps.step('nothing went wrong inside the page, and nobody else was asked', async () => {
  check(problems.length === 0, problems.join(' | '));
  check(
    asked.every((path) => path.startsWith('/wolfden/') || path.startsWith('/api/') || path === '/favicon.ico'),
    asked.join(' '),
  );
});

await browser.close();
server.closeAllConnections();
server.close();
process.exitCode = steps.summary();
