/**
 * A complete history, from a scenario or from a real cluster's logs. The reader's choices are kept
 * in memory.
 */
import type { History } from '../timeline/history';
import type { HistorySource, Range } from '../timeline/history-view.svelte';
import { formatOffset, formatUtc } from '../ui/format';

/**
 * What `cluster scenario run --html` and `cluster import --html` embed, and the simulator returns
 * for dropped logs.
 */
export interface ReportData {
  History: History;
  /** When the scenario began. Logs have none; their times are UTC. */
  Began?: number;
  /** How many older lines of the logs were left out. */
  LeftOut?: number;
  Lines?: { At: number; Node: string | null; Level: string; Component: string; Text: string }[];
}

export class ReportSource implements HistorySource {
  readonly history: History;
  readonly began: number | null;
  readonly comparison = null;
  readonly clock = null;
  readonly isOutdated = false;
  time = $state<number | null>(null);
  range = $state<Range>('all');
  incidentNumber = $state<number | null>(null);

  constructor(data: ReportData) {
    this.history = data.History;
    this.began = data.Began ?? null;
  }

  showTime(time: number | null): void {
    this.time = time;
  }

  showRange(range: Range): void {
    this.range = range;
  }

  /** Also moves to the incident's end, so that the headline and the states describe it. */
  showIncident(number: number): void {
    this.time = this.history.Incidents.find((incident) => incident.Number === number)?.To ?? null;
    this.incidentNumber = number;
    this.range = 'incident';
  }

  formatTime(at: number): string {
    return this.began === null ? formatUtc(at) : formatOffset(at - this.began);
  }

  incidentHref = (): null => null;
  objectHref = (): null => null;
}
