/** The wording of events on the page of a role or a resource. */
import { expect, test } from 'vitest';
import { parseNotices } from '../src/api/parse-responses';
import { plainText } from '../src/timeline/event-history';

test.each([
  ['Group', { What: 'Owner', From: 'n1', To: 'n2' }, 'Web moved from n1 to n2.'],
  ['Group', { What: 'Move', To: 'Failback' }, 'It is failing back.'],
  [
    'Resource',
    { What: 'State', From: 'Online', To: 'Failed' },
    'Web changed from Online to Failed.',
  ],
  ['Group', null, 'the text of the log'],
])('a change of a %s: %j', (Kind, Change, expected) => {
  const notices = parseNotices([
    { Text: 'the text of the log', Subject: { Kind, Name: 'Web' }, Change },
  ]);
  expect(notices.map(plainText)).toEqual([expected]);
});
