/** The faults suggested as "what if" questions, as the lines that their buttons send. */
import { killNodes, setLink } from '../api/actions';
import type { Snapshot } from '../api/types';

/** Further nodes have the button only in their rows. */
const MAX_KILL_SUGGESTIONS = 5;

/** The nodes whose service is running, according to a snapshot. */
export function runningNodes(snapshot: Snapshot | null): string[] {
  if (snapshot?.Lab != null)
    return snapshot.Lab.Nodes.filter((node) => node.Process === 'running').map((node) => node.Name);
  return (snapshot?.Nodes ?? []).filter((node) => node.State !== 'Down').map((node) => node.Name);
}

/**
 * Suggests killing each node, killing two together, and isolating one. `all` also includes the
 * nodes that are down.
 */
export function suggestFaults(running: readonly string[], all: readonly string[]): string[][] {
  const kill = (...nodes: string[]) => killNodes(nodes).command;
  const cut = (from: string, to: string) => setLink(from, to, true).command;

  const kills = running.slice(0, MAX_KILL_SUGGESTIONS).map((node) => [kill(node)]);
  const [first, second, third] = running;
  if (first === undefined || second === undefined) return kills;
  if (third === undefined) return [...kills, [cut(first, second)]];

  const others = all.filter((node) => node !== first);
  // Cut each link, because a `partition` line would also restore the cut links within each side.
  return [...kills, [kill(first, second)], others.map((node) => cut(first, node))];
}

/** `n1 dies`; the cuts of all links of one node are named as one fault. */
export function describeFault(
  lines: readonly string[],
  nodeCount: number,
  describeAction: (line: string) => string,
): string {
  const cutNodes = lines.map(
    (line) => /^(?:cluster lab )?cut (?!storage |site |network )(\S+) \S+$/.exec(line)?.[1],
  );
  const coversAllLinks = lines.length > 1 && lines.length >= nodeCount - 1;
  if (coversAllLinks && cutNodes.every((node) => node !== undefined && node === cutNodes[0]))
    return `${cutNodes[0]?.replace(/["']/g, '')} is cut off`;
  // A running node is killed first, so that it can start with forced quorum.
  const forced = lines[0]?.replace(
    /^cluster lab kill (.+)/,
    'cluster node start $1 --force-quorum',
  );
  if (lines.length === 2 && forced === lines[1]) return describeAction(lines[1] ?? '');
  return lines.map(describeAction).join(' and ');
}
