/**
 * A trainer's demo on a laptop screen: everything is visible without scrolling, nothing moves, and
 * the terms are those of Windows. It needs a fresh demo of its own.
 *
 *   WOLFDEN_URL=$(cluster dashboard) node e2e/demo.mjs
 */
import {
  askWhatIf,
  browserPath,
  check,
  checkBothThemes,
  eventually,
  expectText,
  openPage,
  savePicture,
  StepRunner,
  unreadableTexts,
} from './browser.mjs';

const LAPTOP = { width: 1366, height: 768 };
const { browser, page, problems } = await openPage(process.env.WOLFDEN_URL, browserPath());
await page.setViewportSize(LAPTOP);
const steps = new StepRunner(page);
const byTestId = (id) => page.getByTestId(id);
const button = (name) => page.getByRole('button', { name, exact: true });
const expect = (id, pattern) => expectText(byTestId(id), pattern);
const get = (path) => page.evaluate(async (path) => (await fetch(`/api/v1${path}`)).json(), path);

/**
 * Each element lies within the window, and neither its top nor its bottom edge is covered or
 * clipped.
 */
async function expectOnScreen(...ids) {
  await page.mouse.move(0, 0);
  for (const id of ids)
    await eventually(`${id} is on the screen`, () =>
      byTestId(id)
        .first()
        .evaluate((element) => {
          const { left, right, top, bottom } = element.getBoundingClientRect();
          const isVisibleAt = (y) =>
            element.contains(document.elementFromPoint((left + right) / 2, y));
          return (
            scrollY === 0 &&
            left >= 0 &&
            right <= innerWidth &&
            isVisibleAt(top + 2) &&
            isVisibleAt(bottom - 2)
          );
        }),
    );
}
async function expectReadable() {
  // The wires are measured, and follow a resize in the next frame.
  await page.evaluate(
    () => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))),
  );
  const unreadable = await unreadableTexts(page.locator('main'));
  check(unreadable.length === 0, unreadable.join(' | '));
}
async function waitUntilHealthy() {
  await expect('headline', /^Healthy$/);
  await eventually('every node has its vote', async () =>
    (await get('/quorum')).Voters?.every(({ Vote }) => Vote === 1),
  );
}

await steps.step(
  'the first screen shows the controls, the board, the client and the explanation',
  async () => {
    await waitUntilHealthy();
    await expect('tolerance', /^Survives/);
    await expectOnScreen(
      'main-action',
      'kill-n1',
      'node-menu-n3',
      'what-if',
      'stage',
      'heal-all',
      'board',
      'client-row',
      'what-happened',
    );
    await expectText(page.locator('.btn.main'), /^Kill n1$/);
    await expectText(page.locator('main .btn.what-if:visible'), /^What if$/);
    await expect('stage', /n1 .*Ledger Online Web Online .*n2 .*Backup .*n3 .*Reports/);
    await expect('stage', /Heartbeats.* Connected to 127\./);
    await expectReadable();
    check(
      await page.evaluate(async () => (await document.fonts.load('1em Inter')).length === 1),
      'Inter is not served',
    );
    await checkBothThemes(page, 'demo-start');
  },
);

await steps.step("a role's dependencies are not clipped on the board", async () => {
  await byTestId('expand-Web').click();
  const graph = byTestId('dependency-graph');
  const hidden = await graph.evaluate((frame) => frame.scrollWidth - frame.clientWidth);
  check(hidden === 0, `${hidden} px of the diagram are hidden`);
  await byTestId('expand-Web').click();
});

