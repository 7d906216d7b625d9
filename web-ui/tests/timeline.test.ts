/**
 * How a history is drawn: the time axis, its marks, the shapes of lanes, and the client's requests.
 */
import { describe, expect, test } from 'vitest';
import {
  describeDamage,
  describeReadBack,
  isVerifiedAfterOutage,
  placeRequests,
  type LabClient,
} from '../src/board/client-results';
import { concurrentSteps, outageAt, spanAt, type Incident } from '../src/timeline/history';
import { nodeShapes, quorumShapes, roleShapes } from '../src/timeline/lane-layout';
import { placeMarks } from '../src/timeline/mark-layout';
import { roleChanges } from '../src/timeline/role-changes';
import { buildAxis, busyPeriods } from '../src/timeline/time-axis';
import { END, historyWith, roleLane } from './history-fixtures';

const HOUR = { from: 0, to: 3_600_000 };

describe('the time axis', () => {
  test('gives an incident of 1.6 s most of an hour', () => {
    const axis = buildAxis(HOUR, busyPeriods([600_000, 601_000, 601_600], null));
    expect(axis.segments.map((segment) => segment.isFold)).toEqual([true, false, true]);
    expect(axis.x(601_600) - axis.x(600_000)).toBeGreaterThan(0.5);
    expect([axis.x(0), axis.x(3_600_000)]).toEqual([0, expect.closeTo(1)]);
  });
  test('gives equal times equal lengths, within an incident and across incidents', () => {
    const axis = buildAxis(HOUR, [
      ...busyPeriods([10_000, 11_200], null),
      ...busyPeriods([900_000, 909_300], null),
    ]);
    const length = (from: number, ms: number) => axis.x(from + ms) - axis.x(from);
    expect(length(900_000, 9300) / length(10_000, 1200)).toBeCloseTo(9300 / 1200);
    expect(length(908_000, 1200)).toBeCloseTo(length(900_000, 1200));
  });
  test('is linear without an incident', () => expect(buildAxis(HOUR, []).x(900_000)).toBe(0.25));
  test('keeps its scale while an incident goes on, until it doubles', () => {
    const at = (now: number) => busyPeriods([1000], now);
    expect(at(1100)).toEqual(at(3900));
    expect(at(4100)[0]?.to).toBeGreaterThan(7000);
  });
  test('folds an outage only where nothing happens for more than a minute', () => {
    expect(busyPeriods([0, 59_000], null)).toHaveLength(1);
    expect(busyPeriods([0, 1000, 600_000, 602_000], null)).toHaveLength(2);
  });
  test('leaves most of its width to a hundred incidents', () => {
    const busy = Array.from({ length: 100 }, (_, i) =>
      busyPeriods([30_000 * (i + 1)], null),
    ).flat();
    const widths = buildAxis(HOUR, busy).segments.map((segment) =>
      segment.isFold ? 0 : segment.right - segment.left,
    );
    expect(widths.reduce((a, b) => a + b)).toBeGreaterThan(0.69);
  });
  test('has an inverse', () => {
    const axis = buildAxis(HOUR, busyPeriods([600_000, 601_600], null));
    for (const time of [0, 5000, 600_700, 2_000_000])
      expect(axis.timeAt(axis.x(time))).toBeCloseTo(time, 3);
  });
});

describe('marks', () => {
  test('stand at their times, with a label on the side that has room', () => {
    const places = placeMarks(
      [100, 400, 450, 475].map((x) => ({ x, labelWidth: 60 })),
      20,
      500,
    );
    expect(places.map(({ centre, labelSide }) => [centre, labelSide])).toEqual([
      [100, 'after'],
      [400, 'before'],
      [450, null],
      [475, null],
    ]);
  });
  test.each([[[0, 0, 0, 0]], [[500, 500, 500]], [[90, 95, 100, 170, 171, 300, 499]]])(
    'at %j never overprint',
    (xs) => {
      const places = placeMarks(
        xs.map((x) => ({ x, labelWidth: 60 })),
        20,
        500,
      );
      const edges = [0, ...places.flatMap(({ left, right }) => [left, right]), 500];
      expect(edges).toEqual(edges.toSorted((a, b) => a - b));
    },
  );
});

