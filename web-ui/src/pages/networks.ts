/** What the list of networks and a network's page share. */
import { setNetworkOrder } from '../api/admin-actions';
import type { Network } from '../api/types';
import { objectHref } from '../ui/routes';
import type { MenuItem } from '../ui/menu-items';

/**
 * A network's state follows from heartbeats, and changes without a change of the cluster's state.
 */
export const NETWORK_POLL_MS = 2000;

/** By the value of the property `Role`. */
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
];
