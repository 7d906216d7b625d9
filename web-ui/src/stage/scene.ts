/**
 * What the stage draws: the history at one time, arranged by site and machine. Every state comes
 * from the history. This module only chooses words and shapes for them.
 */
import type { Schemas } from '../api/types';
import { spanAt, type NodeStatus, type RoleLane, type RoleStatus } from '../timeline/history';
import type { HistoryView } from '../timeline/history-view.svelte';
import { NODE_STYLES, ROLE_STYLES, type RoleLook } from '../timeline/lane-layout';
import { formatCount, formatDuration, formatList } from '../ui/format';
import { ballotOf, WITNESS_NAMES, type Ballot } from './ballot';

export const PPM_PER_PERCENT = 10_000;

/** Something on the stage that has a label, which a page may turn into a menu. */
export interface Part {
  kind: 'site' | 'node' | 'role' | 'witness' | 'link';
  /** A link is named after the index of the side before it. */
  name: string;
}

/** A role on a machine, or the outline that it has left there. */
export interface Tile {
  name: string;
  status: RoleStatus;
  look: RoleLook | 'moved' | 'former';
  label: string;
  icon: string;
  /** For an outline: where the role is now. */
  movedTo?: string;
}

export interface Machine {
  name: string;
  status: NodeStatus;
  /** `silent`: not heard, but not removed yet. `apart`: running, but not a member. */
  look: 'up' | 'silent' | 'apart' | 'down';
  label: string;
  icon: string;
  /** The result of `nodeColour`. */
  colour: string;
  /** Its faults, other than its status. */
  notes: string[];
  /** The client's role is first, and the other roles that have moved follow. */
  tiles: Tile[];
  disks: string[];
  /** The index of its partition; the largest is 0. */
  partition: number;
  /** In ms since 1970. */
  countdown?: { from: number; deadline: number; threshold: number };
}

/** A site, or the nodes that a lesson puts together. */
export interface Side {
  site?: string;
  /** Says that the site has no power or, during a partition, how many votes it reaches. */
  note: string;
  machines: Machine[];
  witnessWire: 'reachable' | 'held' | 'won' | 'contending' | 'lost' | 'cut';
  /** The link to the next side. */
  link?: { isCut: boolean; isLossy?: boolean; note: string };
}

export interface Witness {
  label: string;
  isDisk: boolean;
  /** The node that holds it. */
  holder?: string;
  /** The node that holds it or, if none does, has held it last. */
  lastHolder?: string;
  note: string;
  isUnreachable: boolean;
}

export interface Scene {
  sides: Side[];
  witness?: Witness;
  ballot?: Ballot;
  /** The cluster is only planned, so it has no roles and no states. */
  isPlan?: boolean;
}

/** What a page knows in addition to the history. */
export interface SceneOptions {
  /** Replaces the division into sites. */
  sides?: readonly (readonly string[])[];
  clientRole?: string;
  witnessSite?: string;
  nodeNote?: (name: string) => string | undefined;
  linkQuality?: (site: string, next: string) => Schemas['LinkQuality'] | undefined;
}

export type SceneSource = Pick<
  HistoryView,
  'history' | 'at' | 'isUnknown' | 'nodes' | 'roles' | 'incident' | 'colour'
>;

