/** Finds a Chromium and opens the page in it; counts the steps of a test. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { chromium } from 'playwright-core';

/** How long any one wait may take. Only a failure reaches it, also on a busy machine. */
export const TIMEOUT_MS = Number(process.env.WOLFDEN_SETTLE_MS ?? 120_000);

/**
 * Searched unless the CHROMIUM variable is set. The headless shell, Playwright's own default, comes
 * first: it has no windows or native popups, and needs less processor time. On a busy machine the
 * full browser has stopped drawing frames.
 */
const USUAL_PATHS = [
  '/usr/bin/chromium-headless-shell',
  '/usr/bin/chromium',
  '/usr/bin/chromium-browser',
  '/usr/bin/google-chrome',
  '/usr/bin/google-chrome-stable',
  '/snap/bin/chromium',
  '/Applications/Google Chrome.app/Contents/MacOS/Google Chrome',
];

/** The path of a browser, or null. */
export function browserPath() {
  const configured = process.env.CHROMIUM;
  if (configured) return existsSync(configured) ? configured : null;
  return USUAL_PATHS.find((path) => existsSync(path)) ?? null;
}

export function launch(executablePath, extraArgs = []) {
  return chromium.launch({
    executablePath,
    args: ['--disable-gpu', '--disable-background-networking', ...extraArgs],
  });
}

/** Opens `url` in a new browser. Uncaught page errors are collected in `problems`. */
export async function openPage(url, executablePath, extraArgs = []) {
  const browser = await launch(executablePath, extraArgs);
  const context = await browser.newContext({ viewport: { width: 1440, height: 900 } });
  context.setDefaultTimeout(TIMEOUT_MS);
  const page = await context.newPage();
  const problems = [];
  page.on('pageerror', (error) => problems.push(error.message));
  const startedAt = Date.now();
  await page.goto(url, { waitUntil: 'domcontentloaded' }).catch(async (error) => {
    await browser.close();
    throw error;
  });
  // A dashboard link redirects; wait for the real page.
  await page.locator('[data-testid="connection"]').waitFor();
  return { browser, page, problems, startedAt };
}

const AXE = join(import.meta.dirname, '../node_modules/axe-core/axe.min.js');

const ALL_RULES = { rules: { 'label-content-name-mismatch': { enabled: true } } };
const COLOUR_RULES = { runOnly: ['color-contrast', 'link-in-text-block'] };

/**
 * Checks the page with axe in both themes, and leaves it light. The themes differ only in their
 * colours, so the other rules are checked once. With `pictureName`, saves a picture of each theme.
 */
export async function checkBothThemes(page, pictureName) {
  const errors = [];
  for (const [colorScheme, rules] of Object.entries({ dark: COLOUR_RULES, light: ALL_RULES })) {
    await page.emulateMedia({ colorScheme });
    if (pictureName) await savePicture(page, `${pictureName}-${colorScheme}`);
    for (const error of await accessibilityErrors(page, rules))
      errors.push(`${colorScheme}: ${error}`);
  }
  check(errors.length === 0, errors.slice(0, 3).join(' | '));
}

/** What axe finds serious or critical on the page as it is now, each with its element. */
export async function accessibilityErrors(page, rules = ALL_RULES) {
  if (!(await page.evaluate(() => 'axe' in window))) await page.evaluate(readFileSync(AXE, 'utf8'));
  const violations = await page.evaluate(async (rules) => {
    // Colours are measured as they will stay, not halfway through a transition.
    const still = new CSSStyleSheet();
    still.replaceSync('* { transition-duration: 0s !important; }');
    document.adoptedStyleSheets = [still];
    for (const animation of document.getAnimations())
      if (animation.effect.getComputedTiming().endTime !== Infinity) animation.finish();
    const { violations } = await window.axe.run(document, {
      ...rules,
      resultTypes: ['violations'],
    });
    document.adoptedStyleSheets = [];
    return violations;
  }, rules);
  return violations
    .filter(({ impact }) => impact === 'serious' || impact === 'critical')
    .flatMap(({ id, nodes }) =>
      nodes.map(
        (node) =>
          `${id}: ${node.html.slice(0, 160)} ${node.failureSummary.replace(/\s+/g, ' ').slice(0, 240)}`,
      ),
    );
}

/**
 * Waits until the page is no wider than its window. Drawings that measure themselves follow a
 * resize a frame later.
 */
export const expectToFit = (page) =>
  eventually(`the page fits ${page.viewportSize().width} px`, () =>
    page.evaluate(
      () => document.documentElement.scrollWidth <= document.documentElement.clientWidth,
    ),
  );

