/**
 * The built site in a browser, served below a prefix: `node e2e/site.mjs FOLDER`. Prints
 * `N passed, M failed`.
 */
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import {
  accessibilityErrors,
  browserPath,
  check,
  expectToFit,
  launch,
  savePicture,
  StepRunner,
  TIMEOUT_MS,
} from './browser.mjs';
import { servePage } from './static-server.mjs';

const ROOT = join(import.meta.dirname, '../..');

const executablePath = browserPath();
if (executablePath === null) {
  console.error('No Chromium was found. Set CHROMIUM to its path.');
  process.exit(2);
}
const { server, url } = await servePage(
  '/courses/high%20availability/',
  undefined,
  resolve(process.argv[2] ?? join(ROOT, 'target/site')),
);
const browser = await launch(executablePath);
const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
page.setDefaultTimeout(TIMEOUT_MS);
const problems = [];
page.on('pageerror', (error) => problems.push(error.message));
page.on('request', (request) => {
  if (request.url().startsWith('http') && !request.url().startsWith(url))
    problems.push(`${request.url()} was requested`);
});
page.on('response', (response) => {
  // The dashboard asks whether there is a service.
  if (response.status() >= 400 && !response.url().includes('/api/'))
    problems.push(`${response.url()} is missing`);
});

const steps = new StepRunner(page);
const sees = (id, text) =>
  page.locator(`[data-testid="${id}"]`).filter({ hasText: text }).first().waitFor();
const link = (name) => page.getByRole('link', { name, exact: true }).first();
const heading = (name) => page.getByRole('heading', { name }).first();
const ledgerIsOn = (node) =>
  page.locator(`[data-status="Online"][data-testid="token-Ledger"][data-node="${node}"]`).waitFor();
async function press(name) {
  await page.locator('[data-testid="playground-head"][aria-busy="false"]').waitFor();
  await page.getByRole('button', { name }).press('Enter');
}
/** axe in light and dark, and no sideways scrolling from a phone to 4k. */
async function checkLooks(name) {
  await page.waitForLoadState();
  await page.evaluate(() => document.fonts.ready.then(() => undefined));
  for (const [colorScheme, width] of [
    ['dark', 390],
    ['dark', 3840],
    ['light', 1440],
  ]) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 1700 });
    await expectToFit(page);
    await page.evaluate(
      () => new Promise((drawn) => requestAnimationFrame(() => requestAnimationFrame(drawn))),
    );
    await savePicture(page, `${name}-${width}`);
    const errors = width === 3840 ? [] : await accessibilityErrors(page);
    check(errors.length === 0, `${colorScheme}, ${width} px: ${errors.slice(0, 3).join(' | ')}`);
  }
}

await steps.step(
  'the playground opens healthy, and Ledger moves when its node is killed',
  async () => {
    await page.goto(url);
    await ledgerIsOn('n1');
    await page.locator('[data-testid="state"][data-severity="Healthy"]').waitFor();
    await savePicture(page, 'front-page-healthy');
    await press('Kill n1');
    await sees('headline', /n1 is down.*back/s);
    await page
      .locator('[data-status="Online"][data-testid="token-Ledger"]:not([data-node="n1"])')
      .waitFor();
    await page.locator('[data-testid="time-slider"][aria-valuetext="the latest"]').waitFor();
    await checkLooks('front-page');
    await press('Why?');
    await sees('incident-step', /n1 was killed/);
  },
);

await steps.step(
  'the last node goes on with the witness; without any the cluster starts over',
  async () => {
    await page.emulateMedia({ reducedMotion: 'reduce' });
    await press(/^Kill n\d, too/);
    await page.getByRole('button', { name: 'Start all' }).waitFor();
    await ledgerIsOn(/n\d/.exec(await page.getByRole('button', { name: /^Kill/ }).innerText())[0]);
    await press(/^Kill n\d, too/);
    await press('Start over');
    await ledgerIsOn('n1');
  },
);

await steps.step('a link is cut and mended, and the run goes on in the dashboard', async () => {
  await press('Cut a link');
  await press('Restore the link');
  await press('Cut a link');
  await page.getByRole('button', { name: 'Restore the link' }).waitFor();
  await link('Open in the dashboard').click();
  await sees('sim-bar', 'Playground');
  await page.locator('[data-testid="group-Ledger"]').waitFor();
  await page.locator('.cm-content').filter({ hasText: 'cut n1 n2' }).waitFor();
});

