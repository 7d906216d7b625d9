/** The votes at one time, and incomplete quorum responses. */
import { describe, expect, test } from 'vitest';
import { parseNotice, parseQuorum, parseSteps } from '../src/api/parse-responses';
import type { Quorum } from '../src/api/types';
import { votesAt } from '../src/quorum/votes';
import { END, historyWith } from './history-fixtures';

const voter = (Node: string, Vote: number, Up = true, Why: string | null = null) => ({
  Node,
  Vote,
  Up,
  Why,
});
const WITNESS = {
  Kind: 'Disk',
  Resource: 'Disk 1',
  DynamicWeight: 1,
  HostNode: 'n1',
  Epoch: 4,
  Healthy: true,
  Why: null,
};
const quorumWith = (fields: Record<string, unknown>): Quorum => {
  const quorum = parseQuorum({
    Voters: [voter('n1', 1), voter('n2', 1), voter('n3', 0, true, 'given up')],
    Witness: WITNESS,
    Votes: 3,
    Needed: 2,
    Present: 3,
    ...fields,
  });
  if (quorum === null) throw new Error('the fixture must have voters');
  return quorum;
};

describe('votesAt', () => {
  const votes = { Votes: 3, Needed: 2, Voters: ['n1', 'n2', 'witness'] };
  const history = historyWith({
    Quorum: [
      { From: 0, To: 1000, State: 'Kept', ...votes, Present: ['n1', 'n2', 'witness'] },
      { From: 1000, To: END, State: 'Kept', ...votes, Present: ['n2', 'witness'] },
    ],
    Witness: [
      { From: 0, To: 1000, State: 'Held', Node: 'n1' },
      { From: 1000, To: END, State: 'Held', Node: 'n2' },
    ],
  });
  test('shows the side that has quorum, although the answering node is cut off from it', () => {
    const reportOfN1 = quorumWith({ Voters: [voter('n1', 1), voter('n2', 1, false)], Present: 1 });
    const quorum = votesAt(reportOfN1, history, Infinity);
    expect(quorum).toMatchObject({ Present: 2, Witness: { Healthy: true, HostNode: 'n2' } });
    expect(quorum.Voters.map((voter) => voter.Up)).toEqual([false, true]);
  });
  test('shows the newest votes to a node that has slept through their change', () => {
    const lost = historyWith({
      Quorum: [
        { From: 0, To: END, State: 'Lost', ...votes, Voters: ['n2', 'n3', 'witness'], Present: [] },
      ],
      Witness: [{ From: 0, To: END, State: 'Free', Node: null }],
    });
    const reportOfN1 = quorumWith({
      Quorate: false,
      Voters: [voter('n1', 1), voter('n2', 1, false), voter('n3', 1)],
      Witness: { ...WITNESS, DynamicWeight: 0, Healthy: false, Why: 'not usable' },
    });
    const quorum = votesAt(reportOfN1, lost, Infinity);
    expect(quorum.Voters.map(({ Vote, Up }) => [Vote, Up])).toEqual([
      [0, false],
      [1, false],
      [1, false],
    ]);
    expect(quorum.Witness).toMatchObject({
      DynamicWeight: 1,
      Healthy: false,
      HostNode: null,
      Why: null,
    });
  });
  test('drops the explanation of a node that still counts a dead voter', () => {
    const report = quorumWith({ Quorate: true, Explanation: ['Quorum is kept.'] });
    expect([999, 1000].map((time) => votesAt(report, history, time).Explanation)).toEqual([
      ['Quorum is kept.'],
      [],
    ]);
  });
  test('drops the explanation of a forced node while another side runs', () => {
    const report = quorumWith({
      Quorate: true,
      Voters: [voter('n1', 1), voter('n2', 0, false)],
      Explanation: ['n2 is not up.'],
    });
    const explanationWhile = (State: 'Up' | 'Down') => {
      const forced = historyWith({
        Quorum: [
          {
            From: 0,
            To: END,
            State: 'Forced',
            Votes: 1,
            Needed: 1,
            Voters: ['n1'],
            Present: ['n1'],
          },
        ],
        Nodes: [{ Name: 'n2', Spans: [{ From: 0, To: END, State }] }],
      });
      return votesAt(report, forced, Infinity).Explanation;
    };
    expect([explanationWhile('Down'), explanationWhile('Up')]).toEqual([['n2 is not up.'], []]);
  });
  test('shows an earlier time', () =>
    expect(votesAt(quorumWith({ Present: 2 }), history, 999).Present).toBe(3));
});

describe('parsing an incomplete quorum response', () => {
  test.each([[null], [3], [{}], [{ Voters: 'many' }]])('rejects %j', (value) =>
    expect(parseQuorum(value)).toBeNull(),
  );
  test('fills in defaults', () => {
    const result = parseQuorum({
      Voters: [{ Node: 'n1' }, {}, null],
      Witness: {},
      Explanation: 'none',
    });
    expect(result?.Voters).toEqual([{ Node: 'n1', Vote: 0, Up: false, Why: null }]);
    expect(result?.Witness).toMatchObject({ Resource: '', DynamicWeight: 0, Healthy: false });
    expect([result?.Votes, result?.Needed, result?.Present, result?.Explanation]).toEqual([
      0,
      1,
      0,
      [],
    ]);
  });
  test('an unknown step becomes null', () =>
    expect(parseNotice({ Text: 't', Step: 'Dance' })?.Step).toBeNull());
  test.each([[null], [7], [{}]])('%j has no steps', (value) =>
    expect(parseSteps(value)).toEqual({ Steps: [], Silent: [] }),
  );
});
