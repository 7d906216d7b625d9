/** Finds a Chromium and opens the page in it; counts the steps of a test. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { chromium } from 'playwright-core';

/** Where a Chromium usually is. The variable CHROMIUM goes before. */
const USUAL_PATHS = [
  '/usr/bin/chromium',
  '/usr/bin/chromium-browser',
  '/usr/bin/google-chrome',
  '/usr/bin/google-chrome-stable',
  '/snap/bin/chromium',
  '/Applications/Google Chrome.app/Contents/MacOS/Google Chrome',
];

/** The path of a browser, or null. */
export function browserPath() {
  const named = process.env.CHROMIUM;
  if (named) return existsSync(named) ? named : null;
  return USUAL_PATHS.find((path) => existsSync(path)) ?? null;
}

/** Starts Chromium, with more arguments. */
export function launch(executablePath, more = []) {
  return chromium.launch({ executablePath, args: ['--disable-gpu', '--disable-background-networking', ...more] });
}

/** Opens `url`, with more arguments for the browser. What goes wrong inside the page is collected in `problems`. */
export async function openPage(url, executablePath, more = []) {
  const browser = await launch(executablePath, more);
  const context = await browser.newContext({ viewport: { width: 1440, height: 900 } });
  const page = await context.newPage();
  const problems = [];
  page.on('pageerror', (error) => problems.push(error.message));
  const began = Date.now();
  await page.goto(url, { waitUntil: 'domcontentloaded' }).catch(async (error) => {
    await browser.close();
    throw error;
  });
  // A link to the dashboard sends the browser on.
  await page.locator('[data-testid="connection"]').waitFor();
  return { browser, page, problems, began };
}

const CHECKER = join(import.meta.dirname, '../node_modules/html_codesniffer/build/HTMLCS.js');

/** What an accessibility checker objects to (WCAG 2 AA, errors only), with what it is about. */
export async function objections(page) {
  await page.evaluate(readFileSync(CHECKER, 'utf8'));
  return page.evaluate(
    () =>
      new Promise((resolve) => {
        window.HTMLCS.process('WCAG2AA', document, () => {
          const errors = window.HTMLCS.getMessages().filter((message) => message.type === window.HTMLCS.ERROR);
          resolve(
            errors.map(
              (error) =>
                `${error.code.split('.').slice(3).join('.')}: ${error.msg.slice(0, 160)} ${error.element.outerHTML?.slice(0, 140) ?? ''}`,
            ),
          );
        });
      }),
  );
}

/** Runs named steps one after the other and counts how they end. A step that fails does not stop those after it. */
export class Steps {
  passed = 0;
  failed = 0;

  async step(name, run) {
    const started = Date.now();
    try {
      await run();
      this.passed += 1;
      console.log(`ok    ${name} (${Date.now() - started} ms)`);
    } catch (error) {
      this.failed += 1;
      // What was tried last tells most.
      const lines = String(error?.message ?? error).split('\n');
      console.log(`FAIL  ${name}: ${[...lines.slice(0, 4), ...lines.slice(4).slice(-8)].join(' | ')}`);
    }
  }

  summary() {
    console.log(`${this.passed} passed, ${this.failed} failed`);
    return this.failed === 0 && this.passed > 0 ? 0 : 1;
  }
}

/** Asks again and again until `question` gives something that is neither null, undefined nor false. */
export async function eventually(what, question, limitMs) {
  const end = Date.now() + limitMs;
  for (;;) {
    const answer = await question();
    if (answer !== null && answer !== undefined && answer !== false) return answer;
    if (Date.now() > end) throw new Error(`not within ${limitMs / 1000} s: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

export function check(condition, message) {
  if (!condition) throw new Error(message);
}
