/**
 * The dashboard against a running demo of three nodes, as a person would use it: only by what the
 * page shows and offers.
 *
 *   WOLFDEN_URL=$(cluster dashboard) node e2e/dashboard.mjs
 *
 * The demo must be fresh and its own: nodes are killed and links are cut. Everything is healed at
 * the end. Prints `N passed, M failed`; exit code 0 when all passed, 1 when not, 2 when it could
 * not start (no address, no browser).
 */
import {
  accessibilityErrors,
  askWhatIf,
  browserPath,
  check,
  eventually,
  expectText,
  openPage,
  StepRunner,
  TIMEOUT_MS,
} from './browser.mjs';
import { checkAccessControl } from './access-control.mjs';
import { createTimelineChecks } from './timeline.mjs';
import { checkLibraryReports } from './library-check.mjs';
import { runFirstVisit } from './first-visit.mjs';

const url = process.env.WOLFDEN_URL;
const executable = browserPath();
if (!url || executable === null) {
  console.error(
    url
      ? 'No Chromium was found. Set CHROMIUM to its path.'
      : 'Set WOLFDEN_URL to a link to the dashboard of a running demo: $(cluster dashboard).',
  );
  process.exit(2);
}

const { browser, page, problems, startedAt } = await openPage(url, executable);
const steps = new StepRunner(page);
const byTestId = (id) => page.locator(`[data-testid="${id}"]`);

/** The data attributes of all elements whose test id has this prefix. */
const rowsWithPrefix = (prefix) =>
  page.locator(`[data-testid^="${prefix}-"][data-state]`).evaluateAll(
    (elements, start) =>
      elements.map((element) => ({
        ...element.dataset,
        name: element.dataset.testid.slice(start),
      })),
    prefix.length + 1,
  );
const nodes = () => rowsWithPrefix('node');
const groups = () => rowsWithPrefix('group');
const group = async (name) => (await groups()).find((group) => group.name === name);
const resource = async (name) =>
  (await rowsWithPrefix('resource')).find((row) => row.name === name);
const isShownOn = async (node, name) =>
  (await byTestId(`token-${name}`).getAttribute('data-node')) === node;
const allUp = async () => (await nodes()).every((node) => node.state === 'Up');
const allSettled = async () => (await groups()).every((group) => group.state !== 'Pending');

const witnessHost = async () => (await nodes()).find((node) => node.hasWitness === 'true')?.name;
const expect = (id, pattern) => expectText(byTestId(id), pattern);
const showBoard = () => page.getByRole('link', { name: 'Board', exact: true }).first().click();
const hasQuorum = async () => (await byTestId('head').getAttribute('data-quorum')) === 'kept';

/**
 * Clicks a row's button, which is visible only on hover. Retries, because updates may move the row.
 */
async function press(id) {
  const row = page.locator('.board-row', { has: byTestId(id) });
  for (let retries = 4; ; retries -= 1) {
    if ((await row.count()) === 1) await row.hover({ position: { x: 60, y: 10 } });
    try {
      return await byTestId(id).click({ timeout: TIMEOUT_MS / 5 });
    } catch (error) {
      if (retries === 0) throw error;
    }
  }
}

/**
 * Waits until the cluster has got over the faults of earlier steps, so that the next one makes an
 * incident of its own.
 */
async function waitUntilWhole() {
  await eventually('all nodes are up', allUp);
  await findOrdinaryGroup();
  await eventually('no group is pending', allSettled);
  await eventually(
    'the witness is not needed for the majority',
    // Three votes alone do not tell that: for a moment after a node has joined, the third is still
    // the witness's.
    async () =>
      (await byTestId('vote-meter').getAttribute('data-votes')) === '3' &&
      (await page.locator('[data-testid^="vote-n"][data-state="present"]').count()) === 3,
  );
}

/** Kills two of three nodes at once; one by one, dynamic quorum would keep the last one running. */
async function loseQuorum(first, second) {
  await waitUntilWhole();
  await byTestId('find').fill(`lab kill ${first} ${second}`);
  await page.keyboard.press('Enter');
  await movePointerAway();
  await expectAccepted();
  await expect('state', /^Quorum is lost/);
  check(!(await hasQuorum()), 'the page offers what needs quorum');
}

