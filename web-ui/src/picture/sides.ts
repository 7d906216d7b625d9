/** Divides a cluster's nodes into the sides of its picture, and shows the votes of each side. */
import type { Lab, Quorum, Site } from '../api/types';
import { findPartitions } from '../quorum/partitions';
import { voteTokens, WITNESS, witnessLabel } from '../quorum/votes';
import type { QuorumSide } from '../timeline/history';
import type { Ballot } from './picture';

export interface SideMembers {
  site?: Site;
  nodes: string[];
}

/** The sides are the sites or, in a cluster without sites, the network's partitions. */
export function divideNodes(names: readonly string[], lab: Lab | null): SideMembers[] {
  if (lab === null) return [{ nodes: [...names] }];

  const sites = (lab.Sites ?? []).filter((site) => site.Nodes.length > 0);
  const partitions = findPartitions(lab);
  // A node that is not running is drawn with the nodes that it would reach.
  const partitionOf = (name: string) =>
    partitions.find((nodes) => nodes.includes(name)) ??
    partitions.find((nodes) => !areSeparated(lab, [name], nodes));

  const sides = new Map<object | undefined, SideMembers>();
  for (const name of names) {
    const site = sites.find(({ Nodes }) => Nodes.includes(name));
    const key = sites.length > 0 ? site : partitionOf(name);
    const side = sides.get(key) ?? { site, nodes: [] };
    side.nodes.push(name);
    sides.set(key, side);
  }
  return [...sides.values()];
}

/** The nodes whose link to `name` is cut in at least one direction. */
function cutFrom(lab: Lab | null, name: string): string[] {
  const cuts = (lab?.Links ?? []).filter(({ From, To, Cut }) => Cut && [From, To].includes(name));
  return [...new Set(cuts.map(({ From, To }) => (From === name ? To : From)))];
}

/** Every link between the two sets of nodes is cut. */
export function areSeparated(lab: Lab | null, near: string[], far: string[]): boolean {
  return near.every((name) => {
    const unreachable = cutFrom(lab, name);
    return far.every((other) => unreachable.includes(other));
  });
}

/**
 * No link to the site with these nodes is cut. A lab reports only the links between nodes, so this
 * is not known for a site that has none of the nodes, or all of them.
 */
export function isKnownConnected(lab: Lab, nodes: string[]): boolean {
  if (nodes.length === 0 || nodes.length === lab.Nodes.length) return false;
  return nodes.flatMap((name) => cutFrom(lab, name)).every((other) => nodes.includes(other));
}

/** The nodes that `name` cannot reach, unless the sides and their links already show that. */
export function undrawnCuts(lab: Lab | null, sides: SideMembers[], name: string): string[] {
  const index = sides.findIndex(({ nodes }) => nodes.includes(name));
  const own = sides[index]?.nodes ?? [];
  const arePartitions = sides.every(({ site }) => site === undefined);
  // Only neighbours have a link in the picture, but partitions are all cut off from each other.
  const isCutDrawn = ({ nodes }: SideMembers, i: number) =>
    (arePartitions || Math.abs(i - index) === 1) && areSeparated(lab, own, nodes);

  const unreachable = cutFrom(lab, name);
  return sides
    .filter((side, i) => !isCutDrawn(side, i))
    .flatMap(({ nodes }) => nodes)
    .filter((other) => unreachable.includes(other));
}

/**
 * The votes that the best connected of these nodes reaches, according to the history's `sides`.
 * Undefined if they are unknown.
 */
export function ballotOf(
  nodes: string[],
  sides: readonly QuorumSide[],
  quorum: Quorum,
): Ballot | undefined {
  const side = sides.find(({ Nodes }) => Nodes.some((name) => nodes.includes(name)));
  // Nodes outside a forced quorum keep counting the votes that they had, which are not reported.
  if (side === undefined && quorum.FixQuorum === 1) return undefined;

  const votes = voteTokens(quorum)
    .filter((token) => token.counts)
    .map(({ kind, name }) => ({
      label: kind === 'witness' ? witnessLabel(quorum.Witness) : name,
      isReachable: side?.Present.includes(kind === 'witness' ? WITNESS : name) ?? false,
    }));
  return { votes, needed: quorum.Needed };
}
