/** What the list of networks and a network's page share. */
import { setNetworkOrder } from '../api/admin-actions';
import { setCable } from '../api/lab-actions';
import type { Network } from '../api/types';
import { cluster } from '../stores/cluster.svelte';
import { objectHref } from '../ui/routes';
import { renameItem, type MenuItem } from '../ui/menu-items';

/**
 * Networks are polled because their state comes from heartbeats, and can change while the
 * replicated state does not.
 */
export const NETWORK_POLL_MS = 2000;

/** Indexed by the network's `Role` property. */
const USES = ['None', 'Cluster Only', 'Client Only', 'Cluster and Client'];
export const networkUse = (network: Network): string =>
  USES[network.Role] ?? `role ${network.Role}`;

export const networkMenu = ({ Name }: Network, all: readonly Network[]): MenuItem[] => [
  {
    key: 'first',
    icon: 'first',
    action: setNetworkOrder([
      Name,
      ...all.map((network) => network.Name).filter((other) => other !== Name),
    ]),
    disabled: all[0]?.Name === Name ? 'already first' : undefined,
  },
  { key: 'edit', icon: 'edit', label: 'Properties', href: objectHref('Network', Name) },
  renameItem('network', Name),
];

/** In a live lab, the item that unplugs or plugs in the node's interface with this address. */
export function cableItems(node: string, address: string): MenuItem[] {
  const labNode = cluster.labNode(node);
  if (labNode === undefined || cluster.simulated !== null) return [];

  // A lab's network has the addresses 127.NUMBER.0.0, unless it is the only network.
  const names = cluster.lab?.NetworkNames ?? [];
  const network = names.length === 1 ? 1 : Number(address.split('.')[1]);
  const isPluggedIn = !labNode.Unplugged?.includes(names[network - 1] ?? '');
  return [{ key: 'cable', icon: 'plug', action: setCable(node, network, isPluggedIn) }];
}
