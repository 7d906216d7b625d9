/**
 * A history as it is being looked at: the time shown, the selected incident and the axis. The
 * drawing components depend on this and not on the stores, so the live board, simulations and
 * reports share them.
 */
import { compareNames } from '../ui/format';
import {
  spanAt,
  type History,
  type Incident,
  type NodeLane,
  type RoleLane,
  type TextPart,
} from './history';
import { MAX_STAGE_NODES, nodeColour } from './lane-layout';
import { buildAxis, busyPeriods, type Period, type TimeAxis } from './time-axis';

export const RANGES = { incident: 'Incident', '5min': '5 min', all: 'All' } as const;
export type Range = keyof typeof RANGES;
const FIVE_MINUTES_MS = 300_000;
const MAX_START_UP_MS = 30_000;
const EMPTY: History = {
  From: 0,
  To: 0,
  Nodes: [],
  Roles: [],
  Quorum: [],
  Witness: [],
  Cuts: [],
  Faults: [],
  Incidents: [],
  Headlines: [],
  NotAnswering: [],
};

/**
 * Where a view gets its history, and where it keeps the user's choices. The properties are
 * reactive.
 */
export interface HistorySource {
  readonly history: History | null;
  /** Another branch of a simulation, drawn below this one. */
  readonly comparison: History | null;
  /** The clock of a live cluster; null for a history that is complete. */
  readonly clock: number | null;
  /** The history no longer arrives, so nothing is known after its end. */
  readonly isOutdated: boolean;
  /** When a scenario began; its times are shown as offsets from there. */
  readonly began: number | null;
  /** The time that the user looks at; null for the end. */
  readonly time: number | null;
  readonly range: Range;
  readonly incidentNumber: number | null;
  showTime(time: number | null): void;
  showRange(range: Range): void;
  showIncident(number: number): void;
  formatTime(at: number): string;
  /** Addresses; null where there are none, as in a report. */
  incidentHref(number: number): string | null;
  objectHref(kind: NonNullable<TextPart['Names']>, name: string): string | null;
}

export class HistoryView {
  readonly source!: HistorySource;
  /** The width of the lanes and the root font size, in pixels; the board measures them. */
  width = $state(800);
  remPx = $state(16);

  constructor(source: HistorySource) {
    this.source = source;
  }

  history = $derived(this.source.history ?? EMPTY);
  /** The present, or the end of a complete history. */
  end = $derived(Math.max(this.history.To, this.source.clock ?? this.source.comparison?.To ?? 0));
  /** Ongoing spans are drawn up to this time. */
  knownUntil = $derived(this.source.isOutdated ? this.history.To : this.end);
  /**
   * The time for looking up states. It is Infinity for the present, so that a tick of the clock
   * recomputes nothing.
   */
  at = $derived(this.source.time ?? Infinity);
  shownAt = $derived(Math.min(this.at, this.end));
  isPast = $derived(this.at < this.end);
  /** The time shown is after the end of an outdated history, so no state is known. */
  isUnknown = $derived(this.source.isOutdated && this.at > this.history.To);

