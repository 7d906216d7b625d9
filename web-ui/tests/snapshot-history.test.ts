/** The snapshots that are kept for rewinding. */

import { describe, expect, test } from 'vitest';
import type { Snapshot } from '../src/api/types';
import {
  snapshotAt,
  MAX_SNAPSHOTS,
  appendSnapshot,
  type TimedSnapshot,
} from '../src/stores/snapshot-history';

describe('the snapshot history', () => {
  const snapshotEntry = (at: number): TimedSnapshot => ({ at, snapshot: {} as Snapshot });
  test('returns the snapshot that was current at a time', () => {
    const list = [snapshotEntry(10), snapshotEntry(20), snapshotEntry(30)];
    expect([5, 10, 25, 99].map((at) => snapshotAt(list, at)?.at)).toEqual([10, 10, 20, 30]);
    expect(snapshotAt([], 5)).toBeNull();
  });
  test('is bounded and keeps the first and the newest snapshot', () => {
    let list: readonly TimedSnapshot[] = [];
    for (let at = 0; at < 5 * MAX_SNAPSHOTS; at++) {
      list = appendSnapshot(list, snapshotEntry(at));
      expect(list.length).toBeLessThanOrEqual(MAX_SNAPSHOTS);
    }
    expect(list[0]?.at).toBe(0);
    expect(list.at(-1)?.at).toBe(5 * MAX_SNAPSHOTS - 1);
  });
});