/** The role that the demo's client writes to, once it is online. */
const findOrdinaryGroup = () =>
  eventually('Ledger is online', async () => {
    const isServing = await page
      .locator('[data-testid="token-Ledger"][data-status="Online"]')
      .count();
    const row = await group('Ledger');
    return isServing === 1 && row?.state === 'Online' && row;
  });

async function checkAccessibility() {
  const errors = await accessibilityErrors(page);
  check(
    errors.length === 0,
    `${errors.length} accessibility errors: ${errors.slice(0, 3).join(' | ')}`,
  );
}

/** Saves a screenshot for the documentation, if WOLFDEN_PICTURES is set. */
async function screenshot(name) {
  if (!process.env.WOLFDEN_PICTURES) return;
  await page.evaluate(() => window.scrollTo(0, 0));
  await page.screenshot({ path: `${process.env.WOLFDEN_PICTURES}/${name}.png` });
}

async function expectAccepted() {
  const outcome = await page
    .locator('[data-testid="outcome"]:not([data-outcome="sent"])')
    .getAttribute('data-outcome');
  check(
    outcome === 'accepted',
    `not accepted but ${outcome}: ${(await byTestId('toast').allInnerTexts()).join(' / ')}`,
  );
}
const shownCommand = async () => (await byTestId('command').innerText()).trim();
/** The command bar shows the last command only while no button is hovered or focused. */
const movePointerAway = () =>
  page.mouse.move(640, 22).then(() => page.evaluate(() => document.activeElement?.blur()));

async function reset() {
  await click('heal-all');
  await page.locator('[data-testid="heal-all"][aria-busy="false"]').waitFor();
}

async function click(id) {
  await press(id);
  await movePointerAway();
}

await runFirstVisit({ page, steps, byTestId, startedAt });
const timelineChecks = createTimelineChecks({ page, steps, byTestId, press, screenshot });

await steps.step('the page shows three nodes, all up, and quorum', async () => {
  await eventually(
    'three nodes are up',
    async () => (await nodes()).length === 3 && (await allUp()),
  );
  await eventually(
    'the stream is live',
    async () => (await byTestId('connection').getAttribute('data-kind')) === 'live',
  );
  check(await hasQuorum(), 'the page does not say that there is quorum');
  await eventually('some group is online', async () =>
    (await groups()).some((group) => group.state === 'Online'),
  );
  await eventually('no group is pending', allSettled);
  await expect('headline', /^Healthy$/);
  await screenshot('dashboard');
});

await checkAccessControl({ browser, page, url, steps });
await checkLibraryReports({ page, steps, byTestId, screenshot, checkAccessibility });

await steps.step('a group moves to another node by keyboard', async () => {
  const { name, owner } = await findOrdinaryGroup();
  const target = (await nodes()).map((node) => node.name).find((node) => node !== owner);
  // The row's first button. Before it stands a warning sign if a call has been slow, as on a busy
  // machine.
  await byTestId(`expand-${name}`).press('Shift+Tab');
  await byTestId(`move-${name}`).waitFor();
  await byTestId(`expand-${name}`).press('Tab');
  await page.keyboard.press('Enter');
  await byTestId(`move-${name}-${target}`).press('Enter');
  await eventually(`${name} is shown on ${target}`, () => isShownOn(target, name));
  check(
    await byTestId(`group-${name}`).evaluate((row) => row.contains(document.activeElement)),
    'the keyboard has lost its place',
  );
  await movePointerAway();
  await expectAccepted();
  check(
    (await shownCommand()).startsWith('cluster group move ') &&
      (await shownCommand()).endsWith(`--node ${target}`),
    `the command bar shows "${await shownCommand()}"`,
  );
  await eventually(`${name} is online there`, async () => (await group(name))?.state === 'Online');
  await timelineChecks.openIncident(new RegExp(`^${name} moved to ${target}`));
  await byTestId('raw-log').click();
  await expect('events', new RegExp(`move of group '${name}'`));
  await showBoard();
});