await steps.step("the board, the role list and a role's page lead to its service", async () => {
  const { Addresses, OwnerNode } = await get('/groups/Web');
  const url = Addresses[0].Url;
  check((await byTestId('service-Web').getAttribute('href')) === url, 'the board has no link');
  await byTestId('nav-Roles').click();
  await byTestId('role-row-Web').getByRole('link', { name: url }).waitFor();
  await byTestId('role-row-Web').getByRole('link', { name: 'Web', exact: true }).click();
  await expect('page-title', /^Web is online$/);
  await expect('page-summary', new RegExp(OwnerNode));
  await button(`Copy ${url}`).waitFor();
  check((await page.locator('main input').count()) === 0, 'the page opens as an editor');

  const [service] = await Promise.all([
    page.waitForEvent('popup'),
    page.getByRole('link', { name: url }).click(),
  ]);
  await expectText(service.locator('body'), new RegExp(OwnerNode));
  await service.close();

  await button('Simulate').click();
  await byTestId('sim-bar').waitFor();
  await page.getByRole('link', { name: url }).waitFor({ state: 'detached' });
  await byTestId('sim-leave').click();
  await byTestId('nav-Board').click();
});

const placement = async () =>
  (await get('/groups')).map((group) => `${group.Name} ${group.State} ${group.OwnerNode}`).join();
const startingPlacement = await placement();
const owner = (await get('/groups/Ledger')).OwnerNode;
await steps.step(
  'a what-if fits the screen with its player, and keeps the order of the roles',
  async () => {
    const order = async () => (await page.locator('.role-row .name-link').allInnerTexts()).join();
    const before = await order();
    await askWhatIf(page, `kill ${owner}`);
    await expect('forecast-said', /Ledger[^.]* moves? /);
    await expect('sim-play', /Play/);
    await expectOnScreen('stage', 'board', 'sim-play', 'what-happened', 'forecast');
    check(
      before.includes('Ledger') && (await order()) === before,
      `${before} became ${await order()}`,
    );
    await checkBothThemes(page, 'demo-what-if');

    await askWhatIf(page, 'other');
    for (const name of ['n2 dies', 'n3 dies', 'the witness becomes unreachable'])
      await page.getByRole('checkbox', { name }).check();
    await button('Forecast').click();
    await expect(
      'forecast-answer',
      /^If n2 and n3 die together and the witness .*, quorum is lost/,
    );
    await byTestId('sim-leave').click();
    await expect('tolerance', /^Survives/);
  },
);

await steps.step(
  'no row moves during a failover, and its explanation is on the screen',
  async () => {
    await byTestId('client-row').evaluate((row) => {
      window.rowPositions = new Set();
      const record = () => window.rowPositions.add(row.getBoundingClientRect().top);
      new MutationObserver(record).observe(document.body, {
        subtree: true,
        childList: true,
        attributes: true,
      });
      record();
    });
    await expect('main-action', new RegExp(`Kill ${owner}`));
    await byTestId('main-action').click();
    await expect('subline', /lost no data/);
    await expect('headline', /back/);
    await expect('forecast-happened', /Ledger was back/);
    await expect('main-action', new RegExp(`Start ${owner}`));
    await expectOnScreen('stage', 'board', 'what-happened', 'replay', `start-${owner}`);
    await expect('outline-Ledger', /^Ledger moved to n\d$/);
    check((await byTestId('state').getAttribute('data-severity')) === 'Warning', 'it is not amber');
    await expectReadable();
    const detection = byTestId('incident-step').filter({ hasText: 'no heartbeat' });
    await expectText(detection, /^(?!.*SameSubnetThreshold)/);
    await detection.getByText('Why').click();
    await expectText(detection, /SameSubnetThreshold/);
    const positions = await page.evaluate(() => [...window.rowPositions]);
    check(positions.length === 1, `the client's row was at ${positions}`);
    await checkBothThemes(page, 'demo-failover');
  },
);

await steps.step('presentation mode fits too, and keeps Replay, Reset and a way out', async () => {
  await button('Present').click();
  for (const size of [{ width: 1920, height: 1080 }, LAPTOP]) {
    await page.setViewportSize(size);
    await expectOnScreen(
      'stage',
      'step-strip',
      'replay',
      'find',
      'heal-all',
      'present',
      `start-${owner}`,
    );
    await expectReadable();
    await savePicture(page, `demo-present-${size.width}`);
  }
  await checkBothThemes(page, 'demo-present');
  const fontSize = await byTestId('strip-step')
    .locator('b')
    .first()
    .evaluate((step) => parseFloat(getComputedStyle(step).fontSize));
  check(fontSize >= 18, `the explanation's text is only ${fontSize} px high`);
  await button('Exit presentation').click();
});

