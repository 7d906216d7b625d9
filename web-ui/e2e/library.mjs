/** The library of a resource type is inspected and tested by a click: the lab runs both beside the cluster, and stops when it is told so. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { check, eventually } from './browser.mjs';

const ROOT = join(import.meta.dirname, '../..');
/** A whole test has many lives of resources in it. */
const TEST_MS = 300_000;

export async function library({ page, steps, at, settleMs, shot, accessible }) {
  const folder = mkdtempSync(join(tmpdir(), 'wolfden-page-'));
  const file = join(folder, 'libcounter.so');

  await steps.step('a resource type has buttons that inspect and test its library', async () => {
    execFileSync('cc', [
      '-pthread',
      '-shared',
      '-fPIC',
      '-I',
      join(ROOT, 'resapi-sys-mock/include'),
      join(ROOT, 'examples/c/counter.c'),
      '-o',
      file,
    ]);
    // There is no button for it: the search field takes the command line.
    await at('find').fill(`cluster restype register Counter --dll ${file}`);
    await page.keyboard.press('Enter');
    await eventually(
      'the type is registered',
      async () => (await at('outcome').count()) > 0 && /accepted/.test(await at('outcome').innerText()),
      settleMs,
    );
    await at('find').fill('Resource types');
    await page.keyboard.press('Enter');
    await at('type-Counter').click();
    await at('inspect-library').click();
    const report = at('library-report');
    await report.waitFor({ timeout: settleMs });
    check(/It can be used. Resource types: .*Counter/.test(await report.innerText()), await report.innerText());
  });

  await steps.step('a test tells how far it is, and ends when it is told to', async () => {
    await at('test-library').click();
    await eventually(
      'it is told how far it is',
      async () => /^\d+ of \d+: /.test(await at('check-progress').innerText()),
      settleMs,
    );
    await shot('library-test');
    await at('stop-check').click();
    await eventually('it has stopped', async () => (await at('check-problem').innerText()) === 'Stopped.', settleMs);
    // The lab sees a moment later that nobody listens.
    await eventually(
      'another one can begin',
      async () => {
        if ((await at('test-library').count()) > 0) await at('test-library').click();
        return (await at('check-progress').count()) > 0 && /^\d+ of /.test(await at('check-progress').innerText());
      },
      settleMs,
    );
    await eventually('the report is there', async () => (await at('library-report').count()) === 2, TEST_MS);
    check(
      /Counter keeps the rules/.test((await at('library-report').allInnerTexts()).join(' ')),
      (await at('library-report').allInnerTexts()).join(' ').slice(0, 400),
    );
    await accessible();
    await shot('library-report');
  });

  await at('to-board').click();
  rmSync(folder, { recursive: true });
}
