/**
 * What ran where and when, read off the changes of state that the cluster tells of. Where they come from does not matter: the live
 * cluster, a simulation, or a log.
 *
 * How things stood at the beginning is found by going back from the newest picture, change by change; so a page that was opened a
 * moment ago sees as far back as one that was open all day.
 */
import type { Group, Snapshot } from './api/types';
import type { Entry } from './events';
import { serviceTime } from './words';

/** `starting` and `partly` are not served yet, or not wholly; `off` is wanted so; `before`: it had never been there yet. */
export type GroupLook = 'online' | 'starting' | 'partly' | 'away' | 'off' | 'before';
/** `alone`: it runs and hears no majority. */
export type NodeLook = 'up' | 'alone' | 'frozen' | 'down' | 'before';
export type QuorumLook = 'kept' | 'lost' | 'before';

export interface Span<Look> {
  from: number;
  to: number;
  look: Look;
  /** Of a group or the witness: its owner. */
  owner: string | null;
  /** What is written in it, the longest first: whatever there is room for. */
  texts?: string[];
}
export interface Lane<Look> {
  name: string;
  spans: Span<Look>[];
  /** A group without resources. */
  isEmpty?: boolean;
}
export interface Lanes {
  from: number;
  to: number;
  nodes: Lane<NodeLook>[];
  groups: Lane<GroupLook>[];
  quorum: Span<QuorumLook>[];
  /** Something has changed of which nobody has told. */
  isBehind: boolean;
}
/** A time in which a group was not served, or a node did not run. */
export interface Gap {
  from: number;
  to: number;
  /** It lasts on. */
  isOpen: boolean;
}

/** Everything that a change can change. */
class Facts {
  readonly owner = new Map<string, string>();
  readonly state = new Map<string, string>();
  readonly member = new Map<string, boolean>();
  readonly process = new Map<string, string>();
  readonly quorate = new Map<string, boolean>();
  /** Who answers has no quorum, so nobody is known to have it. */
  isLost = false;

  constructor(newest: Snapshot) {
    for (const group of newest.Groups) this.owner.set(group.Name, group.OwnerNode);
    for (const resource of newest.Resources) this.state.set(resource.Name, resource.State);
    for (const node of newest.Nodes) {
      this.member.set(node.Name, node.State === 'Up' || node.State === 'Paused');
    }
    for (const node of newest.Lab?.Nodes ?? []) this.process.set(node.Name, node.Process);
  }

  /** Takes a change in, or takes it back. */
  turn(entry: Entry, isBack: boolean): void {
    const change = entry.Change;
    const name = entry.Subject?.Name ?? entry.Node ?? '';
    const to = isBack ? change?.From : change?.To;
    const is = (word: string) => (change?.To === word) !== isBack;
    if (change?.What === 'State' && to != null) this.state.set(name, to);
    else if (change?.What === 'Owner' && to != null) this.owner.set(name, to);
    else if (change?.What === 'Member') {
      this.member.set(name, is('Up'));
      // What a node said of its quorum in another life is not known here.
      this.quorate.delete(name);
    } else if (change?.What === 'Quorum') this.quorate.set(entry.Node ?? name, is('Kept'));
    else if (change?.What === 'Process') {
      this.process.set(name, isBack ? (change.To === 'running' ? 'stopped' : 'running') : change.To);
      this.quorate.delete(name);
    }
  }

  /** Takes over what the newest picture says of owners and resources. The groups of which something had not been told. */
  settle(newest: Snapshot): string[] {
    const late = new Set<string>();
    for (const one of newest.Resources) if (this.state.get(one.Name) !== one.State) late.add(one.OwnerGroup);
    for (const one of newest.Groups) if (this.owner.get(one.Name) !== one.OwnerNode) late.add(one.Name);
    for (const one of newest.Resources) this.state.set(one.Name, one.State);
    for (const one of newest.Groups) this.owner.set(one.Name, one.OwnerNode);
    return [...late];
  }

  runs(node: string): boolean {
    return (this.process.get(node) ?? 'running') === 'running';
  }

  node(name: string): NodeLook {
    const process = this.process.get(name) ?? (this.member.get(name) === true ? 'running' : 'stopped');
    if (process !== 'running') return process === 'paused' ? 'frozen' : 'down';
    return this.member.get(name) === true && this.quorate.get(name) !== false && !this.isLost ? 'up' : 'alone';
  }

  group(group: Group): GroupLook {
    const owner = this.owner.get(group.Name) ?? '';
    const states = group.Resources.map((name) => this.state.get(name) ?? 'Offline');
    const isWanted = Number(group.PersistentState ?? 1) === 1;
    // What the cluster believes of a node that is gone is not what runs.
    const isServed =
      this.runs(owner) && this.member.get(owner) !== false && this.quorate.get(owner) !== false && !this.isLost;
    if (states.every((state) => state === 'Offline') && states.length > 0) return isWanted ? 'away' : 'off';
    if (!isServed) return 'away';
    if (states.every((state) => state === 'Online')) return 'online';
    if (states.includes('OnlinePending')) return 'starting';
    return states.includes('Online') ? 'partly' : 'away';
  }

  quorum(): QuorumLook {
    return [...this.member.keys()].some((node) => this.node(node) === 'up') ? 'kept' : 'lost';
  }
}

