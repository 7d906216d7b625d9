/**
 * Reports of resource libraries, as `cluster dll inspect --json` and `cluster dll test --json`
 * write them.
 */
import { afterEach, describe, expect, test, vi } from 'vitest';
import { checkLibrary, parseLibraryReport, summarizeReport } from '../src/api/library-report';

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
const testReport = {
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
const parse = (json: unknown) => parseLibraryReport(JSON.stringify(json));

describe('parseLibraryReport', () => {
  test('summarizes whether an inspected library is usable', () => {
    const good = parse(inspection);
    expect(good).toMatchObject({
      kind: 'inspect',
      types: ['Hello'],
      facts: [
        ['Format', 'ELF, 64 bits, X86_64'],
        ['Exports', 'Startup, StartupEx'],
        ['Needs', 'libc.so.6'],
      ],
    });
    expect(good && summarizeReport(good)).toEqual({
      isGood: true,
      text: 'It can be used. Resource types: Hello.',
    });
    const bad = parse({ ...inspection, Problems: ['it needs libx.so, which is not there'] });
    expect(bad && summarizeReport(bad).isGood).toBe(false);
  });
  test('distinguishes skipped cases from a library that could not be tested', () => {
    const Cases = [{ Verdict: 'passed' }, { Verdict: 'not run' }];
    const reports = [
      parse({ ...testReport, Cases }),
      parse({ ...testReport, Cases, Question: 'Set Path.' }),
    ];
    expect(reports.map((report) => report && summarizeReport(report).isGood)).toEqual([
      true,
      false,
    ]);
  });
  test('counts passed and failed cases', () => {
    const report = parse(testReport);
    expect(report && summarizeReport(report)).toEqual({
      isGood: false,
      text: 'Hello breaks rules of the Resource API: 1 passed, 1 failed, 0 not run.',
    });
  });
  test.each(['', 'no JSON', '[]', '3', 'null', '{}', '{"File":3,"Cases":[]}', '{"File":"a"}'])(
    'rejects %j',
    (text) => expect(parseLibraryReport(text)).toBeNull(),
  );
  test('tolerates malformed cases', () =>
    expect(parse({ File: 'a', Cases: [null, 3, {}] })).toMatchObject({
      kind: 'test',
      cases: [{ verdict: 'undefined' }],
    }));
});

describe('checkLibrary', () => {
  afterEach(() => vi.unstubAllGlobals());
  const request = { ResourceType: 'Hello', Test: true, Properties: [] };
  /** Stubs `fetch` with a response split into small chunks at arbitrary points. */
  function stubResponse(text: string, status = 200): void {
    const chunks = text.match(/[^]{1,7}/g) ?? [];
    const body = new ReadableStream({
      pull: (controller) =>
        chunks.length > 0
          ? controller.enqueue(new TextEncoder().encode(chunks.shift()))
          : controller.close(),
    });
    vi.stubGlobal('fetch', () => Promise.resolve(new Response(body, { status })));
  }
  const event = (kind: string, data: unknown) =>
    `event: ${kind}\ndata: ${JSON.stringify(data)}\n\n`;
  async function runCheck(): Promise<[string[], unknown]> {
    const lines: string[] = [];
    const result: unknown = await checkLibrary(request, new AbortController().signal, (line) =>
      lines.push(line),
    ).catch((error: Error) => error.message);
    return [lines, result];
  }

  test('reports progress and then returns the report', async () => {
    stubResponse(
      `${event('progress', '1 of 2: open')}:\n\n${event('progress', '2 of 2: close')}${event('report', testReport)}`,
    );
    expect(await runCheck()).toEqual([['1 of 2: open', '2 of 2: close'], parse(testReport)]);
  });
  test('throws with the reason when there is no report', async () => {
    stubResponse(event('failed', 'It was ended after 600 s.'));
    expect((await runCheck())[1]).toBe('It was ended after 600 s.');
    stubResponse('{"Error":{"Message":"one library at a time"}}', 409);
    expect((await runCheck())[1]).toBe('one library at a time');
    stubResponse(event('progress', 'x'));
    expect((await runCheck())[1]).toMatch(/lab stopped/);
  });
});