await steps.step('Reset undoes a kill, a pause and a disconnection', async () => {
  const other = owner === 'n2' ? 'n3' : 'n2';
  await byTestId(`node-menu-${other}`).click();
  await page.getByRole('menuitem', { name: 'Pause: Do Not Drain Roles' }).click();
  await expect('main-action', new RegExp(`^Resume ${other}$`));
  await byTestId(`node-menu-${owner}`).click();
  await page.getByRole('menuitem', { name: 'Disconnect' }).click();
  await expect('main-action', /^Restore the links$/);
  await savePicture(page, 'demo-degraded');
  await button('Reset').click();
  await eventually('every group is back', async () => (await placement()) === startingPlacement);
  await waitUntilHealthy();
});

await steps.step("the search knows Failover Cluster Manager's terms and the cmdlets", async () => {
  for (const [query, result] of [
    ['force quorum', /^Force Quorum/],
    ['simulate failure', /^Simulate Failure of/],
    ['Move-ClusterGroup', /Move to/],
    ['drain roles', /Pause: Drain Roles/],
    ['configure witness', /^Configure Cluster Quorum Settings/],
    ['docs', /^Help/],
  ]) {
    await byTestId('find').fill(query);
    await expectText(page.getByRole('option').first(), result);
  }
  await byTestId('find').fill('force quorum');
  await page.keyboard.press('Enter');
  await expect('force-dialog', /The cluster has quorum/);
  await button('Cancel').click();
});

await steps.step('a node is stopped in one dialog, which shows the cmdlet', async () => {
  await byTestId('nav-Nodes').click();
  await button('PowerShell').click();
  await byTestId('find').fill('stop n3');
  await page.keyboard.press('Enter');
  await expectText(
    page.getByRole('dialog'),
    /Stop the Cluster service on n3\?.*Stop-ClusterNode -Name 'n3'/,
  );
  await savePicture(page, 'demo-stop');
  await button('Stop Cluster Service').click();
  await expect('node-row-n3', /Down.*n3 was stopped/);
  await checkBothThemes(page, 'demo-nodes');
  await button('Start n3').click();
  await waitUntilHealthy();
});

const dialog = byTestId('quorum-settings');
async function chooseWitness(kind) {
  await byTestId('nav-Quorum').click();
  await byTestId('quorum-set').click();
  await dialog.getByLabel(kind, { exact: true }).check();
}
async function applyWitness(expected) {
  await button('Apply').click();
  await dialog.waitFor({ state: 'detached' });
  await expectWitness(expected);
}
const expectWitness = (name) =>
  eventually(`${name} is the witness`, async () => {
    const { Witness } = await get('/quorum');
    return Witness?.Resource === name && Witness.Healthy;
  });

await steps.step(
  'each kind of witness takes one dialog, and a wrong path leaves the old witness in place',
  async () => {
    for (const previous of ['Cluster Disk 1', 'File Share Witness']) {
      await chooseWitness('File share witness');
      await dialog.getByLabel('File share path').fill('/no/such/share');
      await button('Apply').click();
      await expectText(dialog.getByRole('alert'), /\/no\/such\/share/);
      await expectWitness(previous);
      if (previous === 'Cluster Disk 1') await checkBothThemes(page, 'demo-witness');
      await dialog.getByLabel('File share path').fill(`${(await get('/lab')).Directory}/shared`);
      await applyWitness('File Share Witness');
    }
    await chooseWitness('Cloud witness');
    await applyWitness('Cloud Witness');
    await chooseWitness('Disk witness');
    const disks = await expectText(dialog.locator('option'), /(\S+) \(not in the cluster yet\)/);
    check(!/ledger/i.test(disks.input), "a role's disk is offered");
    await dialog.locator('select').selectOption(disks[1]);
    await applyWitness('Witness Disk');
    const leftOver = (await get('/resources')).filter(({ ResourceType }) =>
      ResourceType.endsWith('Witness'),
    );
    check(leftOver.length === 0, `left over: ${leftOver.map(({ Name }) => Name)}`);
    await checkBothThemes(page, 'demo-quorum');
  },
);

