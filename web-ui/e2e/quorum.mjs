/**
 * The Quorum section: from static files, and against a demo (WOLFDEN_URL) with the library of
 * classic arbitration algorithms (WOLFDEN_ALGORITHMS).
 */
import { readFileSync } from 'node:fs';
import {
  accessibilityErrors,
  browserPath,
  check,
  eventually,
  expectText,
  expectToFit,
  openPage,
  savePicture,
  StepRunner,
} from './browser.mjs';
import { servePage } from './static-server.mjs';

const isLive = process.env.WOLFDEN_URL !== undefined;
const files = isLive ? null : await servePage('/wolfden/');
const { browser, page, problems } = await openPage(
  isLive ? process.env.WOLFDEN_URL : `${files.url}#/learn`,
  browserPath(),
);
const steps = new StepRunner(page);

const byTestId = (id) => page.getByTestId(id);
const go = (address) => page.evaluate((hash) => (location.hash = hash), address);
const hasTitle = (text) => byTestId('page-title').filter({ hasText: text }).waitFor();
const datasets = (id) =>
  byTestId(id).evaluateAll((elements) => elements.map((element) => ({ ...element.dataset })));
function checkWithin(value, low, high, what) {
  check(
    Number(value) >= low && Number(value) <= high,
    `${what} is ${value}, and not from ${low} to ${high}`,
  );
}
async function press(locator) {
  await locator.focus();
  await page.keyboard.press('Enter');
}
async function download(name) {
  const [file] = await Promise.all([
    page.waitForEvent('download'),
    press(page.getByRole('button', { name })),
  ]);
  return readFileSync(await file.path(), 'utf8');
}
async function type(label, text) {
  await page.getByLabel(label, { exact: true }).fill(text);
  await page.keyboard.press('Enter');
}
/** Narrow and dark, then wide and light. */
async function checkLooks(name) {
  for (const [width, height, colorScheme] of [
    [390, 1600, 'dark'],
    [1440, 900, 'light'],
  ]) {
    await page.setViewportSize({ width, height });
    await page.emulateMedia({ colorScheme });
    await expectToFit(page);
    const errors = await accessibilityErrors(page);
    await savePicture(page, `quorum-${name}-${colorScheme}`);
    check(errors.length === 0, errors.join(' | '));
  }
}

