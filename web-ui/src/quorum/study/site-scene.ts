/** The sites of a studied cluster, with the witness's current and recommended location. */
import type { Part, Side } from '../../picture/picture';
import { nodeColour } from '../../timeline/lane-layout';
import type { Design } from './study-run.svelte';

export function sitePicture(
  { Subjects, WitnessSite }: Design,
  isMoveAdvised: boolean,
): { sides: Side[]; witness?: Part } {
  const names = Subjects.flatMap((site) => site.Nodes);
  const sides = Subjects.map(({ Name, Nodes }, i): Side => ({
    site: { kind: 'site', name: Name },
    nodes: Nodes.map((name) => ({
      kind: 'node',
      name,
      colour: nodeColour(names, name),
      roles: [],
    })),
    witnessWire: 'reachable',
    link: i + 1 < Subjects.length ? { kind: 'link', name: 'link' } : undefined,
  }));

  const notes = [];
  if (WitnessSite !== null) notes.push(`at ${WitnessSite}`);
  if (isMoveAdvised) notes.push('advised: a separate site');
  if (notes.length === 0) return { sides };

  const note = notes.join('; ');
  return { sides, witness: { kind: 'witness', name: 'witness', note, isAnnounced: isMoveAdvised } };
}
