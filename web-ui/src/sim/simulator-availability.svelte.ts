/** Follows the status of the simulator, so that pages update when it becomes available. */
import { simulatorStatus, type SimulatorStatus } from './simulator-status';

const PROBE_INTERVAL_MS = 2000;

class SimulatorAvailability {
  /** Assumed ready until the probe says otherwise, so that buttons appear at once. */
  status = $state<SimulatorStatus>('ready');
  /** The latest line of a running build, or the last lines of a failed one. */
  buildOutput = $state('');
  readonly isAvailable = $derived(this.status === 'ready');
  /** A failed build counts, because the user may repeat it. */
  readonly isExpected = $derived(this.status === 'compiling' || this.status === 'failed');

  #probing: Promise<void> | null = null;

  /** Resolves when the simulator is ready, or known to be missing from this build. */
  probe(): Promise<void> {
    return (this.#probing ??= this.#followBuild());
  }

  async #followBuild(): Promise<void> {
    for (;;) {
      // While the server cannot be reached, the last known status applies.
      await this.#refresh().catch(() => undefined);
      if (!this.isExpected) return;
      await new Promise((resolve) => setTimeout(resolve, PROBE_INTERVAL_MS));
    }
  }

  async #refresh(): Promise<void> {
    this.status = simulatorStatus(await fetch('engine.wasm', { method: 'HEAD' })) ?? this.status;
    if (!this.isExpected) return;

    const response = await fetch('engine.wasm');
    if (simulatorStatus(response) === this.status) this.buildOutput = await response.text();
  }
}

export const simulator = new SimulatorAvailability();
