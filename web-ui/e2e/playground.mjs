/**
 * The page as static files, without a service: lessons to their end, the gallery, the editor,
 * shared links, and the files of a real cluster. Prints `N passed, M failed`.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { deflateRawSync } from 'node:zlib';
import {
  accessibilityErrors,
  askWhatIf,
  browserPath,
  check,
  eventually,
  expectText,
  expectToFit,
  launch,
  savePicture,
  StepRunner,
  TIMEOUT_MS,
  unreadableTexts,
} from './browser.mjs';
import { servePage } from './static-server.mjs';

/**
 * A failover, a partition and a split brain, each with the index of the right answer, the index of
 * an action that does not solve the task, and the nodes on which Web runs at the end of the
 * question's run. `lessons.test.ts` checks every lesson.
 */
const LESSONS = [
  { number: 2, rightAnswer: 0, wrongAction: 1, owners: 'n2' },
  { number: 4, rightAnswer: 1, wrongAction: 3, owners: 'n2' },
  { number: 8, rightAnswer: 2, wrongAction: 1, owners: 'n1 n2' },
];

const requestedUrls = [];
/** If set, the status and the text that are sent in place of the simulator. */
let simulatorReply = null;
const { server, url } = await servePage('/wolfden/', (request, response) => {
  if (request.method === 'GET') requestedUrls.push(request.url);
  if (simulatorReply === null || !request.url.endsWith('.wasm')) return false;
  return response.writeHead(simulatorReply.status).end(simulatorReply.text);
});

const executablePath = browserPath();
if (executablePath === null) {
  console.error('No Chromium was found. Set CHROMIUM to its path.');
  process.exit(2);
}
const browser = await launch(executablePath);
const problems = [];
/**
 * A page in a browser of its own. With reduced motion a lesson shows the end of each run at once.
 */
async function newPage() {
  const opened = await browser.newPage({
    viewport: { width: 1440, height: 900 },
    reducedMotion: 'reduce',
  });
  opened.setDefaultTimeout(TIMEOUT_MS);
  opened.on('pageerror', (error) => problems.push(error.message));
  return opened;
}
const page = await newPage();
const steps = new StepRunner(page);
const byTestId = (id, on = page) => on.locator(`[data-testid="${id}"]`);
const screenshot = (name) => savePicture(page, name);
const waitForText = (id, text, on = page) =>
  byTestId(id, on).filter({ hasText: text }).first().waitFor();
const lessonIsShown = () => page.locator('[data-testid="lesson"][data-ready="true"]').waitFor();
const chooseAction = (name) => byTestId('task').getByRole('button', { name, exact: true }).click();

async function checkAccessibility() {
  const errors = await accessibilityErrors(page);
  check(errors.length === 0, errors.slice(0, 3).join(' | '));
  await expectToFit(page);
}
async function waitForWebOn(nodes) {
  const owners = () =>
    page
      .locator('[data-testid="token-Web"][data-status="Online"]')
      .evaluateAll((all) => all.map((role) => role.dataset.node).join(' '));
  await byTestId('node-n1').waitFor();
  await eventually(`the stage shows Web on "${nodes}"`, async () => (await owners()) === nodes);
}
async function finishTask() {
  if ((await byTestId('task-finish').count()) > 0) await byTestId('task-finish').click();
  await lessonIsShown();
}
/** The last link of the Share dialog, which holds all that is needed. */
async function sharedLink() {
  await byTestId('sim-share').click();
  // Until it opens, the dialog still has the links of the last time.
  await byTestId('share-dialog').waitFor();
  const link = await byTestId('share-link').last().inputValue();
  await waitForText('share-audience', /only on this computer, while its file server runs/);
  return link;
}
/** Opens a link in another browser, and checks it there. */
async function inAnotherBrowser(link, run) {
  const other = await newPage();
  try {
    await other.goto(link);
    await run(other);
  } finally {
    await other.close();
  }
}

await steps.step('the gallery opens without fetching the simulator', async () => {
  await page.goto(`${url}#/learn`);
  await byTestId('gallery').waitFor();
  check(!requestedUrls.some((path) => path.endsWith('.wasm')), 'the simulator was fetched eagerly');
  check(
    await page.getByText('This page needs a file server').isHidden(),
    'the advice for file: addresses is shown',
  );
  await screenshot('gallery');
  await checkAccessibility();
});

await steps.step('opened from disk, the page says how to serve it', () =>
  inAnotherBrowser(pathToFileURL(join(import.meta.dirname, '../dist/index.html')).href, (other) =>
    other.getByText('This page needs a file server').waitFor(),
  ),
);

