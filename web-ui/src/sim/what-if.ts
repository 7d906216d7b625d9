/** Decides which actions get a "What if?" button. */
import type { Action } from '../api/actions';
import { dangerousLines } from './scenario-lines';
import { sim } from './sim.svelte';
import { simulator } from './simulator-availability.svelte';

/**
 * Returns the scenario lines to forecast for a dangerous action. Returns null if the action is
 * harmless, the simulator is unavailable, or a simulation is already shown.
 */
export const whatIfLines = (action: Action): string[] | null =>
  simulator.isAvailable && !sim.isActive ? dangerousLines(action.lines) : null;