async function checkStaticFiles() {
  await steps.step('a study of two sites moves the witness and raises the threshold', async () => {
    await go('#/quorum/studies/two-sites?from=39&to=40&runs=4&outage=90&false=2');
    // Of 2,190 drop-outs a year with a mean of 4 s, 19 last longer than 19 s, and 0.16 longer than
    // 38 s.
    await hasTitle('Move the witness to a separate site, and wait for 39 heartbeats');
    await expectText(byTestId('page-summary'), /Today losing site A leaves Orders down/);
    await press(page.getByRole('button', { name: 'Show all 6' }));
    await page.getByRole('button', { name: 'Show fewer' }).waitFor();
    for (const { value: threshold, placement, outage, rate } of await datasets('answer')) {
      const detectionS = Number(threshold);
      // After the detection come the witness's 6 s, unless they run meanwhile, and the database's 5
      // s.
      if (placement === '1')
        checkWithin(outage, detectionS + 4, detectionS + 20, `the outage with ${threshold}`);
      else check(outage === undefined, 'with the witness at the lost site, the outage has no end');
      // A drop-out is survived if it leaves time for one heartbeat and its answer (100 ms).
      checkWithin(
        rate,
        0,
        2190.001 * Math.exp(-(detectionS - 1.1) / 4),
        `the rate with ${threshold}`,
      );
    }
    await byTestId('finding').first().waitFor();
    await expectText(byTestId('findings'), /The witness is at site A: losing A stops the cluster/);
    const weakness = byTestId('finding').filter({ hasText: 'The witness is at site A' });
    await expectText(weakness, /Put the witness at a third site/);
    check(
      (await download('Save the runs')).trim().split('\n').length === 6 * 4,
      'there is a line for each run',
    );
    await expectText(byTestId('stage'), /A n1 n2 Witness at A; advised.* B n3 n4/);
    await byTestId('study-plots').getByText('39 advised').first().waitFor();
    await checkLooks('study');
  });

  await steps.step(
    'another limit changes the advice, and an invalid value is refused at its field',
    async () => {
      await type('Longest outage', '10');
      await hasTitle('No threshold in the tested range meets both limits');
      await type('Lowest value', '5');
      await byTestId('study-problem')
        .filter({ hasText: 'CrossSiteThreshold takes values from 10 to 40' })
        .waitFor();
      const field = page.getByLabel('Lowest value');
      check(
        (await field.getAttribute('aria-invalid')) === 'true' && (await field.inputValue()) === '5',
        'it is kept',
      );
    },
  );

  await steps.step('none seen is a bound, and a study can be stopped', async () => {
    await go('#/quorum/studies/three-nodes?from=20&to=20&runs=2&length=0.001');
    await hasTitle('Keep the threshold of 20 heartbeats');
    await expectText(byTestId('answer'), /none seen\s*\(below 0\.0+[1-9]/);
    check((await byTestId('study-plots').locator('.bound').count()) === 1, 'the plot has a bound');
    await type('Runs at each value', '1000');
    await byTestId('page-summary').filter({ hasText: 'of 1000 runs' }).waitFor();
    await press(byTestId('run-study'));
    await byTestId('page-summary').filter({ hasText: 'The study was stopped' }).waitFor();
  });

  await steps.step(
    'a simulated arbitration shows defences, polls, and the wait for a dead owner',
    async () => {
      const scenario = [
        'nodes 2 timing real',
        'disk Q',
        'quorum node and disk Q',
        'group Web on n1',
      ];
      scenario.push(
        'resource App in Web possible n1',
        'online Web',
        'begin',
        'until witness on n1',
      );
      scenario.push('after 10s', 'kill n1', 'until witness on n2');
      await go(`#play=${await encode(scenario.join('\n'))}`);
      await page.reload();
      await page.locator('body.simulated').waitFor();
      await go('#/quorum/arbitration');
      // The button appears only once the simulator is ahead of the player.
      await eventually('the simulation has reached its end', async () => {
        await byTestId('skip-to-end').evaluateAll((buttons) =>
          buttons.forEach((button) => button.click()),
        );
        return (await byTestId('page-title').innerText()).includes('n2 won the quorum device');
      });
      await byTestId('step').filter({ hasText: 'hosts the witness' }).waitFor();
      const owners = await datasets('owners');
      check(
        owners.map((span) => span.count).join() === '1,0,1',
        `the owners are ${JSON.stringify(owners)}`,
      );
      // A challenger watches a disk for 7 s, and begins at the latest when 20 heartbeats are missing.
      checkWithin(owners[1].ms, 7000, 29_000, 'the time without an owner');
      const calls = (node, kind) =>
        byTestId(`sequence-lane-${node}`).locator(`[data-call="${kind}"]`).count();
      check(
        (await calls('n2', 'read')) >= 2 && (await calls('n2', 'write')) >= 1,
        'n2 polls, and then writes',
      );
      const missed = await byTestId('sequence-lane-n2')
        .locator('[data-heartbeat="missed"]')
        .count();
      checkWithin(missed, 1, 20, 'the number of missed heartbeats');
      await expectText(
        byTestId('step'),
        new RegExp(`n2 lacks only[^]*n2 calls Arbitrate[^]*missed ${missed} heartbeats? of n1`),
      );
      await checkLooks('simulated-arbitration');
      await press(byTestId('step').first().getByRole('button'));
      await expectText(byTestId('sequence-time'), /^\+0\.000 s$/);
      await press(page.getByRole('button', { name: 'Next step', exact: true }).first());
      await expectText(byTestId('sequence-time'), /^\+(?!0\.000)/);
    },
  );

  await steps.step('a simulation is validated as it is at its present time', async () => {
    await go('#/quorum/validate');
    await hasTitle('failed validation');
    const outcomes = (await datasets('finding')).map((finding) => finding.outcome);
    check(
      outcomes.join() === outcomes.toSorted().join(),
      `failures come before warnings: ${outcomes}`,
    );
    await expectText(byTestId('finding'), /n1 is Down[^]*'App' has fewer than two possible owners/);
    const report = await download('Save the report');
    check(
      report.indexOf('n1 is Down') < report.indexOf('<table>'),
      'the file begins with the findings',
    );
    check(
      report.includes('n1 is Down') && !/<script|<link|src=/.test(report),
      'the file needs no other',
    );
    await checkLooks('validate');
  });

  await steps.step('any parameter of the simulated scenario can be varied', async () => {
    await go('#/quorum/studies/scenario?vary=Nothing%3D1&runs=1');
    await byTestId('study-problem').filter({ hasText: "'Nothing' is not a parameter" }).waitFor();
    await type('Parameters', 'SameSubnetThreshold=10,20; SameSubnetDelay=500');
    await byTestId('page-summary').filter({ hasText: '2 simulated runs completed' }).waitFor();
    // Only n1 may own App.
    await expectText(
      byTestId('result'),
      /^10\s+500\s+1\s+Web.*never recovers in 1[^]*20\s+500\s+1\s+Web/,
    );
    await page.getByRole('img', { name: 'Outage of Web' }).waitFor();
    await checkLooks('scenario-study');
  });
}

/** As the Share button does. */
function encode(text) {
  return page.evaluate(async (text) => {
    const stream = new Blob([text]).stream().pipeThrough(new CompressionStream('deflate-raw'));
    const bytes = new Uint8Array(await new Response(stream).arrayBuffer());
    return btoa(String.fromCharCode(...bytes))
      .replaceAll('+', '-')
      .replaceAll('/', '_')
      .replaceAll('=', '');
  }, text);
}

async function command(line) {
  await byTestId('find').fill(line);
  await page.keyboard.press('Enter');
  await byTestId('command').filter({ hasText: line }).waitFor();
  await page.locator('[data-testid="outcome"][data-outcome="accepted"]').waitFor();
}

async function checkLab() {
  const register = async (name) => {
    await byTestId('find').fill('restype register');
    await page.keyboard.press('Enter');
    await byTestId('type-name').fill(name);
    await type('Library', process.env.WOLFDEN_ALGORITHMS);
    await hasTitle(name);
  };

  await steps.step('a flawed lease gets its shortest counterexample', async () => {
    await register('Timed Lease Without Swap');
    await go('#/quorum/arbitration');
    // The demo's own type, Hello, cannot be a witness.
    await expectText(byTestId('arbitration-type').locator('option'), /^Timed Lease Without Swap$/);
    await byTestId('arbitration-type').selectOption('Timed Lease Without Swap');
    await press(byTestId('arbitration-type-open'));
    await byTestId('page-summary').filter({ hasText: 'of 1000 runs' }).waitFor();
    await press(byTestId('stop-test'));
    await hasTitle('was not tested');
    await type('Number of seeds', '40');
    await hasTitle('Timed Lease Without Swap is unsafe: the device can have two owners');
    await expectText(byTestId('page-summary'), /[1-9]\d* of 40 runs/);
    await expectText(
      byTestId('step'),
      /returns 0 from Arbitrate[^]*returns 0 from Arbitrate[^]*each own the device/,
    );
    // The first of the two finds out when it renews, which is within its lease of 6 s.
    const overlap = (await datasets('owners')).find((span) => span.count === '2');
    checkWithin(overlap?.ms, 1, 6000, 'the overlap');
    check(
      (await download('Save as a scenario')).includes('violated one_owner'),
      'the scenario names the invariant',
    );
    await expectText(byTestId('source-line'), /timed_lease\.rs:\d+/);
    await checkLooks('counterexample');
    await press(page.getByRole('link', { name: /^seed \d+$/ }));
    await byTestId('page-summary')
      .filter({ hasText: /Seed \d+ reproduces the violation/ })
      .waitFor();
  });

  await steps.step(
    'a sound lease has the same diagram, and stands beside the flawed one',
    async () => {
      await register('Timed Lease');
      await go('#/quorum/arbitration/Timed%20Lease?seeds=40');
      await hasTitle('Timed Lease: no violation found in 40 runs');
      // It waits 7 s, and makes two calls of 2 ms. Its lease of 6 s tolerates a drift of 1/13,
      // rounded down.
      await expectText(byTestId('page-summary'), /takes over after 7\.00 s[^]*drift by 7\.[56] %/);
      const owners = await datasets('owners');
      check(
        owners.some((span) => span.count === '1'),
        JSON.stringify(owners),
      );
      await expectText(
        byTestId('comparison'),
        /Without Swap\s+\d+ runs?[^]*Timed Lease\s+passed\s+passed/,
      );
      await checkLooks('sound-algorithm');
      await type('Private properties', 'Wait=1');
      await byTestId('page-summary').filter({ hasText: 'this type has LeaseMs, WaitMs' }).waitFor();
    },
  );

  await steps.step('the live cluster gets its votes, advice and validation', async () => {
    await go('#/quorum');
    await byTestId('recommendation').waitFor();
    // Three nodes and a disk: each of the four may fail.
    await expectText(page.locator('[data-testid="candidate"][data-current="true"]'), /4 of 4/);
    await checkLooks('votes');
    await go('#/quorum/validate');
    await byTestId('findings').waitFor();
    await expectText(byTestId('finding'), /That suits a lab/);
  });

  await steps.step(
    'a live arbitration is drawn after the host of the witness is killed',
    async () => {
      await go('#/quorum');
      const host = await eventually(
        'a host',
        async () => (await byTestId('quorum-board').getAttribute('data-host')) || null,
      );
      await command(`cluster lab kill ${host}`);
      await go('#/quorum/arbitration');
      await hasTitle(new RegExp(`^(?!${host})n\\d won the quorum device`));
      const winner = (await byTestId('page-title').innerText()).split(' ')[0];
      await byTestId('step')
        .filter({ hasText: `${winner} hosts the witness` })
        .waitFor();
      await expectText(byTestId('step'), new RegExp(`${winner} calls Arbitrate[^]*${winner} wins`));
      await byTestId(`sequence-lane-${winner}`)
        .locator('[data-call="write"]')
        .first()
        .waitFor({ state: 'attached' });
      await checkLooks('live-arbitration');
    },
  );
}

await (isLive ? checkLab() : checkStaticFiles());
await steps.step('the page threw no errors', async () =>
  check(problems.length === 0, problems.join(' | ')),
);
await browser.close();
files?.server.close();
process.exit(steps.summary());
