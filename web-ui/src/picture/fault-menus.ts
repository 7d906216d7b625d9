/** The menus that break and restore the parts of the cluster's picture. */
import * as actions from '../api/actions';
import { placeWitness } from '../api/lab-actions';
import { linkMenu, nodeMenu } from '../app/object-menus';
import { cluster } from '../stores/cluster.svelte';
import type { MenuItem } from '../ui/menu-items';
import { areSeparated, type SideMembers } from './sides';

/** The items of a node's menu that a demonstration needs, in the order in which they are offered. */
const NODE_ITEMS = ['start', 'thaw', 'kill', 'freeze', 'network', 'storage', 'drain', 'failback'];

export function nodeFaultMenu(name: string): MenuItem[] {
  const node = cluster.node(name);
  if (node === undefined) return [];

  const possible = nodeMenu(node).filter((item) => item.disabled === undefined);
  const items = NODE_ITEMS.flatMap((key) => possible.filter((item) => item.key === key));
  return [...items, ...linkMenu(cluster.nodes, name)].map((item, i) => ({
    ...item,
    startsSection: i === items.length,
  }));
}

/** A lab does not report whether a site without nodes is cut off, so both actions are offered. */
export function siteMenu(name: string): MenuItem[] {
  const isDown = cluster.sites.some((site) => site.Name === name && site.Down);
  return [
    isDown
      ? { key: 'start', icon: 'play', action: actions.startSite(name) }
      : { key: 'kill', icon: 'bolt', action: actions.killSite(name) },
    { key: 'cut', icon: 'plug', action: actions.setSiteLink(name, null, true) },
    { key: 'restore', icon: 'heal', action: actions.setSiteLink(name, null, false) },
  ];
}

export const isWitnessCut = (): boolean =>
  cluster.lab?.CutDevices?.some((device) => device === cluster.quorum?.QuorumResource) === true;

/** Includes the faults of the witness's site if that site has no nodes, and thus no side. */
export function witnessMenu(): MenuItem[] {
  const resource = cluster.quorum?.Witness?.Resource;
  if (resource === undefined) return [];

  const ownSite = cluster.sites.find((site) => site.Witness && site.Nodes.length === 0);
  return [
    isWitnessCut()
      ? { key: 'witness', icon: 'heal', action: actions.restoreWitness(resource) }
      : { key: 'witness', icon: 'bolt', action: actions.cutWitness(resource) },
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
