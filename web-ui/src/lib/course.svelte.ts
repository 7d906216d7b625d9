/** The course of things as the page draws it: what set something off, what followed, and the axis on which both lie. */
import { colour, isTelling, type Drawing } from '../drawing/drawing';
import { sim } from '../sim/sim.svelte';
import { axis, type Axis } from './axis';
import { den } from './den.svelte';
import type { Entry } from './events';
import { causes, incidents, marks, type Incident, type Mark } from './incidents';
import { at, gaps, type GroupLook, type Lane, type Lanes, type NodeLook, type Span } from './lanes';
import { isAboutVotes, together, type Together } from './votes';

/** So long after its end an incident is still the talk of the day, ms. */
const FRESH_MS = 3000;
/** What is gone so soon before its cause is told belongs to it, ms. */
const EARLY_MS = 2500;

class CourseOfThings implements Drawing {
  #groups = $derived(new Map(den.resources.map((one) => [one.Name, one.OwnerGroup])));
  causes = $derived(causes(den.history, (resource) => this.#groups.get(resource) ?? resource));
  incidents = $derived<Incident[]>(
    den.lanes === null
      ? []
      : incidents(den.lanes, this.causes, den.simulated === null && den.lookingAt === null ? Infinity : den.shownAt),
  );
  marks = $derived<Mark[]>(marks(this.causes));
  /** How far time is drawn. */
  end = $derived(den.simulated === null ? den.now : Math.max(den.simulated.end, den.simulated.beside?.lanes.to ?? 0));
  known = $derived(den.lanes?.to ?? 0);
  until = $derived(sim.isOn && sim.stops.length > 0 ? den.shownAt : Infinity);
  isKnown = $derived(!den.quorumLost && !den.isSilent);
  history = $derived(this.#told(den.history));
  axis = $derived.by<Axis>(() => {
    const lanes = den.lanes;
    if (lanes === null) return axis([], 0, 1, false);
    const all = [lanes, ...(den.simulated?.beside == null ? [] : [den.simulated.beside.lanes])];
    const turns = all
      .flatMap((one) => [...one.nodes, ...one.groups])
      .flatMap((lane) => lane.spans.slice(1).map((span) => span.from));
    const moments = [...this.causes.map((cause) => cause.at), ...turns];
    const isOpen =
      den.simulated === null && (this.incidents[0]?.isOpen === true || den.now - Math.max(0, ...moments) < FRESH_MS);
    return axis(moments, begun(all), this.end, isOpen);
  });

  #told(history: readonly Entry[]): readonly Entry[] {
    return this.until === Infinity ? history : history.filter((one) => one.at <= this.until);
  }

  #nodeLanes = $derived(new Map((den.lanes?.nodes ?? []).map((lane) => [lane.name, lane])));
  #groupLanes = $derived(new Map((den.lanes?.groups ?? []).map((lane) => [lane.name, lane])));
  together = $derived.by<Together | null>(() =>
    den.newest === null || den.lanes === null ? null : together(den.newest, den.history, den.lanes),
  );

  /** The course that this one is compared with, on the same axis. */
  beside = $derived.by(() => {
    const other = den.simulated?.beside ?? null;
    if (other === null) return null;
    const { axis, end, until, isKnown, marks } = this;
    const on: Drawing = {
      axis,
      end,
      until,
      isKnown,
      marks,
      known: other.lanes.to,
      history: this.#told(other.history),
      colour: (name) => this.colour(name),
    };
    return { on, lanes: other.lanes, together: together(other.last, other.history, other.lanes) };
  });

  /** What explains a lane, by its name; newest first. */
  #notes = $derived.by(() => {
    const found = new Map<string, Entry[]>();
    for (const entry of den.history) {
      const lane = laneOf(entry, this.#groups);
      if (lane === null) continue;
      const notes = found.get(lane);
      if (notes === undefined) found.set(lane, [entry]);
      else notes.push(entry);
    }
    return found;
  });
  /** Of `Node n1`, `Group Web`, `votes` or `witness`. */
  notes(lane: string): readonly Entry[] {
    return this.#notes.get(lane) ?? [];
  }

  /** Groups that were away in the last incident. */
  moved = $derived.by<ReadonlySet<string>>(() => {
    const last = this.incidents[0];
    if (last === undefined) return new Set();
    const isTouched = (lane: Lane<GroupLook>) =>
      lane.spans.length > 1 && gaps(lane.spans).some((gap) => gap.from >= last.from - EARLY_MS);
    return new Set((den.lanes?.groups ?? []).filter(isTouched).map((lane) => lane.name));
  });

  nodeLane(name: string): Lane<NodeLook> | undefined {
    return this.#nodeLanes.get(name);
  }
  groupLane(name: string): Lane<GroupLook> | undefined {
    return this.#groupLanes.get(name);
  }
  node(name: string): Span<NodeLook> | undefined {
    return at(this.nodeLane(name), den.shownAt);
  }
  group(name: string): Span<GroupLook> | undefined {
    return at(this.groupLane(name), den.shownAt);
  }
  /** For how long a group has been away, ms; null when it is not. */
  away(name: string): number | null {
    const lane = this.groupLane(name);
    const gap = lane === undefined ? undefined : gaps(lane.spans, den.shownAt).at(-1);
    return gap?.isOpen === true ? den.shownAt - gap.from : null;
  }

  #names = $derived(den.nodes.map((node) => node.Name));
  colour(name: string | null): string {
    return colour(this.#names, this.isKnown ? name : null);
  }
}

/** When there was something first: before that, no room is taken. */
function begun(all: readonly Lanes[]): number {
  const from = Math.min(...all.map((one) => one.from));
  const first = Math.min(
    ...all
      .flatMap((one) => one.nodes)
      .map((lane) => lane.spans.find((span) => span.look !== 'before')?.from ?? Infinity),
  );
  return Number.isFinite(first) ? Math.max(from, first) : from;
}

function laneOf(entry: Entry, groups: ReadonlyMap<string, string>): string | null {
  if (isAboutVotes(entry)) return 'votes';
  if (!isTelling(entry)) return null;
  if (entry.Step !== null) return 'witness';
  const { Kind: kind, Name: name } = entry.Subject ?? { Kind: 'Node', Name: entry.Node ?? '' };
  if (kind === 'Resource') return `Group ${groups.get(name) ?? ''}`;
  return `${kind} ${name}`;
}

export const course = new CourseOfThings();