export function sceneOf(view: SceneSource, options: SceneOptions = {}): Scene {
  const cut = cutAt(view);
  const machines = describeMachines(view, options);
  const witness = describeWitness(view, options.witnessSite);

  const groups =
    options.sides?.map((names) => ({ site: undefined, names })) ??
    [...new Set(view.nodes.map((lane) => lane.Site))].map((site) => ({
      site: site ?? undefined,
      names: view.nodes.filter((lane) => lane.Site === site).map((lane) => lane.Name),
    }));
  const members = groups.map(({ names }) => machines.filter(({ name }) => names.includes(name)));
  const isSplit = machines.some((machine) => machine.partition > 0);
  const hasLoser = isSplit && machines.some((machine) => machine.status === 'NoQuorum');

  function witnessWire(own: Machine[]): Side['witnessWire'] {
    if (own.every(({ name }) => cut?.WithoutWitness.includes(name))) return 'cut';
    if (own.some(({ name }) => name === witness?.holder)) return hasLoser ? 'won' : 'held';
    if (own.some(({ status }) => status === 'InGrace')) return 'contending';
    const hasLost = isSplit && own.some(({ status }) => status === 'NoQuorum');
    return hasLost && witness?.holder !== undefined ? 'lost' : 'reachable';
  }

  const sides = groups.map(({ site, names }, i): Side => {
    const [own = [], next] = members.slice(i);
    const nextSite = groups[i + 1]?.site;
    const quality = site && nextSite ? options.linkQuality?.(site, nextSite) : undefined;
    const isWithoutPower = site !== undefined && cut?.SitesWithoutPower.includes(site);
    const reach = isSplit && groups.length > 1 ? describeReach(view, names) : '';
    return {
      site,
      note: isWithoutPower ? 'No power' : reach,
      machines: own,
      witnessWire: witnessWire(own),
      link: next && {
        isCut: own.every((a) => next.every((b) => a.partition !== b.partition)),
        isLossy: (quality?.LossPpm ?? 0) > 0,
        note: quality === undefined ? '' : describeQuality(quality),
      },
    };
  });
  return { sides, witness, ballot: ballotOf(view) };
}

/** Such as `40 ms delay, 5% loss`. */
function describeQuality({ LatencyMs, JitterMs, LossPpm }: Schemas['LinkQuality']): string {
  const parts = [
    LatencyMs > 0 && `${formatDuration(LatencyMs)} delay`,
    JitterMs > 0 && `${formatDuration(JitterMs)} jitter`,
    LossPpm > 0 && `${LossPpm / PPM_PER_PERCENT}% loss`,
  ];
  return parts.filter(Boolean).join(', ');
}

/** A cut that lasts until the end of the history is still in force. */
function cutAt({ history, at, isUnknown }: SceneSource) {
  const cut = isUnknown ? undefined : spanAt(history.Cuts, at);
  return cut !== undefined && (cut.To > at || cut.To >= history.To) ? cut : undefined;
}

/** How many votes the best connected of these nodes reaches. */
function describeReach({ history, at }: SceneSource, names: readonly string[]): string {
  const sides = spanAt(history.Sides, at)?.Sides ?? [];
  const side = sides.find(({ Nodes }) => Nodes.some((name) => names.includes(name)));
  const total = spanAt(history.Quorum, at)?.Votes ?? 0;
  return side === undefined || total === 0
    ? ''
    : `Reaches ${side.Present.length} of ${formatCount(total, 'vote')}`;
}

function describeMachines(view: SceneSource, options: SceneOptions): Machine[] {
  const cut = cutAt(view);
  const partitions = (cut?.Partitions ?? []).toSorted((a, b) => b.length - a.length);

  const machines = view.nodes.map(({ Name: name, Spans, Countdowns }): Machine => {
    const status = view.isUnknown ? 'Unknown' : (spanAt(Spans, view.at)?.State ?? 'Unknown');
    const latest = view.isUnknown ? undefined : spanAt(Countdowns, view.at);
    const countdown =
      latest !== undefined && (latest.To == null || latest.To > view.at)
        ? { from: latest.From, deadline: latest.Deadline, threshold: latest.Threshold }
        : undefined;

    const unlinked = (cut?.Links ?? []).flatMap((ends) =>
      ends.includes(name) ? ends.filter((end) => end !== name) : [],
    );
    const notes = [
      options.nodeNote?.(name),
      unlinked.length > 0 ? `no link to ${formatList(unlinked, 'nodes')}` : undefined,
      cut?.Unplugged.includes(name) ? 'cable pulled' : undefined,
      cut?.WithoutStorage.includes(name) ? 'storage cut' : undefined,
    ];

    const { label, icon } = NODE_STYLES[status];
    return {
      name,
      status,
      look: countdown === undefined ? machineLook(status) : 'silent',
      label: countdown === undefined ? label : describeSilence(status),
      icon: status === 'Up' ? 'server' : icon,
      colour: view.colour(name),
      notes: notes.filter((note) => note !== undefined),
      tiles: [],
      disks: [],
      partition: Math.max(
        0,
        partitions.findIndex((nodes) => nodes.includes(name)),
      ),
      countdown,
    };
  });

  const byName = new Map(machines.map((machine) => [machine.name, machine]));
  for (const lane of view.roles) placeRole(view, lane, byName);

  const rank = (tile: Tile) =>
    tile.name === options.clientRole ? 0 : 2 - Number(['moved', 'former'].includes(tile.look));
  for (const machine of machines) machine.tiles.sort((a, b) => rank(a) - rank(b));
  return machines;
}

