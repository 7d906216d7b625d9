/** Formatting of times, durations and values, and parsing of typed values. */

import { describe, expect, test } from 'vitest';
import {
  formatTime,
  dueTime,
  parseServiceTime,
  formatProperty,
  formatValue,
  sinceTime,
  humanize,
  keepUnitsTogether,
  formatDependencies,
  formatDuration,
  formatOffset,
  stateTone,
  parseValue,
} from '../src/ui/format';

describe('formatting', () => {
  test('a line cannot break between a number and its unit', () =>
    expect(keepUnitsTogether('n1 stalled for 794 ms of 1.3 s.')).toBe(
      'n1 stalled for 794\u00a0ms of 1.3\u00a0s.',
    ));

  test.each([
    ['OnlinePending', 'Online pending'],
    ['Up', 'Up'],
    ['NodeAndDiskMajority', 'Node and disk majority'],
    ['', ''],
  ])('%s is %s', (word, expected) => expect(humanize(word)).toBe(expected));
  test.each([
    [0, '0 ms'],
    [999, '999 ms'],
    [1500, '1.5 s'],
    [45_000, '45.0 s'],
    [1650, '1.7 s'],
    [9960, '10.0 s'],
    [90_000, '90.0 s'],
    [5_400_000, '90 min'],
    [9_000_000, '2.5 h'],
    [-5, '0 ms'],
  ])('%i is %s', (ms, expected) => expect(formatDuration(ms)).toBe(expected));
  test.each([
    [1600, '+1.6 s'],
    [-1600, '−1.6 s'],
    [-20, '+0.0 s'],
  ])('an offset of %i is %s', (ms, expected) => expect(formatOffset(ms)).toBe(expected));
  test('an invalid time is shown as dashes', () => expect(formatTime(NaN)).toBe('--:--:--'));
  test.each([
    ['Online', 'good'],
    ['Failed', 'bad'],
    ['PartialOnline', 'warn'],
    ['stopped', 'bad'],
    ['Unheard', 'idle'],
    ['constructor', 'idle'],
  ])('%s is %s', (state, expected) => expect(stateTone(state)).toBe(expected));
  test.each([
    [null, null],
    [undefined, null],
    ['2026-01-31T12:00:00.123Z', 1769860800123],
    [5, 5],
    ['soon', null],
  ])('time %s', (value, expected) => expect(parseServiceTime(value)).toBe(expected));
  test.each([
    [1500, 11_500],
    [0, 10_000],
    [null, null],
    [undefined, null],
    [NaN, null],
  ])('%s received at 10000 is due at %s', (value, expected) =>
    expect(dueTime(value, 10_000)).toBe(expected),
  );
  test.each([
    [1500, 8_500],
    [null, null],
  ])('%s received at 10000 started at %s', (value, expected) =>
    expect(sinceTime(value, 10_000)).toBe(expected),
  );
});

describe('a property value', () => {
  test.each<[string, string | undefined, unknown, unknown]>([
    ['5', 'REG_DWORD', 1, 5],
    [' 0x10 ', 'REG_DWORD', 1, 16],
    ['5', 'REG_SZ', '4', '5'],
    ['5', undefined, 4, 5],
    ['five', 'REG_DWORD', 1, 'five'],
    ['', 'REG_DWORD', 1, ''],
    ['a\nb\n', 'REG_MULTI_SZ', [], ['a', 'b']],
    ['a', undefined, ['b'], ['a']],
    ['-1', 'LONG', 0, -1],
  ])('%j is parsed for type %s', (text, type, currentValue, expected) =>
    expect(parseValue(text, type, currentValue)).toEqual(expected),
  );
  test.each([
    [null, ''],
    [5, '5'],
    [['a', 'b'], 'a\nb'],
    [{ a: 1 }, '{"a":1}'],
    [false, 'false'],
  ])('%j is shown as %j', (value, expected) => expect(formatValue(value)).toBe(expected));
});

test('a property is shown with its unit or the name of its value', () => {
  const plain = { Type: 'REG_DWORD', Default: null, ReadOnly: false };
  expect(formatProperty({ ...plain, Value: 0, Unit: 'ms' })).toBe('0 ms');
  expect(formatProperty({ ...plain, Value: null, Unit: 'ms' })).toBe('–');
  expect(formatProperty({ ...plain, Value: 1, Choices: [{ Name: 'on', Value: 1 }] })).toBe(
    '1 (on)',
  );
  expect(
    formatProperty({ ...plain, Value: 'fast', Choices: [{ Name: 'fast', Value: 'fast' }] }),
  ).toBe('fast');
});

test('writes dependencies without brackets, and keeps the parentheses that matter', () => {
  expect(formatDependencies('([A] or [B (old)]) and ([C])')).toBe('(A or B (old)) and C');
});
