/**
 * A demo off the usual path: a bookmark during a lesson, a failed role, paused nodes, and a node
 * that has missed a change of the votes. The demo must be fresh and its own, and is left without
 * two of its nodes.
 *
 *   WOLFDEN_PROGRAM=cluster WOLFDEN_URL=$(cluster dashboard) node e2e/degraded-cluster.mjs
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import {
  accessibilityErrors,
  browserPath,
  check,
  eventually,
  expectText,
  openPage,
  savePicture,
  StepRunner,
  textOf,
} from './browser.mjs';

const { browser, page, problems } = await openPage(process.env.WOLFDEN_URL, browserPath());
const steps = new StepRunner(page);
const byTestId = (id) => page.getByTestId(id);
const expect = (id, pattern) => expectText(byTestId(id), pattern);
const go = (address) => page.evaluate((hash) => (location.hash = hash), `#/${address}`);
const get = (path) => page.evaluate(async (path) => (await fetch(`/api/v1${path}`)).json(), path);
const waitForLive = () => page.locator('[data-testid="connection"][data-kind="live"]').waitFor();
const waitForVote = (name, vote) =>
  page
    .locator(`[data-testid="vote-${name}"][data-state="${vote === 1 ? 'present' : 'none'}"]`)
    .waitFor();
const repair = (name) => byTestId('head').getByRole('button', { name, exact: true });
const waitUntilWhole = async () => {
  await expect('headline', /^Healthy$/);
  for (const node of ['n1', 'n2', 'n3']) await waitForVote(node, 1);
};

const run = (...args) => promisify(execFile)(process.env.WOLFDEN_PROGRAM, args);
async function checkPage(name) {
  await savePicture(page, name);
  const errors = await accessibilityErrors(page);
  check(errors.length === 0, errors.slice(0, 3).join(' | '));
}

await steps.step(
  "a link shows a lesson's cluster on the board, and a bookmark or Back the live one",
  async () => {
    const openLesson = async () => {
      await go('learn/8');
      await page.locator('[data-testid="lesson"][data-ready="true"]').waitFor();
    };
    await waitForLive();
    await openLesson();
    await byTestId('nav-Board').click();
    await expect('scenario-name', /^This is the simulated cluster from “.+”/);
    await checkPage('lesson-on-board');
    await page.setViewportSize({ width: 390, height: 844 });
    // Nothing has happened yet, so a phone shows no lane.
    await byTestId('time-slider').waitFor({ state: 'hidden' });
    await savePicture(page, 'lesson-on-board-narrow');
    await page.setViewportSize({ width: 1440, height: 900 });
    await byTestId('nav-Nodes').click();
    await byTestId('node-row-n1').waitFor();
    await page.goBack();
    await byTestId('scenario-name').waitFor();

    await openLesson();
    await page.goto(new URL('#/', page.url()).href);
    await waitForLive();
    await openLesson();
    await page.goBack();
    await waitForLive();
    await byTestId('group-Ledger').waitFor();
  },
);

await steps.step(
  'a failed role has its button beside the headline, and there is no all-clear',
  async () => {
    await waitUntilWhole();
    await run('resource', 'set', 'Web Server', 'RestartAction=0');
    await expect('tolerance', /^Survives the loss of any one node/);
    await run('resource', 'fail', 'Web Server');
    await expect('headline', /^Web has failed/);
    await expect('nav-Roles', /^Roles ?1/);
    await checkPage('failed-role');
    check((await textOf(byTestId('tolerance'))) === '', await textOf(byTestId('tolerance')));
    await repair('Start Web').click();
    await expect('headline', /^Healthy$/);
    // A button whose action changes while it shows its command withdraws that command.
    await page.mouse.move(0, 0);
    await byTestId('main-action').blur();
    await run('node', 'pause', 'n2');
    await repair('Resume n2').focus();
    await expect('command', /^cluster node resume n2$/);
    await run('node', 'resume', 'n2');
    await expect('command', /^cluster group online Web$/);
  },
);

await steps.step('the board is not green while a fault is injected, and removes it', async () => {
  await waitUntilWhole();
  await run('resource', 'fault', 'Web Server', 'Online', 'lie');
  await expect('headline', /^A fault is injected into Web Server/);
  await checkPage('injected-fault');
  await repair('Clear faults in Web Server').click();
  await expect('headline', /^Healthy$/);
});

await steps.step(
  'roles that wait on paused nodes are counted alike, and the headline resumes the nodes',
  async () => {
    await waitUntilWhole();
    const { OwnerNode: owner } = await get('/groups/Ledger');
    const others = ['n1', 'n2', 'n3'].filter((node) => node !== owner);
    const roles = (await get('/groups')).filter(
      (group) =>
        group.OwnerNode === owner && group.State === 'Online' && group.Name !== 'Cluster Group',
    );
    for (const node of others) await run('node', 'pause', node);
    await run('lab', 'kill', owner);
    await expect('subline', /A paused node does not start roles until it is resumed/);
    await expect('nav-Roles', new RegExp(`^Roles ?${roles.length}\\b`));
    await eventually('the client says what has not been read back', async () => {
      const { Outages, Unverified } = await get('/lab/client');
      const expected = Unverified === 0 ? 'all writes verified' : `${Unverified} not yet verified`;
      return (
        Outages.at(-1)?.To === null && (await textOf(byTestId('client-read-back'))) === expected
      );
    });
    await checkPage('paused-nodes');
    for (const node of others) await repair(`Resume ${node}`).click();
    await expect('token-Ledger', /Online/);
    await byTestId(`start-${owner}`).click();
  },
);

await steps.step(
  'a trace says that it lacks the earlier calls of the node that was killed',
  async () => {
    await waitUntilWhole();
    await go('resources/Greeting/trace?range=all');
    await expect('trace-gaps', /^Calls from before the last restart of n\d are lost/);
    await go('');
  },
);

await steps.step(
  'a node that has slept through a change of the votes does not count the old ones',
  async () => {
    await waitUntilWhole();
    await run('lab', 'freeze', 'n1');
    await waitForVote('n1', 0);
    await waitForVote('witness', 1);
    await run('lab', 'kill', 'n2', 'n3');
    await run('lab', 'thaw', 'n1');
    await go('quorum');
    await byTestId('counting-details').click();
    await expect('voter-n1', /^n1 No vote vote removed by dynamic quorum; n1 has no quorum$/);
    await expect('quorum-explanation', /^As far as this node knows.*This node has no quorum/);
    await expect('page-title', /^No node has quorum$/);
    await expect('vote-meter', /^No quorum 0 of 3 votes.* 2 needed/);
    await expect('voter-n2', /^n2 Missing n2 is down$/);
    await expect('voter-witness', /Missing No node holds it$/);
    const text = await textOf(byTestId('quorum-explanation'));
    check(!/Quorum is kept|fails next/.test(text), text);
    await checkPage('votes-without-quorum');
  },
);

await steps.step('without quorum no node is named for a failover', async () => {
  await go('');
  await byTestId('expand-Web').click();
  await expect('placement', /Roles cannot fail over without quorum\.$/);
});

await steps.step(
  'the dialog that forces quorum tells of the kill, as its what-if does',
  async () => {
    await go('');
    await byTestId('force-open').click();
    await expect('force-dialog', /n1 is killed and restarted/);
    await savePicture(page, 'force-dialog');
    await byTestId('whatif-cluster lab kill n1, cluster node start n1 --force-quorum').click();
    await expect('forecast-answer', /^If quorum is forced on n1, .*quorum is regained/);
    await expect('incident-step', /n1 was killed.*Quorum was forced on n1/);
  },
);

await steps.step('the page threw no errors', () =>
  check(problems.length === 0, problems.join(' | ')),
);
await browser.close();
process.exit(steps.summary());
