/** The layout of the link diagram. */

import { describe, expect, test } from 'vitest';
import { linkPairs, ringPositions } from '../src/quorum/ring-layout';

describe('the ring of links', () => {
  test('begins at the top', () => {
    const [first, second] = ringPositions(['a', 'b'], 50, 50, 40);
    expect([first?.x, first?.y, second?.x, second?.y].map((n) => Math.round(n ?? NaN))).toEqual([
      50, 10, 50, 90,
    ]);
  });
  test.each([
    ['no link reported', [], 'none'],
    ['one direction reported, intact', [{ From: 'a', To: 'b', Cut: false }], 'none'],
    ['one direction reported, cut', [{ From: 'b', To: 'a', Cut: true }], 'both'],
    [
      'cut one way',
      [
        { From: 'a', To: 'b', Cut: true },
        { From: 'b', To: 'a', Cut: false },
      ],
      'one',
    ],
    [
      'cut both ways',
      [
        { From: 'a', To: 'b', Cut: true },
        { From: 'b', To: 'a', Cut: true },
      ],
      'both',
    ],
  ])('%s: %s', (_, links, cut) =>
    expect(linkPairs(['a', 'b'], links)).toEqual([{ from: 'a', to: 'b', cut }]),
  );
  test('has each pair once', () => expect(linkPairs(['a', 'b', 'c', 'd'], []).length).toBe(6));
});
