/**
 * The page as plain files, without a service: a lesson runs to its end, a story of one's own becomes an address, and the simulator is
 * fetched only when it is needed. Prints `N passed, M failed`.
 */
import { createReadStream, existsSync, readFileSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import { extname, join, normalize } from 'node:path';
import { brotliCompressSync } from 'node:zlib';
import { browserPath, check, eventually, objections, Steps } from './browser.mjs';
import { chromium } from 'playwright-core';

const DIST = join(import.meta.dirname, '../dist');
const TYPES = { '.html': 'text/html', '.js': 'text/javascript', '.css': 'text/css', '.svg': 'image/svg+xml', '.wasm': 'application/wasm' };
const LIMIT_MS = 20_000;
const ENGINE_BYTES = 700_000;
/** On a machine that has other things to do it can be more. */
const PAINT_MS = Number(process.env.WOLFDEN_PAINT_MS ?? 500);
/** A machine that has other things to do paints late now and then: the best of so many browsers that have never been here. */
const PAINTS = 8;
/** What the page cannot be painted without, compressed: script and style that its HTML names. */
const FIRST_BYTES = 110_000;

const asked = [];
/** The status of the simulator's file while it is not to be had. */
let withheld = null;
const server = createServer((request, response) => {
  const path = new URL(request.url, 'http://here').pathname;
  if (request.method === 'GET') asked.push(path);
  if (withheld !== null && path.endsWith('.wasm')) return void response.writeHead(withheld).end();
  // In a folder, as on anybody's file server.
  const found = normalize(join(DIST, path.replace(/^\/wolfden\/$/, '/index.html').replace(/^\/wolfden/, '')));
  if (!path.startsWith('/wolfden/') || !found.startsWith(DIST) || !existsSync(found) || !statSync(found).isFile()) return void response.writeHead(404, { 'content-type': 'text/html' }).end('nothing here');
  response.writeHead(200, { 'content-type': TYPES[extname(found)] ?? 'application/octet-stream' });
  createReadStream(found).pipe(response);
});
await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
const url = `http://127.0.0.1:${server.address().port}/wolfden/`;

const executablePath = browserPath();
if (executablePath === null) {
  console.error('No Chromium was found. Set CHROMIUM to its path.');
  process.exit(2);
}
const browser = await chromium.launch({ executablePath, args: ['--no-sandbox', '--disable-gpu', '--disable-background-networking'] });
const context = await browser.newContext({ viewport: { width: 1440, height: 900 } });
const page = await context.newPage();
const problems = [];
page.on('pageerror', (error) => problems.push(error.message));
const steps = new Steps();
const at = (id) => page.locator(`[data-testid="${id}"]`);
const shot = async (name) => process.env.WOLFDEN_PICTURES && (await page.screenshot({ path: `${process.env.WOLFDEN_PICTURES}/${name}.png` }));
const compressed = (file) => brotliCompressSync(readFileSync(join(DIST, file))).length;

/** When a browser without anything in its cache has painted something, ms after it was sent to the page. */
async function firstPaint() {
  const fresh = await browser.newContext();
  const visitor = await fresh.newPage();
  await visitor.goto(url);
  const paint = await visitor.evaluate(
    (limit) =>
      new Promise((resolve) => {
        setTimeout(resolve, limit, Infinity);
        const look = (list) => list.getEntriesByName('first-contentful-paint').forEach((entry) => resolve(entry.startTime));
        new PerformanceObserver(look).observe({ type: 'paint', buffered: true });
      }),
    LIMIT_MS,
  );
  await fresh.close();
  return paint;
}

await steps.step('the gallery opens by itself, and the simulator is not fetched yet', async () => {
  await page.goto(url);
  await at('gallery').waitFor({ timeout: LIMIT_MS });
  check(!asked.some((path) => path.endsWith('.wasm')), 'the simulator was fetched before anybody needed it');
  const engine = compressed('engine.wasm');
  console.log(`      the simulator has ${(engine / 1000).toFixed(0)} kB compressed`);
  check(engine < ENGINE_BYTES, `the simulator has ${engine} bytes compressed`);
});

await steps.step('a missing simulator is explained, and one that is being built appears without a reload', async () => {
  const lesson = at('story-quorum/two-nodes-with-disk');
  try {
    for (const [status, words] of [[404, 'not part of this build'], [503, 'has built the simulator']]) {
      withheld = status;
      await page.reload();
      await page.getByText(words).waitFor({ timeout: LIMIT_MS });
      check((await lesson.count()) === 0, `a lesson is offered after status ${status}`);
    }
  } finally {
    withheld = null;
  }
  await lesson.waitFor({ timeout: LIMIT_MS });
});

await steps.step('the page is small, and painted at once', async () => {
  const html = readFileSync(join(DIST, 'index.html'), 'utf8');
  const first = [...html.matchAll(/(?:src|href)="([^"]+\.(?:js|css))"/g)].map(([, file]) => file);
  const bytes = first.reduce((sum, file) => sum + compressed(file), 0);
  let paint = Infinity;
  for (let i = 0; i < PAINTS && paint >= PAINT_MS; i++) paint = Math.min(paint, await firstPaint());
  console.log(`      first paint after ${paint.toFixed(0)} ms, with ${(bytes / 1000).toFixed(0)} kB compressed`);
  check(first.length >= 2, `the page names only ${first.join(' ')}`);
  check(bytes < FIRST_BYTES, `${first.join(' and ')} have ${bytes} bytes compressed`);
  check(paint < PAINT_MS, `first paint after ${paint} ms at best`);
});

await steps.step('a lesson asks, and runs to its end', async () => {
  await at('story-quorum/two-nodes-with-disk').click();
  await at('lesson').waitFor({ timeout: LIMIT_MS });
  await at('question').waitFor({ timeout: LIMIT_MS });
  await shot('lesson');
  const found = await objections(page);
  check(found.length === 0, found.slice(0, 3).join(' | '));
  let count = 0;
  await eventually('all questions are answered', async () => {
    if ((await at('answer-yes').count()) > 0) {
      await at('answer-yes').click({ timeout: 2000 });
      count += 1;
    }
    return (await at('lesson-done').count()) > 0;
  }, LIMIT_MS * 2);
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
  await eventually('the mistake is told', async () => (await at('sim-problem').count()) > 0 && /line \d+/.test(await at('sim-problem').innerText()), LIMIT_MS);
  await at('sim-text').fill(text);
  await eventually('it is gone', async () => (await at('sim-problem').count()) === 0, LIMIT_MS);
});

await steps.step('the story is an address that another browser opens', async () => {
  await at('sim-share').click();
  const address = await eventually('the address has the story', () => (page.url().includes('#play=') ? page.url() : null), LIMIT_MS);
  const other = await (await browser.newContext()).newPage();
  await other.goto(address);
  await eventually('the same story is there', async () => /kill n2/.test(await other.locator('[data-testid="sim-script"]').innerText()), LIMIT_MS);
});

await steps.step('the log of a real cluster is drawn where it is dropped', async () => {
  await page.goto(`${url}#play`);
  await page.reload();
  const log = readFileSync(join(import.meta.dirname, '../../cluster-config/tests/exports/failover_cluster.log'), 'utf8');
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
  await eventually('the answer is there', async () => /^If farm1 dies, /.test(await at('headline').innerText()), LIMIT_MS);
  const answer = await at('headline').innerText();
  await at('sim-share').click();
  const address = await eventually('the address has the copy', () => (page.url().includes('#copy=') ? page.url() : null), LIMIT_MS);
  const other = await (await browser.newContext()).newPage();
  await other.goto(address);
  await other.locator('[data-testid="sim-step"]').click({ timeout: LIMIT_MS });
  await eventually('another browser has the same copy, and the same answer', async () => (await other.locator('[data-testid="headline"]').innerText()) === answer, LIMIT_MS);
});

await steps.step('nothing went wrong inside the page, and nobody else was asked', async () => {
  check(problems.length === 0, problems.join(' | '));
  check(asked.every((path) => path.startsWith('/wolfden/') || path.startsWith('/api/') || path === '/favicon.ico'), asked.join(' '));
});

await browser.close();
server.closeAllConnections();
server.close();
process.exitCode = steps.summary();
