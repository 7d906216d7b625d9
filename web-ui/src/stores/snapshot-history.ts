/**
 * The snapshots received since the page was opened, for rewinding.
 *
 * When there are too many, every second one of the older half is dropped, so the history gets
 * coarser with age but still reaches back to the start.
 */
import type { Snapshot } from '../api/types';

export const MAX_SNAPSHOTS = 600;

export interface TimedSnapshot {
  /** When it arrived, milliseconds since 1970 by the service's clock. */
  at: number;
  snapshot: Snapshot;
}

export function appendSnapshot(
  snapshots: readonly TimedSnapshot[],
  latest: TimedSnapshot,
): readonly TimedSnapshot[] {
  const all = [...snapshots, latest];
  if (all.length <= MAX_SNAPSHOTS) return all;
  const half = Math.floor(all.length / 2);
  return all.filter((_, i) => i >= half || i % 2 === 0);
}

/** The last snapshot received by `at`, or else the first one. */
export function snapshotAt(snapshots: readonly TimedSnapshot[], at: number): TimedSnapshot | null {
  return snapshots.findLast((entry) => entry.at <= at) ?? snapshots[0] ?? null;
}
