/** Summaries of many groups by outcome. */
import { describe, expect, test } from 'vitest';
import {
  classifyRole,
  summarizeGroups,
  formatNodeRange,
  recoveryTimeMs,
} from '../src/board/group-summaries';
import { INCIDENT, roleLane } from './history-fixtures';

const failover = (name: string, from: string, to: string, downAt: number, upAt: number) =>
  roleLane(
    name,
    [
      [0, 'Online', from],
      [downAt, 'Unavailable', from],
      [upAt, 'Online', to],
    ],
    [[downAt, upAt]],
  );
const lanes = [
  failover('a', 'n41', 'n1', 10_000, 11_200),
  failover('b', 'n42', 'n2', 10_000, 14_200),
  failover('c', 'n43', 'n3', 10_000, 12_000),
  roleLane('d', [[0, 'Online', 'n1']]),
  roleLane('e', [[0, 'Offline', 'n1']]),
  failover('f', 'n2', 'n2', 10_100, 10_400),
  roleLane('g', [[0, 'Failed', 'n4']]),
];

describe('summarizeGroups', () => {
  const summaries = summarizeGroups(lanes, INCIDENT, Infinity);
  test('gives one row per outcome', () =>
    expect(summaries.map((summary) => [summary.title, summary.state, summary.note])).toEqual([
      ['1 role', 'Failed', ''],
      ['3 from n41 to n43', 'Online', 'down 1.2 s to 4.2 s'],
      ['1 restarted', 'Online', 'down 300 ms'],
      ['2 others', '1 online', '1 offline'],
    ]));
  test('the map shows each role as it was at the time', () =>
    expect(lanes.map((lane) => classifyRole(lane, INCIDENT, 12_500)).join(' ')).toBe(
      'affected unavailable affected unaffected offline affected unavailable',
    ));
  test('sorts members by recovery time', () => {
    const moved = summaries.find((summary) => summary.key === 'moved')?.members ?? [];
    expect(moved.map((member) => member.name)).toEqual(['a', 'c', 'b']);
    expect([recoveryTimeMs(moved, 0.5), recoveryTimeMs(moved, 1)]).toEqual([2000, 4200]);
  });
  test('counts the groups that are still down', () => {
    const early = summarizeGroups(lanes, INCIDENT, 12_500).find(
      (summary) => summary.key === 'moved',
    );
    expect(early).toMatchObject({ state: '1 unavailable', isBad: true });
    expect(recoveryTimeMs(early?.members ?? [], 1)).toBeNull();
  });
  test('gives a single row without an incident', () =>
    expect(
      summarizeGroups(lanes.slice(3, 5), undefined, Infinity).map((summary) => summary.title),
    ).toEqual(['2 roles']));
  test.each([
    [['n1'], 'n1'],
    [['n3', 'n1', 'n2'], 'n1 to n3'],
    [['a', 'n1'], 'a and n1'],
    [['n1', 'n3', 'n5', 'n9'], '4 nodes'],
  ])('formats the nodes %j as %s', (names, text) => expect(formatNodeRange(names)).toBe(text));
});
