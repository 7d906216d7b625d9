/**
 * Every address of the dashboard, the lists with their menus, and the search field, against a fresh
 * demo of its own.
 *
 *   WOLFDEN_URL=$(cluster dashboard) node e2e/navigation.mjs
 */
import {
  accessibilityErrors,
  browserPath,
  check,
  checkBothThemes,
  eventually,
  expectToFit,
  openPage,
  savePicture,
  StepRunner,
} from './browser.mjs';

const WIDTHS = [390, 768, 1101, 3840, 1440];
/**
 * Each address, its section, and a text that its page has once it is complete. n3 has been killed
 * by then.
 */
const ADDRESSES = [
  ['', 'Board', 'n3 was killed'],
  ['incidents/1', 'Board', 'Incident 1'],
  ['client', 'Board', 'acknowledged'],
  ['roles?open=Ledger', 'Roles', 'Ledger Server'],
  ['roles/Ledger', 'Roles', /Ledger is online.*Ledger Server/s],
  ['roles/Ledger/edit', 'Roles', /kept as a draft.*Ledger Server/s],
  ['new/role', 'Roles', 'IP Address'],
  ['sets', 'Roles', 'Cluster Group'],
  ['affinity-rules', 'Roles', 'No affinity rules are defined'],
  ['resources/Ledger%20Server/trace', 'Roles', 'Entry points'],
  ['resources/Ledger%20Server/start', 'Roles', 'The slowest resource was'],
  ['resources/Ledger%20Server/properties', 'Roles', /CommandLine.*IsAlivePollInterval\s*default/s],
  ['resources/Ledger%20Server/findings', 'Roles', 'From the retained trace records'],
  ['nodes', 'Nodes', 'Down'],
  ['nodes/n1', 'Nodes', /NodeWeight\s*1 \(yes\)/],
  ['networks', 'Nodes', 'Cluster Network 1'],
  ['networks/Cluster%20Network%201', 'Nodes', 'AutoMetric'],
  ['disks', 'Disks', 'Ledger Disk'],
  ['cluster', 'Nodes', /SameSubnetDelay\s*250 ms/],
  ['quorum', 'Quorum', /votes/],
  ['quorum/arbitration', 'Quorum', /^(?!.*Loading arbitrations)/s],
  ['quorum/studies', 'Quorum', /./],
  ['quorum/validate', 'Quorum', /./],
  ['types', 'Types', 'Virtual Machine'],
  [
    'types/Virtual%20Machine',
    'Types',
    /Virtual Machine is a stand-in.*DeadlockTimeout\s*300000 ms/s,
  ],
  ['new/type', 'Types', 'cluster restype register'],
  ['registry/keys/ResourceTypes/IP%20Address', 'Nodes', 'clusres.dll'],
  ['registry/files', 'Nodes', 'Restore exactly'],
  ['log?subject=n3', 'Log', '1135'],
  ['log/cluster?node=n3', 'Log', /\[[A-Z]+\]/],
  ['learn', 'Learn', /lessons/i],
  ['help', 'Learn', 'group create NAME'],
];

const { browser, page, problems } = await openPage(process.env.WOLFDEN_URL, browserPath());
const steps = new StepRunner(page);
const base = page.url().split('#')[0];
const byTestId = (id) => page.getByTestId(id);
const sees = (id, hasText) => byTestId(id).filter({ hasText }).first().waitFor();
const go = (address) => page.evaluate((hash) => (location.hash = hash), `#/${address}`);
const focused = () =>
  page.evaluate(
    () => document.activeElement.dataset.testid ?? document.activeElement.textContent.trim(),
  );
const hasFocus = (wanted) =>
  eventually(`${wanted} has the focus`, async () => (await focused()) === wanted);