/** The lanes from one time to another. `history` is newest first and ends with the moment of `newest`. */
export function lanes(newest: Snapshot, history: readonly Entry[], from: number, until: number): Lanes {
  const changes = history.filter((one) => one.Change !== null && one.at >= from);
  // What has just begun lasts: a gap without length would not be drawn.
  const to = Math.max(until, (changes[0]?.at ?? from) + 1);
  const facts = new Facts(newest);
  const isLast = (one: Entry) =>
    one.Change?.What === 'Quorum' && one.Change.To === 'Lost' && one.Node === newest.Cluster.AnsweredBy;
  const lostAt =
    newest.Cluster.Quorate === false && newest.Cluster.InGrace !== true ? (changes.find(isLast)?.at ?? from) : Infinity;
  for (const one of changes) facts.turn(one, true);

  const nodes = new Map(newest.Nodes.map((node) => [node.Name, [] as Span<NodeLook>[]]));
  const groups = new Map(newest.Groups.map((group) => [group.Name, [] as Span<GroupLook>[]]));
  const quorum: Span<QuorumLook>[] = [];
  const groupOf = new Map(newest.Resources.map((resource) => [resource.Name, resource.OwnerGroup]));
  const byName = new Map(newest.Groups.map((group) => [group.Name, group]));

  const look = (at: number, touched: Iterable<string>, isAboutNodes: boolean): void => {
    if (isAboutNodes) {
      for (const [name, spans] of nodes) note(spans, at, facts.node(name), null);
      note(quorum, at, facts.quorum(), null);
    }
    for (const name of touched) {
      const group = byName.get(name);
      if (group !== undefined) note(groups.get(name) ?? [], at, facts.group(group), facts.owner.get(name) ?? null);
    }
  };
  look(from, byName.keys(), true);
  for (const one of changes.toReversed()) {
    facts.isLost = one.at >= lostAt;
    facts.turn(one, false);
    const name = one.Subject?.Name ?? '';
    const what = one.Change?.What;
    // A node carries its groups with it.
    if (what === 'State') look(one.at, [groupOf.get(name) ?? ''], false);
    else if (what === 'Owner') look(one.at, [name], false);
    else look(one.at, byName.keys(), true);
  }
  // What is true now must not hang on a sentence that has not arrived yet. News come before the picture that has them, though.
  const told = changes.find((one) => one.Change?.What === 'State' || one.Change?.What === 'Owner')?.at ?? -Infinity;
  const late = (serviceTime(newest.Cluster.Time) ?? Infinity) < told ? [] : facts.settle(newest);
  look(to, late, false);
  const end = <Look>(spans: Span<Look | 'before'>[]): Span<Look | 'before'>[] => {
    const last = spans.at(-1);
    if (last !== undefined) last.to = Math.max(to, last.from);
    // What comes up for the first time was not missed before, not even while only a part of it was there.
    const served = spans.findIndex((span) => SERVED.includes(String(span.look)) && span.look !== 'alone');
    const whole =
      served <= 0
        ? served
        : spans.findIndex((span) => SERVED.includes(String(span.look)) && !HALF.includes(String(span.look)));
    const first = whole === -1 ? served : whole;
    for (const span of spans.slice(0, Math.max(0, first))) span.look = 'before';
    return spans;
  };
  return {
    from,
    to,
    nodes: [...nodes].map(([name, spans]) => ({ name, spans: end(spans) })),
    groups: [...groups].map(([name, spans]) => ({
      name,
      spans: end(spans),
      isEmpty: byName.get(name)?.Resources.length === 0,
    })),
    quorum: end(quorum),
    isBehind: late.length > 0,
  };
}

/** What looks the same goes on; what was other for no time at all was never seen. */
function note<Look>(spans: Span<Look>[], at: number, look: Look, owner: string | null): void {
  const last = spans.at(-1);
  if (last !== undefined && last.look === look && last.owner === owner) return;
  if (last !== undefined) last.to = at;
  if (last?.from === at) {
    spans.pop();
    note(spans, at, look, owner);
  } else spans.push({ from: at, to: at, look, owner });
}

/** How something looked at a time. */
export function at<Look>(lane: Lane<Look> | undefined, time: number): Span<Look> | undefined {
  return lane?.spans.findLast((span) => span.from <= time) ?? lane?.spans[0];
}

const HALF: readonly string[] = ['alone', 'partly'];
const SERVED: readonly string[] = ['online', 'partly', 'off', 'up', 'alone', 'kept', 'held', 'before'];

/** When it was not there, as far as a time. What is starting is still away. */
export function gaps(spans: readonly Span<string>[], until = Infinity): Gap[] {
  const found: Gap[] = [];
  for (const span of spans) {
    if (SERVED.includes(span.look) || span.from >= until) continue;
    const to = Math.min(span.to, until);
    const last = found.at(-1);
    if (last?.to === span.from) last.to = to;
    else found.push({ from: span.from, to, isOpen: false });
  }
  const end = Math.min(spans.at(-1)?.to ?? 0, until);
  return found.filter((gap) => gap.to > gap.from).map((gap) => ({ ...gap, isOpen: gap.to >= end }));
}
