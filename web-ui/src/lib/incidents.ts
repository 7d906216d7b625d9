/**
 * Incidents: what happened, in one line each, with what followed from it. Made of the changes that the cluster tells of and of the
 * lanes, so that a line never says another thing than the picture.
 */
import type { Entry } from './events';
import { at, gaps, type Gap, type Lanes } from './lanes';
import { span } from './words';

type Kind = 'quorum' | 'died' | 'frozen' | 'cut' | 'stopped' | 'failed' | 'drained' | 'moved' | 'back';

/** What set something off. */
interface Cause {
  at: number;
  kind: Kind;
  /** The node, group or resource; of a cut, what the lab said. */
  name: string;
}
export interface Incident {
  key: string;
  from: number;
  /** When the last group was back; Infinity while one is away. */
  until: number;
  kind: Kind;
  /** Whom it is about: `n1 died`. */
  title: string;
  /** What followed. */
  text: string;
  /** How long groups were away, in words. */
  away: string;
  isOpen: boolean;
  causes: Cause[];
}
/** A line through all lanes. */
export interface Mark {
  at: number;
  text: string;
  /** A repair, or what followed from something else. */
  isQuiet: boolean;
}

/** Which cause gives an incident its name: the first in this list. */
const RANK: readonly Kind[] = ['died', 'frozen', 'cut', 'quorum', 'stopped', 'failed', 'drained', 'back', 'moved'];
export const ICONS: Record<Kind, string> = {
  quorum: 'pause',
  died: 'bolt',
  frozen: 'snow',
  cut: 'plug',
  stopped: 'stop',
  failed: 'retry',
  drained: 'drain',
  moved: 'arrow',
  back: 'play',
};
/** So soon after an incident another cause belongs to it, in milliseconds. */
const JOIN_MS = 2500;
/** A node that was killed so long ago is not missed on top of it, in milliseconds. */
const KNOWN_MS = 60_000;
const LAB = 'lab';
/** What a lab or a script does that disturbs nobody. */
const QUIET = /^(write|online|mend|heal|until|Lab: (everything is healed|all links are restored|not every node))/;
export const isQuiet = (act: string): boolean => QUIET.test(act);

/** The causes in the history, oldest first. */
export function causes(history: readonly Entry[], groupOf: (resource: string) => string): Cause[] {
  const found: Cause[] = [];
  const down = new Map<string, number>();
  /** Who is gone and nobody has said yet that it is back. */
  const missed = new Set<string>();
  for (const entry of history.toReversed()) {
    const name = entry.Subject?.Name ?? entry.Node ?? '';
    const add = (kind: Kind, who = name) => found.push({ at: entry.at, kind, name: who });
    const { What: what, To: to } = entry.Change ?? { What: null, To: null };
    if (what === 'Process' && to !== 'running') {
      down.set(name, entry.at);
      missed.add(name);
      add(to === 'paused' ? 'frozen' : 'died');
    } else if (what === 'Process' || (what === 'Member' && to === 'Up')) {
      // A lab and the cluster both tell it, in any order.
      if (missed.delete(name)) add('back');
    } else if (what === 'Member' && to === 'Down' && entry.at - (down.get(name) ?? -Infinity) > KNOWN_MS) {
      down.set(name, entry.at);
      missed.add(name);
      add(entry.EventId === null ? 'stopped' : 'died');
    } else if (what === 'Quorum' && to === 'Lost') add('quorum');
    else if (what === 'Pause' && to === 'Paused') add('drained');
    else if (what === 'Owner') add('moved');
    else if (entry.EventId === 1069) add('failed', groupOf(name));
    else if (entry.Node === LAB && entry.Subject === null && entry.Change === null && !isQuiet(entry.Text))
      add('cut', entry.Text.replace(/^Lab: /, ''));
  }
  return found;
}