await steps.step('a role is moved by dragging it to another machine', async () => {
  await waitUntilWhole();
  const { owner } = await group('Web');
  const target = (await nodes()).find((node) => node.name !== owner).name;
  await byTestId('token-Web').locator('small').hover();
  await page.mouse.down();
  await byTestId('expand-Web').hover();
  await byTestId(`drop-${target}`).waitFor();
  check((await byTestId(`drop-${owner}`).count()) === 0, 'its own node is offered');
  // The browser needs two movements to tell a drop target that something is over it.
  for (const x of [10, 20]) await byTestId(`drop-${target}`).hover({ position: { x, y: 10 } });
  await screenshot('drag');
  await page.mouse.up();
  await movePointerAway();
  await expectAccepted();
  await expect('command', new RegExp(`^cluster group move Web --node ${target}$`));
  await eventually(`Web is shown on ${target}`, () => isShownOn(target, 'Web'));
  await expect('token-Web', /Online/);
});

await steps.step('a failed resource is restarted and the event gives the reason', async () => {
  const { name, owner } = await findOrdinaryGroup();
  await click(`expand-${name}`);
  const resources = await eventually(
    'the resources are shown',
    async () => (await rowsWithPrefix('resource')).length > 0 && rowsWithPrefix('resource'),
  );
  const target = resources.at(-1);
  check(target.state === 'Online', `${target.name} is ${target.state}`);
  const before = Number(target.failures);
  await click(`res-fail-${target.name}`);
  await expectAccepted();
  await eventually(
    `a failure of ${target.name} is counted`,
    async () => Number((await resource(target.name))?.failures) > before,
  );
  await page.getByRole('link', { name: 'Log', exact: true }).first().click();
  const resourceEvents = page.locator(`[data-testid="event"][data-subject="${target.name}"]`);
  const failure = resourceEvents.and(page.locator('[data-event="1069"]')).first();
  await failure.waitFor();
  check(
    /failed: \S/.test(await failure.innerText()),
    `event 1069 names no cause: "${await failure.innerText()}"`,
  );
  const decision = resourceEvents.filter({ hasText: /will be restarted/i }).first();
  await decision.getByTestId('why').click();
  const reasons = await decision.getByTestId('why-list').locator('li').allInnerTexts();
  check(
    reasons.some((reason) => /restart/i.test(reason)),
    `the decision to restart gives no reason: ${JSON.stringify(reasons)}`,
  );
  await page.goBack();
  await eventually(
    `${target.name} is online again`,
    async () => (await resource(target.name))?.state === 'Online',
  );
  check(
    (await group(name)).owner === owner,
    `${name} left ${owner}: the first failure was not answered by a restart`,
  );
  await click(`expand-${name}`);
});

await steps.step('a row expands to show resources, placement and commands', async () => {
  const { name } = await findOrdinaryGroup();
  await byTestId(`expand-${name}`).click();
  const panel = byTestId('panel');
  check(
    (await panel.innerText()).includes(`cluster group offline ${name}`),
    'the panel does not show commands',
  );
  await checkAccessibility();
  await eventually(
    'the placement preview is shown',
    async () => (await byTestId('placement').locator('li').count()) > 0,
  );
  await page.keyboard.press('Escape');
  await eventually('Escape closes the panel', async () => (await panel.count()) === 0);
});