async function shows(tab, [address, section, text]) {
  await tab.waitForURL((url) => url.hash.startsWith(`#/${address}`));
  await tab.locator(`[data-testid="nav-${section}"][aria-current]`).waitFor();
  await tab.locator('main', { has: tab.locator('h1'), hasText: text }).waitFor();
}
async function tabTo(wanted) {
  for (let presses = 0; presses < 80; presses++) {
    if ((await focused()) === wanted) return;
    await page.keyboard.press('Tab');
  }
  throw new Error(`Tab does not reach ${wanted}`);
}
async function checkAccessibility() {
  const errors = await accessibilityErrors(page);
  check(errors.length === 0, `${errors.length} errors: ${errors.slice(0, 3).join(' | ')}`);
}

await steps.step(
  'a right click opens the menu of a node, which kills it; the navigation counts it',
  async () => {
    await byTestId('nav-Nodes').click();
    await sees('node-row-n3', /Up/);
    await byTestId('node-row-n3').click({ button: 'right' });
    await sees('node-menu-n3-thaw', 'not frozen');
    await byTestId('whatif-cluster lab kill n3').waitFor();
    await checkAccessibility();
    await byTestId('node-menu-n3-kill').click();
    await sees('command', 'cluster lab kill n3');
    await sees('node-row-n3', 'Down');
    await byTestId('nav-Nodes').locator('.badge').waitFor();
  },
);

await steps.step('an impossible move says why, and sends nothing', async () => {
  await byTestId('nav-Roles').click();
  await byTestId('role-row-Ledger')
    .filter({ hasText: /Online\s*n[12]/ })
    .waitFor();
  await page.getByRole('button', { name: 'Resources in Ledger' }).click();
  await byTestId('role-menu-Ledger').click();
  await sees('role-menu-Ledger-move-n3', 'n3: down');
  await savePicture(page, 'roles-menu');
  await byTestId('role-menu-Ledger-move-n3').click({ force: true });
  await page.keyboard.press('Escape');
  await hasFocus('role-menu-Ledger');
  await sees('command', 'cluster lab kill n3');
});

for (const entry of ADDRESSES)
  await steps.step(
    `#/${entry[0]} opens, is accessible in light and dark, and fits every width`,
    async () => {
      await go(entry[0]);
      await shows(page, entry);
      const name = `page-${entry[0].replace(/\W+/g, '-')}`;
      for (const width of WIDTHS) {
        await page.setViewportSize({ width, height: 900 });
        await expectToFit(page);
        if (width === 390) await savePicture(page, `${name}-narrow`);
      }
      await checkBothThemes(page, name);
    },
  );

await steps.step(
  'Back returns through all of them, and each section survives a reload',
  async () => {
    const reloadedSections = new Set();
    for (const entry of ADDRESSES.toReversed()) {
      await shows(page, entry);
      const [, section] = entry;
      if (!reloadedSections.has(section)) {
        reloadedSections.add(section);
        await page.reload();
        await shows(page, entry);
      }
      await page.goBack();
    }
  },
);

await steps.step('a bookmark opens in a new tab, with its selection', async () => {
  await go('?select=role:Web');
  await page.locator('main .detail', { hasText: 'Web Server' }).waitFor();
  const tab = await page.context().newPage();
  await tab.goto(page.url());
  await tab.locator('main .detail', { hasText: 'Web Server' }).waitFor();
  await tab.goto(`${base}#/nodes/N1`);
  await tab.getByTestId('page-title').filter({ hasText: 'n1 is up' }).waitFor();
  await tab.close();
});

await steps.step("an incident's log has its events, and not the earlier ones", async () => {
  // A busy machine may cause incidents of its own.
  const { Incidents } = await page.evaluate(async () => (await fetch('api/v1/history')).json());
  const incident = Incidents.find(({ Title }) => Title.includes('n3 was killed'));
  check(incident !== undefined, `the incidents are: ${Incidents.map(({ Title }) => Title)}`);
  await go('log?text=Online');
  await page.locator('[data-testid="nav-Log"][aria-current]').waitFor();
  await byTestId('event').first().waitFor();
  const earliest = await byTestId('event').last().getAttribute('id');
  await go(`log?incident=${incident.Number}`);
  await sees('page-title', `Incident ${incident.Number}: ${incident.Title}`);
  await page.locator('[data-testid="event"][data-event="1135"]').first().waitFor();
  check((await page.locator(`[id="${earliest}"]`).count()) === 0, 'an event of the start is shown');
});

