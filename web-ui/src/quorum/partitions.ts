/** The partitions of a lab's network, by which its picture is laid out. */

import type { Lab } from '../api/types';
import { compareNames } from '../ui/format';

/**
 * The sets of running nodes that reach each other, directly or indirectly, largest first. A link
 * counts only if it works in both directions.
 */
export function findPartitions(lab: Lab): string[][] {
  const running = lab.Nodes.filter((node) => node.Process === 'running').map((node) => node.Name);
  const cut = new Set(
    lab.Links.filter((link) => link.Cut).flatMap((link) => [
      `${link.From}>${link.To}`,
      `${link.To}>${link.From}`,
    ]),
  );

  const visited = new Set<string>();
  const partitions: string[][] = [];
  for (const start of running) {
    if (visited.has(start)) continue;

    // Iterating over a Set also visits the elements that are added during the loop.
    const nodes = new Set([start]);
    for (const node of nodes)
      for (const other of running) if (!cut.has(`${node}>${other}`)) nodes.add(other);
    for (const name of nodes) visited.add(name);
    partitions.push([...nodes].sort(compareNames));
  }

  return partitions.sort((a, b) => b.length - a.length || compareNames(a[0] ?? '', b[0] ?? ''));
}
