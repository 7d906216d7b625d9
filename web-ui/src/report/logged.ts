/**
 * What the logs of a real cluster have to tell, and how it becomes the lanes of the board: by going back from how things stood at the
 * end, as the dashboard does with a cluster that runs. The importer of the service writes it (`cluster_config::import::past`).
 *
 * The names are those of the JSON. Times are ms since 1970.
 */
import { colour, type Drawing } from '../drawing/drawing';
import * as shapes from '../lib/api/shapes';
import { axis } from '../lib/axis';
import type { Entry } from '../lib/events';
import { causes, incidents, marks, type Incident } from '../lib/incidents';
import { gaps, lanes, type GroupLook, type Span } from '../lib/lanes';
import { force, votes, witness } from '../lib/votes';
import type { Picture } from './told';

export interface Past {
  From: number;
  To: number;
  /** So many older changes are not told. */
  LeftOut: number;
  /** Since when it is known whose votes count. */
  VotesFrom: number | null;
  /** A snapshot, as far as it is known. */
  Picture: unknown;
  /** Oldest first: a notice each, with its time as `At`. */
  Lines: { At: number }[];
}
export interface Logged extends Picture {
  /** Newest first. */
  incidents: Incident[];
}
/** What is shown before the first line and after the last one, ms. */
const MARGIN_MS = 1000;
/** What is partly there for so long on its way down or up is not there, ms. */
const BRIEF_MS = 5000;
/** Longer outages are cut short, too, ms. */
const LONG_MS = 120_000;
/** A log tells the reason before it tells what came of it, ms. */
const EARLY_MS = 2000;

/** The lanes up to a time: the axis has room for the last few incidents before it. */
export function logged(past: Past, until = past.To): Logged | null {
  const newest = shapes.snapshot(past.Picture);
  if (newest === null) return null;
  const history = past.Lines.flatMap((line, i): Entry[] => {
    const told = shapes.notice(line);
    return told === null ? [] : [{ ...told, Id: `${i}.0`, key: `${i}`, at: line.At }];
  }).reverse();
  const [from, to] = [past.From - MARGIN_MS, past.To + MARGIN_MS];
  const told = lanes(newest, history, from, to);
  const all = { ...told, groups: told.groups.map((lane) => ({ ...lane, spans: whole(lane.spans) })) };
  const groupOf = new Map(newest.Resources.map((one) => [one.Name, one.OwnerGroup]));
  const found = causes(history, (resource) => groupOf.get(resource) ?? resource);

  const end = Math.min(to, until + MARGIN_MS);
  const names = all.nodes.map((node) => node.name);
  const turns = [...all.nodes, ...all.groups].flatMap((lane) => lane.spans.slice(1).map((span) => span.from));
  // An outage is no quiet time, although the log may be quiet in it.
  const outages = all.groups.flatMap((lane) => gaps(lane.spans)).filter((gap) => gap.to - gap.from < LONG_MS);
  const within = outages.flatMap((gap) =>
    Array.from({ length: Math.floor((gap.to - gap.from) / EARLY_MS) }, (_, i) => gap.from + i * EARLY_MS),
  );
  const on: Drawing = {
    axis: axis(
      [...found.map((cause) => cause.at), ...turns, ...within].filter((time) => time <= end),
      from,
      end,
      false,
    ),
    known: end,
    end,
    until: end,
    early: EARLY_MS,
    isKnown: true,
    history: history
      .filter((entry) => entry.at <= end)
      .map((entry) =>
        entry.Subject?.Kind === 'Resource'
          ? { ...entry, Subject: { Kind: 'Group', Name: groupOf.get(entry.Subject.Name) ?? entry.Subject.Name } }
          : entry,
      ),
    marks: marks(found),
    colour: (name) => colour(names, name),
  };

  // Where the witness was is known when a line or the owner of its resource says it at least once.
  const host = witness(newest, history, all);
  const known = host?.spans.some((span) => span.owner !== null) === true ? { ...host, name: 'Witness' } : null;
  const inForce = force(newest, history, past.VotesFrom ?? from);
  const held = past.VotesFrom === null || inForce.length === 0 ? all.quorum : votes(inForce, all.nodes, known, to);
  return {
    on,
    names,
    nodes: all.nodes,
    votes: { name: 'Votes', spans: held },
    witness: known,
    cuts: [],
    groups: all.groups.map((lane) => ({
      ...lane,
      resources: newest.Groups.find((group) => group.Name === lane.name)?.Resources ?? [],
    })),
    time: clock,
    incidents: incidents(all, found),
  };
}

/** In a real cluster the next resource starts some ms after the one that it needs. */
const whole = (spans: readonly Span<GroupLook>[]): Span<GroupLook>[] =>
  spans.map((span, i) => {
    const isOnTheWay = [spans[i - 1], spans[i + 1]].some((one) => one?.look === 'away' || one?.look === 'starting');
    return span.look === 'partly' && isOnTheWay && span.to - span.from < BRIEF_MS ? { ...span, look: 'away' } : span;
  });

/** As the log has it. */
export const clock = (at: number): string => `${new Date(at).toISOString().replace('T', ' ').slice(0, 21)} UTC`;
