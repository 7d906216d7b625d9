/**
 * What `cluster dll inspect` and `cluster dll test` say of a resource library. A lab runs them for the page; elsewhere their JSON is shown
 * where somebody brings it.
 */
import { listen, Refusal } from './api/client';

export interface Inspection {
  kind: 'inspect';
  file: string;
  /** Why it cannot be used; and what may go wrong later. */
  problems: string[];
  warnings: string[];
  types: string[];
  facts: [string, string][];
}
export interface Test {
  kind: 'test';
  file: string;
  type: string;
  cases: { name: string; about: string; verdict: string; text: string }[];
}

const texts = (value: unknown): string[] => (Array.isArray(value) ? value.map(String) : []);
const objects = (value: unknown): Record<string, unknown>[] =>
  Array.isArray(value) ? value.filter((one) => typeof one === 'object' && one !== null) : [];

/** What a lab is asked to look at. */
export interface Check {
  ResourceType: string;
  Test: boolean;
  Properties: string[];
}

/** Has the lab look at a library. `tell` hears how far it is; `signal` ends it. */
export async function check(
  wanted: Check,
  signal: AbortSignal,
  tell: (line: string) => void,
): Promise<Inspection | Test> {
  for await (const { kind, data } of listen({ method: 'POST', path: '/dll/check', body: wanted }, signal)) {
    if (kind === 'progress') tell(String(data));
    else if (kind === 'failed') throw new Refusal(200, null, 'Not finished', String(data), {});
    else {
      const report = reportOf(data);
      if (report !== null) return report;
    }
  }
  throw new Error('The lab stopped before the report was complete.');
}

/** Null when the text is neither. */
export function libraryReport(text: string): Inspection | Test | null {
  try {
    return reportOf(JSON.parse(text));
  } catch {
    return null;
  }
}

function reportOf(json: unknown): Inspection | Test | null {
  const told = Object(json) as Record<string, unknown>;
  if (typeof told.File !== 'string') return null;
  const file = told.File;
  if (Array.isArray(told.Cases)) {
    const cases = objects(told.Cases).map((one) => ({
      name: String(one.Name),
      about: String(one.About ?? ''),
      verdict: String(one.Verdict),
      text: String(one.Text ?? ''),
    }));
    return { kind: 'test', file, type: String(told.ResourceType ?? ''), cases };
  }
  if (!Array.isArray(told.Problems)) return null;
  const list = (value: unknown) => texts(value).join(', ');
  const facts: [string, string][] = [
    ['Format', String(told.Format ?? '')],
    ['Exports', list(told.Exports)],
    ['Needs', list(told.Libraries)],
    ['When used', list(told.Delayed)],
    ['Cluster functions', list(told.ClusterFunctions)],
    ['Missing', list([...texts(told.MissingLibraries), ...texts(told.MissingImports)])],
  ];
  return {
    kind: 'inspect',
    file,
    problems: texts(told.Problems),
    warnings: texts(told.Warnings),
    types: objects(told.Types).map((one) => String(one.Name)),
    facts: facts.filter(([, value]) => value !== ''),
  };
}

/** The verdict in a sentence. */
export function verdict(report: Inspection | Test): { text: string; isGood: boolean } {
  if (report.kind === 'inspect') {
    const isGood = report.problems.length === 0;
    return {
      isGood,
      text: isGood ? `It can be used. Resource types: ${report.types.join(', ') || 'any name'}.` : 'It cannot be used.',
    };
  }
  const count = (word: string) => report.cases.filter((one) => one.verdict === word).length;
  const [passed, failed, left] = [count('passed'), count('failed'), count('not run')];
  const counts = `${passed} passed, ${failed} failed, ${left} not run`;
  return {
    isGood: failed === 0 && left === 0,
    text: `${report.type} ${failed > 0 ? 'breaks rules of the Resource API' : left > 0 ? 'could not be tested' : 'keeps the rules'}: ${counts}.`,
  };
}
