/**
 * What a report has to tell of a story, as the simulator writes it into the page, and how it becomes the lanes of the board.
 *
 * The names are those of the JSON. Times are ms since the story began.
 */
import { colour, token, UNKNOWN, type Drawing, type Token } from '../drawing/drawing';
import type { Step } from '../lib/api/types';
import { axis } from '../lib/axis';
import type { Entry } from '../lib/events';
import { isQuiet, type Mark } from '../lib/incidents';
import { at, type GroupLook, type Lane, type NodeLook, type Span } from '../lib/lanes';
import { spaced } from '../lib/words';
import { votes, type VotesLook, type WitnessLook } from '../lib/votes';
import { meaning } from '../sim/words';

interface ToldSpan<Look> {
  /** Negative before the story began: so one sees how things stood. */
  From: number;
  Look: Look;
  /** For people: `Paused`, `n1 | n2 n3`. */
  Text: string;
  Owner: string | null;
}
interface ToldLane<Look> {
  Name: string;
  Spans: ToldSpan<Look>[];
}
interface ToldEntry {
  At: number;
  /** Something done, an answer to it, or what the cluster tells. */
  Kind: 'act' | 'answer' | 'refusal' | 'notice';
  Component: string;
  EventId: number | null;
  Text: string;
  /** The node that tells it, and the one that it is about. */
  Node: string | null;
  About: string | null;
  Step: Step | null;
  Why: string[];
}
export interface Told {
  End: number;
  Nodes: ToldLane<NodeLook>[];
  Votes: { From: number; Voters: string[] }[];
  Witness: ToldLane<WitnessLook> | null;
  Cuts: ToldLane<'kept' | 'lost'>[];
  Groups: (ToldLane<GroupLook> & { Resources: string[] })[];
  Entries: ToldEntry[];
}

/** A story, ready to be drawn. */
export interface Picture {
  on: Drawing;
  names: string[];
  nodes: Lane<NodeLook>[];
  votes: Lane<VotesLook> | null;
  witness: Lane<WitnessLook> | null;
  cuts: Lane<'kept' | 'lost'>[];
  groups: (Lane<GroupLook> & { resources: string[] })[];
  /** A time, for people. */
  time(at: number): string;
}
/** What is shown after the last thing has happened, ms. */
const AFTERMATH_MS = 800;

export function picture(told: Told): Picture {
  const end = told.End + AFTERMATH_MS;
  const lane = <Look>({ Name: name, Spans: all }: ToldLane<Look>): Lane<Look> => {
    const isNew = (one: ToldSpan<Look>, i: number) =>
      i === 0 ||
      JSON.stringify([one.Look, one.Owner, one.Text]) !==
        JSON.stringify([all[i - 1]?.Look, all[i - 1]?.Owner, all[i - 1]?.Text]);
    const spans = all.filter(isNew);
    return {
      name,
      spans: spans.map((one, i): Span<Look> => ({
        from: one.From,
        to: spans[i + 1]?.From ?? end,
        look: one.Look,
        owner: one.Owner,
        ...(one.Text === '' ? {} : { texts: [one.Text] }),
      })),
    };
  };
  const nodes = told.Nodes.map((node) =>
    lane({ ...node, Spans: node.Spans.map((span) => ({ ...span, Text: span.Text.toLowerCase() })) }),
  );
  const groups = told.Groups.map((group) => ({ ...served(lane(group), nodes), resources: group.Resources }));
  const witness = told.Witness === null ? null : { ...lane(told.Witness), name: 'Witness' };
  const inForce = told.Votes.map((one) => ({ from: one.From, voters: one.Voters }));
  const names = nodes.map((one) => one.name);
  const history = told.Entries.map((entry, i) => noted(entry, i, groups)).reverse();
  const turns = [...nodes, ...groups, ...(witness === null ? [] : [witness])].flatMap((one) =>
    one.spans.map((span) => span.from),
  );
  const on: Drawing = {
    axis: axis([...turns, ...told.Entries.map((entry) => entry.At)], Math.min(0, ...turns), end, false),
    known: end,
    end,
    until: Infinity,
    isKnown: true,
    history,
    marks: marks(told.Entries),
    colour: (name) => colour(names, name),
  };
  const time = (at: number) => `+${(at / 1000).toFixed(3)} s`;
  return {
    on,
    names,
    nodes,
    witness,
    groups,
    time,
    cuts: told.Cuts.map((cut) => ({ ...lane(cut), name: spaced(cut.Name) })),
    votes: inForce.length === 0 ? null : { name: 'Votes', spans: votes(inForce, nodes, witness, end) },
  };
}

