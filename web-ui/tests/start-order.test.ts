import { expect, test } from 'vitest';
import type { RoleStatus } from '../src/timeline/history';
import { latestStart } from '../src/ui/start-order';

/** A span of 100 ms for each state. */
const lane = (...states: RoleStatus[]) =>
  states.map((State, i) => ({ From: 100 * i, To: 100 * (i + 1), State, Node: 'n1', AlsoOn: [] }));

test.each<[string, RoleStatus[], number, [number, number | null] | undefined]>([
  [
    'the later of two starts',
    ['Starting', 'Online', 'Unavailable', 'Starting', 'Online'],
    Infinity,
    [300, 400],
  ],
  [
    'a start in progress at the time shown',
    ['Unavailable', 'Starting', 'Online'],
    150,
    [100, null],
  ],
  [
    'not a start that failed',
    ['Starting', 'Online', 'Unavailable', 'Starting', 'Failed'],
    Infinity,
    [0, 100],
  ],
  ['a start without a span', ['Offline', 'Online'], Infinity, [100, 100]],
  [
    'no start when a silent node reports again',
    ['Online', 'Unknown', 'Online'],
    Infinity,
    undefined,
  ],
])('finds %s', (_, states, at, expected) => {
  const start = latestStart(lane(...states), at);
  expect(start && [start.from, start.to]).toEqual(expected);
});
