/** The sites of a studied cluster, with the witness's current and recommended location. */
import type { Machine, Scene, Side } from '../../stage/scene';
import { nodeColour } from '../../timeline/lane-layout';
import type { Design } from './study-run.svelte';

export function siteScene({ Subjects, WitnessSite }: Design, isMoveAdvised: boolean): Scene {
  const names = Subjects.flatMap((site) => site.Nodes);
  const machine = (name: string): Machine => ({
    name,
    status: 'Up',
    look: 'up',
    label: 'Up',
    icon: 'server',
    colour: nodeColour(names, name),
    notes: [],
    tiles: [],
    disks: [],
    partition: 0,
  });
  const sides = Subjects.map(({ Name, Nodes }, i): Side => ({
    site: Name,
    note: '',
    machines: Nodes.map(machine),
    witnessWire: 'reachable',
    link: i + 1 < Subjects.length ? { isCut: false, note: '' } : undefined,
  }));

  const notes = [];
  if (WitnessSite !== null) notes.push(`at ${WitnessSite}`);
  if (isMoveAdvised) notes.push('advised: a separate site');
  const witness = { label: 'Witness', isDisk: false, note: notes.join('; '), isUnreachable: false };
  return { sides, witness: notes.length > 0 ? witness : undefined, isPlan: true };
}