export function incidents(lanes: Lanes, all: readonly Cause[], until = Infinity): Incident[] {
  // A group without resources goes unnoticed, and so does one that is placed before it has ever run.
  const outages = lanes.groups.flatMap((lane) =>
    lane.isEmpty === true ? [] : gaps(lane.spans, until).map((gap) => ({ ...gap, group: lane.name })),
  );
  const groups = new Map(lanes.groups.map((lane) => [lane.name, lane]));
  const isPlaced = ({ kind, name, at: time }: Cause) =>
    kind === 'moved' && (groups.get(name)?.isEmpty === true || at(groups.get(name), time - 1)?.look === 'before');
  const list: { from: number; until: number; causes: Cause[]; outages: (Gap & { group: string })[] }[] = [];
  for (const cause of all.filter((one) => one.at <= until && !isPlaced(one))) {
    let open = list.at(-1);
    if (open === undefined || cause.at > open.until + JOIN_MS)
      list.push((open = { from: cause.at, until: cause.at, causes: [], outages: [] }));
    open.causes.push(cause);
    open.until = Math.max(open.until, cause.at);
    for (const gap of outages) {
      if (gap.from < open.from - JOIN_MS || gap.from > open.until + JOIN_MS || open.outages.includes(gap)) continue;
      open.outages.push(gap);
      open.until = gap.isOpen ? Infinity : Math.max(open.until, gap.to);
    }
  }
  return list.map((one) => told(one, lanes, until)).reverse();
}

function told(
  one: { from: number; until: number; causes: Cause[]; outages: (Gap & { group: string })[] },
  lanes: Lanes,
  until: number,
): Incident {
  const kind = RANK.find((rank) => one.causes.some((cause) => cause.kind === rank)) ?? 'moved';
  const names = [...new Set(one.causes.filter((cause) => cause.kind === kind).map((cause) => cause.name))];
  const who = listed(names, ['failed', 'moved'].includes(kind) ? 'groups' : 'nodes');
  const end = Math.min(one.until, lanes.to, until);
  const moved = lanes.groups
    .filter((lane) => !lane.isEmpty && at(lane, one.from - 1)?.owner !== at(lane, end)?.owner)
    .map((lane) => lane.name);
  const open = new Set(one.outages.filter((gap) => gap.isOpen).map((gap) => gap.group));
  const longest = Math.max(0, ...one.outages.map((gap) => gap.to - gap.from));
  const titles: Record<Kind, string> = {
    quorum: 'Quorum was lost',
    died: `${who} died${names.length > 1 ? ' together' : ''}`,
    frozen: `${who} froze`,
    cut: who.charAt(0).toUpperCase() + who.slice(1),
    stopped: `${who} was stopped`,
    failed: `${who} failed`,
    drained: `${who} was paused`,
    moved: `${who} moved`,
    back: `${who} came back`,
  };
  const followed: string[] = [];
  if (kind !== 'quorum' && one.causes.some((cause) => cause.kind === 'quorum') && one.outages.length > 0)
    followed.push('quorum was lost');
  if (moved.length > 0 && kind !== 'moved') followed.push(`${listed(moved)} moved`);
  else if (kind === 'moved')
    followed.push(
      `to ${listed([
        ...new Set(
          moved.map(
            (name) =>
              at(
                lanes.groups.find((lane) => lane.name === name),
                end,
              )?.owner ?? '?',
          ),
        ),
      ])}`,
    );
  else if (kind === 'failed' && open.size === 0)
    followed.push(
      `it was started again on ${
        at(
          lanes.groups.find((lane) => lane.name === names[0]),
          end,
        )?.owner ?? 'its node'
      }`,
    );
  const away =
    open.size > 0
      ? `${open.size} away`
      : longest === 0
        ? ''
        : `away ${span(longest)}${one.outages.length > 1 ? ' at most' : ''}`;
  return {
    key: `${one.from}`,
    from: one.from,
    until: one.until,
    kind,
    title: titles[kind],
    text: followed.join(', '),
    away,
    isOpen: open.size > 0,
    causes: one.causes,
  };
}

/** `Web and Files`; more than three are counted. */
export function listed(names: readonly string[], what = 'groups'): string {
  if (names.length > 3) return `${names.length} ${what}`;
  return names.length < 2 ? (names[0] ?? '') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}

const MARKS: Partial<Record<Kind, [string, boolean]>> = {
  died: ['died', false],
  frozen: ['froze', false],
  failed: ['failed', false],
  back: ['back', true],
  stopped: ['stopped', false],
  quorum: ['lost quorum', true],
  drained: ['paused', true],
};

/** The lines through the lanes. */
export function marks(all: readonly Cause[]): Mark[] {
  return all.flatMap((cause): Mark[] => {
    const [word, isQuiet] = MARKS[cause.kind] ?? [];
    if (cause.kind === 'cut')
      return [{ at: cause.at, text: cause.name.length > 26 ? 'lab' : cause.name, isQuiet: false }];
    return word === undefined ? [] : [{ at: cause.at, text: `${cause.name} ${word}`, isQuiet: isQuiet ?? false }];
  });
}
