/**
 * A separate simulator worker for the quorum pages. It holds a copy of the cluster being analysed.
 */
import { copyFields, fetchCopy } from '../sim/cluster-copy';
import { EngineWorker } from '../sim/engine-worker';
import { sim } from '../sim/sim.svelte';

/** The simulator's requests that build a cluster. */
export type ClusterSource = readonly unknown[];

export const scenarioSource = (text: string): ClusterSource => [{ Open: { text } }];

/** The cluster that the page shows now: the live one, or the simulation at its present time. */
export async function shownSource(): Promise<ClusterSource> {
  const run = sim.isActive ? [{ Run: { to: Math.round(sim.now) } }] : [];
  if (sim.isActive && !sim.isClusterCopy) return [...scenarioSource(sim.text), ...run];
  const scenario = sim.isActive ? sim.text : '';
  const copy = (sim.isActive ? sim.copy : null) ?? (await fetchCopy());
  return [{ OpenState: { ...copyFields(copy), seed: 1, scenario } }, ...run];
}

export class QuorumEngine {
  #worker = new EngineWorker();

  async open(source: ClusterSource): Promise<void> {
    for (const request of source) await this.#worker.call({ call: request });
  }

  /** Sends a `QuorumRequest` (browser-sim/src/quorum). */
  call<T>(request: unknown): Promise<T> {
    return this.#worker.call<T>({ call: { Quorum: request } });
  }

  /** Stops the worker. */
  close(): void {
    this.#worker.terminate();
  }
}
