/** The history: ordering, deduplication, limit and filter. */
import { describe, expect, test } from 'vitest';
import { EVENT_ID, type Notice } from '../src/api/types';
import {
  DEFAULT_FILTER,
  filterEntries,
  HISTORY_LIMIT,
  isAbout,
  mergeNotices,
  type EventFilter,
} from '../src/timeline/event-history';

const notice = (fields: Partial<Notice>): Notice => ({
  Id: null,
  Time: '2026-01-31T12:00:00.000Z',
  Level: 'Information',
  Component: 'RCM',
  EventId: null,
  Text: 'something',
  Subject: null,
  Why: [],
  Node: null,
  Step: null,
  Change: null,
  ...fields,
});
const texts = (entries: readonly Notice[]) => entries.map((notice) => notice.Text);
const isoTime = (second: number) => new Date(Date.UTC(2026, 0, 31, 12, 0, second)).toISOString();

describe('mergeNotices', () => {
  test('sorts newest first, then by log position', () => {
    const list = mergeNotices(
      [],
      [
        notice({ Id: '9.0', Time: isoTime(1), Text: 'first' }),
        notice({ Id: '10.1', Time: isoTime(2), Text: 'third' }),
        notice({ Id: '10.0', Time: isoTime(2), Text: 'second' }),
        notice({ Id: '100.0', Time: isoTime(2), Text: 'fourth' }),
      ],
    );
    expect(texts(list)).toEqual(['fourth', 'third', 'second', 'first']);
  });

  test('deduplicates notices with and without an id', () => {
    const replicated = notice({ Id: '1.0', Text: 'a' });
    const local = notice({ Id: null, Text: 'b', Node: 'n1' });
    const other = notice({ Id: null, Text: 'b', Node: 'n2' });
    const once = mergeNotices([], [replicated, local, other, replicated]);
    expect(once.length).toBe(3);
    expect(mergeNotices(once, [local, replicated])).toBe(once);
  });

  test('orders simultaneous local notices by arrival', () => {
    const history = mergeNotices(mergeNotices([], [notice({ Text: 'a' }), notice({ Text: 'b' })]), [
      notice({ Text: 'c' }),
    ]);
    expect(texts(history)).toEqual(['c', 'b', 'a']);
  });

  test('sorts in an old notice that arrives late', () => {
    const list = mergeNotices(
      mergeNotices([], [notice({ Id: '5.0', Time: isoTime(5), Text: 'late' })]),
      [notice({ Id: '2.0', Time: isoTime(2), Text: 'early' })],
    );
    expect(texts(list)).toEqual(['late', 'early']);
  });

  test('drops the oldest entries beyond the limit', () => {
    const many = Array.from({ length: HISTORY_LIMIT + 10 }, (_, i) =>
      notice({ Id: `${i + 1}.0`, Time: new Date(i).toISOString(), Text: String(i) }),
    );
    const list = mergeNotices([], many);
    expect(list.length).toBe(HISTORY_LIMIT);
    expect(list.at(-1)?.Text).toBe('10');
  });

  test('accepts a notice without a time', () =>
    expect(mergeNotices([], [notice({ Id: '1.0', Time: '' }), notice({ Id: '2.0' })]).length).toBe(
      2,
    ));
});

const SAMPLE = mergeNotices(
  [],
  [
    notice({ Id: '1.0', Time: isoTime(1), Level: 'Debug', Text: 'detail' }),
    notice({
      Id: '2.0',
      Time: isoTime(2),
      Text: 'Group Web moved to n2',
      Subject: { Kind: 'Group', Name: 'Web' },
    }),
    notice({
      Id: '3.0',
      Time: isoTime(3),
      Level: 'Error',
      EventId: EVENT_ID.resourceFailed,
      Text: 'Resource App failed',
      Subject: { Kind: 'Resource', Name: 'App' },
    }),
    notice({
      Id: null,
      Time: isoTime(4),
      Level: 'Critical',
      Component: 'QUORUM',
      EventId: EVENT_ID.quorumLost,
      Text: 'lost',
      Node: 'n1',
    }),
  ],
);

describe('filterEntries', () => {
  test.each<[string, Partial<EventFilter>, string[]]>([
    ['the default filter', {}, ['lost', 'Resource App failed', 'Group Web moved to n2']],
    [
      'with debug',
      { level: 'Debug' },
      ['lost', 'Resource App failed', 'Group Web moved to n2', 'detail'],
    ],
    ['errors', { level: 'Error' }, ['lost', 'Resource App failed']],
    ['an object, any case', { subject: { Kind: 'Group', Name: 'WEB' } }, ['Group Web moved to n2']],
    ['a group is not a resource of the same name', { subject: { Kind: 'Group', Name: 'App' } }, []],
    ['the local notices of a node', { subject: { Kind: 'Node', Name: 'n1' } }, ['lost']],
    ['an event id', { text: '1069' }, ['Resource App failed']],
    ['words in any order', { text: 'n2 web' }, ['Group Web moved to n2']],
    ['a component', { text: 'quorum' }, ['lost']],
    [
      'a span',
      { span: { from: Date.parse(isoTime(2)), to: Date.parse(isoTime(3)) } },
      ['Resource App failed', 'Group Web moved to n2'],
    ],
  ])('%s', (_, filter, expected) =>
    expect(texts(filterEntries(SAMPLE, { ...DEFAULT_FILTER, ...filter }))).toEqual(expected),
  );

  test('a notice without a subject matches no object', () =>
    expect(isAbout(notice({}), { Kind: 'Node', Name: 'n1' })).toBe(false));
});
