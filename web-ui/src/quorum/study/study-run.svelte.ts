/** A study in the page's simulator (browser-sim/src/quorum), one run at a time. */
import type { SimulatorSchemas } from '../../api/types';
import { errorText } from '../../api/error-text';
import { QuorumEngine, type ClusterSource } from '../quorum-engine';

/** The design of a heartbeat study (wolfden-analysis/src/study/heartbeats.rs). */
export type Design = SimulatorSchemas['Design'];
export type Answer = SimulatorSchemas['Answer'];
export type Conclusion = SimulatorSchemas['Conclusion'];
export interface Results {
  /** As SVG. */
  Plots: string[];
  /** Only in a heartbeat study. */
  Conclusion?: Conclusion;
  /** Only in a scenario study. The first row is the header. */
  Table?: string[][];
  /** The first line of the scenario that failed in some run. */
  Failure?: string | null;
}
export interface FieldProblem {
  Field: string;
  Problem: string;
}
/** Values by their names in Rust. Those that are left out are chosen to suit the cluster. */
export type Values = Record<string, string | number>;
interface Progress {
  Done: number;
  Total: number;
  /** The number of configurations that the study compares. */
  Points: number;
}

const NOT_BEGUN: Progress = { Done: 0, Total: 0, Points: 1 };

export class StudyRun {
  /** The design of the last valid plan. */
  design = $state.raw<Design | null>(null);
  results = $state.raw<Results | null>(null);
  progress = $state.raw(NOT_BEGUN);
  isRunning = $state(false);
  isComplete = $derived(this.progress.Total > 0 && this.progress.Done === this.progress.Total);
  planProblem = $state.raw<FieldProblem | null>(null);
  limitProblem = $state.raw<FieldProblem | null>(null);
  problem = $state<string | null>(null);
  #engine: QuorumEngine | null = null;
  #view = { limits: {} as Values, width: 600 };

  /** `request` is a `StudyHeartbeats` or a `StudyScenario`. */
  async start(source: () => Promise<ClusterSource>, request: unknown): Promise<void> {
    this.close();
    const engine = new QuorumEngine();
    this.#engine = engine;
    this.problem = null;
    this.planProblem = null;
    this.isRunning = true;

    try {
      await engine.open(await source());
      const response = await engine.call<{ Design: Design | null } | FieldProblem>(request);
      if ('Field' in response) this.planProblem = response;
      else {
        this.design = response.Design;
        await this.#runAll(engine);
      }
    } catch (error) {
      if (this.#engine === engine) this.problem = errorText(error);
    }
    if (this.#engine === engine) this.isRunning = false;
  }

  async #runAll(engine: QuorumEngine): Promise<void> {
    while (this.isRunning && !this.isComplete) {
      const progress = await engine.call<Progress>('Continue');
      const isRoundComplete = progress.Done % progress.Points === 0;
      if (!this.isRunning || isRoundComplete) await this.#fetchResults();
      this.progress = progress;
    }
  }

  /** Shows the same runs with other limits, or in plots of another width. */
  setView(changes: { limits?: Values; width?: number }): void {
    this.#view = { ...this.#view, ...changes };
    if (this.progress.Done > 0)
      this.#fetchResults().catch((error: unknown) => (this.problem = errorText(error)));
  }

  async #fetchResults(): Promise<void> {
    const response = await this.#engine?.call<Results | FieldProblem>({ Results: this.#view });
    if (response === undefined) return;
    if ('Field' in response) this.limitProblem = response;
    else {
      this.results = response;
      this.limitProblem = null;
    }
  }

  /** The runs as JSON lines, which `cluster study merge` reads. */
  async rows(): Promise<string> {
    const rows = (await this.#engine?.call<unknown[]>('Rows')) ?? [];
    return rows.map((row) => `${JSON.stringify(row)}\n`).join('');
  }

  /** Keeps the runs that are finished. */
  stop(): void {
    this.isRunning = false;
  }

  close(): void {
    this.#engine?.close();
    this.#engine = null;
    this.isRunning = false;
    this.results = null;
    this.progress = NOT_BEGUN;
  }

  /** The study's progress, or why it has no result. */
  get statusText(): string {
    const { Done, Total } = this.progress;
    if (this.isRunning) return Total === 0 ? 'Building the cluster.' : `${Done} of ${Total} runs.`;
    if (this.problem !== null) return this.problem;
    if ((this.planProblem ?? this.limitProblem) !== null)
      return 'One of the study settings is invalid.';
    return this.isComplete
      ? `${Total} simulated runs completed.`
      : `The study was stopped after ${Done} of ${Total} runs.`;
  }
}

/** With two significant digits, or as a whole number. */
export function formatRate(rate: number): string {
  if (rate >= 10) return Math.round(rate).toLocaleString('en');
  return rate === 0 ? '0' : rate.toFixed(Math.min(8, 1 - Math.floor(Math.log10(rate))));
}
