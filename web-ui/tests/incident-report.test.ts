/** The text that is copied for a ticket. */
import { expect, test } from 'vitest';
import type { HistoryEntry } from '../src/timeline/event-history';
import type { Incident } from '../src/timeline/history';
import { incidentReport } from '../src/timeline/incident-report';
import { INCIDENT, roleLane } from './history-fixtures';

test("a report has the downtime, the steps and only the incident's numbered events", () => {
  const step = { At: 12_000, Text: [{ Text: 'Web' }, { Text: ' moved.' }], Reasons: ['n2 is up'] };
  const incident = { ...INCIDENT, To: 12_500, Title: 'n1 was killed', Steps: [step] } as Incident;
  const entries = [
    { at: 20_000, EventId: 1069, Text: 'Later.' },
    { at: 11_500, EventId: null, Text: 'A detail.' },
    { at: 11_000, EventId: 1135, Text: 'n1 was removed.' },
    { at: 5000, EventId: 1069, Text: 'Earlier.' },
  ] as HistoryEntry[];
  const web = roleLane('Web', [], [[10_000, 12_500]]);

  expect(incidentReport(incident, 'noon', [web], entries).split('\n')).toEqual([
    'Incident 1: n1 was killed',
    'Started: noon',
    'Downtime of Web: 2.5 s',
    '',
    '+2.0 s Web moved.',
    '  - n2 is up',
    '',
    '+1.0 s Event 1135: n1 was removed.',
  ]);
});
