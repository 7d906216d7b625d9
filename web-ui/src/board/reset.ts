/** What the user may have broken in a lab, and the action that restores all of it. */
import { resetRunningLab, type Action } from '../api/actions';
import { sim } from '../sim/sim.svelte';
import { cluster } from '../stores/cluster.svelte';
import { roleStatus } from '../ui/status';

/** The roles that the cluster has stopped trying to restart. */
export const failedRoles = (): string[] =>
  cluster.groups
    .filter((group) => group.State === 'Failed' && roleStatus(group).state === 'Failed')
    .map((group) => group.Name);

export function resetLab(): Action {
  if (sim.isActive)
    return {
      label: 'Reset',
      hint: 'Start the simulation again without any faults',
      command: '# start the simulation again',
      steps: [],
      finish: () => sim.reset(),
    };

  return resetRunningLab();
}
