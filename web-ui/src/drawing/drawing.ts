/**
 * What lanes, axis and marks have to know of the place they are drawn in: the board of the page, or a report. Everything in this
 * folder draws from it and from nothing else, so that both show the same picture.
 */
import type { Axis } from '../lib/axis';
import type { Entry } from '../lib/events';
import type { Mark } from '../lib/incidents';
import type { GroupLook, Span } from '../lib/lanes';

export interface Drawing {
  axis: Axis;
  /** How far the lanes are told, and how far time is drawn: what lasts at the one goes on to the other. */
  known: number;
  end: number;
  /** Nothing later is told: a lesson asks first. */
  until: number;
  /** What led to something is told so long before it, ms; a cluster that tells its own history is quick. */
  early?: number;
  /** Somebody who has quorum tells it. */
  isKnown: boolean;
  /** Lines through all lanes, oldest first. */
  marks: readonly Mark[];
  /** All that was told until then, newest first. */
  history: readonly Entry[];
  /** The colour of a node, as the variables `--c` and `--f`. */
  colour(name: string | null): string;
}

/** What is drawn of a lane. */
export const seen = (spans: readonly Span<string>[], { until }: Pick<Drawing, 'until'>): readonly Span<string>[] =>
  until === Infinity
    ? spans
    : spans.filter((span) => span.from < until).map((span) => ({ ...span, to: Math.min(span.to, until) }));

/** Whose lane it is: names of a group and its resources, or of a node. */
export type About = readonly string[];

/** So many sentences explain something; the log has all. */
const SENTENCES = 12;
/** What sets something off is told at the same moment, or just before, ms. */
const EARLY_MS = 5;

/**
 * What was told from one time to another, oldest first; of groups and resources only these, unless all are wanted. When it is too much,
 * what is told of others is left out first.
 */
export function reasons(
  history: readonly Entry[],
  from: number,
  to: number,
  about: About | null,
  early = EARLY_MS,
): Entry[] {
  const isWanted = (entry: Entry) =>
    entry.Subject === null || entry.Subject.Kind === 'Node' || about === null || about.includes(entry.Subject.Name);
  const told = history.filter(
    (one) => one.at >= from - early && one.at <= to && one.Level !== 'Debug' && isWanted(one),
  );
  // States of single resources say least, unless they are the event itself.
  const telling = told.filter((one) => one.Change?.What !== 'State' || one.Why.length > 0 || one.EventId !== null);
  const all = (telling.length > 0 ? telling : told).toReversed();
  const isOwn = (entry: Entry) => about?.includes(entry.Subject?.Name ?? entry.Node ?? '') === true;
  const first = new Set([...all.filter(isOwn), ...all.filter((one) => !isOwn(one))].slice(0, SENTENCES));
  return all.filter((one) => first.has(one));
}

/** Things that explain themselves: events, decisions with their reasons, steps of an arbitration. */
export const isTelling = (entry: Entry): boolean =>
  entry.Level !== 'Debug' &&
  entry.Step !== 'Said' &&
  (entry.EventId !== null || entry.Why.length > 0 || entry.Step !== null);

/** A dot on a lane; what lies too close together is one. */
export interface Dot {
  left: number;
  entries: Entry[];
}
/** A finger or a pointer needs so much room, in pixels. */
const APART = 14;

/** `entries`: newest first. */
export function dots(entries: readonly Entry[], { axis, until }: Drawing, width: number): Dot[] {
  const found: Dot[] = [];
  for (const entry of entries.toReversed()) {
    if (entry.at < axis.from || entry.at > until) continue;
    const left = axis.x(entry.at);
    const last = found.at(-1);
    if (last !== undefined && (left - last.left) * width < APART) last.entries.push(entry);
    else found.push({ left, entries: [entry] });
  }
  return found;
}

/** How much larger than usual everything is: in the presenter's view, and on very large screens. */
export const scale = (): number => parseFloat(getComputedStyle(document.documentElement).fontSize) / 16;
/** A character of the lanes takes so many pixels. */
export const letter = (): number => 6.6 * scale();

/** A line through all lanes, with its words when there is room for them. */
export interface Flag extends Mark {
  left: number;
  hasRoom: boolean;
}
const SIGN = 7;

/** `size`: how much larger than usual everything is. */
export function flags(on: Drawing, width: number, size = 1): Flag[] {
  const sign = SIGN * size;
  let free = -Infinity;
  return on.marks
    .filter((mark) => mark.at >= on.axis.from && mark.at <= Math.min(on.end, on.until))
    .map((mark) => {
      const left = on.axis.x(mark.at);
      const end = left * width + mark.text.length * sign;
      const hasRoom = left * width >= free && end < width - 36;
      if (hasRoom) free = end + 14;
      return { ...mark, left, hasRoom };
    });
}
/** What a flag tells of ends with the next one, or so long after it, ms. */
const TOLD_MS = 30_000;

export function flagReasons(on: Drawing, flag: Flag): { from: number; to: number; entries: Entry[] } {
  const next = on.marks.find((mark) => mark.at > flag.at + 1 && !mark.isQuiet)?.at ?? Infinity;
  const to = Math.min(next - 2 * EARLY_MS, flag.at + TOLD_MS, on.end, on.until);
  return { from: flag.at, to, entries: reasons(on.history, flag.at, to, null, on.early) };
}

/** How a group looks at one moment: a sign and a word. */
export interface Token {
  kind: string;
  icon: string;
  word: string;
}
const TOKENS: Record<GroupLook, Token> = {
  online: { kind: '', icon: 'check', word: 'Online' },
  starting: { kind: 'starting', icon: 'dots', word: 'Starting' },
  partly: { kind: 'starting', icon: 'alert', word: 'Partly' },
  away: { kind: 'away', icon: 'cross', word: 'Away' },
  off: { kind: 'off', icon: 'minus', word: 'Offline' },
  before: { kind: 'starting', icon: 'dots', word: 'Starting' },
};
export const UNKNOWN: Token = { kind: 'unknown', icon: 'ask', word: 'last here' };
export const token = (look: GroupLook): Token => TOKENS[look];

/** More nodes than this are words and a map; fewer are columns and colours. */
export const COLUMNS = 8;
const COLOURS = 6;

/** The colour of a node among others, as a variable and its fill. */
export function colour(nodes: readonly string[], name: string | null): string {
  const place = name === null ? -1 : nodes.indexOf(name);
  return place >= 0 && nodes.length <= COLOURS
    ? `--c: var(--n${place + 1}); --f: var(--n${place + 1}-fill)`
    : '--c: var(--none); --f: var(--none-fill)';
}
