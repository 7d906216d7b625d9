/**
 * The votes and the witness over time: which votes were in force, how many of them were held together and how many it took, and on
 * which node the witness voted. Like the lanes of nodes and groups they are read off what the cluster tells.
 */
import type { Snapshot } from './api/types';
import type { Entry } from './events';
import { at, type Lane, type Lanes, type NodeLook, type Span } from './lanes';

export type VotesLook = 'kept' | 'lost' | 'before';
/** `free`: nobody owns it. */
export type WitnessLook = 'held' | 'free' | 'before';

/** Whose votes were in force since a time. */
export interface Force {
  from: number;
  voters: readonly string[];
}
/** What a witness is called among the voters. */
export const WITNESS = 'witness';

/** `node 'n3' has no vote now; ...`, `the disk witness has a vote now; ...`. */
const VOTE = /^(?:node '(.+)'|the .+) has (a|no) vote now;/;
export const isAboutVotes = (entry: Entry): boolean => VOTE.test(entry.Text);

/** Whose votes were in force when: going back from the newest picture. */
export function force(newest: Snapshot, history: readonly Entry[], from: number): Force[] {
  if (newest.Quorum === null) return [];
  const now = new Set(newest.Quorum.Voters.filter((one) => one.Vote > 0).map((one) => one.Node));
  if ((newest.Quorum.Witness?.DynamicWeight ?? 0) > 0) now.add(WITNESS);
  const found: Force[] = [];
  for (const entry of history) {
    if (entry.at < from) break;
    const [, node, what] = VOTE.exec(entry.Text) ?? [];
    if (what === undefined) continue;
    // Several of one moment are one change.
    if (found.at(-1)?.from !== entry.at) found.push({ from: entry.at, voters: [...now] });
    if (what === 'a') now.delete(node ?? WITNESS);
    else now.add(node ?? WITNESS);
  }
  return [...found, { from, voters: [...now] }].reverse();
}

/** On which node the witness voted; null when there is none. `name`: what it is called on the page. */
export function witness(newest: Snapshot, history: readonly Entry[], all: Lanes): Lane<WitnessLook> | null {
  const told = newest.Quorum?.Witness ?? null;
  if (told === null) return null;
  const runs = (node: string, time: number) =>
    ['up', 'alone'].includes(
      at(
        all.nodes.find((lane) => lane.name === node),
        time,
      )?.look ?? 'down',
    );
  const group = all.groups.find(
    (lane) => lane.name === newest.Resources.find((one) => one.Name === told.Resource)?.OwnerGroup,
  );
  const steps = history
    .filter((one) => (one.Step === 'Hosted' || one.Step === 'Ended') && one.at >= all.from)
    .toReversed();
  const turns = [
    ...steps.map((one) => one.at),
    ...all.nodes.flatMap((lane) => lane.spans.map((span) => span.from)),
    ...(group?.spans ?? []).map((span) => span.from),
  ];

  // While there is quorum it belongs to the owner of its resource; after that, to whoever has won it.
  const ownedBy = (time: number): string | null => {
    const span = at(group, time);
    return span?.look === 'online' && span.owner !== null && runs(span.owner, time) ? span.owner : null;
  };
  let [host, next] = [ownedBy(all.from), 0];
  const spans: Span<WitnessLook>[] = [];
  const since =
    told.Healthy && told.HostNode != null ? { node: told.HostNode, at: all.to - (told.SinceMs ?? 0) } : null;
  for (const time of [...new Set([all.from, ...turns, ...(since === null ? [] : [since.at])])]
    .filter((one) => one >= all.from)
    .sort((a, b) => a - b)) {
    for (; steps[next] !== undefined && (steps[next]?.at ?? 0) <= time; next++) {
      const step = steps[next];
      const place = step?.Node ?? step?.Subject?.Name ?? null;
      if (step?.Step === 'Hosted') host = place;
      else if (place === host) host = null;
    }
    if (host !== null && !runs(host, time)) host = null;
    host ??= ownedBy(time);
    if (since !== null && time >= since.at && runs(since.node, time)) host = since.node;
    const last = spans.at(-1);
    if (last !== undefined && last.owner === host) continue;
    if (last !== undefined) last.to = time;
    spans.push({ from: time, to: all.to, look: host === null ? 'free' : 'held', owner: host });
  }
  return { name: told.Kind === 'FileShare' ? 'Share' : 'Disk', spans: sinceFirst(spans, 'held') };
}