await steps.step('the dashboard opens on the demo, where one click shows a failover', async () => {
  await page.goto(url);
  await link('Playground').click();
  await ledgerIsOn('n1');
  await savePicture(page, 'demo-healthy');
  await page.getByTestId('kill-n1').click();
  await page
    .locator('[data-status="Online"][data-testid="token-Ledger"]:not([data-node="n1"])')
    .waitFor();
  await sees('incident-step', /n1 was killed/);
  await savePicture(page, 'demo-failover');
});

await steps.step('all code on the front page is taken from files that tests run', async () => {
  await page.goto(url);
  const samples = await page
    .locator('main pre')
    .evaluateAll((all) => all.map((pre) => [pre.dataset.source, pre.textContent]));
  check(samples.length > 0, 'there is no code');
  const compact = (text) => text.replace(/\s/g, '');
  for (const [path, text] of samples) {
    // Templates are shown as `cluster restype new Hello` fills them in. A comment stands for what
    // is left out.
    let rest = compact(readFileSync(join(ROOT, path), 'utf8').replace(/@(Ident|type)@/g, 'Hello'));
    for (const part of text.split(/^ *(?:\/\/|\/\*|#) .*$|\n\n/m).map(compact)) {
      check(rest.includes(part), `${path} does not have this, or not in this order: ${part}`);
      rest = rest.slice(rest.indexOf(part) + part.length);
    }
  }
  await page.getByRole('button', { name: 'C', exact: true }).click();
  await page.getByText('HelloIsAlive').waitFor();
  check(await page.getByText('src/lib.rs').isHidden(), 'Rust is still shown');
});

await steps.step(
  'the search of the front page finds a word of the glossary in the book',
  async () => {
    await page.keyboard.press('/');
    await page.keyboard.type('nemesis');
    await page.keyboard.press('Enter');
    await page
      .locator('#mdbook-searchresults')
      .getByRole('link', { name: /Glossary/ })
      .click();
    await heading('Glossary').waitFor();
  },
);

await steps.step('the search puts the guide among the first three results', async () => {
  for (const [words, guide] of [
    ['add a node', 'Creating a lab'],
    ['node names', 'Creating a lab'],
    ['DWORD property', 'in C or C++'],
    ['http server', 'built-in resource types'],
  ]) {
    await page.goto(url);
    await page.keyboard.press('/');
    await page.keyboard.type(words);
    await page.keyboard.press('Enter');
    const results = page.locator('#mdbook-searchresults').getByRole('link');
    await results.first().waitFor();
    const first = (await results.allTextContents()).slice(0, 3).join('; ');
    check(first.includes(guide), `"${words}" finds ${first}`);
  }
});

await steps.step('each of the three uses is one click from the front page', async () => {
  for (const [name, shown] of [
    ['Start from an empty folder', heading('Writing a resource type in Rust')],
    ['Take the first steps', heading('First steps')],
    ['Begin with lesson 1', page.locator('[data-testid="lesson"][data-ready="true"]')],
  ]) {
    await page.goto(url);
    await link(name).click();
    await shown.waitFor();
  }
});

await steps.step('the book shows the film, and leads back to the front page', async () => {
  await page.goto(url);
  await link('Guides').click();
  await page.waitForFunction(
    () => document.querySelector('img[src$="failover.gif"]')?.naturalWidth > 0,
  );
  await checkLooks('book');
  await link('Home').click();
  await heading(/without Windows/).waitFor();
});

await steps.step(
  'the references have the commands of the program and the routes of the service',
  async () => {
    await page.goto(url);
    await link('Reference').click();
    await page.locator('main').getByRole('link', { name: 'group', exact: true }).click();
    await heading('cluster group move').waitFor();
    await page.locator('pre', { hasText: '--ignore-locked' }).first().waitFor();
    await checkLooks('commands');
    await page.goto(`${url}book/rest/`);
    await savePicture(page, 'rest');
    await page
      .locator('tr', { hasText: 'POST /groups' })
      .getByRole('link', { name: 'NewGroup' })
      .click();
    await heading('NewGroup').waitFor();
  },
);

await steps.step('the site has thrown no error, lacks no file, and stays in its folder', () =>
  check(problems.length === 0, problems.join('\n')),
);
await browser.close();
server.close();
process.exit(steps.summary());
