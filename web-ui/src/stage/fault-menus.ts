/** The menus that break and restore the sites, the links between them and the witness. */
import * as actions from '../api/actions';
import { placeWitness } from '../api/lab-actions';
import type { Lab } from '../api/types';
import { cluster } from '../stores/cluster.svelte';
import type { MenuItem } from '../ui/menu-items';

export function siteMenu(name: string): MenuItem[] {
  const site = cluster.sites.find(({ Name }) => Name === name);
  if (site === undefined) return [];

  const items: MenuItem[] = [
    site.Down
      ? { key: 'start', icon: 'play', action: actions.startSite(name) }
      : { key: 'kill', icon: 'bolt', action: actions.killSite(name) },
    { key: 'cut', icon: 'plug', action: actions.setSiteLink(name, null, true) },
  ];
  if ((site.CutFrom?.length ?? 0) > 0)
    items.push({ key: 'restore', icon: 'heal', action: actions.setSiteLink(name, null, false) });
  return items;
}

export const isWitnessCut = (): boolean =>
  cluster.lab?.CutDevices?.some((device) => device === cluster.quorum?.QuorumResource) === true;

/** Includes the faults of the witness's site if that site has no nodes, and is thus not drawn. */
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

export function siteLinkMenu(site: string, other: string, onEdit: () => void): MenuItem[] {
  const isCut = cluster.sites.some(
    ({ Name, CutFrom }) => Name === site && CutFrom?.includes(other),
  );
  return [
    {
      key: 'toggle',
      icon: isCut ? 'heal' : 'bolt',
      action: actions.setSiteLink(site, other, !isCut),
    },
    { key: 'quality', icon: 'edit', label: 'Delay and packet loss…', onchoose: onEdit },
  ];
}

/** Undefined for a link without delay and loss. */
export const linkQuality = (lab: Lab | null, site: string, other: string) =>
  lab?.SiteLinks?.find(({ From, To }) => [From, To].every((end) => end === site || end === other))
    ?.Quality;
