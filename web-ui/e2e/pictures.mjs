/**
 * Makes the pictures and the film of the book and the README, each once the page shows what its
 * caption says. WOLFDEN_URL is the dashboard link of a demo, and WOLFDEN_PICTURES the folder to
 * write to.
 */
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  askWhatIf,
  browserPath,
  check,
  eventually,
  openPage,
  savePicture,
  StepRunner,
} from './browser.mjs';
import { film } from './film.mjs';

const FOLDER = process.env.WOLFDEN_PICTURES;
const COMMITTED = join(import.meta.dirname, '../../docs/images');

const { browser, page, problems } = await openPage(process.env.WOLFDEN_URL, browserPath());
await page.setViewportSize({ width: 1366, height: 768 });
await page.evaluate(() => document.fonts.ready);

const steps = new StepRunner(page);
const byTestId = (id) => page.locator(`[data-testid="${id}"]`).first();
const sees = (id, text) =>
  page.locator(`[data-testid="${id}"]`).filter({ hasText: text }).first().waitFor();
const go = (address) => page.evaluate((address) => (location.hash = address), address);
const get = (path) => page.evaluate(async (path) => (await fetch(`/api/v1${path}`)).json(), path);
async function save(name) {
  await page.mouse.move(0, 0);
  await page.evaluate(() => (document.activeElement?.blur(), scrollTo(0, 0)));
  await savePicture(page, name);
}

await sees('tolerance', 'Survives the loss of any one node');
const owner = (await get('/groups/Ledger')).OwnerNode;

await steps.step('the answer to a what-if', async () => {
  await askWhatIf(page, `kill ${owner}`);
  await sees('forecast-answer', /^\s*If .*quorum is kept/);
  await sees('sim-play', 'Play');
  await save('what-if');
  await byTestId('sim-leave').click();
  await sees('tolerance', 'Survives the loss of any one node');
});

await steps.step('the film of a failover, and the board after it', async () => {
  await page.mouse.move(0, 0);
  const { gif, frameCount } = await film(page, async () => {
    // The two pauses give the viewer time to read.
    await page.waitForTimeout(1200);
    await byTestId('main-action').hover();
    await page.waitForTimeout(800);
    await byTestId('main-action').dispatchEvent('click');
    await page.mouse.move(0, 0);
    await sees('headline', `${owner} is down`);
    await sees('subline', 'lost no data');
    await sees('forecast', /The forecast was (correct|wrong)|Placement as forecast/);
    await save('failover');
  });
  check((await get('/groups/Ledger')).OwnerNode !== owner, 'Ledger has not moved');
  check(frameCount > 2, 'nothing was filmed between the first frame and the last');
  writeFileSync(join(FOLDER, 'failover.gif'), gif);
});

await steps.step('the trace of a resource that has started on another node', async () => {
  await go('#/resources/Ledger%20Server/trace');
  await sees('page-title', 'Ledger Server');
  await sees('trace-row', 'Online');
  await byTestId('call-IsAlive').waitFor();
  await save('trace');
});

await steps.step('the editor of a role', async () => {
  await go('#/roles/Ledger/edit');
  await byTestId('graph-Ledger IP').click();
  await byTestId('field-Address').waitFor();
  await save('role-editor');
});

await steps.step('the votes, when the witness has become one', async () => {
  await eventually(
    'the witness votes',
    async () => (await get('/quorum')).Witness?.DynamicWeight === 1,
  );
  await go('#/quorum');
  await byTestId('candidate').waitFor();
  await save('votes');
});

await steps.step('a lesson after its answer', async () => {
  await page.emulateMedia({ reducedMotion: 'reduce' });
  await go('#/learn/3');
  await byTestId('answer-0').check();
  await byTestId('answer-submit').click();
  await byTestId('lesson-reason').waitFor();
  await page.locator('[data-testid="lesson"][data-ready="true"]').waitFor();
  await save('lesson');
});

await steps.step('no picture in docs/images comes from anywhere else', () => {
  // The plot comes from the benchmark, and the diagram is drawn by hand.
  const drawings = ['growth.svg', 'fencing.svg'];
  const others = readdirSync(COMMITTED).filter(
    (name) => !drawings.includes(name) && !readdirSync(FOLDER).includes(name),
  );
  check(others.length === 0, `not made here: ${others}`);
});

await steps.step('the page has thrown no error', () =>
  check(problems.length === 0, problems.join('\n')),
);
await browser.close();
process.exit(steps.summary());