await steps.step('a what-if runs in the page and sends no API requests', async () => {
  const { name, owner } = await findOrdinaryGroup();
  await eventually('all nodes are up', allUp);
  await askWhatIf(page, `kill ${owner}`);
  await byTestId('sim-bar').waitFor();
  const requestedUrls = [];
  page.on('request', (request) => requestedUrls.push(request.url()));
  await eventually('the forecast answers the question', async () =>
    new RegExp(`^If ${owner} dies, .* quorum is kept`).test(
      await byTestId('forecast-answer').innerText(),
    ),
  );
  await eventually('the forecast is based on 20 runs', async () =>
    new RegExp(`from 20 runs.*${name} moves to`, 's').test(await byTestId('forecast').innerText()),
  );
  await eventually(`${name} moves in the simulation`, async () => !(await isShownOn(owner, name)));
  await eventually('other faults are listed', async () => (await byTestId('fault').count()) >= 5);
  await expectText(byTestId('fault').filter({ hasText: 'die together' }), /Quorum lost/);
  await checkAccessibility();
  const [other] = (await nodes()).map((node) => node.name).filter((node) => node !== owner);
  await timelineChecks.forks(owner, other);
  await click(`kill-${other}`);
  await eventually(
    'a click adds a line to the scenario',
    async () => (await shownCommand()) === `cluster lab kill ${other}`,
  );
  check(
    !requestedUrls.some((url) => url.includes('/api/')),
    `the page requested ${requestedUrls.join(' ')}`,
  );
  await byTestId('sim-leave').click();
  await eventually(
    'the live cluster is back, and nothing has happened to it',
    async () => (await allUp()) && (await isShownOn(owner, name)),
  );
});

let killed = null;
await steps.step('a node that is killed goes down and its groups move', async () => {
  const { name, owner } = await findOrdinaryGroup();
  killed = owner;
  await click(`kill-${owner}`);
  await expectAccepted();
  await eventually(
    `the process of ${owner} is stopped`,
    async () => (await byTestId(`node-${owner}`).getAttribute('data-process')) === 'stopped',
  );
  await eventually(
    `${owner} is down`,
    async () => (await byTestId(`node-${owner}`).getAttribute('data-state')) === 'Down',
  );
  await eventually(`${name} has left ${owner}`, async () => (await group(name))?.owner !== owner);
  await eventually(
    `${name} is online elsewhere`,
    async () => (await group(name))?.state === 'Online',
  );
  await eventually(`${name} is shown on its owner`, async () =>
    isShownOn((await group(name)).owner, name),
  );
  await expect('incident', new RegExp(`${owner} was killed: [^:]*(${name}|\\d roles)`));
  await eventually(
    'the forecast is shown for comparison',
    async () => (await byTestId(`forecast-${name}`).count()) === 1,
  );
  await expect('subline', /lost no data/);
  await screenshot('failover');
});
await timelineChecks.failover(killed, 'Ledger');

await steps.step('the last incident is replayed and the page returns to the present', async () => {
  // The page notes its own headlines, since a replay does not wait for whoever looks at it.
  await page.evaluate(() => {
    const find = (id) => document.querySelector(`[data-testid="${id}"]`);
    window.replayed = [];
    const observer = new MutationObserver(
      () => find('back-to-now') && window.replayed.push(find('headline').textContent),
    );
    observer.observe(find('head'), { subtree: true, childList: true, characterData: true });
  });
  await byTestId('replay').click();
  await eventually('the replay has shown the failure', () =>
    page.evaluate(() => window.replayed.some((text) => /is down/.test(text))),
  );
  await eventually('the replay ends', async () => (await byTestId('back-to-now').count()) === 0);
});

await steps.step('the node is started again and comes up', async () => {
  check(killed !== null, 'no node was killed');
  await click(`start-${killed}`);
  await expectAccepted();
  await eventually(
    `${killed} is up`,
    async () => (await byTestId(`node-${killed}`).getAttribute('data-state')) === 'Up',
  );
});

await steps.step('the vote meter is shown and explained', async () => {
  await eventually('all nodes are up', allUp);
  await eventually(
    'each node has its vote',
    async () =>
      (await rowsWithPrefix('vote')).filter((vote) => vote.state === 'present').length >= 3,
  );
  const meter = await byTestId('vote-meter').evaluate((element) => ({ ...element.dataset }));
  check(
    Number(meter.present) >= Number(meter.needed) && Number(meter.needed) * 2 > Number(meter.votes),
    `the meter shows ${JSON.stringify(meter)}`,
  );
  await byTestId('quorum-open').click();
  await byTestId('counting-details').click();
  await movePointerAway();
  await checkAccessibility();
  await eventually('the votes are explained', async () =>
    /votes? (is|are) counted/.test(await byTestId('quorum-explanation').innerText()),
  );
});

