/** The menus that break and restore the parts of the cluster's picture. */
import * as actions from '../api/actions';
import { placeWitness } from '../api/lab-actions';
import type { ClusterNode } from '../api/types';
import { linkMenu, nodeMenu } from '../app/object-menus';
import { cluster } from '../stores/cluster.svelte';
import type { MenuItem } from '../ui/menu-items';
import { nodeStatus } from '../ui/status';
import { areSeparated, isKnownConnected, type SideMembers } from './sides';

/** The items of a node's menu that a demonstration needs, in the order in which they are offered. */
function nodeItemKeys(node: ClusterNode): string[] {
  if (cluster.labNode(node.Name)?.Process === 'stopped') return ['start', 'network', 'storage'];

  const faults = ['thaw', 'kill', 'freeze', 'network', 'storage'];
  const { state } = nodeStatus(node);
  if (state === 'Up') return [...faults, 'drain', 'stop'];
  if (state === 'Paused') return [...faults, 'drain', 'failback', 'stop'];
  return state === 'Down' ? ['start', ...faults] : faults;
}

export function nodeFaultMenu(name: string): MenuItem[] {
  const node = cluster.node(name);
  if (node === undefined) return [];

  const possible = nodeMenu(node).filter((item) => item.disabled === undefined);
  const items = nodeItemKeys(node).flatMap((key) => possible.filter((item) => item.key === key));
  return [...items, ...linkMenu(cluster.nodes, name)].map((item, i) => ({
    ...item,
    startsSection: i === items.length,
  }));
}

export function siteMenu(name: string): MenuItem[] {
  const site = cluster.sites.find(({ Name }) => Name === name);
  if (site === undefined || cluster.lab === null) return [];

  const items: MenuItem[] = [
    site.Down
      ? { key: 'start', icon: 'play', action: actions.startSite(name) }
      : { key: 'kill', icon: 'bolt', action: actions.killSite(name) },
    { key: 'cut', icon: 'plug', action: actions.setSiteLink(name, null, true) },
  ];
  if (!isKnownConnected(cluster.lab, site.Nodes))
    items.push({ key: 'restore', icon: 'heal', action: actions.setSiteLink(name, null, false) });
  return items;
}

export const isWitnessCut = (): boolean =>
  cluster.lab?.CutDevices?.some((device) => device === cluster.quorum?.QuorumResource) === true;

/** Includes the faults of the witness's site if that site has no nodes, and thus no side. */
export function witnessMenu(): MenuItem[] {
  if (cluster.quorum?.Witness?.Resource === undefined) return [];

  const ownSite = cluster.sites.find((site) => site.Witness && site.Nodes.length === 0);
  return [
    isWitnessCut()
      ? { key: 'witness', icon: 'heal', action: actions.restoreWitness() }
      : { key: 'witness', icon: 'bolt', action: actions.cutWitness() },
    ...(ownSite === undefined ? [] : siteMenu(ownSite.Name)),
    ...witnessMoves().map((item, i) => ({ ...item, startsSection: i === 0 })),
  ];
}

function witnessMoves(): MenuItem[] {
  if (cluster.simulated !== null || cluster.sites.length === 0) return [];

  const moves = cluster.sites
    .filter((site) => !site.Witness)
    .map(({ Name }) => ({
      key: `move-${Name}`,
      icon: 'arrow',
      label: `Move to ${Name}`,
      action: placeWitness(Name),
    }));
  return [
    ...moves,
    { key: 'new-site', icon: 'plus', label: 'Move to a new site…', href: '#/nodes' },
  ];
}

export function sideLinkMenu(near: SideMembers, far: SideMembers): MenuItem[] {
  const cut = !areSeparated(cluster.lab, near.nodes, far.nodes);
  const item = { key: 'toggle', icon: cut ? 'bolt' : 'heal' };
  if (near.site !== undefined && far.site !== undefined)
    return [{ ...item, action: actions.setSiteLink(near.site.Name, far.site.Name, cut) }];

  const label = `${cut ? 'Cut' : 'Restore'} the links between these sides`;
  const changes = near.nodes.flatMap((from) =>
    far.nodes.map((to) => actions.setLink(from, to, cut)),
  );
  return [{ ...item, action: actions.combine(label, label, changes) }];
}
