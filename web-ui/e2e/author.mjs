/**
 * An author finds out why IsAlive fails, without a terminal: `tests/fixtures/lock_checking.c` in a
 * lab of two nodes. Outside the page, the script only compiles the library and removes the file
 * whose absence makes it fail.
 *
 *   WOLFDEN_URL=$(cluster dashboard) node e2e/author.mjs
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  browserPath,
  check,
  checkBothThemes,
  eventually,
  expectText,
  expectToFit,
  openPage,
  savePicture,
  StepRunner,
} from './browser.mjs';

const ROOT = join(import.meta.dirname, '../..');
const SOURCE = join(ROOT, 'tests/fixtures/lock_checking.c');

const folder = mkdtempSync(join(tmpdir(), 'wolfden-author-'));
const [library, lockFile] = [join(folder, 'libbox.so'), join(folder, 'box.lock')];
/** A build whose lock file cannot be created fails to come online. */
function compile(build, lockPath = lockFile) {
  const flags = ['-g', '-shared', '-fPIC', '-I', join(ROOT, 'resapi-sys-mock/include')];
  execFileSync('cc', [
    ...flags,
    `-DLOCK_FILE="${lockPath}"`,
    `-DBUILD="${build}"`,
    SOURCE,
    '-o',
    `${library}.new`,
  ]);
  renameSync(`${library}.new`, library);
}

const { browser, page, problems } = await openPage(process.env.WOLFDEN_URL, browserPath());
const steps = new StepRunner(page);
const byTestId = (id) => page.getByTestId(id);
const sees = (id, hasText) => byTestId(id).filter({ hasText }).first().waitFor();
const traceRow = (kind, hasText) =>
  page.locator(`[data-testid="trace-row"][data-kind="${kind}"]`, { hasText }).first();
const openTab = (name) =>
  page.getByRole('navigation', { name: 'Tabs' }).getByRole('link', { name }).click();
async function typeCommand(line) {
  await byTestId('find').fill(line);
  await page.keyboard.press('Enter');
}
const fetchBox = () => page.evaluate(async () => (await fetch('/api/v1/resources/Box')).json());
async function reloadLibrary(report) {
  await sees('library-build', 'A different build is on disk');
  await byTestId('reload-library').click();
  await sees('reload-outcome', report);
}
async function choose(item) {
  await byTestId('resource-menu-Box').click();
  await byTestId(`resource-menu-Box-${item}`).click();
}

await steps.step('the type is registered, and its verifier turned on', async () => {
  compile('the first build');
  await byTestId('nav-Types').click();
  await byTestId('new-type').click();
  await byTestId('type-name').fill('IP Address');
  await byTestId('type-library').fill(library);
  await byTestId('type-register').click();
  await sees('type-problem', 'IP Address');
  check(
    (await byTestId('type-library').inputValue()) === library,
    'the refusal lost what was typed',
  );
  await byTestId('type-name').fill('Lock Box');
  await byTestId('type-register').click();
  await byTestId('verifier-toggle').click();
  await sees('verifier-state', 'The verifier is on');
});

