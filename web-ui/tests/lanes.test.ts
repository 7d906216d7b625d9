/** What ran where and when: lanes, the axis of time, incidents, and the sentence above them. */
import { describe, expect, test } from 'vitest';
import type { Change, Notice, Snapshot } from '../src/lib/api/types';
import { axis } from '../src/lib/axis';
import { merged, type Entry } from '../src/lib/events';
import { headline, pieces } from '../src/lib/headline';
import { causes, incidents, listed } from '../src/lib/incidents';
import { at, gaps, lanes } from '../src/lib/lanes';

const START = Date.parse('2026-01-31T12:00:00.000Z');
let number = 0;
const told = (
  ms: number,
  kind: 'Node' | 'Group' | 'Resource',
  name: string,
  change: Change,
  fields: Partial<Notice> = {},
): Notice => ({
  Id: `${++number}.0`,
  Time: new Date(START + ms).toISOString(),
  Level: 'Information',
  Component: 'RCM',
  EventId: null,
  Text: `${change.What} ${change.To}`,
  Why: [],
  Node: null,
  Step: null,
  Subject: { Kind: kind, Name: name },
  Change: change,
  ...fields,
});
const state = (ms: number, name: string, from: string, to: string) =>
  told(ms, 'Resource', name, { What: 'State', From: from, To: to });
const node = (name: string, up: boolean) => ({ Name: name, State: up ? ('Up' as const) : ('Down' as const) });
const snapshot = (owner: string, dead: string[] = []): Snapshot => ({
  Cluster: { Name: 'C', Quorate: true, AnsweredBy: 'n2' },
  Nodes: ['n1', 'n2', 'n3'].map((name) => node(name, !dead.includes(name))),
  Groups: [
    {
      Name: 'Web',
      State: 'Online',
      OwnerNode: owner,
      PreferredOwners: [],
      Resources: ['App'],
      Core: false,
      Waiting: [],
      PersistentState: 1,
    },
  ],
  Resources: [
    {
      Name: 'App',
      State: 'Online',
      OwnerGroup: 'Web',
      ResourceType: 'T',
      DependsOn: [],
      PossibleOwners: [],
      Core: false,
      Waiting: [],
    },
  ],
  Quorum: null,
  Lab: {
    Nodes: ['n1', 'n2', 'n3'].map((name) => ({
      Name: name,
      Process: dead.includes(name) ? ('stopped' as const) : ('running' as const),
    })),
    Links: [],
  },
});

/** n1 is killed after 10 s; Web comes up on n2 1.3 s later. */
const death: Notice[] = [
  told(10_000, 'Node', 'n1', { What: 'Process', From: null, To: 'stopped' }, { Id: null, Node: 'lab' }),
  told(11_000, 'Node', 'n1', { What: 'Member', From: null, To: 'Down' }, { EventId: 1135, Level: 'Critical' }),
  state(11_100, 'App', 'Online', 'Offline'),
  told(11_200, 'Group', 'Web', { What: 'Owner', From: 'n1', To: 'n2' }),
  state(11_210, 'App', 'Offline', 'OnlinePending'),
  state(11_300, 'App', 'OnlinePending', 'Online'),
];
const history = (notices: Notice[]): readonly Entry[] => merged([], notices);
const drawn = lanes(snapshot('n2', ['n1']), history(death), START, START + 20_000);
const web = drawn.groups[0];

