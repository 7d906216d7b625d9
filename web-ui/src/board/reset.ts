/** What the user may have broken in a lab, and the action that restores all of it. */
import { combine, healAll, onlineGroup, resumeNode, waiting, type Action } from '../api/actions';
import { clearFaults } from '../api/admin-actions';
import { forecasts } from '../sim/forecasts.svelte';
import { sim } from '../sim/sim.svelte';
import { cluster } from '../stores/cluster.svelte';
import { timeline } from '../stores/timeline.svelte';
import { roleStatus } from '../ui/status';

export const pausedNodes = (): string[] =>
  cluster.nodes.filter((node) => node.State === 'Paused').map((node) => node.Name);

/** The roles that the cluster has stopped trying to restart. */
export const failedRoles = (): string[] =>
  cluster.groups
    .filter((group) => group.State === 'Failed' && roleStatus(group).state === 'Failed')
    .map((group) => group.Name);

/** The resources with an injected fault. */
export const faultyResources = (): readonly string[] =>
  sim.isActive || timeline.isPast ? [] : forecasts.faultyResources;

export function resetLab(): Action {
  const repairs = [
    ...faultyResources().map(clearFaults),
    ...pausedNodes().map((node) => resumeNode(node)),
    ...failedRoles().map(onlineGroup),
  ];
  // The repairs need quorum, so the nodes must have rejoined first.
  const heal = repairs.length > 0 ? waiting(healAll()) : healAll();
  return combine('Reset', 'Undo all faults, start and resume all nodes, and restart failed roles', [
    heal,
    ...repairs,
  ]);
}
