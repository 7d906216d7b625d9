/**
 * Reports of `cluster dll inspect` and `cluster dll test` on a resource library. A lab runs them on
 * request; elsewhere the user supplies their JSON.
 */
import { streamEvents, Refusal } from './client';

export interface Inspection {
  kind: 'inspect';
  file: string;
  /** Problems make the library unusable; warnings do not. */
  problems: string[];
  warnings: string[];
  types: string[];
  facts: [string, string][];
}

export interface TestReport {
  kind: 'test';
  file: string;
  type: string;
  /** Whether the verifier needs more input before it can test the library. */
  isUntested: boolean;
  notChecked: string[];
  cases: { name: string; rule: string; verdict: string; text: string }[];
}

const stringList = (value: unknown): string[] => (Array.isArray(value) ? value.map(String) : []);
const objectList = (value: unknown): Record<string, unknown>[] =>
  Array.isArray(value) ? value.filter((item) => typeof item === 'object' && item !== null) : [];

/** The body of POST /dll/check. */
export interface CheckRequest {
  ResourceType: string;
  Test: boolean;
  Properties: string[];
}

/** Has the lab inspect or test a library. Aborting `signal` cancels the check. */
export async function checkLibrary(
  request: CheckRequest,
  signal: AbortSignal,
  onProgress: (line: string) => void,
): Promise<Inspection | TestReport> {
  for await (const { kind, data } of streamEvents(
    { method: 'POST', path: '/dll/check', body: request },
    signal,
  )) {
    if (kind === 'progress') onProgress(String(data));
    else if (kind === 'failed') throw new Refusal(200, null, 'Not finished', String(data), {});
    else {
      const report = toReport(data);
      if (report !== null) return report;
    }
  }
  throw new Error('The lab stopped before the report was complete.');
}

/** Returns null if the text is not a report. */
export function parseLibraryReport(text: string): Inspection | TestReport | null {
  try {
    return toReport(JSON.parse(text));
  } catch {
    return null;
  }
}

function toReport(json: unknown): Inspection | TestReport | null {
  const fields = Object(json) as Record<string, unknown>;
  if (typeof fields.File !== 'string') return null;
  const file = fields.File;

  if (Array.isArray(fields.Cases)) {
    const cases = objectList(fields.Cases).map((testCase) => ({
      name: String(testCase.Name),
      rule: String(testCase.About ?? ''),
      verdict: String(testCase.Verdict),
      text: String(testCase.Text ?? ''),
    }));
    return {
      kind: 'test',
      file,
      type: String(fields.ResourceType ?? ''),
      isUntested: Boolean(fields.Question),
      notChecked: stringList(fields.NotChecked),
      cases,
    };
  }

  if (!Array.isArray(fields.Problems)) return null;
  const joinList = (value: unknown) => stringList(value).join(', ');
  const facts: [string, string][] = [
    ['Format', String(fields.Format ?? '')],
    ['Exports', joinList(fields.Exports)],
    ['Needs', joinList(fields.Libraries)],
    ['When used', joinList(fields.Delayed)],
    ['Cluster functions', joinList(fields.ClusterFunctions)],
    [
      'Missing',
      joinList([...stringList(fields.MissingLibraries), ...stringList(fields.MissingImports)]),
    ],
  ];

  return {
    kind: 'inspect',
    file,
    problems: stringList(fields.Problems),
    warnings: stringList(fields.Warnings),
    types: objectList(fields.Types).map((type) => String(type.Name)),
    facts: facts.filter(([, value]) => value !== ''),
  };
}

export function summarizeReport(report: Inspection | TestReport): {
  text: string;
  isGood: boolean;
} {
  if (report.kind === 'inspect') {
    const isGood = report.problems.length === 0;
    return {
      isGood,
      text: isGood
        ? `It can be used. Resource types: ${report.types.join(', ') || 'any name'}.`
        : 'It cannot be used.',
    };
  }

  const count = (verdict: string) =>
    report.cases.filter((testCase) => testCase.verdict === verdict).length;
  const passed = count('passed');
  const failed = count('failed');
  const notRun = count('not run');
  const incomplete = count('incomplete');
  let counts = `${passed} passed, ${failed} failed, ${notRun} not run`;
  if (incomplete > 0) counts += `, ${incomplete} incomplete`;
  const notChecked = report.notChecked.map((text) => ` Not checked: ${text}.`).join('');

  let outcome = 'has no errors';
  if (failed > 0) outcome = 'breaks rules of the Resource API';
  else if (report.isUntested) outcome = 'could not be tested';
  else if (incomplete > 0) outcome = 'could not be judged';

  return {
    isGood: failed === 0 && incomplete === 0 && !report.isUntested,
    text: `${report.type} ${outcome}: ${counts}.${notChecked}`,
  };
}
