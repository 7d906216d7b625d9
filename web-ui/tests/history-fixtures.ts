/** Small histories for the tests of the code that draws them. */
import type { History, Incident, Outage, RoleLane, RoleStatus } from '../src/timeline/history';

export const END = 60_000;

/**
 * Each span is its start, state and node; each outage its start and end, and it belongs to
 * incident 1.
 */
export function roleLane(
  name: string,
  spans: [number, RoleStatus, string][],
  outages: [from: number, to: number | null, isExact?: boolean][] = [],
): RoleLane {
  const nodeAt = (time: number) => spans.findLast(([from]) => from <= time)?.[2] ?? '';
  return {
    Name: name,
    Id: name,
    IsSystem: false,
    Spans: spans.map(([From, State, Node], i) => ({
      From,
      To: spans[i + 1]?.[0] ?? END,
      State,
      Node,
      AlsoOn: [],
    })),
    Outages: outages.map(([From, To, IsExact = true]): Outage => ({
      From,
      To,
      IsExact,
      FromNode: nodeAt(From - 1),
      ToNode: To === null ? null : nodeAt(To),
      Incident: 1,
    })),
  };
}

export const INCIDENT = { Number: 1, From: 10_000 } as Incident;

export const historyWith = (fields: Partial<History>): History => ({
  From: 0,
  To: END,
  Nodes: [],
  Roles: [],
  Quorum: [],
  Witness: [],
  Cuts: [],
  Faults: [],
  Incidents: [],
  Headlines: [],
  NotAnswering: [],
  ...fields,
});