describe('lanes', () => {
  test('know where a group was before anybody looked', () =>
    expect(at(web, START + 5000)).toMatchObject({ look: 'online', owner: 'n1' }));
  test('count a group as away from the death of its node, not from when the cluster heard of it', () =>
    expect(gaps(web?.spans ?? [])).toEqual([{ from: START + 10_000, to: START + 11_300, isOpen: false }]));
  test('end with what is true now', () =>
    expect(web?.spans.at(-1)).toMatchObject({ look: 'online', owner: 'n2', to: START + 20_000 }));
  test('say what is true now, although the last sentence has not arrived', () => {
    const late = lanes(snapshot('n2', ['n1']), history(death.slice(0, -1)), START, START + 20_000);
    expect(late.groups[0]?.spans.at(-1)).toMatchObject({ look: 'online', owner: 'n2' });
    expect([late.isBehind, drawn.isBehind]).toEqual([true, false]);
  });
  test('keep the news that the newest picture does not have yet', () => {
    const before = snapshot('n1', ['n1']);
    const drawnBefore = (ms: number) =>
      lanes(
        { ...before, Cluster: { ...before.Cluster, Time: new Date(START + ms).toISOString() } },
        history(death),
        START,
        START + 20_000,
      );
    expect(drawnBefore(11_150).groups[0]?.spans.at(-1)).toMatchObject({ look: 'online', owner: 'n2' });
    expect([drawnBefore(11_150).isBehind, drawnBefore(11_300).isBehind]).toEqual([false, true]);
  });
  test('draw a dead node as down', () => expect(at(drawn.nodes[0], START + 15_000)?.look).toBe('down'));
  test('do not miss what had never been there', () => {
    const fresh = lanes(
      snapshot('n1'),
      history([state(3000, 'App', 'Offline', 'OnlinePending'), state(4000, 'App', 'OnlinePending', 'Online')]),
      START,
      START + 9000,
    );
    expect(fresh.groups[0]?.spans.map((span) => span.look)).toEqual(['before', 'before', 'online']);
    expect(gaps(fresh.groups[0]?.spans ?? [])).toEqual([]);
  });
  test('do not miss what was there in part before it was whole', () => {
    const half = {
      ...snapshot('n1'),
      Resources: ['App', 'Disk'].map((Name) => ({
        Name,
        State: 'Online' as const,
        OwnerGroup: 'Web',
        ResourceType: 'T',
        DependsOn: [],
        PossibleOwners: [],
        Core: false,
        Waiting: [],
      })),
    };
    const both = { ...half, Groups: half.Groups.map((group) => ({ ...group, Resources: ['App', 'Disk'] })) };
    const fresh = lanes(
      both,
      history([
        state(1000, 'App', 'Offline', 'Online'),
        state(3000, 'Disk', 'Offline', 'OnlinePending'),
        state(3050, 'Disk', 'OnlinePending', 'Online'),
      ]),
      START,
      START + 9000,
    );
    expect(gaps(fresh.groups[0]?.spans ?? [])).toEqual([]);
    expect(fresh.groups[0]?.spans.at(-1)).toMatchObject({ look: 'online', from: START + 3050 });
  });
  test('draw what has begun with the last news', () => {
    const lost = { ...snapshot('n2'), Cluster: { Name: 'C', Quorate: false, AnsweredBy: 'n2' } };
    const all = lanes(
      lost,
      history([
        told(5000, 'Node', '', { What: 'Quorum', From: null, To: 'Lost' }, { Id: null, Subject: null, Node: 'n2' }),
      ]),
      START,
      START + 5000,
    );
    expect(gaps(all.quorum)).toMatchObject([{ from: START + 5000, isOpen: true }]);
  });
  test('without quorum nothing is served', () => {
    const lost = { ...snapshot('n2'), Cluster: { Name: 'C', Quorate: false, AnsweredBy: 'n2' } };
    const all = lanes(
      lost,
      history([
        told(5000, 'Node', '', { What: 'Quorum', From: null, To: 'Lost' }, { Id: null, Subject: null, Node: 'n2' }),
      ]),
      START,
      START + 9000,
    );
    expect(gaps(all.groups[0]?.spans ?? [])).toEqual([{ from: START + 5000, to: START + 9000, isOpen: true }]);
    expect(all.quorum.map((span) => span.look)).toEqual(['kept', 'lost']);
  });
});

describe('incidents', () => {
  const groupOf = () => 'Web';
  test('are one line each', () => {
    const [one, ...others] = incidents(drawn, causes(history(death), groupOf));
    expect(others).toEqual([]);
    expect(one).toMatchObject({ kind: 'died', title: 'n1 died', text: 'Web moved', away: 'away 1.3 s', isOpen: false });
  });
  test('that go on say how many are away', () =>
    expect(incidents(drawn, causes(history(death), groupOf), START + 11_000)[0]).toMatchObject({
      away: '1 away',
      isOpen: true,
    }));
  test('are not made of a group that is placed before it has ever run', () => {
    const notices = [
      told(1000, 'Group', 'Web', { What: 'Owner', From: 'n1', To: 'n2' }),
      state(1100, 'App', 'Offline', 'Online'),
    ];
    expect(
      incidents(lanes(snapshot('n2'), history(notices), START, START + 9000), causes(history(notices), groupOf)),
    ).toEqual([]);
  });
  test('two deaths at once are one incident', () => {
    const both = causes(
      history([...death, told(10_200, 'Node', 'n3', { What: 'Process', From: null, To: 'stopped' })]),
      groupOf,
    );
    expect(incidents(drawn, both).map((one) => one.title)).toEqual(['n1 and n3 died together']);
  });
  test.each([
    [[], ''],
    [['a'], 'a'],
    [['a', 'b'], 'a and b'],
    [['a', 'b', 'c'], 'a, b and c'],
    [['a', 'b', 'c', 'd'], '4 groups'],
  ])('%j is listed as %s', (names, text) => expect(listed(names)).toBe(text));
});

