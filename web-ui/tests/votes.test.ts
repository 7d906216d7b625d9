/** Votes and witness over time, and what opens when somebody asks why. */
import { describe, expect, test } from 'vitest';
import { dots, flagReasons, flags, reasons, seen, type Drawing } from '../src/drawing/drawing';
import type { Notice, Snapshot } from '../src/lib/api/types';
import { axis } from '../src/lib/axis';
import { merged, type Entry } from '../src/lib/events';
import { lanes } from '../src/lib/lanes';
import { force, votes, witness } from '../src/lib/votes';

const START = Date.parse('2026-01-31T12:00:00.000Z');
let number = 0;
const told = (ms: number, text: string, fields: Partial<Notice> = {}): Notice => ({
  Id: `${++number}.0`,
  Time: new Date(START + ms).toISOString(),
  Level: 'Information',
  Component: 'QUORUM',
  EventId: null,
  Text: text,
  Why: [],
  Node: null,
  Step: null,
  Subject: null,
  Change: null,
  ...fields,
});
const step = (ms: number, node: string, Step: Notice['Step']) => told(ms, `${Step}`, { Id: null, Node: node, Step });
const process = (ms: number, node: string, To: string) =>
  told(ms, `Lab: ${node}`, {
    Id: null,
    Node: 'lab',
    Subject: { Kind: 'Node', Name: node },
    Change: { What: 'Process', From: null, To },
  });

/** Three nodes and a disk; n1 had it and is dead, n3 has it now. */
const snapshot = (fields: Partial<Snapshot> = {}): Snapshot => ({
  Cluster: { Name: 'C', Quorate: true, AnsweredBy: 'n2' },
  Nodes: ['n1', 'n2', 'n3'].map((name) => ({ Name: name, State: name === 'n1' ? ('Down' as const) : ('Up' as const) })),
  Groups: [
    { Name: 'Core', State: 'Online', OwnerNode: 'n3', PreferredOwners: [], Resources: ['Q'], Core: true, Waiting: [] },
  ],
  Resources: [
    {
      Name: 'Q',
      State: 'Online',
      OwnerGroup: 'Core',
      ResourceType: 'T',
      DependsOn: [],
      PossibleOwners: [],
      Core: true,
      Waiting: [],
    },
  ],
  Quorum: {
    Voters: ['n1', 'n2', 'n3'].map((name) => ({
      Node: name,
      Vote: name === 'n1' ? 0 : 1,
      Up: name !== 'n1',
      Why: null,
    })),
    Witness: { Resource: 'Q', Kind: 'Disk', HostNode: 'n3', Healthy: true, DynamicWeight: 1, Why: null },
    Votes: 3,
    Needed: 2,
    Present: 3,
    Explanation: [],
  },
  Lab: null,
  ...fields,
});
const death: readonly Entry[] = merged(
  [],
  [
    process(10_000, 'n1', 'stopped'),
    told(11_000, "Cluster node 'n1' was removed", {
      EventId: 1135,
      Why: ['no heartbeat for 1000 ms'],
      Subject: { Kind: 'Node', Name: 'n1' },
      Change: { What: 'Member', From: null, To: 'Down' },
    }),
    told(11_010, "node 'n1' has no vote now; votes in force: 2, needed: 2."),
    step(11_100, 'n3', 'Won'),
    step(11_200, 'n3', 'Hosted'),
    told(11_300, 'the disk witness has a vote now; votes in force: 3, needed: 2.'),
    told(11_400, 'move of group', {
      Subject: { Kind: 'Group', Name: 'Core' },
      Change: { What: 'Owner', From: 'n1', To: 'n3' },
    }),
  ],
);
const all = lanes(snapshot(), death, START, START + 20_000);
const host = witness(snapshot(), death, all);
const after = (ms: number) => START + ms;

describe('the witness', () => {
  test('is held by its owner, by nobody, and by whoever has won it', () =>
    expect(host?.spans.map(({ from, look, owner }) => [from - START, look, owner])).toEqual([
      [0, 'held', 'n1'],
      [10_000, 'free', null],
      [11_200, 'held', 'n3'],
    ]));
  test('is held where the newest picture says, although the steps were told to somebody else', () => {
    const heard = death.filter((one) => one.Step === null);
    const since = snapshot();
    if (since.Quorum?.Witness != null) since.Quorum.Witness.SinceMs = 8800;
    expect(witness(since, heard, all)?.spans.map(({ from, owner }) => [from - START, owner])).toEqual([
      [0, 'n1'],
      [10_000, null],
      [11_200, 'n3'],
    ]);
  });
  test('has no lane where there is none', () => expect(witness(snapshot({ Quorum: null }), death, all)).toBeNull());
});

