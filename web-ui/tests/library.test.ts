/** Reports of resource libraries, as `cluster dll inspect --json` and `cluster dll test --json` write them. */
import { afterEach, describe, expect, test, vi } from 'vitest';
import { check, libraryReport, verdict } from '../src/lib/library';

const inspection = {
  AcceptsAnyName: false,
  ClusterFunctions: [],
  Delayed: [],
  Exports: ['Startup', 'StartupEx'],
  File: '/lib/libhello_resource.so',
  Format: 'ELF, 64 bits, X86_64',
  Libraries: ['libc.so.6'],
  Loaded: true,
  MissingImports: [],
  MissingLibraries: [],
  Problems: [] as string[],
  Warnings: [],
  Types: [{ Name: 'Hello', QuorumCapable: false, TableFault: null, Versions: [] }],
};
const tested = {
  File: '/lib/libhello_resource.so',
  ResourceType: 'Hello',
  Passed: 1,
  Failed: 1,
  NotRun: 0,
  Cases: [
    {
      Name: 'open and close',
      About: 'Open creates the instance offline',
      Text: 'opened and closed',
      Verdict: 'passed',
    },
    {
      Name: 'online and offline',
      About: 'Open, Online, Offline, Close',
      Text: 'Online ended in a failure',
      Verdict: 'failed',
    },
  ],
};
const read = (told: unknown) => libraryReport(JSON.stringify(told));

describe('a report of a library', () => {
  test('says first whether it can be used', () => {
    const good = read(inspection);
    expect(good).toMatchObject({
      kind: 'inspect',
      types: ['Hello'],
      facts: [
        ['Format', 'ELF, 64 bits, X86_64'],
        ['Exports', 'Startup, StartupEx'],
        ['Needs', 'libc.so.6'],
      ],
    });
    expect(good && verdict(good)).toEqual({ isGood: true, text: 'It can be used. Resource types: Hello.' });
    const bad = read({ ...inspection, Problems: ['it needs libx.so, which is not there'] });
    expect(bad && verdict(bad).isGood).toBe(false);
  });
  test('counts what broke a rule', () => {
    const told = read(tested);
    expect(told && verdict(told)).toEqual({
      isGood: false,
      text: 'Hello breaks rules of the Resource API: 1 passed, 1 failed, 0 not run.',
    });
  });
  test.each(['', 'no JSON', '[]', '3', 'null', '{}', '{"File":3,"Cases":[]}', '{"File":"a"}'])('%j is none', (text) =>
    expect(libraryReport(text)).toBeNull(),
  );
  test('with nonsense inside is still shown', () =>
    expect(read({ File: 'a', Cases: [null, 3, {}] })).toMatchObject({
      kind: 'test',
      cases: [{ verdict: 'undefined' }],
    }));
});

describe('a lab that looks at a library', () => {
  afterEach(() => vi.unstubAllGlobals());
  const wanted = { ResourceType: 'Hello', Test: true, Properties: [] };
  /** Answers in pieces that end anywhere. */
  function answering(text: string, status = 200): void {
    const pieces = text.match(/[^]{1,7}/g) ?? [];
    const body = new ReadableStream({
      pull: (to) => (pieces.length > 0 ? to.enqueue(new TextEncoder().encode(pieces.shift())) : to.close()),
    });
    vi.stubGlobal('fetch', () => Promise.resolve(new Response(body, { status })));
  }
  const event = (kind: string, data: unknown) => `event: ${kind}\ndata: ${JSON.stringify(data)}\n\n`;
  async function told(): Promise<[string[], unknown]> {
    const lines: string[] = [];
    const came: unknown = await check(wanted, new AbortController().signal, (line) => lines.push(line)).catch(
      (error: Error) => error.message,
    );
    return [lines, came];
  }

  test('tells how far it is, and then the report', async () => {
    answering(
      `${event('progress', '1 of 2: open')}:\n\n${event('progress', '2 of 2: close')}${event('report', tested)}`,
    );
    expect(await told()).toEqual([['1 of 2: open', '2 of 2: close'], read(tested)]);
  });
  test('says why there is none', async () => {
    answering(event('failed', 'It was ended after 600 s.'));
    expect((await told())[1]).toBe('It was ended after 600 s.');
    answering('{"error":{"message":"one library at a time"}}', 409);
    expect((await told())[1]).toBe('one library at a time');
    answering(event('progress', 'x'));
    expect((await told())[1]).toMatch(/lab stopped/);
  });
});