  headline = $derived(spanAt(this.history.Headlines, this.at));
  /** Oldest first. */
  faults = $derived(spanAt(this.history.Faults, this.at)?.InForce ?? []);
  quorum = $derived(spanAt(this.history.Quorum, this.at));
  witness = $derived(spanAt(this.history.Witness, this.at));
  /** A live cluster without quorum has no colours. */
  #isGrey = $derived(
    this.isUnknown || (this.source.clock !== null && this.quorum?.State === 'Lost'),
  );

  /** The nodes at the time shown, by name. */
  nodes = $derived(
    this.history.Nodes.filter(
      (lane) => (spanAt(lane.Spans, this.at)?.State ?? 'Evicted') !== 'Evicted',
    ).sort((a, b) => compareNames(a.Name, b.Name)),
  );
  nodeNames = $derived(this.nodes.map((lane) => lane.Name));
  /**
   * Each node's name at the index of its ID minus one, so that a node keeps its colour when another
   * is evicted.
   */
  readonly nodesById = $derived.by(() => {
    const names: string[] = [];
    for (const [index, lane] of this.nodes.entries()) {
      const id = lane.Id ?? index + 1;
      names[id - 1] = lane.Name;
    }
    return names;
  });

  hasManyNodes = $derived(this.nodes.length > MAX_STAGE_NODES);

  /** The groups at the time shown. */
  #groups = $derived(
    this.history.Roles.filter(
      (lane) => (spanAt(lane.Spans, this.at)?.State ?? 'Deleted') !== 'Deleted',
    ),
  );
  #groupsByName = $derived(new Map(this.#groups.map((lane) => [lane.Name, lane])));
  /** As in Failover Cluster Manager, the core groups and shared volumes are not roles. */
  roles = $derived(this.#groups.filter((lane) => !lane.IsSystem));
  systemGroups = $derived(this.#groups.filter((lane) => lane.IsSystem));
  /** How many roles with resources each node runs. Part of a failed role may still be running. */
  roleCounts = $derived.by(() => {
    const counts = new Map<string, number>();
    for (const lane of this.roles) {
      const span = spanAt(lane.Spans, this.at);
      if (
        span?.Node != null &&
        ['Online', 'Partial', 'Stopping', 'Unreachable', 'Starting', 'Failed'].includes(span.State)
      )
        for (const node of [span.Node, ...span.AlsoOn])
          counts.set(node, (counts.get(node) ?? 0) + 1);
    }
    return counts;
  });

  /**
   * The incident whose steps are shown. If none is selected, it is the latest incident or, in the
   * longer ranges, the incident at the time shown.
   */
  incident = $derived.by((): Incident | undefined => {
    const { incidentNumber, range } = this.source;
    const incidents = this.history.Incidents;
    if (incidentNumber !== null)
      return incidents.find((incident) => incident.Number === incidentNumber);
    return range === 'incident' ? incidents.at(-1) : (spanAt(incidents, this.at) ?? incidents[0]);
  });

  /**
   * When the roles of a new cluster had come online. The axis begins here, skipping the startup, if
   * it shows the first incident or there are no incidents.
   */
  #startedAt = $derived.by(() => {
    const { From, Roles, Incidents } = this.history;
    const deadline = Math.min(From + MAX_START_UP_MS, Incidents[0]?.From ?? Infinity);
    return Roles.map((lane) => lane.Spans.find((span) => span.State === 'Online')?.From ?? Infinity)
      .filter((time) => time < deadline)
      .reduce((latest, time) => Math.max(latest, time), From);
  });

  axis = $derived.by((): TimeAxis => {
    const range = this.#period();
    let shown: readonly Incident[] = [];
    if (this.source.range !== 'incident') shown = this.history.Incidents;
    else if (this.incident !== undefined) shown = [this.incident];
    const incidents = [...shown, ...(this.source.comparison?.Incidents ?? [])];

    const busy = incidents.flatMap((incident) => {
      const times = [
        incident.From,
        ...incident.Steps.map((step) => step.At),
        incident.To ?? incident.From,
      ];
      if (incident.To != null) return busyPeriods(times, null);
      return this.source.clock === null
        ? busyPeriods([...times, this.end], null)
        : busyPeriods(times, this.end);
    });

    return buildAxis(
      range,
      busy.filter((period) => period.to > range.from && period.from < range.to),
    );
  });

  /**
   * The period that the axis covers. For one incident, it extends to the neighbouring incidents.
   */
  #period(): Period {
    const { From: from, Incidents: incidents } = this.history;
    if (this.source.range === 'all') return { from, to: this.end };
    if (this.source.range === '5min' || this.incident === undefined) {
      const earliest = this.source.range === '5min' ? from : this.#startedAt;
      return { from: Math.max(earliest, this.end - FIVE_MINUTES_MS), to: this.end };
    }

    const index = incidents.indexOf(this.incident);
    const previousEnd = index === 0 ? this.#startedAt : (incidents[index - 1]?.To ?? Infinity);
    return {
      from: Math.min(previousEnd, this.incident.From),
      to: Math.max(incidents[index + 1]?.From ?? this.end, this.incident.To ?? this.end),
    };
  }

  node(name: string): NodeLane | undefined {
    return this.nodes.find((lane) => lane.Name === name);
  }

  role(name: string): RoleLane | undefined {
    return this.#groupsByName.get(name);
  }

  /** The colour of a node, as the variables `--c` and `--f`. */
  colour(name: string | null): string {
    return nodeColour(this.nodesById, this.#isGrey ? null : name);
  }

  /** An upper estimate of the room that a label of a lane needs, in pixels. */
  labelWidth(text: string): number {
    const capitals = text.replace(/[^A-Z]/g, '').length;
    return (0.46 * text.length + 0.1 * capitals + 0.75) * this.remPx;
  }

  /** Shows a time. Any time at or after the end returns the view to the present. */
  showTime(time: number): void {
    this.source.showTime(time >= this.end ? null : Math.max(this.history.From, Math.round(time)));
  }
}