/** Describes each text inside `locator` that is clipped, or that overlaps another text. */
export const unreadableTexts = (locator) =>
  locator.evaluate((root) => {
    const problems = [];
    const lines = [];
    const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
    while (walker.nextNode()) {
      const text = walker.currentNode.data.trim();
      const parent = walker.currentNode.parentElement;
      const isVisible = parent.checkVisibility({ visibilityProperty: true, opacityProperty: true });
      if (text === '' || !isVisible || parent.closest('.sr-only')) continue;

      const range = document.createRange();
      range.selectNode(walker.currentNode);
      for (const { x, y, width, height } of range.getClientRects()) {
        // A line's box is larger than its letters.
        const box = new DOMRect(x + 1, y + height / 4, width - 2, height / 2);
        const frame = hidingAncestor(parent, box);
        if (frame === null) lines.push({ text, box });
        else if (getComputedStyle(frame).overflowY !== 'auto')
          problems.push(`"${text}" is clipped`);
      }
    }

    for (const [i, line] of lines.entries())
      for (const other of lines.slice(i + 1))
        if (overlap(line.box, other.box)) problems.push(`"${line.text}" overlaps "${other.text}"`);
    return problems;

    function hidingAncestor(element, box) {
      if (element === null) return null;
      const { left, right, top, bottom } = element.getBoundingClientRect();
      const isInside =
        box.left >= left && box.right <= right && box.top >= top && box.bottom <= bottom;
      if (!isInside && getComputedStyle(element).overflow !== 'visible') return element;
      return hidingAncestor(element.parentElement, box);
    }
    function overlap(a, b) {
      return a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
    }
  });

/** The text of all matches, on one line. It does not wait, so an element may come and go. */
export const textOf = async (locator) =>
  (await locator.allInnerTexts()).join(' ').replace(/\s+/g, ' ');

/** Waits until `textOf` matches the pattern, and returns the match. */
export const expectText = (locator, pattern) =>
  eventually(`the text matches ${pattern}`, async () => pattern.exec(await textOf(locator))).catch(
    async (error) => {
      throw new Error(`${error.message}; it is "${await textOf(locator)}"`);
    },
  );

/** Chooses an item of the board's What if menu: `other`, or a fault such as `kill n1`. */
export async function askWhatIf(page, question) {
  await page.getByTestId('what-if').click();
  const key = question === 'other' ? question : `cluster lab ${question}`;
  await page.getByTestId(`what-if-${key}`).click();
}

/** Saves a screenshot as NAME.png, if WOLFDEN_PICTURES names a folder. */
export async function savePicture(page, name) {
  if (process.env.WOLFDEN_PICTURES)
    await page.screenshot({
      path: join(process.env.WOLFDEN_PICTURES, `${name}.png`),
      animations: 'disabled',
    });
}

/**
 * Runs named steps one after the other and counts how they end. A step that fails does not stop
 * those after it.
 */
export class StepRunner {
  passed = 0;
  failed = 0;

  /** A failure tells where `page` was, and what its head said. */
  constructor(page) {
    this.page = page;
  }

  async step(name, run) {
    const started = Date.now();
    try {
      await run();
      this.passed += 1;
      console.log(`ok    ${name} (${Date.now() - started} ms)`);
    } catch (error) {
      this.failed += 1;
      // The end of Playwright's call log is the most informative part.
      const lines = String(error?.message ?? error).split('\n');
      console.log(
        `FAIL  ${name}: ${[...lines.slice(0, 4), ...lines.slice(4).slice(-8)].join(' | ')}`,
      );
      if (this.page !== undefined) {
        const head = await textOf(this.page.locator('main .state')).catch(() => '');
        console.log(
          `      at ${new URL(this.page.url()).hash.slice(0, 80)}: ${head.slice(0, 400)}`,
        );
        await savePicture(this.page, `failure-${this.failed}`);
      }
    }
  }

  summary() {
    console.log(`${this.passed} passed, ${this.failed} failed`);
    return this.failed === 0 && this.passed > 0 ? 0 : 1;
  }
}

/** Polls until `poll` returns something other than null, undefined or false. */
export async function eventually(description, poll, timeoutMs = TIMEOUT_MS) {
  const deadline = Date.now() + timeoutMs;
  for (;;) {
    const result = await poll();
    if (result !== null && result !== undefined && result !== false) return result;
    if (Date.now() > deadline) throw new Error(`not within ${timeoutMs / 1000} s: ${description}`);
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

export function check(condition, message) {
  if (!condition) throw new Error(message);
}