describe('the axis', () => {
  const drawnAxis = axis([10_000, 11_000, 11_300, 900_000], 0, 1_000_000, false);
  test('folds quiet time', () =>
    expect(drawnAxis.pieces.map((piece) => piece.isFold)).toEqual([true, false, true, false, true]));
  test('fills its width without holes', () => {
    expect(drawnAxis.pieces[0]?.left).toBe(0);
    expect(drawnAxis.pieces.at(-1)?.right).toBeCloseTo(1);
    drawnAxis.pieces.forEach((piece, i) => expect(piece.left).toBeCloseTo(drawnAxis.pieces[i - 1]?.right ?? 0));
  });
  test.each([0, 10_000, 10_700, 500_000, 900_000, 1_000_000])('finds %s again', (time) =>
    expect(drawnAxis.time(drawnAxis.x(time))).toBeCloseTo(time, 3),
  );
  test('is linear within an incident', () =>
    expect(drawnAxis.x(10_500) - drawnAxis.x(10_000)).toBeCloseTo(drawnAxis.x(11_000) - drawnAxis.x(10_500)));
  test('of nothing is plain', () => expect(axis([], 0, 1000, false).x(500)).toBe(0.5));
});

describe('the sentence', () => {
  const newest = snapshot('n2', ['n1']);
  const quorum = { Votes: 3, Needed: 2, Present: 3, Voters: [], Witness: null, Explanation: [] };
  const scene = {
    isConnected: true,
    isSilent: false,
    isQuorumLost: false,
    answeredBy: 'n2',
    nodes: newest.Nodes,
    groups: newest.Groups,
    quorum,
    lab: newest.Lab,
    lanes: drawn,
    incidents: incidents(
      drawn,
      causes(history(death), () => 'Web'),
    ),
    at: START + 19_000,
  };
  test('says what is down and that all runs', () =>
    expect(headline(scene)).toMatchObject({ sign: 'alarm', title: 'n1 is down. Everything runs.' }));
  test('while groups move says which', () =>
    expect(
      headline({
        ...scene,
        incidents: incidents(
          drawn,
          causes(history(death), () => 'Web'),
          START + 11_000,
        ),
        at: START + 11_000,
      }).title,
    ).toBe('n1 died. Web is moving.'));
  test('at the very moment of a death names its cause', () => {
    const now = START + 10_000;
    expect(
      headline({
        ...scene,
        incidents: incidents(
          drawn,
          causes(history(death), () => 'Web'),
          now,
        ),
        at: now,
      }).title,
    ).toBe('n1 died. Web is moving.');
  });
  test.each([
    [2, [1, 1, 0], 'with one more loss'],
    [1, [0, 1, 0], 'without n2'],
    [3, [1, 1, 1], 'Any one node may fail'],
  ])('with %d votes left says what may still go', (Present, votes, words) => {
    const Voters = votes.map((Vote, i) => ({ Node: `n${i + 1}`, Vote, Up: Vote > 0, Why: null }));
    expect(
      headline({ ...scene, quorum: { ...quorum, Present, Needed: Present === 1 ? 1 : 2, Voters } }).text,
    ).toContain(words);
  });
  test('without quorum says how many votes are missing', () => {
    const lost = headline({ ...scene, isQuorumLost: true, quorum: { ...quorum, Present: 1 } });
    expect(lost.title).toBe('Quorum is lost. Nothing runs.');
    expect(lost.text).toContain('*1 of 3 votes*; 2 are needed');
    expect(lost.text).toContain('*One more node is enough.*');
  });
  test('has bold words', () =>
    expect(pieces('a *b* c')).toEqual([
      { text: 'a ', isBold: false },
      { text: 'b', isBold: true },
      { text: ' c', isBold: false },
    ]));
});
