/** The actions that undo the faults in force, one for each fault. */
import * as actions from '../api/actions';
import { clearFaults } from '../api/admin-actions';
import { sim } from '../sim/sim.svelte';
import { isWitnessCut } from '../stage/fault-menus';
import { cluster } from '../stores/cluster.svelte';
import type { Incident, IncidentKind } from '../timeline/history';
import { formatList } from '../ui/format';
import { failedRoles, faultyResources, pausedNodes } from './reset';

export interface Repair {
  /** The button's text. */
  text: string;
  icon: string;
  action: actions.Action;
  /** The kinds of causes that it undoes, and the node or resource that they have hit. */
  undoes: IncidentKind[];
  subject?: string;
  /** It has a button of its own while it is not the main one, because the stage shows none. */
  hasOwnButton?: boolean;
}

/** The repair of the latest fault is first. */
export function currentRepairs(incidents: readonly Incident[]): Repair[] {
  const causes = incidents.flatMap((incident) => incident.Causes);
  const latestCause = ({ undoes, subject }: Repair) =>
    causes.findLastIndex(
      ({ Kind, Nodes, Resources }) =>
        undoes.includes(Kind) &&
        (subject === undefined || [...Nodes, ...Resources].includes(subject)),
    );

  const all = [...siteRepairs(), ...nodeRepairs(), ...connectionRepairs(), ...clusterRepairs()];
  return all.sort((a, b) => latestCause(b) - latestCause(a));
}

const labelled = (action: actions.Action) => ({ action, text: action.label });

function siteRepairs(): Repair[] {
  const starts = cluster.sites
    .filter((site) => site.Down)
    .map(({ Name }): Repair => ({
      ...labelled(actions.startSite(Name)),
      icon: 'play',
      undoes: ['Killed', 'Cut'],
    }));
  // A delay may be part of the cluster's design, but packet loss is a fault.
  const lossy = (cluster.lab?.SiteLinks ?? []).filter(({ Quality }) => Quality.LossPpm > 0);
  const links = lossy.map(({ From, To, Quality }): Repair => ({
    text: 'End the packet loss',
    icon: 'heal',
    action: actions.setLinkQuality(From, To, {
      latencyMs: Quality.LatencyMs,
      jitterMs: Quality.JitterMs,
      lossPercent: 0,
    }),
    undoes: ['Configured', 'Cut'],
  }));
  return [...starts, ...links];
}

function nodeRepairs(): Repair[] {
  const withoutPower = cluster.sites.filter((site) => site.Down).flatMap((site) => site.Nodes);
  const isMember = (name: string) => cluster.lab?.EvictedNodes?.includes(name) !== true;
  const nodes = (cluster.lab?.Nodes ?? []).filter(({ Name }) => isMember(Name));

  return nodes.flatMap(({ Name: subject, Process, NeedsRebuild }): Repair[] => {
    const named = (action: actions.Action) => ({
      action,
      subject,
      text: `${action.label} ${subject}`,
    });
    if (Process === 'frozen')
      return [{ ...named(actions.thawNode(subject)), icon: 'sun', undoes: ['Frozen'] }];
    if (Process !== 'stopped' || withoutPower.includes(subject)) return [];

    const start = NeedsRebuild ? actions.rebuildNode : actions.startNode;
    return [{ ...named(start(subject)), icon: 'play', undoes: ['Killed', 'Crashed', 'Stopped'] }];
  });
}

function connectionRepairs(): Repair[] {
  const { Links = [], Nodes = [] } = cluster.lab ?? {};
  const repairs: Omit<Repair, 'icon' | 'undoes'>[] = [];

  const cutSite = cluster.sites.find((site) => (site.CutFrom?.length ?? 0) > 0);
  const cutLinks = Links.filter(({ Cut, CutOn }) => Cut || CutOn !== undefined);
  if (cutSite !== undefined)
    repairs.push({
      text: 'Restore the link',
      action: actions.setSiteLink(cutSite.Name, null, false),
    });
  else if (Nodes.some((node) => (node.Unplugged?.length ?? 0) > 0))
    repairs.push({ text: 'Plug in the cables', action: actions.restoreNetwork() });
  else if (cutLinks.length > 0)
    repairs.push({
      // Each direction is listed.
      text: cutLinks.length > 2 ? 'Restore the links' : 'Restore the link',
      action: actions.restoreNetwork(),
    });

  if (isWitnessCut()) repairs.push(labelled(actions.restoreWitness()));

  // The paths to the storage are also reported as cut if its site is.
  const isCausedBySite = cutSite !== undefined || cluster.sites.some((site) => site.Down);
  const names = Nodes.filter((node) => node.StorageCut && !isCausedBySite).map(({ Name }) => Name);
  if (names.length > 0) {
    const text = `Restore the storage of ${formatList(names, 'nodes')}`;
    const parts = names.map((name) => actions.setStorage(name, false));
    repairs.push({ text, subject: names[0], action: actions.combine(text, text, parts) });
  }
  return repairs.map((repair) => ({ ...repair, icon: 'plug', undoes: ['Cut'] }));
}

/** These need quorum. */
function clusterRepairs(): Repair[] {
  if (sim.isActive || cluster.quorumLost) return [];

  const repairs = [
    ...pausedNodes().map((subject): Repair => ({
      text: `Resume ${subject}`,
      icon: 'play',
      action: actions.resumeNode(subject),
      undoes: ['Paused'],
      subject,
    })),
    ...faultyResources().map((subject): Repair => ({
      text: `Clear faults in ${subject}`,
      icon: 'heal',
      action: clearFaults(subject),
      undoes: ['Configured', 'Failed'],
      subject,
    })),
    // A role would fail again while a fault is injected, so its start comes last.
    ...failedRoles().map((name): Repair => ({
      text: `Start ${name}`,
      icon: 'play',
      action: actions.onlineGroup(name),
      undoes: [],
    })),
  ];
  return repairs.map((repair) => ({ ...repair, hasOwnButton: true }));
}