await steps.step('the quorum model is changed and changed back', async () => {
  const quorumModel = () => byTestId('quorum-board').getAttribute('data-model');
  await eventually(
    'the demo has a disk as its witness',
    async () => (await quorumModel()) === 'NodeAndDiskMajority',
  );
  await byTestId('quorum-set').click();
  await page.getByLabel('No witness').check();
  await page.getByRole('button', { name: 'Apply' }).click();
  await movePointerAway();
  await expectAccepted();
  check(
    (await shownCommand()) === 'cluster quorum set --node-majority',
    `the command bar shows "${await shownCommand()}"`,
  );
  await eventually(
    'the model is node majority',
    async () => (await quorumModel()) === 'NodeMajority',
  );
  await byTestId('quorum-set').click();
  await page.getByRole('button', { name: 'Apply' }).click();
  await byTestId('quorum-settings').waitFor({ state: 'detached' });
  await movePointerAway();
  await expectAccepted();
  await eventually(
    'the disk is the witness again',
    async () => (await quorumModel()) === 'NodeAndDiskMajority',
  );
  await page.goBack();
  await eventually('it has a host', async () => Boolean(await witnessHost()));
});

await steps.step(
  'the witness moves to another host and each arbitration step is shown',
  async () => {
    await waitUntilWhole();
    const before = await eventually('the witness has a host', witnessHost);
    await click(`kill-${before}`);
    await expectAccepted();
    const after = await eventually('another node hosts it', async () => {
      // There is briefly no host during the takeover.
      const now = await witnessHost();
      return now && now !== before ? now : null;
    });
    await page.goto(new URL('#/quorum/arbitration', page.url()).href);
    for (const text of ['calls Arbitrate', 'wins', 'hosts the witness'])
      await byTestId('step')
        .filter({ hasText: `${after} ${text}` })
        .first()
        .waitFor();
    const lines = await byTestId('step').evaluateAll((elements) =>
      elements.map((element) =>
        [...element.children].map((cell) => [cell.offsetLeft, cell.offsetLeft + cell.scrollWidth]),
      ),
    );
    const overlapping = lines.find((cells) =>
      cells.some(([left], i) => i > 0 && left < cells[i - 1][1]),
    );
    check(
      overlapping === undefined,
      `the columns of a step overlap: ${JSON.stringify(overlapping)}`,
    );
    await page.goBack();
    await eventually(
      'the vote of the dead node does not count',
      async () => (await byTestId(`vote-${before}`).getAttribute('data-state')) !== 'present',
    );
    await click(`start-${before}`);
    await expectAccepted();
    await eventually('all nodes are up', allUp);
  },
);

await steps.step('a storage path is cut and repaired', async () => {
  await waitUntilWhole();
  // A node that needs no disk, so that no role fails for as long as the path is cut.
  const users = [
    await eventually('the witness has a host', witnessHost),
    (await findOrdinaryGroup()).owner,
  ];
  const { name } = (await nodes()).find((node) => !users.includes(node.name));
  await byTestId(`node-menu-${name}`).click();
  await byTestId(`node-menu-${name}-storage`).click();
  await movePointerAway();
  await expectAccepted();
  check(
    (await shownCommand()) === `cluster lab cut storage of ${name}`,
    `the command bar shows "${await shownCommand()}"`,
  );
  await expect(`node-${name}`, /storage cut/i);
  await expect('state', new RegExp(`${name}.* storage`));
  check(
    (await byTestId('state').getAttribute('data-severity')) !== 'Healthy',
    'the headline is green',
  );
  await byTestId(`node-menu-${name}`).click();
  await byTestId(`node-menu-${name}-storage`).click();
  await movePointerAway();
  await expectAccepted();
  await eventually(
    'the storage path is restored',
    async () => !/storage cut/i.test(await byTestId(`node-${name}`).innerText()),
  );
});