await steps.step(
  'a resource comes online, and its trace has the worker and its log line',
  async () => {
    await typeCommand('group create Mail');
    await page.waitForURL(/#\/roles\/Mail/);
    await typeCommand('resource create Box --group Mail --type "Lock Box"');
    await page.waitForURL(/#\/resources\/Box/);
    await byTestId('change-RestartThreshold').waitFor();
    await openTab('Trace');
    await choose('online');
    await sees('page-title', /^Box is online on n\d/);
    await sees('trace-thread', 'Workers');
    await byTestId('trace-show-log').click();
    await traceRow('Log', 'the first build is ready').waitFor();
    await byTestId('trace-show-all').click();
    await byTestId('call-IsAlive').click();
    await sees('call-result', 'IsAlive returned TRUE.');
  },
);

await steps.step('IsAlive fails, and the page says where and why', async () => {
  const node = (await byTestId('page-title').innerText()).split(' ').at(-1).trim();
  rmSync(lockFile);
  // The cluster's own poll may come first; the failure is the same.
  await byTestId('call-IsAlive').click();
  await sees('page-title', `Box failed on ${node}: IsAlive returned FALSE`);
  await sees('page-summary', `${lockFile} is missing`);
  await traceRow('EntryPoint', /IsAlive\s+FALSE/).waitFor();
  await traceRow('Log', `${lockFile} is missing`).waitFor();
  await sees('page-summary', 'Now Box is online on');
  await savePicture(page, 'resource-trace');
  await checkBothThemes(page);
  for (const width of [390, 1440]) {
    await page.setViewportSize({ width, height: 900 });
    await expectToFit(page);
    if (width === 390) await savePicture(page, 'resource-trace-narrow');
  }
});

await steps.step(
  'the guard names the line of the forbidden call, and the verifier the stray report',
  async () => {
    const line =
      readFileSync(SOURCE, 'utf8')
        .split('\n')
        .findIndex((text) => text.includes('GetClusterResourceState(')) + 1;
    await openTab(/^Findings/);
    const finding = (kind) => byTestId('trace-findings').locator(`[data-kind="${kind}"]`);
    const guard = finding('Guard').filter({ hasText: `lock_checking.c:${line}` });
    await guard.waitFor();
    await finding('Finding').filter({ hasText: 'lock_checking.c:' }).first().waitFor();
    await byTestId('nav-Types').locator('.badge').waitFor();
    await savePicture(page, 'resource-findings');
    await checkBothThemes(page);
    await guard.getByRole('link').click();
    await sees('trace-detail', `lock_checking.c:${line}`);
    await page.reload();
    await sees('trace-detail', `lock_checking.c:${line}`);
    await expectText(
      byTestId('source-listing').locator('[aria-current="true"]'),
      new RegExp(`^${line} ?GetClusterResourceState\\(box`),
    );
    await savePicture(page, 'resource-source');
    await checkBothThemes(page);
  },
);

await steps.step('an injected fault is shown until it is removed', async () => {
  await byTestId('inject-open').click();
  await page.getByLabel('Entry point', { exact: true }).selectOption('ResourceControl');
  await page.getByLabel('with the Win32 code').fill('21');
  await page.getByLabel('How often').selectOption('until the fault is removed');
  await page.emulateMedia({ colorScheme: 'dark' });
  await savePicture(page, 'resource-inject-dark');
  await checkBothThemes(page);
  await byTestId('inject').click();
  await sees('active-faults', 'ResourceControl fails with 21');
  await page.reload();
  await byTestId('call-control').click();
  // A code of the range for libraries, which the cluster does not handle itself.
  await page.getByLabel('Send the control code').fill('0x01200002');
  await byTestId('control-send').click();
  await sees('call-result', 'ResourceControl returned 21 (ERROR_NOT_READY)');
  await traceRow('Fault', /./).waitFor();
  await byTestId('clear-faults').click();
  await byTestId('active-faults').waitFor({ state: 'detached' });
  await byTestId('control-send').click();
  await sees('call-result', 'ResourceControl returned 1 (ERROR_INVALID_FUNCTION)');
});

await steps.step(
  'a new build is noticed and loaded, and the log lines of both nodes are shown',
  async () => {
    await byTestId('trace-show-log').click();
    const firstNode = await traceRow('Log', 'the first build is ready').getAttribute('data-node');
    compile('the second build');
    await reloadLibrary("'Mail' moved to");
    const secondNode = await traceRow('Log', 'the second build is ready').getAttribute('data-node');
    check(secondNode !== firstNode, `both builds ran on ${firstNode}`);
    await byTestId('library-build').filter({ hasNotText: 'A different build' }).waitFor();
  },
);

await steps.step('a role with one possible owner is restarted in place', async () => {
  const { OwnerNode, PossibleOwners } = await fetchBox();
  const other = PossibleOwners.find((node) => node !== OwnerNode);
  const hasOwners = async (count) => (await fetchBox()).PossibleOwners.length === count;
  await typeCommand(`resource remove-owner Box ${other}`);
  await eventually('Box has one possible owner', () => hasOwners(1));

  compile('the third build');
  await reloadLibrary(`${OwnerNode}: 'Mail' restarted in place`);
  const node = await traceRow('Log', 'the third build is ready').getAttribute('data-node');
  check(node === OwnerNode, `the new build runs on ${node}`);

  await typeCommand(`resource add-owner Box ${other}`);
  await eventually('Box has two possible owners again', () => hasOwners(2));
});

await steps.step('a button terminates the resource, and has its what-if', async () => {
  await byTestId('whatif-cluster resource call Box Terminate').waitFor();
  await byTestId('trace-show-all').click();
  const node = (await fetchBox()).OwnerNode;
  const calls = page.locator(
    `[data-testid="trace-row"][data-name="Terminate"][data-node="${node}"]`,
  );
  const before = await calls.count();
  await byTestId('call-Terminate').click();
  await eventually('the trace has the call', async () => (await calls.count()) > before);
  await byTestId('call-Terminate').waitFor({ state: 'detached' });
});

await steps.step('a build that fails to come online after the move is reported', async () => {
  await choose('online');
  await eventually('Box is online', async () => (await fetchBox()).State === 'Online');
  compile('a broken build', join(folder, 'missing', 'box.lock'));
  await reloadLibrary(/'Box' is Failed on n\d with the new version/);
});

await steps.step('a command that fails after it was accepted shows its verdict', async () => {
  await choose('online');
  await sees('toast', /Failed.*'Box' ended in state Failed/s);
});

await steps.step('a simulated resource says that it is simulated', async () => {
  await typeCommand('resource create Guest --group Mail --type "Virtual Machine"');
  await page.waitForURL(/#\/resources\/Guest/);
  await sees('page-summary', 'This resource is simulated.');
});

await steps.step('the page threw no errors', async () =>
  check(problems.length === 0, problems.join(' | ')),
);

await browser.close();
rmSync(folder, { recursive: true });
process.exit(steps.summary());
