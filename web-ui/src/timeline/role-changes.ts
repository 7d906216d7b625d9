/** A role's starts, stops and restarts as events. The cluster reports those only for resources. */
import type { History, RoleSpan, RoleStatus } from './history';

export interface RoleChange {
  at: number;
  text: string;
  isBad: boolean;
  /** The title of the incident that it belongs to. */
  cause: string | undefined;
}

/** The other states are either a step on the way to these, or have a notice of their own. */
const TEXTS: Partial<Record<RoleStatus, (node: RoleSpan['Node']) => string>> = {
  Online: (node) => `It came online on ${node}.`,
  Partial: (node) => `It is partly online on ${node}.`,
  Stopping: (node) => `It began to stop on ${node}.`,
  Offline: () => 'It went offline.',
  Unavailable: () => 'It became unavailable.',
  Unreachable: (node) => `Clients cannot reach it on ${node}.`,
};

/** Oldest first. */
export function roleChanges({ Roles, Incidents }: History, name: string): RoleChange[] {
  const lane = Roles.findLast((role) => role.Name.toLowerCase() === name.toLowerCase());
  if (lane === undefined) return [];

  const incidents = Incidents.filter((incident) => incident.Roles.includes(lane.Name));
  return lane.Spans.slice(1).flatMap(({ From, State, Node }, index) => {
    const text = TEXTS[State]?.(Node);
    const before = lane.Spans[index];
    // A new owner begins a new span, even while the role is not running.
    if (text === undefined || (before && text === TEXTS[before.State]?.(before.Node))) return [];

    const incident = incidents.findLast(
      ({ From: began, To }) => began <= From && From <= (To ?? From),
    );
    const isBad = State === 'Unavailable' || State === 'Unreachable';
    return [{ at: From, text, isBad, cause: incident?.Title }];
  });
}