describe('lanes', () => {
  const web = roleLane(
    'Web',
    [
      [0, 'Online', 'n1'],
      [10_000, 'Unavailable', 'n1'],
      [11_200, 'Starting', 'n2'],
      [19_300, 'Online', 'n2'],
    ],
    [[10_000, 19_300]],
  );
  test('a gap runs on to Online, with the start under it', () => {
    const { bars, gaps } = roleShapes(web);
    expect(gaps).toEqual([{ from: 10_000, to: 19_300, word: 'down', isExact: true }]);
    expect(bars.map(({ from, to, style, node }) => [from, to, style, node])).toEqual([
      [0, 10_000, 'solid', 'n1'],
      [11_200, 19_300, 'starting', 'n2'],
      [19_300, null, 'solid', 'n2'],
    ]);
  });
  test('a role that becomes partly online has no gap, and keeps its past', () => {
    const { bars, gaps } = roleShapes(
      roleLane('Web', [
        [0, 'Online', 'n1'],
        [5000, 'Partial', 'n1'],
      ]),
    );
    expect([gaps, bars.map((bar) => bar.style)]).toEqual([[], ['solid', 'solid']]);
  });
  test('what ran before a fault in the first instant is drawn', () => {
    const lane = roleLane(
      'Web',
      [
        [0, 'Online', 'n1'],
        [0, 'Unavailable', 'n1'],
      ],
      [[0, null]],
    );
    expect(roleShapes(lane).bars.map((bar) => bar.labels[0])).toEqual(['n1']);
  });
  test('a loss of quorum is one gap, however the votes change meanwhile', () => {
    const lost = { State: 'Lost' as const, Votes: 3, Needed: 2, Voters: ['n1', 'n2', 'n3'] };
    const Quorum = [
      { ...lost, From: 0, To: 500, Present: ['n3'] },
      { ...lost, From: 500, To: END, Present: [] },
    ];
    expect(quorumShapes(historyWith({ Quorum })).gaps).toEqual([
      { from: 0, to: null, word: 'lost', isExact: true },
    ]);
  });
  test('a silent node is drawn as unknown, not as down', () => {
    const { bars, gaps } = nodeShapes({
      Name: 'n1',
      Spans: [{ From: 0, To: END, State: 'Unknown' }],
    });
    expect([gaps, bars.map((bar) => bar.style)]).toEqual([[], ['unknown']]);
  });
  test('look-ups give nothing before the first span, and the last span for the present', () => {
    expect([-1, 10_000, Infinity].map((time) => spanAt(web.Spans, time)?.State)).toEqual([
      undefined,
      'Unavailable',
      'Online',
    ]);
    expect([9999, 10_000, 19_300].map((time) => outageAt(web, time)?.From)).toEqual([
      undefined,
      10_000,
      undefined,
    ]);
  });
});

describe('the client', () => {
  const client = (fields: Partial<LabClient>) =>
    ({ Group: 'Ledger', Lost: 0, Duplicated: 0, ...fields }) as LabClient;
  test.each([
    [{}, null],
    [{ Lost: 1 }, 'Ledger lost 1 acknowledged entry.'],
    [{ Lost: 3, Duplicated: 2 }, 'Ledger lost 3 acknowledged entries and stored 2 entries twice.'],
  ])('with %j the headline says %s', (fields, text) =>
    expect(describeDamage(client(fields))).toBe(text),
  );
  test('has lost no data only once the entries from before the outage are read back', () => {
    const requests = ['n1', null, 'n2'].map((node, at) => ({ at, node }));
    const isVerified = (To: string | null, Unverified: number) =>
      isVerifiedAfterOutage(
        client({ Unverified, Outages: [{ From: '', To, DurationMs: 2, Failed: 1 }] }),
        requests,
      );
    expect([isVerified(null, 0), isVerified('then', 2), isVerified('then', 1)]).toEqual([
      false,
      false,
      true,
    ]);
  });
  test('a single failure is drawn among a thousand acknowledgements', () => {
    const requests = Array.from({ length: 1001 }, (_, at) => ({
      at,
      node: at === 501 ? null : 'n1',
    }));
    const positions = placeRequests(requests, buildAxis({ from: 0, to: 1000 }, []), 100);
    expect(positions.get(null)).toEqual([expect.closeTo(50.1)]);
    expect(positions.get('n1')?.length).toBeLessThanOrEqual(26);
  });
});

test.each([
  [6, null, '6 not yet verified'],
  [0, null, 'all writes verified'],
  [6, '2026-01-01T00:00:01Z', 'verifying writes'],
  [1200, '2026-01-01T00:00:01Z', '1,200 not yet verified'],
])('%i unverified entries after an outage that ends at %s are "%s"', (Unverified, To, text) =>
  expect(describeReadBack({ Unverified, IntervalMs: 50, Outages: [{ To }] } as LabClient)).toBe(
    text,
  ),
);

test('an incident is shown with what earlier ones did until the next begins', () => {
  const incident = (Number: number, times: number[]) =>
    ({ Number, From: times[0], Steps: times.map((At) => ({ At })) }) as Incident;
  const [first, second, third] = [
    incident(1, [10, 25, 45]),
    incident(2, [20, 40]),
    incident(3, [30]),
  ];
  const shown = (each: Incident) =>
    concurrentSteps([first, second, third], each).map((step) => `${step.At} of ${step.Incident}`);
  expect([first, second, third].map(shown)).toEqual([[], ['25 of 1'], ['40 of 2', '45 of 1']]);
});

test("a role's events include its stop, its start and its restart, each with its cause", () => {
  const lane = roleLane('Web', [
    [0, 'Online', 'n1'],
    [1000, 'Offline', 'n1'],
    [2000, 'Starting', 'n1'],
    [2100, 'Online', 'n1'],
    [3000, 'Unavailable', 'n1'],
    [3050, 'Unavailable', 'n2'],
    [3100, 'Online', 'n2'],
  ]);
  const incident = (Title: string, From: number, To: number, role = 'Web') =>
    ({ Title, From, To, Roles: [role] }) as Incident;
  const Incidents = [
    incident('Web was taken offline', 990, 1000),
    incident('n1 was killed', 3000, 3100),
    incident('Job failed', 3050, 3200, 'Other'),
  ];

  const changes = roleChanges(historyWith({ Roles: [lane], Incidents }), 'web');
  expect(changes.map(({ at, text, cause }) => [at, text, cause])).toEqual([
    [1000, 'It went offline.', 'Web was taken offline'],
    [2100, 'It came online on n1.', undefined],
    [3000, 'It became unavailable.', 'n1 was killed'],
    [3100, 'It came online on n2.', 'n1 was killed'],
  ]);
});