await steps.step('unknown names get a page that helps', async () => {
  for (const [address, noun, similar] of [
    ['roles/Ledgr', 'role', 'Ledger'],
    ['resources/Web%20Servr', 'resource', 'Web Server'],
    ['nodes/n22', 'node', 'n2'],
    ['networks/100%', 'network', 'Cluster Network 1'],
    ['types/Physical', 'resource type', 'Physical Disk'],
  ]) {
    await go(address);
    await sees('page-title', `There is no ${noun} “`);
    const first = await byTestId('similar-names').getByRole('link').first().innerText();
    check(first === similar, `${address} suggests ${first}`);
  }
  await go('registry/keys/Nope');
  await sees('page-title', 'There is no such key');
  await go('nowhere');
  await sees('page-title', 'There is no page at this address');
});

await steps.step(
  'the empty search field offers something, and finds what administrators ask for',
  async () => {
    await go('nodes');
    await byTestId('find').click();
    await page
      .getByRole('group', { name: 'Needs attention' })
      .getByRole('option', { name: /^n3 node, down/ })
      .waitFor();
    await page
      .getByRole('group', { name: 'Tasks' })
      .getByRole('option', { name: /^Configure Role/ })
      .waitFor();
    await page.getByRole('option', { name: /the latest incident/ }).waitFor();
    await page.keyboard.press('Escape');
    await byTestId('find').click();
    await byTestId('search-results').waitFor();
    await savePicture(page, 'search');
    await checkAccessibility();
    for (const [word, address] of Object.entries({
      create: 'new/role',
      'create cluster': 'cluster',
      new: 'new/role',
      role: 'roles',
      group: 'roles',
      depend: 'roles/Web/edit',
      preferred: 'roles/Web/edit?policy=',
      owner: 'roles/Web/edit?policy=',
      properties: 'cluster',
      quorum: 'quorum',
      witness: 'quorum',
      log: 'log',
      validate: 'quorum/validate',
      help: 'help',
      'RestartThreshold web server': 'resources/Web%20Server/properties',
      1135: 'log?text=1135',
    })) {
      await byTestId('find').fill(word);
      await page.locator(`[role="option"][data-href="#/${address}"]`).first().waitFor();
    }
    await byTestId('find').fill('drain n1');
    await page.getByRole('option').first().filter({ hasText: 'Pause: Drain Roles' }).waitFor();
    await page.keyboard.press('Escape');
  },
);