await steps.step('a simulator that is still being compiled arrives without a reload', async () => {
  try {
    simulatorReply = { status: 202, text: 'Compiling raft' };
    await page.goto(`${url}#/quorum/studies`);
    await page.reload();
    await page.getByText('The simulator is being compiled').waitFor();
    await page.goto(`${url}#/learn`);
    await page.getByText('Compiling raft').waitFor();
    await checkAccessibility();

    simulatorReply = { status: 424, text: 'error: no space left' };
    await page.getByText('The simulator could not be compiled').waitFor();
    await page.getByText('error: no space left').waitFor();
  } finally {
    simulatorReply = null;
  }
  await byTestId('lesson-1').waitFor();
});

await steps.step('a missing simulator is explained', async () => {
  try {
    simulatorReply = { status: 404, text: '' };
    await page.reload();
    await page.getByText('cargo xtask web').waitFor();
    check((await byTestId('lesson-1').count()) === 0, 'a lesson is offered without a simulator');
  } finally {
    simulatorReply = null;
  }
  await page.reload();
  await byTestId('lesson-2').click();
});

for (const { number, rightAnswer, wrongAction, owners } of LESSONS) {
  await steps.step(
    `lesson ${number}: question, answer, reason, a wrong attempt, and the task solved`,
    async () => {
      await page.goto(`${url}#/learn/${number}`);
      await byTestId('answer-0').waitFor();
      await lessonIsShown();
      for (const id of ['lesson-reason', 'task', 'details-Script', 'headline', 'sim-play'])
        check((await byTestId(id).count()) === 0, `${id} is shown before the answer`);
      await screenshot(`lesson-${number}-ask`);
      if (number === 2) await checkAccessibility();

      await byTestId('answer-0').check();
      await byTestId('answer-submit').click();
      await waitForText('result-0', /your answer/);
      await waitForText(`result-${rightAnswer}`, /correct/);
      await byTestId('lesson-reason').waitFor();
      await lessonIsShown();
      await waitForWebOn(owners);
      await screenshot(`lesson-${number}`);

      await byTestId('task-begin').click();
      await byTestId('task').getByRole('group').getByRole('button').nth(wrongAction).click();
      await finishTask();
      await waitForText('task-verdict', /Not yet/);
      await byTestId('task-reset').click();

      await byTestId('task-help').click();
      await byTestId('task-help').click();
      const solution = /One solution: (.+)\.$/.exec(await byTestId('task-hint').innerText())[1];
      for (const action of solution.split(' → ')) await chooseAction(action);
      await finishTask();
      await waitForText('task-verdict', /Solved/);
      await screenshot(`lesson-${number}-solved`);
      await checkAccessibility();
    },
  );
}

await steps.step('progress survives a reload, and a lesson is shared by its number', async () => {
  await page.reload();
  await waitForText('task-verdict', /Solved/);
  check((await sharedLink()) === `${url}#/learn/8`, 'the link is not that of the lesson');
  await screenshot('share');
  await checkAccessibility();
  await page.keyboard.press('Escape');
  await byTestId('nav-Learn').click();
  await byTestId('gallery').waitFor();
  check(
    (await page.getByText('Solved', { exact: true }).count()) === LESSONS.length,
    'the gallery does not show the solved lessons',
  );
});

await steps.step("a lesson's run can be looked at on the board, also after a reload", async () => {
  await byTestId('lesson-2').click();
  await lessonIsShown();
  await byTestId('nav-Board').click();
  await byTestId('kill-n1').waitFor({ state: 'attached' });
  await page.reload();
  await page.locator('[data-testid="token-Web"][data-node="n2"]').waitFor();
  check(page.url() === `${url}#/`, `the reload went to ${page.url()}`);
  await byTestId('nav-Learn').click();
});

await steps.step(
  'a lesson is played, and solved on the stage, by keyboard, on a dark phone',
  async () => {
    const pressOn = async (id, key) => (await byTestId(id).focus(), page.keyboard.press(key));
    await page.setViewportSize({ width: 390, height: 844 });
    await page.emulateMedia({ colorScheme: 'dark', reducedMotion: 'no-preference' });
    try {
      await pressOn('lesson-4', 'Enter');
      await pressOn('lesson-restart', 'Enter');
      for (const key of ['Tab', 'ArrowDown', 'Enter']) await page.keyboard.press(key);
      await waitForText('result-1', /your answer: correct/);
      await waitForWebOn('n2');
      await pressOn('task-begin', 'Enter');
      await waitForWebOn('n3');
      await pressOn('target-witness', 'Enter');
      await page.getByRole('menu').locator(':focus').waitFor();
      await screenshot('lesson-phone');
      for (const key of ['ArrowDown', 'Enter']) await page.keyboard.press(key);
      await waitForText('attempt', /Move the disk to n4/);
      await pressOn('task-finish', 'Enter');
      await waitForText('task-verdict', /Solved/);
      await checkAccessibility();
    } finally {
      await page.setViewportSize({ width: 1440, height: 900 });
      await page.emulateMedia({ colorScheme: 'light', reducedMotion: 'reduce' });
    }
  },
);

