/** Connects a validation to the cluster on screen: reads its states, and simulates its faults. */
import { sim } from '../../sim/sim.svelte';
import { cluster } from '../../stores/cluster.svelte';
import { router } from '../../stores/router.svelte';
import type { LiveStatus } from './validation-run.svelte';

export function shownStatus(): LiveStatus {
  return {
    HasQuorum: !cluster.quorumLost,
    HasSplitBrain: cluster.history?.Headlines.at(-1)?.SplitBrain === true,
    Nodes: cluster.nodes.map((node) => [node.Name, node.State]),
    Resources: cluster.resources.map(({ Name, State, LastError }) => ({ Name, State, LastError })),
  };
}

/**
 * Runs a fault on the board: on a copy of the live cluster, or in the simulation at its present
 * time.
 */
export function watchFault(lines: string[]): void {
  router.go('#/');
  if (sim.isActive) void sim.run(lines);
  else void sim.whatIf(lines);
}
