/** Inspects and tests a resource type's library from the page, and cancels a running test. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { check, eventually, expectText, textOf } from './browser.mjs';

const ROOT = join(import.meta.dirname, '../..');
/** A full test opens and closes many resources. The lab ends it after this long. */
const TEST_TIMEOUT_MS = 600_000;

export async function checkLibraryReports({ steps, byTestId, screenshot, checkAccessibility }) {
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
    await byTestId('nav-Types').click();
    await byTestId('new-type').click();
    await byTestId('type-name').fill('Counter');
    await byTestId('type-library').fill(file);
    await byTestId('type-register').click();
    await byTestId('inspect-library').waitFor();
    await byTestId('inspect-library').click();
    const report = byTestId('library-report');
    await report.waitFor();
    check(
      /It can be used. Resource types: .*Counter/.test(await report.innerText()),
      await report.innerText(),
    );
  });

  await steps.step('a library test reports progress and can be cancelled', async () => {
    await byTestId('test-library').click();
    await expectText(byTestId('check-progress'), /^\d+ of \d+: /);
    await screenshot('library-test');
    await byTestId('stop-check').click();
    await eventually(
      'the test is cancelled',
      async () => (await byTestId('check-problem').innerText()) === 'Stopped.',
    );
    // The lab notices the disconnect a moment later.
    await eventually('a second test starts', async () => {
      if ((await byTestId('test-library').count()) > 0) await byTestId('test-library').click();
      return /^\d+ of /.test(await textOf(byTestId('check-progress')));
    });
    await eventually(
      'the test report is shown',
      async () => (await byTestId('library-report').count()) === 2,
      TEST_TIMEOUT_MS,
    );
    check(
      /Counter has no errors/.test((await byTestId('library-report').allInnerTexts()).join(' ')),
      (await byTestId('library-report').allInnerTexts()).join(' ').slice(0, 400),
    );
    await checkAccessibility();
    await screenshot('library-report');
  });

  await byTestId('nav-Board').click();
  rmSync(folder, { recursive: true });
}