await steps.step(
  'by keyboard alone a role is created, put into a new set, and deleted',
  async () => {
    await go('help');
    await page.reload();
    await sees('connection', 'Live');
    await page.keyboard.press('/');
    await page.keyboard.type('group create Spare\n');
    await page.waitForURL(/#\/roles\/Spare/);
    await page.keyboard.press('/');
    await page.keyboard.type('group sets\n');
    await byTestId('collection-name').waitFor();
    await tabTo('collection-name');
    await page.keyboard.type('Extras\n');
    await byTestId('collection-Extras').waitFor();
    await tabTo('menu-Extras');
    await page.keyboard.press('Enter');
    await page.locator('[role="menuitem"]:focus').waitFor();
    for (let presses = 0; presses < 30 && (await focused()) !== 'menu-Extras-role-Spare'; presses++)
      await page.keyboard.press('ArrowDown');
    await page.keyboard.press('Enter');
    await sees('collection-Extras', 'Spare');
    await tabTo('nav-Roles');
    await page.keyboard.press('Enter');
    await byTestId('role-row-Spare').waitFor();
    await tabTo('role-menu-Spare');
    await page.keyboard.press('Enter');
    await page.locator('[role="menuitem"]:focus').waitFor();
    for (let presses = 0; presses < 30 && (await focused()) !== 'role-menu-Spare-delete'; presses++)
      await page.keyboard.press('ArrowUp');
    await page.keyboard.press('Enter');
    await hasFocus('Cancel');
    await checkAccessibility();
    await tabTo('confirm');
    await page.keyboard.press('Enter');
    await byTestId('role-row-Spare').waitFor({ state: 'detached' });
    await go('roles/Spare');
    await sees('page-title', 'There is no role “Spare”');
  },
);

await steps.step("a page does not take the next page's address for its own", async () => {
  const missing = [];
  const record = (response) => response.status() === 404 && missing.push(response.url());
  page.on('response', record);
  for (const address of ['roles/Ledger/edit', 'nodes/n1', 'roles/Ledger/edit', 'nodes', 'help']) {
    await go(address);
    await shows(
      page,
      ADDRESSES.find(([known]) => known === address),
    );
  }
  page.off('response', record);
  check(missing.length === 0, `not found: ${missing}`);
});

await steps.step('a command that may have taken effect is not reported as refused', async () => {
  const json = { Error: { Code: 1460, Name: 'ERROR_TIMEOUT', Message: 'No confirmation.' } };
  await page.route('**/commands', (route) => route.fulfill({ status: 504, json }), {
    times: 1,
  });
  await go('roles');
  await byTestId('role-menu-Web').click();
  await byTestId('role-menu-Web-offline').click();
  await sees('toast', 'Outcome unknown');
  await sees('outcome', 'outcome unknown');
});

await steps.step('a test of a library asks for its required property first', async () => {
  await go('types');
  await byTestId('types-Library').waitFor();
  await sees('types-StandIn', 'Virtual Machine');
  await go('types/Hello');
  await byTestId('check-property-Path').waitFor();
  await byTestId('test-library').click();
  await hasFocus('check-property-Path');
  check((await byTestId('stop-check').count()) === 0, 'the test began without the property');
  await savePicture(page, 'type');
  await checkAccessibility();
});

await steps.step(
  'a simulation keeps navigation and search, survives a reload, and its actions leave the cluster alone',
  async () => {
    await byTestId('simulate').click();
    await byTestId('sim-bar').waitFor();
    for (const [address, text] of [
      ['types', 'Physical Disk'],
      ['registry/keys/Groups', 'Ledger'],
      ['networks', 'Cluster Network 1'],
      ['sets', 'Extras'],
    ]) {
      await go(address);
      await page.locator('main', { hasText: text }).waitFor();
    }
    await byTestId('find').fill('nodes');
    await page.keyboard.press('Enter');
    await byTestId('node-menu-n2').click();
    await byTestId('node-menu-n2-pause').click();
    await sees('node-row-n2', 'Paused');
    await page.reload();
    await byTestId('sim-bar').waitFor();
    await sees('node-row-n2', 'Paused');
    await savePicture(page, 'nodes-simulated');
    await checkAccessibility();
    await byTestId('sim-leave').click();
    await sees('connection', 'Live');
    await sees('node-row-n2', /Up/);
  },
);

await steps.step(
  'when no node is left to report it, the lists still say that nothing runs',
  async () => {
    await go('nodes');
    for (const [node, item, word] of [
      ['n2', 'freeze', 'Frozen'],
      ['n1', 'kill', 'Down'],
      ['n2', 'kill', 'Down'],
    ]) {
      await byTestId(`node-menu-${node}`).click();
      await byTestId(`node-menu-${node}-${item}`).click();
      await sees(`node-row-${node}`, word);
    }
    await go('roles?open=Ledger');
    await sees('role-row-Ledger', 'Unavailable');
    await byTestId('role-row-Web').filter({ hasNotText: 'Online' }).waitFor();
    await page.getByRole('row', { name: /^Ledger Server Last known/ }).waitFor();
    await savePicture(page, 'roles-no-node');
    await checkAccessibility();
    await go('roles?filter=unavailable');
    await byTestId('role-row-Ledger').waitFor();
    await go('nodes/n1');
    await sees('page-title', 'n1 is down');
  },
);

await steps.step('the page threw no errors', async () =>
  check(problems.length === 0, problems.join(' | ')),
);

await browser.close();
process.exit(steps.summary());