await steps.step('a scenario is found by a word, and opens under its title', async () => {
  await byTestId('nav-Learn').click();
  await page.getByLabel('Find a scenario').fill('midnight');
  await eventually('one subject is left', async () => (await byTestId('subject').count()) === 1);
  await page.getByLabel('Find a scenario').fill('frozen owner');
  await page.getByRole('link', { name: 'The owner freezes and wakes up' }).click();
  await page.getByRole('heading', { name: 'The owner freezes and wakes up' }).waitFor();
  await waitForText('sim-text', /freeze service of n2/);
  await byTestId('sim-play').waitFor();
  check(
    (await sharedLink()).endsWith('#/learn/scenarios/node-loss-frozen-owner-wakes'),
    'the link is not its name',
  );
  await page.keyboard.press('Escape');
});

await steps.step(
  'the editor completes a line, explains it, and shows a mistake at its line',
  async () => {
    await byTestId('nav-Learn').click();
    await byTestId('scenario-own').click();
    await waitForText('sim-text', /outage of Web/);
    await byTestId('sim-play').waitFor();
    await byTestId('sim-text').focus();
    await page.keyboard.press('Control+End');
    await page.keyboard.insertText('freeze n9');
    await waitForText('sim-problem', /^Line 18: 'n9' is not the name of a node/);
    await waitForText('line-help', /freeze NODE.*suspended/s);
    check(
      (await page.locator('.cm-lintRange-error').innerText()) === 'n9',
      'the mistake is not underlined',
    );
    for (const key of ['Backspace', 'Backspace', 'Control+Space']) await page.keyboard.press(key);
    const options = page.locator('.cm-tooltip-autocomplete [role="option"]');
    await eventually(
      'nodes are offered',
      async () => (await options.allInnerTexts()).join() === 'n1,n2,n3,service',
    );
    await screenshot('editor');
    await options.nth(2).click();
    await byTestId('sim-problem').waitFor({ state: 'detached' });
    await byTestId('details-Log').click();
    await waitForText('sim-log', /> freeze n3/);
    await checkAccessibility();
  },
);

await steps.step(
  'a click on the board becomes a line, and the former course stays as a branch',
  async () => {
    await page.getByLabel('Simulated time').fill('500');
    await waitForText('sim-now', '+0.50 s');
    await byTestId('node-n2').getByRole('link').focus();
    await page.keyboard.press('Tab');
    check(
      (await page.locator('[data-testid="kill-n2"]:focus').count()) === 1,
      "Tab does not reach the machine's button",
    );
    await byTestId('kill-n2').press('Enter');
    await waitForText('sim-text', /at 500ms\s*cluster lab kill n2/);
    await waitForText('branches', /n2 dies.*n1 dies/s);
    await waitForText('sim-play', /Play/);
    await screenshot('branches');
    await checkAccessibility();
  },
);

await steps.step(
  'a short link opens the edited scenario elsewhere, even if it is pasted there',
  async () => {
    const link = await sharedLink();
    await page.keyboard.press('Escape');
    check(link.length < 500, `the link has ${link.length} characters`);
    await inAnotherBrowser(link, async (other) => {
      await waitForText('sim-text', /kill n2/, other);
      await other.goto(link.slice(0, -40));
      await waitForText('link-problem', /damaged/, other);
      await byTestId('nav-Learn', other).click();
      await byTestId('shared-link', other).fill(link.replace(url, 'http://another.example/'));
      await other.keyboard.press('Enter');
      await waitForText('sim-text', /kill n2/, other);
    });
  },
);

await steps.step('a script that would run for hours is ended by the next edit', async () => {
  await byTestId('sim-text').focus();
  await page.keyboard.press('Control+End');
  await page.keyboard.insertText('\nafter 48h'.repeat(5));
  await byTestId('slow-run').waitFor();
  await byTestId('script-reset').click();
  await page.locator('[data-testid="token-Web"][data-node="n3"]').waitFor();
  await waitForText('sim-text', /kill n1/);
  await byTestId('slow-run').waitFor({ state: 'detached' });
});