/** What the cluster believes of a group whose node is gone is not what runs. */
function served(group: Lane<GroupLook>, nodes: readonly Lane<NodeLook>[]): Lane<GroupLook> {
  const spans = group.spans.flatMap((span) => {
    const owner = nodes.find((one) => one.name === span.owner);
    const turns = [
      span.from,
      ...(owner?.spans.map((one) => one.from) ?? []).filter((time) => time > span.from && time < span.to),
    ];
    return turns.map((from, i): Span<GroupLook> => {
      const isThere = owner === undefined || at(owner, from)?.look === 'up' || span.look === 'off';
      return { ...span, from, to: turns[i + 1] ?? span.to, look: isThere ? span.look : 'away' };
    });
  });
  return {
    ...group,
    spans: spans
      .filter((span, i) => i === 0 || span.look !== spans[i - 1]?.look || span.owner !== spans[i - 1]?.owner)
      .map((span, i, all) => ({ ...span, to: all[i + 1]?.from ?? span.to })),
  };
}

/** Where a group is at a time, or was when somebody knew it last. */
export function placed(group: Lane<GroupLook>, time: number): { owner: string; token: Token } {
  const span = at(group, time);
  if (span?.owner != null) return { owner: span.owner, token: token(span.look) };
  return { owner: group.spans.findLast((one) => one.owner !== null && one.from <= time)?.owner ?? '', token: UNKNOWN };
}

function noted(entry: ToldEntry, i: number, groups: readonly { name: string; resources: string[] }[]): Entry {
  // The sentences name what they are about in quotation marks, or in brackets.
  const names = (name: string) => entry.Text.includes(`'${name}'`) || entry.Text.includes(`(${name})`);
  const group = entry.Kind === 'notice' ? groups.find((one) => [one.name, ...one.resources].some(names)) : undefined;
  const subject =
    group !== undefined
      ? { Kind: 'Group' as const, Name: group.name }
      : entry.About !== null
        ? { Kind: 'Node' as const, Name: entry.About }
        : null;
  const text = entry.Kind === 'act' ? `> ${entry.Text}` : entry.Text;
  return {
    key: `${i}`,
    at: entry.At,
    Id: null,
    Time: '',
    Level: 'Information',
    Component: entry.Component,
    EventId: entry.EventId,
    Text: text,
    Subject: subject,
    Why: entry.Why,
    Node: entry.Node,
    Step: entry.Step,
    Change: null,
  };
}

/** Those that have a line; others are dots in their lanes. */
const EVENTS: Record<number, string> = { 1069: 'a resource failed', 1135: 'was removed', 1177: 'lost quorum' };
/** A flag is no longer, in characters; what opens has the whole. */
const LONGEST = 28;
const short = (text: string) => (text.length > LONGEST ? `${text.slice(0, LONGEST).replace(/\s+\S*$/, '')}…` : text);

/** Acts are flags; the great events of the cluster are lines. */
function marks(entries: readonly ToldEntry[]): Mark[] {
  return entries.flatMap((entry): Mark[] => {
    if (entry.Kind === 'act')
      return isQuiet(entry.Text)
        ? []
        : [
            {
              at: entry.At,
              text: entry.Text.startsWith('partition') ? 'the network splits' : short(meaning(entry.Text)),
              isQuiet: false,
            },
          ];
    const what = EVENTS[entry.EventId ?? 0];
    return what === undefined
      ? []
      : [{ at: entry.At, text: `${entry.About ?? entry.Node ?? ''} ${what}`.trim(), isQuiet: true }];
  });
}
