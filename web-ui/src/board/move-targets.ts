/** The nodes to which a role can be moved, for menus and panels. */
import { moveGroup, type Action } from '../api/actions';
import type { ClusterNode, Group } from '../api/types';
import { timeline } from '../stores/timeline.svelte';
import { spanAt } from '../timeline/history';
import { NODE_STYLES } from '../timeline/lane-layout';

/**
 * Returns an item for every node, so that a focused item never disappears. `disabled` says why the
 * role cannot move to that node.
 */
export function moveTargets(
  group: Group,
  nodes: readonly ClusterNode[],
): { key: string; action: Action; disabled?: string }[] {
  return nodes.map(({ Name: name }) => {
    const state = spanAt(timeline.node(name)?.Spans, timeline.at)?.State ?? 'Unknown';
    const obstacle =
      state === 'Up' ? undefined : `${name}: ${NODE_STYLES[state].label.toLowerCase()}`;
    return {
      key: name,
      action: moveGroup(group.Name, name),
      disabled: name === group.OwnerNode ? 'current owner' : obstacle,
    };
  });
}