function machineLook(status: NodeStatus): Machine['look'] {
  const { shape } = NODE_STYLES[status];
  if (shape === 'solid') return 'up';
  return shape === 'outline' ? 'apart' : 'down';
}

function describeSilence(status: NodeStatus): string {
  if (status === 'Down' || status === 'Unknown') return 'Not responding';
  return machineLook(status) === 'up' ? 'Cut off' : NODE_STYLES[status].label;
}

/** Adds the role's tile and disks to its machine, and an outline to the machine that it has left. */
function placeRole(view: SceneSource, lane: RoleLane, machines: Map<string, Machine>): void {
  const span = spanAt(lane.Spans, view.at);
  if (span?.Node == null || span.State === 'Empty') return;

  const status = view.isUnknown ? 'Unknown' : span.State;
  const { label, icon, look } = ROLE_STYLES[status];
  const tile: Tile = { name: lane.Name, status, look, label, icon };
  if (span.AlsoOn.length > 0 && !view.isUnknown)
    Object.assign(tile, { look: 'unavailable', icon: 'warning', label: 'Runs twice' });

  const outage = lane.Outages.find(
    ({ Incident, From }) => Incident === view.incident?.Number && From <= view.at,
  );
  const isLatestMove = outage !== undefined && (outage.ToNode ?? span.Node) === span.Node;
  if (isLatestMove && outage.FromNode !== span.Node && !span.AlsoOn.includes(outage.FromNode)) {
    if (tile.look === 'online') tile.look = 'moved';
    const outline = { look: 'former', label: `moved to ${span.Node}`, movedTo: span.Node } as const;
    machines.get(outage.FromNode)?.tiles.push({ ...tile, ...outline });
  }

  for (const node of [span.Node, ...span.AlsoOn]) machines.get(node)?.tiles.push(tile);
  machines.get(span.Node)?.disks.push(...(lane.Disks ?? []));
}

function describeWitness(view: SceneSource, site: string | undefined): Witness | undefined {
  const span = spanAt(view.history.Witness, view.at);
  if (span === undefined || span.State === 'Absent') return undefined;

  const kind = spanAt(view.history.Ballots, view.at)?.WitnessKind;
  const state = view.isUnknown ? 'Unknown' : span.State;
  const isUnreachable = (cutAt(view)?.WithoutWitness.length ?? 0) >= view.nodes.length;
  const absence = { Held: undefined, Free: 'no owner', Unknown: 'owner unknown' }[state];
  const notes = [site && `at ${site}`, isUnreachable ? 'unreachable' : absence];
  return {
    label: kind == null ? 'Witness' : WITNESS_NAMES[kind].long,
    isDisk: kind === 'Disk',
    holder: state === 'Held' && !isUnreachable ? (span.Node ?? undefined) : undefined,
    lastHolder:
      view.history.Witness.findLast(({ From, Node }) => From <= view.at && Node != null)?.Node ??
      undefined,
    note: notes.filter(Boolean).join(', '),
    isUnreachable,
  };
}