describe('votes', () => {
  test('are known from before anybody looked', () =>
    expect(force(snapshot(), death, START).map((one) => one.voters.toSorted())).toEqual([
      ['n1', 'n2', 'n3'],
      ['n2', 'n3'],
      ['n2', 'n3', 'witness'],
    ]));
  test('say who holds them, and how many it takes', () => {
    const spans = votes(force(snapshot(), death, START), all.nodes, host, START + 20_000);
    expect(spans.map((span) => [span.from - START, span.look, span.texts?.[0]])).toEqual([
      [0, 'kept', 'n1 n2 n3: 3 of 3 held, 2 needed'],
      [10_000, 'kept', 'n2 n3: 2 of 3 held, 2 needed, none to spare'],
      [11_010, 'kept', 'n2 n3: 2 of 2 held, 2 needed, none to spare'],
      [11_300, 'kept', 'n2 n3 disk: 3 of 3 held, 2 needed'],
    ]);
  });
  test('are lost when nobody hears a majority', () => {
    const lost = merged(
      [],
      [
        process(5000, 'n1', 'stopped'),
        process(5000, 'n2', 'stopped'),
        told(6000, 'Quorum was lost', { Id: null, Node: 'n3', Change: { What: 'Quorum', From: null, To: 'Lost' } }),
      ],
    );
    const newest = snapshot({
      Cluster: { Name: 'C', Quorate: false, AnsweredBy: 'n3' },
      Nodes: ['n1', 'n2', 'n3'].map((name) => ({ Name: name, State: 'Up' as const })),
    });
    if (newest.Quorum !== null)
      newest.Quorum = {
        ...newest.Quorum,
        Witness: null,
        Voters: newest.Quorum.Voters.map((one) => ({ ...one, Vote: 1 })),
      };
    const spans = votes(force(newest, lost, START), lanes(newest, lost, START, START + 9000).nodes, null, START + 9000);
    expect(spans.at(-1)).toMatchObject({
      from: after(6000),
      look: 'lost',
      texts: expect.arrayContaining(['n3: 1 of 3 held, 2 needed']),
    });
  });
});

describe('why', () => {
  const on: Drawing = {
    axis: axis([10_000, 11_400].map(after), START, after(20_000), false),
    known: after(20_000),
    end: after(20_000),
    until: Infinity,
    isKnown: true,
    history: death,
    colour: () => '',
    marks: [{ at: after(10_000), text: 'n1 died', isQuiet: false }],
  };
  test('a gap is explained by what was told in it, but not of other groups', () => {
    expect(reasons(death, after(10_000), after(11_400), ['Web']).map((one) => one.Text)).not.toContain('move of group');
    expect(reasons(death, after(10_000), after(11_400), ['Core']).map((one) => one.Text)).toContain('move of group');
  });
  test('what is told of the group itself stays when many nodes fail', () => {
    const nodes = Array.from({ length: 30 }, (_, i) =>
      told(10_100 + i, `n${i + 10} was removed`, { Subject: { Kind: 'Node', Name: `n${i + 10}` } }),
    );
    const many = reasons(merged(death, nodes), after(10_000), after(11_400), ['Core']);
    expect(many.map((one) => one.Text)).toContain('move of group');
    expect(many.map((one) => one.at)).toEqual(many.map((one) => one.at).toSorted());
    expect(many[0]?.Text).toBe('Lab: n1');
  });
  test('a lane ends where a lesson asks', () => {
    const spans = [
      { from: 0, to: 10, look: 'online', owner: 'n1' },
      { from: 10, to: 30, look: 'away', owner: 'n1' },
      { from: 30, to: 40, look: 'online', owner: 'n2' },
    ];
    expect(seen(spans, { until: 20 }).map(({ from, to }) => [from, to])).toEqual([
      [0, 10],
      [10, 20],
    ]);
    expect(seen(spans, { until: Infinity })).toBe(spans);
  });
  test('a flag opens to all that came of it, steps of the arbitration included', () => {
    const [flag] = flags(on, 800);
    const told = flag === undefined ? [] : flagReasons(on, flag).entries;
    expect(told[0]?.Text).toBe('Lab: n1');
    expect(told.map((one) => one.Step)).toContain('Won');
  });
  test('dots that would touch are one', () => {
    const near = dots(
      death.filter((one) => one.Step !== null),
      on,
      100,
    );
    expect(near).toHaveLength(1);
    expect(near[0]?.entries.map((one) => one.Step)).toEqual(['Won', 'Hosted']);
    expect(
      dots(
        death.filter((one) => one.Step !== null),
        on,
        8000,
      ),
    ).toHaveLength(2);
  });
});
