/** Which actions have a what-if beside them. */
import type { Action } from '../api/actions';
import { dangerousLines } from './scenario-lines';
import { sim } from './sim.svelte';
import { simulator } from './simulator-availability.svelte';

/**
 * The question for a dangerous action; null for any other, without a simulator, and in a
 * simulation.
 */
export const whatIfLines = (action: Action): string[] | null =>
  simulator.isAvailable && !sim.isActive ? dangerousLines(action.lines) : null;
