/** The layout of a sequence diagram. */
import { expect, test } from 'vitest';
import {
  placeSteps,
  timeScale,
  withWholeNames,
  type Sequence,
} from '../src/quorum/arbitration/sequence';

const WIDTH = 60;
const withSteps = (times: number[]): Sequence => ({
  From: 0,
  To: 9000,
  Lanes: [],
  Device: [],
  Owners: [],
  Calls: [],
  Steps: times.map((At) => ({
    At,
    Node: 'n1',
    Label: 'n1 wins',
    Text: '',
    Details: [],
    IsViolation: false,
    Location: null,
  })),
});

test('equal times have equal lengths, except where the scale says that it stretches them', () => {
  const scale = timeScale(withSteps([3000, 3001, 3002, 6002]), WIDTH);
  expect(scale.stretched).toEqual([{ From: 3000, To: 3002 }]);
  expect(scale.x(6002) - scale.x(3002)).toBeCloseTo(scale.x(3000));
  expect(scale.x(3001) - scale.x(3000)).toBeGreaterThan(1);
  expect([scale.x(0), scale.x(9000)]).toEqual([0, expect.closeTo(WIDTH)]);
  expect(scale.time(scale.x(4000))).toBeCloseTo(4000);
});

test('the numbers of simultaneous steps stand apart, within the axis', () => {
  const sequence = withSteps([0, 0, 9000, 9000]);
  const placed = placeSteps(sequence.Steps, timeScale(sequence, WIDTH), WIDTH);
  expect(placed.map(({ x }) => x)).toEqual([0, 1.25, WIDTH - 1.25, WIDTH]);
  expect(placed.map(({ label }) => label)).toEqual(['', 'n1 wins', '', '']);
});

test('a label shows either all of a node name or none of it', () => {
  const nodes = ['LONDON-SQLPRD11', 'LONDON-SQLPRD12'];
  const text = 'reads: LONDON-SQLPRD12, defence 20';
  expect(withWholeNames(text, nodes, 8)).toBe('reads: …');
  expect(withWholeNames(text, nodes, 14)).toBe(text);
});
