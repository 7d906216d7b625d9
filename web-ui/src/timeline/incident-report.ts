/** An incident as plain text, for a ticket. */
import { formatDuration, formatOffset } from '../ui/format';
import type { HistoryEntry } from './event-history';
import type { Incident, RoleLane } from './history';

/** Events are stamped by their nodes, slightly before or after the steps of an incident. */
const MARGIN_MS = 250;

/** The period in which an incident's events were logged. */
export const incidentSpan = ({ From, To }: Incident): { from: number; to: number } => ({
  from: From - MARGIN_MS,
  to: (To ?? Infinity) + MARGIN_MS,
});

/** `start` is the formatted time at which the incident began. `entries` are newest first. */
export function incidentReport(
  incident: Incident,
  start: string,
  roles: readonly RoleLane[],
  entries: readonly HistoryEntry[],
): string {
  const offset = (at: number) => formatOffset(at - incident.From);
  const lines = [`Incident ${incident.Number}: ${incident.Title}`, `Started: ${start}`];

  for (const role of roles) {
    for (const { Incident, From, To, IsExact } of role.Outages) {
      if (Incident !== incident.Number) continue;
      const bound = IsExact ? '' : 'at most ';
      const length = To == null ? 'ongoing' : bound + formatDuration(To - From);
      lines.push(`Downtime of ${role.Name}: ${length}`);
    }
  }

  lines.push('');
  for (const step of incident.Steps) {
    lines.push(`${offset(step.At)} ${step.Text.map((part) => part.Text).join('')}`);
    for (const reason of step.Reasons) lines.push(`  - ${reason}`);
  }

  const { from, to } = incidentSpan(incident);
  const events = entries.filter(({ EventId, at }) => EventId !== null && at >= from && at <= to);
  if (events.length > 0) lines.push('');
  for (const { at, EventId, Text } of events.reverse())
    lines.push(`${offset(at)} Event ${EventId}: ${Text}`);

  return lines.join('\n');
}
