/** The buttons that undo the faults in force. The history says which those are, and how. */
import * as actions from '../api/actions';
import { sim } from '../sim/sim.svelte';
import { cluster } from '../stores/cluster.svelte';
import type { FaultInForce } from '../timeline/history';
import { failedRoles } from './reset';

export interface Repair {
  /** The button's text. */
  text: string;
  icon: string;
  action: actions.Action;
  /** It has a button of its own while it is not the main one, because the stage shows none. */
  hasOwnButton?: boolean;
}

const ICONS: Record<FaultInForce['Kind'], string> = {
  Down: 'play',
  Frozen: 'sun',
  Paused: 'play',
  Power: 'play',
  Cut: 'plug',
  Delay: 'heal',
  Injected: 'heal',
};

/** The repair of the latest fault is first. */
export function currentRepairs(faults: readonly FaultInForce[]): Repair[] {
  const repairs = faults.toReversed().map(repairOf);
  // A role would fail again while a fault is injected, so its start comes last.
  const starts = failedRoles().map((name): Repair => ({
    text: `Start ${name}`,
    icon: 'play',
    action: actions.onlineGroup(name),
    hasOwnButton: true,
  }));

  const canAdminister = !sim.isActive && !cluster.quorumLost;
  return [...repairs, ...starts].filter((repair) => canAdminister || !repair.hasOwnButton);
}

function repairOf({ Kind, Text, UndoLabel, Undo }: FaultInForce): Repair {
  const icon = ICONS[Kind];
  const node = cluster.lab?.Nodes.find(({ Name }) => Kind === 'Down' && Name === Undo[0]?.at(-1));
  if (node?.NeedsRebuild)
    return { text: `Rebuild ${node.Name}`, icon, action: actions.rebuildNode(node.Name) };

  const parts = Undo.map((words) => actions.fromWords(UndoLabel, Text, words));
  const undo = actions.combine(UndoLabel, Text, parts);
  const startsNodes = Kind === 'Down' || Kind === 'Power';
  return {
    text: UndoLabel,
    icon,
    action: startsNodes ? actions.withTimeout(actions.START_TIMEOUT_MS, undo) : undo,
    hasOwnButton: Kind === 'Paused' || Kind === 'Injected',
  };
}