await steps.step('the log of a real cluster is drawn where it is dropped', async () => {
  await page.goto(`${url}#/learn`);
  await page.reload();
  await byTestId('gallery').waitFor();
  const log = readFileSync(
    join(import.meta.dirname, '../../crates/wolfden-import/tests/exports/failover_cluster.log'),
    'utf8',
  );
  await page.evaluate((text) => {
    const transfer = new DataTransfer();
    transfer.items.add(new File([text], 'farm1_cluster.log'));
    document.body.dispatchEvent(
      new DragEvent('drop', { dataTransfer: transfer, bubbles: true, cancelable: true }),
    );
  }, log);
  await byTestId('log-summary').waitFor();
  // From 20 missed heartbeats before the view of 13:40:05.180 to 13:40:09.150.
  check(
    /Files had the longest outage: at most 24\.0 s/.test(await byTestId('log-summary').innerText()),
    await byTestId('log-summary').innerText(),
  );
  check(
    (await byTestId('token-Files').getAttribute('data-node')) === 'farm1',
    'Files is not shown on its last owner, farm1',
  );
  check(
    /Guessed\s+the quorum/.test(await byTestId('dropped').textContent()),
    'the assumptions of the import are not listed',
  );
  await screenshot('real-log');
  await byTestId('incident')
    .filter({ hasText: /^\s*farm2/ })
    .last()
    .click();
  await page.getByText(/log lines for this incident/).click();
  await page
    .getByText(/All routes .* are down/)
    .first()
    .waitFor();
  await screenshot('real-log-lines');
  await byTestId('incident').last().click();
  await page.locator('[data-testid="what-happened"][data-number="1"]').waitFor();
  check(
    (await byTestId('axis-mark').count()) === (await byTestId('incident-step').count()),
    'selecting the first incident does not hide the marks of the later ones',
  );
  const errors = await accessibilityErrors(page);
  check(errors.length === 0, errors.slice(0, 3).join(' | '));
});

await steps.step('a copy of that cluster answers "what if", and can be shared', async () => {
  await byTestId('dropped-simulate').click();
  await askWhatIf(page, 'kill farm1');
  const [answer] = await expectText(byTestId('forecast-answer'), /^If farm1 dies, .*/);
  await inAnotherBrowser(await sharedLink(), async (other) => {
    await byTestId('sim-step', other).click();
    await eventually(
      'another browser has the same copy, and the same answer',
      async () => (await byTestId('forecast-answer', other).innerText()) === answer,
    );
  });
});

const LONG_ROLE = 'SQL Server (MSSQLSERVER)';

/** A failover among nodes whose names have 15 characters and differ only at the end. */
function longNamesScenario(nodeCount) {
  const nodes = Array.from({ length: nodeCount }, (_, i) => `LONDON-SQLPRD${i + 11}`);
  return [
    'nodes 1',
    ...nodes.flatMap((node) => [`cluster lab add ${node}`, 'until settled']),
    'disk Witness',
    'quorum node and disk Witness',
    `group "${LONG_ROLE}" on ${nodes[0]}`,
    `resource "${LONG_ROLE} Network Name" in "${LONG_ROLE}"`,
    `online "${LONG_ROLE}"`,
    'begin',
    'evict n1',
    'until settled',
    'after 1s',
    `kill ${nodes[0]}`,
    'until settled',
  ].join('\n');
}

for (const nodeCount of [2, 5, 8, 16]) {
  await steps.step(`long names are neither clipped nor overlapped with ${nodeCount} nodes`, () => {
    const script = deflateRawSync(longNamesScenario(nodeCount)).toString('base64url');
    return inAnotherBrowser(`${url}#/learn/editor?script=${script}`, async (other) => {
      async function checkReadable(view, testId) {
        await byTestId(testId, other).waitFor();
        await expectToFit(other);
        await savePicture(other, `names-${nodeCount}-${view}`);
        const unreadable = await unreadableTexts(other.locator('main'));
        check(unreadable.length === 0, `${view}: ${unreadable.join(' | ')}`);
      }

      await other.setViewportSize({ width: 1366, height: 768 });
      await other.getByLabel('Simulated time').press('End');
      await byTestId('nav-Nodes', other).click();
      await byTestId('node-row-LONDON-SQLPRD11', other).waitFor();
      await byTestId('node-row-n1', other).waitFor({ state: 'detached' });
      await byTestId('nav-Roles', other).click();
      await other.getByRole('link', { name: LONG_ROLE, exact: true }).first().click();
      await checkReadable('role', 'dependency-graph');
      await byTestId('edit-role', other).click();
      await checkReadable('editor', 'plan');
      await byTestId('nav-Board', other).click();
      await checkReadable('board', 'board');
      await expectText(byTestId('stage', other), /LONDON-SQLPRD12/);
      await expectText(byTestId('board', other), /Roles .*SQL Server.* Cluster Group/);
      await byTestId('present', other).click();
      await checkReadable('presentation', 'stage');
    });
  });
}

await steps.step('the page threw no errors and made no foreign requests', async () => {
  check(problems.length === 0, problems.join(' | '));
  check(
    requestedUrls.every(
      (path) => path.startsWith('/wolfden/') || path.startsWith('/api/') || path === '/favicon.ico',
    ),
    requestedUrls.join(' '),
  );
});

await browser.close();
server.closeAllConnections();
server.close();
process.exitCode = steps.summary();