await steps.step('the registry is a tree that shows objects by name', async () => {
  await byTestId('nav-Nodes').click();
  await page.getByRole('link', { name: 'Registry', exact: true }).click();
  await byTestId('key-Resources').click();
  await page.getByRole('link', { name: 'Web IP' }).click();
  await byTestId('key-Parameters').last().click();
  await expect('value-Address', /^127\./);
  await byTestId('key-Groups').waitFor();
  await checkBothThemes(page, 'demo-registry');
});

await steps.step('a node keeps its colour when another is evicted', async () => {
  await byTestId('nav-Nodes').click();
  const colour = () => byTestId('node-row-n3').locator('.node-name').getAttribute('style');
  check((await colour()).includes('--n3'), await colour());
  await byTestId('node-menu-n1').click();
  await byTestId('node-menu-n1-evict').click();
  await byTestId('confirm').click();
  await byTestId('node-row-n1').waitFor({ state: 'detached' });
  await eventually('n3 has the same colour', async () => (await colour()).includes('--n3'));
});

await steps.step(
  'the stage breaks and restores a role, the witness, a link and a site',
  async () => {
    async function choose(part, name) {
      await byTestId(`part-${part}`).click();
      await page.getByRole('menuitem', { name }).first().click();
    }

    /** The main button offers to undo the fault. */
    async function repair(text) {
      await expect('main-action', new RegExp(`^${text}$`));
      await page.locator('[data-testid="main-action"][aria-busy="false"]').click();
    }

    await byTestId('nav-Board').click();
    for (const [node, site] of [
      ['n2', 'London'],
      ['n3', 'Leeds'],
    ]) {
      await byTestId('find').fill(`cluster node properties ${node} FaultDomainId=${site}`);
      await page.keyboard.press('Enter');
      await byTestId(`part-site-${site}`).waitFor();
    }
    await button('Present').click();

    await byTestId('node-menu-n2').click();
    await page.getByRole('menuitem', { name: 'Stop Cluster Service' }).first().waitFor();
    await page.keyboard.press('Escape');

    await byTestId('token-Web').waitFor();
    await choose('role-Web', /^Simulate Failure/);
    await expect('step-strip', /Web.* fail/);
    await choose('witness-witness', 'Cut witness');
    await expect('stage', /witness unreachable/);
    await repair('Restore witness');
    await choose('witness-witness', 'Move to London');
    await expect('stage', /witness at London/);
    await choose('link-0', 'Cut the link between London and Leeds');
    await expect('stage', /London .* n2 .*Link cut Leeds .* n3/);
    await repair('Restore the link');

    await choose('link-0', 'Delay and packet loss');
    await page.getByLabel('Delay, one way').fill('20');
    await page.getByLabel('Packet loss').fill('2.5');
    await button('Apply').click();
    await expect('stage', /20 ms delay, 2\.5% loss Link/);
    await savePicture(page, 'demo-packet-loss');
    await repair('End the delay and the loss');
    await expect('stage', /^(?!.*ms delay).*Link/);

    await choose('site-Leeds', 'Kill site Leeds');
    await expect('stage', /Link Leeds No power .*n3 (Down|Not responding)/);
    await repair('Start site Leeds');
    await expect('stage', /Link Leeds (?!No power)/);
  },
);

await steps.step('the page threw no errors', () =>
  check(problems.length === 0, problems.join(' | ')),
);
await browser.close();
process.exit(steps.summary());
