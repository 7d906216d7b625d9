/** Vote tokens and partitions. */
import { describe, expect, test } from 'vitest';
import { parseLab, parseNotice, parseQuorum, parseSteps } from '../src/api/parse-responses';
import type { Lab, Quorum } from '../src/api/types';
import { ballotOf, divideNodes, isKnownConnected, undrawnCuts } from '../src/picture/sides';
import { findPartitions } from '../src/quorum/partitions';
import { voteTokens, votesAt } from '../src/quorum/votes';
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

describe('voteTokens', () => {
  test('shows who votes, who is missing and why', () => {
    const tokens = voteTokens(
      quorumWith({
        Voters: [voter('n1', 1), voter('n2', 1, false), voter('n3', 0, true, 'given up')],
      }),
    );
    expect(tokens.map((token) => [token.name, token.counts, token.isPresent, token.note])).toEqual([
      ['n1', true, true, ''],
      ['n2', true, false, 'missing'],
      ['n3', false, true, 'given up'],
      ['Disk 1', true, true, 'on n1, epoch 4'],
    ]);
  });
  test.each([
    [
      {
        ...WITNESS,
        HostNode: null,
        Epoch: null,
        DynamicWeight: 0,
        Healthy: false,
        Why: 'not usable',
      },
      'not held by any node; not usable',
    ],
    [{ ...WITNESS, Healthy: false }, 'last on n1, epoch 4'],
    [{ ...WITNESS, DynamicWeight: 0, Why: 'not needed' }, 'on n1, epoch 4; not needed'],
  ])('%j is noted as %s', (witness, note) =>
    expect(voteTokens(quorumWith({ Witness: witness })).at(-1)?.note).toBe(note),
  );
  test('has no witness token without a witness', () =>
    expect(voteTokens(quorumWith({ Witness: null })).every((token) => token.kind === 'node')).toBe(
      true,
    ));
});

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

describe('partitions', () => {
  const lab = (cut: string[], processes: Record<string, string> = {}): Lab => {
    const names = ['n1', 'n2', 'n3', 'n4'];
    const links = names.flatMap((from) =>
      names.filter((to) => cut.includes(`${from}${to}`)).map((to) => [from, to]),
    );
    const result = parseLab({
      Nodes: names.map((Name) => ({ Name, Process: processes[Name] ?? 'running' })),
      Faults: { Links: links },
    });
    if (result === null) throw new Error('the fixture must be a valid lab');
    return result;
  };

  const halves = ['n1n3', 'n1n4', 'n2n3', 'n2n4'];
  const Sites = [{ Name: 'A', Nodes: ['n1', 'n4'], Witness: false, Down: false }];
  test.each<[string, Lab | null, string[]]>([
    ['a cluster without a lab', null, ['n1,n2,n3,n4']],
    ['a dead node', lab([], { n1: 'stopped' }), ['n1,n2,n3,n4']],
    ['an isolated node', lab(['n2n1', 'n2n3', 'n2n4']), ['n1,n3,n4', 'n2']],
    ['a dead node beyond a cut', lab(halves, { n4: 'stopped' }), ['n1,n2', 'n3,n4']],
    ['a site and other nodes', { ...lab([]), Sites }, ['n1,n4', 'n2,n3']],
  ])('the sides in the picture of %s', (_, labState, expected) => {
    const sides = divideNodes(['n1', 'n2', 'n3', 'n4'], labState);
    expect(sides.map(({ nodes }) => nodes.join())).toEqual(expected);
  });

  // The voters are n1, n2 and the disk.
  test.each([
    [['n1', 'n2'], 'n1,disk'],
    [['n2', 'n3'], 'n2'],
    [['n3'], ''],
  ])('the nodes %j show the votes of their best side', (nodes, expected) => {
    const sides = [
      { Nodes: ['n1', 'n4'], Present: ['n1', 'witness'] },
      { Nodes: ['n2'], Present: ['n2'] },
    ];
    const votes = ballotOf(nodes, sides, quorumWith({}))?.votes ?? [];
    const reachable = votes.filter((vote) => vote.isReachable).map((vote) => vote.label);
    expect(reachable.join()).toBe(expected);
  });

  test.each([
    ['three partitions', [...halves, 'n1n2'], []],
    ['a cut within one side', ['n1n3'], ['n3']],
  ])('the cuts that are listed under n1 in the picture of %s', (_, cuts, expected) => {
    const sides = divideNodes(['n1', 'n2', 'n3', 'n4'], lab(cuts));
    expect(undrawnCuts(lab(cuts), sides, 'n1')).toEqual(expected);
  });

  test.each([
    ['a cut between its own nodes', ['n1', 'n2'], ['n1n2'], true],
    ['a cut from another site', ['n1', 'n2'], ['n3n2'], false],
    ['no nodes', [], [], false],
    ['all nodes', ['n1', 'n2', 'n3', 'n4'], [], false],
  ])('whether a site with %s is known to be connected', (_, nodes, cuts, expected) =>
    expect(isKnownConnected(lab(cuts), nodes)).toBe(expected),
  );

  test.each<[string, Lab, string]>([
    ['nothing cut', lab([]), 'n1+n2+n3+n4'],
    ['a cut in one direction separates', lab(['n1n4', 'n4n2', 'n3n4']), 'n1+n2+n3 | n4'],
    [
      'nodes connected through a third are one partition',
      lab(['n1n3', 'n1n4', 'n2n4']),
      'n1+n2+n3+n4',
    ],
    ['two and two', lab(['n1n3', 'n1n4', 'n2n3', 'n2n4']), 'n1+n2 | n3+n4'],
    [
      'frozen and stopped nodes are in no partition',
      lab([], { n1: 'frozen', n4: 'stopped' }),
      'n2+n3',
    ],
    ['nobody runs', lab([], { n1: 'stopped', n2: 'stopped', n3: 'stopped', n4: 'stopped' }), ''],
  ])('%s', (_, labState, expected) =>
    expect(
      findPartitions(labState)
        .map((nodes) => nodes.join('+'))
        .join(' | '),
    ).toBe(expected),
  );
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