await steps.step('cut links partition the network, and healing restores it', async () => {
  await waitUntilWhole();
  const links = ['n1-n2', 'n1-n3', 'n2-n3'];
  /** Opens the menu for one end of a link, and returns the link's item. */
  const openLinkItem = async (id) => {
    const menu = `node-menu-${id.split('-')[0]}`;
    await byTestId(menu).click();
    return byTestId(`${menu}-${id}`);
  };
  const expectLinkItem = async (id, pattern) => {
    await expectText(await openLinkItem(id), pattern);
    await page.keyboard.press('Escape');
  };
  const cutLink = async (id) => {
    const item = await openLinkItem(id);
    await item.click();
    await movePointerAway();
    await expectAccepted();
    await expectLinkItem(id, /Restore/);
  };
  const downNodes = async () =>
    (await nodes()).filter((node) => node.state === 'Down').map((node) => node.name);
  const connects = (id, name) => id.split('-').includes(name);

  // The cluster reacts to the first cut by removing one end of the link. Isolate that node: the
  // other end may own the witness, and would then win the partition that isolates it.
  await cutLink(links[0]);
  const isolated = await eventually('one node is removed', async () => (await downNodes())[0]);
  check(connects(links[0], isolated), `${isolated} was removed, but the cut link is ${links[0]}`);
  await cutLink(links.slice(1).find((id) => connects(id, isolated)));
  await eventually(
    `${isolated} alone is down`,
    async () => (await downNodes()).join() === isolated,
  );
  await expect(`node-${isolated}`, /No quorum/);
  await expect('cuts-row', new RegExp(`${isolated} is cut off`));
  check(
    !/killed|died/.test(await byTestId('what-happened').innerText()),
    'the partition is told as a death',
  );
  await screenshot('partition');
  await reset();
  await expectAccepted();
  await expectLinkItem(links[0], /Cut/);
  await eventually('all nodes are up again', allUp);
});

await steps.step(
  'quorum loss is shown, actions are refused, and the lab restores the cluster',
  async () => {
    const [first, second] = (await nodes()).map((node) => node.name);
    const { name } = await findOrdinaryGroup();
    await loseQuorum(first, second);
    await expect('headline', /^Quorum is lost\. No roles are running/);
    await expect(`token-${name}`, /Unavailable/);
    await checkAccessibility();
    await click(`offline-${name}`);
    await expect('toast', /^Refused.*\(\d+\)/);
    await screenshot('quorum-lost');
    await reset();
    await eventually('all nodes are up', allUp);
    await eventually('quorum is back', hasQuorum);
    await eventually(
      `${name} is online again`,
      async () => (await group(name))?.state === 'Online',
    );
  },
);

await steps.step(
  'quorum is forced on the last node, with a warning, and the others join it',
  async () => {
    const [first, second, third] = (await nodes()).map((node) => node.name);
    const { name } = await findOrdinaryGroup();
    await loseQuorum(first, second);
    await byTestId('force-open').click();
    check(
      (await byTestId('force-node').inputValue()) === third,
      `${await byTestId('force-node').inputValue()} is proposed, and not ${third}, which runs`,
    );
    check(
      /is lost/.test(await byTestId('force-dialog').innerText()),
      'the dialog does not warn of data loss',
    );
    await byTestId('force-quorum').click();
    await movePointerAway();
    await expectAccepted();
    check(
      (await shownCommand()).endsWith(`cluster node start ${third} --force-quorum`),
      `the command bar shows "${await shownCommand()}"`,
    );
    await eventually('there is quorum again', hasQuorum);
    await expect('headline', new RegExp(`Quorum is forced on ${third}`));
    await expect('vote-meter', /^Quorum 1 of 1 vote/);
    await screenshot('forced');
    await byTestId('quorum-open').click();
    await eventually('the page of the votes says that it was forced', async () =>
      /forced on/.test(await byTestId('quorum-board').innerText()),
    );
    await page.goBack();
    await eventually(
      `${name} is online there`,
      async () => (await group(name))?.state === 'Online',
    );
    await reset();
    await eventually('the others have joined', allUp);
    await byTestId('quorum-open').click();
    await eventually(
      'it is not forced any more',
      async () => !/forced on/.test(await byTestId('quorum-board').innerText()),
    );
  },
);

await steps.step('the page threw no errors', async () => {
  check(problems.length === 0, problems.join(' | '));
});

await browser.close();
process.exit(steps.summary());
