import { describe, expect, it } from 'vitest';
import type { TraceRecord } from '../src/api/types';
import {
  buildTree,
  groupFindings,
  groupRepeats,
  latestFailure,
  mergeRecords,
} from '../src/trace/trace-model';

const SECOND = 1_000_000;
const record = (Id: string, seconds: number, fields: Partial<TraceRecord>): TraceRecord => ({
  Id,
  Kind: 'EntryPoint',
  Name: '',
  Detail: '',
  Node: 'n1',
  Level: 'Information',
  StartUs: seconds * SECOND,
  ...fields,
});
const poll = (id: string, seconds: number, Name = 'IsAlive', fields: Partial<TraceRecord> = {}) =>
  record(id, seconds, { Name, Result: 'TRUE', DurationUs: 100, ...fields });
const failedPoll = (id: string, seconds: number) =>
  poll(id, seconds, 'IsAlive', { Result: 'FALSE', Level: 'Error' });
const failedEvent = (id: string, seconds: number) =>
  record(id, seconds, { Kind: 'Event', Name: '1069', Node: null });
const logLine = (
  id: string,
  Parent: string,
  Detail: string,
  Level: TraceRecord['Level'] = 'Error',
) => record(id, 1, { Kind: 'Log', Parent, Detail, Level });
const failureOf = (...records: TraceRecord[]) => latestFailure(buildTree(records));

describe('a trace', () => {
  it('replaces a call in progress by its end, and keeps the newest records', () => {
    const merged = mergeRecords(
      [poll('a', 1), poll('b', 2, 'Online', { DurationUs: null })],
      [poll('c', 3), poll('b', 2, 'Online')],
      2,
    );
    expect(merged.map(({ Id, DurationUs }) => [Id, DurationUs])).toEqual([
      ['b', 100],
      ['c', 100],
    ]);
  });

  it('shows a record whose parent was dropped', () => {
    expect(buildTree([logLine('l', 'gone', 'text')])).toHaveLength(1);
  });

  it('gives repeated successes one row, but none across a failure or with another message', () => {
    const records = [
      poll('a', 1),
      poll('b', 2, 'LooksAlive'),
      poll('c', 3),
      failedPoll('d', 4),
      poll('e', 5),
      poll('f', 6),
      logLine('l', 'f', 'odd'),
    ];
    const rows = groupRepeats(buildTree(records)).map(({ calls }) =>
      calls.map(({ Id }) => Id).join(''),
    );
    expect(rows).toEqual(['ac', 'b', 'd', 'e', 'f']);
  });

  it('counts a finding that repeats, and keeps two places apart', () => {
    const guard = (id: string, Location: string) =>
      record(id, 1, { Kind: 'Guard', Detail: 'avoid it', Location });
    expect(
      groupFindings([guard('a', 'x.c:1'), guard('b', 'x.c:1'), guard('c', 'x.c:2')]).map(
        ({ count }) => count,
      ),
    ).toEqual([2, 1]);
  });
});

describe('the latest failure', () => {
  it('has the failed call and the error that was logged inside of it', () => {
    const failure = failureOf(
      failedPoll('a', 1),
      logLine('l', 'a', 'missing'),
      logLine('m', 'a', 'leaving', 'Information'),
      failedEvent('e', 2),
    );
    expect([failure?.cause?.Id, failure?.logLine?.Id, failure?.event?.Id]).toEqual(['a', 'l', 'e']);
  });

  it('does not blame the call of an earlier failure', () => {
    const failure = failureOf(failedPoll('a', 1), failedEvent('e', 2), failedEvent('f', 3));
    expect([failure?.cause, failure?.event?.Id]).toEqual([undefined, 'f']);
  });

  it('does not give an earlier event to a later call', () => {
    const failure = failureOf(failedEvent('e', 1), failedPoll('a', 2));
    expect([failure?.cause?.Id, failure?.event]).toEqual(['a', undefined]);
  });

  it('is not a refused control code', () => {
    expect(failureOf(poll('a', 1, 'ResourceControl', { Level: 'Error', Code: 87 }))).toBeNull();
  });
});
