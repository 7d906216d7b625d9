/** The partitions of a lab's network, with the votes of each. */

import type { Lab, Quorum } from '../api/types';
import { compareNames } from '../ui/format';

/** Nodes that reach each other, directly or indirectly, and their votes. */
export interface Partition {
  nodes: string[];
  votes: number;
  /** One of them hosts the witness. */
  hasWitness: boolean;
}

/**
 * The partitions of a lab's running nodes, largest first. A link counts only if it works in both
 * directions.
 */
export function findPartitions(lab: Lab, quorum: Quorum | null): Partition[] {
  const running = lab.Nodes.filter((node) => node.Process === 'running').map((node) => node.Name);
  const cut = new Set(
    lab.Links.filter((link) => link.Cut).flatMap((link) => [
      `${link.From}>${link.To}`,
      `${link.To}>${link.From}`,
    ]),
  );

  const visited = new Set<string>();
  const partitions: Partition[] = [];
  for (const start of running) {
    if (visited.has(start)) continue;

    // Iterating over a Set also visits the elements that are added during the loop.
    const nodes = new Set([start]);
    for (const node of nodes)
      for (const other of running) if (!cut.has(`${node}>${other}`)) nodes.add(other);
    for (const name of nodes) visited.add(name);

    const host = quorum?.Witness?.HostNode ?? null;
    const hasWitness = host !== null && nodes.has(host) && quorum?.Witness?.Healthy === true;
    const nodeVotes = (quorum?.Voters ?? [])
      .filter((voter) => nodes.has(voter.Node))
      .reduce((sum, voter) => sum + voter.Vote, 0);
    partitions.push({
      nodes: [...nodes].sort(compareNames),
      votes: nodeVotes + (hasWitness ? (quorum?.Witness?.DynamicWeight ?? 0) : 0),
      hasWitness,
    });
  }

  return partitions.sort(
    (a, b) => b.nodes.length - a.nodes.length || compareNames(a.nodes[0] ?? '', b.nodes[0] ?? ''),
  );
}
