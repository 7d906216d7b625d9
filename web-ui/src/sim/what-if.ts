/** Decides which actions get a "What if?" button. */
import type { Action } from '../api/actions';
import { meanings } from './meanings.svelte';
import { sim } from './sim.svelte';
import { simulator } from './simulator-availability.svelte';

/**
 * Returns the scenario lines to forecast for a dangerous action. Returns null if the action is
 * harmless, the simulator is unavailable, or a simulation is already shown.
 */
export function whatIfLines({ lines = [] }: Action): string[] | null {
  if (!simulator.isAvailable || sim.isActive || lines.length === 0) return null;
  return lines.every((line) => meanings.of(line)?.Class === 'Dangerous') ? lines : null;
}
