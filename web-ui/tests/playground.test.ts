/**
 * The gallery, the editor's reference and errors, and what a share link says. Needs
 * `public/engine.wasm`.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { descriptionOf, STARTER_SCRIPT, SUBJECTS } from '../src/learn/bundled-scenarios';
import { buildReference, entryForLine, type Keyword } from '../src/learn/language-reference';
import { describeAudience } from '../src/learn/link-audience';
import type { ScriptProblem } from '../src/learn/script-view';
import { encodeLink } from '../src/sim/share-link';
import { SimRun } from '../src/sim/wasm-run';

const ROOT = join(import.meta.dirname, '../..');
const module = new WebAssembly.Module(readFileSync(join(ROOT, 'web-ui/public/engine.wasm')));
const call = <T>(request: unknown) => new SimRun(module).call<T>(request);

describe('the gallery', () => {
  const scenarios = SUBJECTS.flatMap((subject) => subject.scenarios);
  test('lists every scenario once (add new ones to examples/scenarios/README.md)', () => {
    const files = readdirSync(join(ROOT, 'examples/scenarios'), { recursive: true }).map(String);
    expect(scenarios.map(({ file }) => `${file}.scenario`).sort()).toEqual(
      files.filter((file) => file.endsWith('.scenario')).sort(),
    );
  });
  test('gives each a title of its own, and its script without the log', () => {
    expect(new Set(scenarios.map(({ title }) => title)).size).toBe(scenarios.length);
    expect(scenarios.filter(({ text }) => !/^begin$/m.test(text) || /^---$/m.test(text))).toEqual(
      [],
    );
  });
  test('describes a scenario by its first comment', () =>
    expect(descriptionOf('# One\n# two (reference\n# 07.5).\nnodes 1\n# three\n')).toBe(
      'One two.',
    ));
});

describe('the editor', () => {
  const reference = buildReference(call<Keyword[]>('Keywords'));
  test('explains every word that the parser knows (in the tables of docs/reference/scenario-language.md)', () => {
    expect(reference.length).toBeGreaterThan(40);
    expect(
      reference.filter((entry) => entry.description === '').map((entry) => entry.word),
    ).toEqual([]);
  });
  test.each([
    [
      'kill n1',
      [
        'kill NODE...',
        'kill site SITE',
        'kill service of NODE...',
        'kill monitor of RESOURCE',
        'kill monitor on NODE [core]',
      ],
    ],
    ['partition n1 | n2', ['partition NODE... | NODE... [| NODE...]...']],
    ['"Web Server" crashes', ['RESOURCE crashes']],
    ['# kill n1', undefined],
  ])('shows the forms of the line %s', (line, forms) =>
    expect(entryForLine(reference, line)?.forms).toEqual(forms),
  );
  test.each([
    ['nodes 2\nbegin\nkill n3\n', 3, 6, /'n3' is not the name of a node/],
    ['nodes 2\ngroup Web on n1 set Prioritty 1\nbegin\n', 2, null, /Prioritty/],
  ])('finds the place of the mistake in %j', (text, Line, Column, message) =>
    expect(call<ScriptProblem[]>({ Check: { text } })).toEqual([
      { Line, Column, Text: expect.stringMatching(message) },
    ]),
  );
  test('begins with a script that passes, and whose link is short', async () => {
    expect(new SimRun(module).open({ Open: { text: STARTER_SCRIPT } }).failures).toEqual([]);
    expect((await encodeLink(STARTER_SCRIPT)).length).toBeLessThan(400);
  });
});

test.each([
  [
    'http://127.0.0.1:7820/',
    true,
    /only on this computer, in a browser that has opened this dashboard/,
  ],
  ['http://[::1]:8000/', false, /only on this computer, while its file server runs/],
  [
    'https://node1.example:7820/',
    true,
    /anyone who has access to the dashboard at node1.example:7820/,
  ],
  ['https://localhost.example/play/', false, /everybody who can reach localhost.example/],
])('a link to %s says for whom it works', (url, needsToken, expected) =>
  expect(describeAudience(new URL(url), needsToken)).toMatch(expected),
);
