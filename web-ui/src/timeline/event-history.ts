/** The event history (newest first, deduplicated, bounded) and its filters. */
import { LEVELS, type ObjectKind, type Level, type Notice } from '../api/types';

/** How many notices the page keeps. The service's own history is longer. */
export const HISTORY_LIMIT = 3000;

/** A notice with what the page needs to sort and find it. */
export interface HistoryEntry extends Notice {
  /** Deduplication key. */
  key: string;
  /** Milliseconds since 1970; NaN when the notice had no time. */
  at: number;
}

export interface EventFilter {
  /** Minimum level. */
  level: Level;
  /** Only about this object; null for all. */
  subject: { Kind: ObjectKind; Name: string } | null;
  /** Words that must all occur in the visible columns. */
  text: string;
  /** Only within these milliseconds since 1970. */
  span: { from: number; to: number } | null;
}

export const DEFAULT_FILTER: EventFilter = {
  level: 'Information',
  subject: null,
  text: '',
  span: null,
};

/** 0 (Debug) to 4 (Critical). */
export const severity = (level: Level): number => LEVELS.indexOf(level);

/** The `Node` of notices that come from a lab, or from the script of a simulation. */
export const LAB_SOURCE = 'lab';

export function toEntry(notice: Notice): HistoryEntry {
  const key =
    notice.Id ?? ['local', notice.Node, notice.Time, notice.Component, notice.Text].join('|');
  return { ...notice, key, at: Date.parse(notice.Time) };
}

/** Merges `incoming` into `existing`, newest first, skipping duplicates. */
export function mergeNotices(
  existing: readonly HistoryEntry[],
  incoming: readonly Notice[],
  limit = HISTORY_LIMIT,
): readonly HistoryEntry[] {
  const keys = new Set(existing.map((entry) => entry.key));
  const added: HistoryEntry[] = [];
  for (const entry of incoming.map(toEntry)) {
    if (keys.has(entry.key)) continue;
    keys.add(entry.key);
    added.push(entry);
  }
  if (added.length === 0) return existing;

  // The sort is stable, so among equal timestamps later arrivals come first.
  return [...added.reverse(), ...existing].sort(newestFirst).slice(0, limit);
}

export function filterEntries(
  entries: readonly HistoryEntry[],
  filter: EventFilter,
): HistoryEntry[] {
  const words = filter.text.toLowerCase().split(/\s+/).filter(Boolean);
  return entries.filter(
    (entry) =>
      severity(entry.Level) >= severity(filter.level) &&
      (filter.subject === null || isAbout(entry, filter.subject)) &&
      (filter.span === null || (entry.at >= filter.span.from && entry.at <= filter.span.to)) &&
      words.every((word) => searchText(entry).includes(word)),
  );
}

/** Whether the object is the notice's subject, or is the node that logged the notice. */
export function isAbout(notice: Notice, subject: { Kind: ObjectKind; Name: string }): boolean {
  const equalsIgnoreCase = (a: string, b: string) => a.toLowerCase() === b.toLowerCase();
  if (
    notice.Subject !== null &&
    notice.Subject.Kind === subject.Kind &&
    equalsIgnoreCase(notice.Subject.Name, subject.Name)
  )
    return true;
  return (
    subject.Kind === 'Node' && notice.Node !== null && equalsIgnoreCase(notice.Node, subject.Name)
  );
}

const MOVE_TEXTS: Record<string, string> = {
  Manual: 'An administrator is moving it',
  Failure: 'It is failing over, because a resource has failed',
  Drain: 'It is moving, because its node is being drained',
  Failback: 'It is failing back',
  NodeDown: 'It is failing over, because its node is down',
};

/** The text of a notice, without the wording that imitates the Windows cluster log. */
export function plainText({ Change, Subject, Text }: Notice): string {
  if (Change?.What === 'Move') return `${MOVE_TEXTS[Change.To] ?? 'It is moving'}.`;
  if (Change?.What === 'Owner' && Subject?.Kind === 'Group')
    return `${Subject.Name} moved from ${Change.From} to ${Change.To}.`;
  if (Change?.What === 'State' && Subject !== null)
    return `${Subject.Name} changed from ${Change.From} to ${Change.To}.`;
  return Text;
}

function searchText(entry: HistoryEntry): string {
  return [
    entry.Text,
    entry.Component,
    entry.EventId ?? '',
    entry.Subject?.Name ?? '',
    entry.Node ?? '',
    entry.Level,
  ]
    .join(' ')
    .toLowerCase();
}

/** Orders by time, then by log position, so that causes are listed below their effects. */
function newestFirst(a: HistoryEntry, b: HistoryEntry): number {
  if (a.at !== b.at && !Number.isNaN(a.at) && !Number.isNaN(b.at)) return b.at - a.at;
  const [aIndex, aSequence] = logPosition(a);
  const [bIndex, bSequence] = logPosition(b);
  return bIndex - aIndex || bSequence - aSequence;
}

function logPosition(entry: HistoryEntry): [number, number] {
  const [index, sequence] = (entry.Id ?? '').split('.').map(Number);
  return [index || 0, sequence || 0];
}