/** How many votes were held together, and how many it took. */
export function votes(
  inForce: readonly Force[],
  nodes: readonly Lane<NodeLook>[],
  host: Lane<WitnessLook> | null,
  to: number,
): Span<VotesLook>[] {
  const from = inForce[0]?.from;
  if (from === undefined) return [];
  const turns = [
    ...inForce.map((one) => one.from),
    ...[...nodes, ...(host === null ? [] : [host])].flatMap((lane) => lane.spans.map((span) => span.from)),
  ];
  const spans: Span<VotesLook>[] = [];
  for (const time of [...new Set(turns)].filter((one) => one >= from).sort((a, b) => a - b)) {
    const voters = inForce.findLast((one) => one.from <= time)?.voters ?? [];
    const looks = new Map(nodes.map((lane) => [lane.name, at(lane, time)?.look]));
    const isKept = [...looks.values()].includes('up');
    // Without a majority anywhere, those that run: so one sees what is missing.
    const isThere = (node: string) => looks.get(node) === 'up' || (!isKept && looks.get(node) === 'alone');
    const holder = at(host ?? undefined, time)?.owner ?? null;
    const held = voters.filter((name) => (name === WITNESS ? holder !== null && isThere(holder) : isThere(name)));
    const span = {
      from: time,
      to,
      look: isKept ? ('kept' as const) : ('lost' as const),
      owner: null,
      ...said(held, voters, isKept, host?.name ?? 'Disk'),
    };
    const last = spans.at(-1);
    if (last !== undefined && last.look === span.look && last.texts?.[0] === span.texts[0]) continue;
    if (last !== undefined) last.to = time;
    if (last?.from === time) spans.pop();
    spans.push(span);
  }
  return sinceFirst(spans, 'kept');
}

/** What comes up for the first time was not missed before. */
function sinceFirst<Look extends string>(spans: Span<Look | 'before'>[], served: Look): Span<Look | 'before'>[] {
  const first = spans.findIndex((span) => span.look === served);
  return spans.map((span, i) => (i < first ? { ...span, look: 'before' } : span));
}

/** Both together, as they stand beside nodes and groups. */
export interface Together {
  witness: Lane<WitnessLook> | null;
  votes: Lane<VotesLook>;
}
export function together(newest: Snapshot, history: readonly Entry[], all: Lanes): Together {
  const host = witness(newest, history, all);
  return {
    witness: host,
    votes: { name: 'Votes', spans: votes(force(newest, history, all.from), all.nodes, host, all.to) },
  };
}

/** More voters than this are counted. */
const NAMED = 5;
function said(
  held: readonly string[],
  voters: readonly string[],
  isKept: boolean,
  witness: string,
): { texts: string[] } {
  const needed = Math.floor(voters.length / 2) + 1;
  const nodes = held
    .filter((name) => name !== WITNESS)
    .sort((a, b) => a.localeCompare(b, undefined, { numeric: true }));
  const names = [...nodes, ...(held.includes(WITNESS) ? [witness.toLowerCase()] : [])];
  const who = names.length > NAMED || names.length === 0 ? `${held.length} of ${voters.length}` : names.join(' ');
  const spare = isKept && held.length <= needed ? ', none to spare' : '';
  return {
    texts: [
      `${who}: ${held.length} of ${voters.length} held, ${needed} needed${spare}`,
      `${who}: ${needed} needed${spare}`,
      `${who}${spare.replace(',', ':')}`,
      who,
      `${held.length}`,
    ],
  };
}
