/** Finds starts in the lanes of the history. Times are ms since 1970. */
import type { RoleSpan } from '../timeline/history';

export interface Start {
  from: number;
  /** Null while the start is in progress. */
  to: number | null;
  node: string | null;
}

/**
 * The latest start by the time `at` that has succeeded or is in progress. A start that was too
 * short to get its own span has zero length.
 */
export function latestStart(spans: readonly RoleSpan[], at: number): Start | undefined {
  const past = spans.filter(({ From }) => From <= at);
  for (const [i, span] of [...past.entries()].reverse()) {
    const node = span.Node ?? null;
    const before = past[i - 1];
    if (span.State === 'Starting' && i === past.length - 1)
      return { from: span.From, to: null, node };
    if ((span.State !== 'Online' && span.State !== 'Partial') || before === undefined) continue;
    if (before.State === 'Starting') return { from: before.From, to: span.From, node };
    if (['Unavailable', 'Failed', 'Offline'].includes(before.State))
      return { from: span.From, to: span.From, node };
  }
  return undefined;
}
