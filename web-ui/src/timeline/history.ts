/**
 * The cluster's history as the service or the simulator reports it (`wolfden_view::history`), and
 * look-ups in it. The page infers nothing: states, outages, incidents and headlines all come from
 * there. Times are ms since 1970.
 */
import type { components } from '../../generated/openapi';

type Schemas = components['schemas'];
export type History = Schemas['History'];
export type QuorumSide = Schemas['QuorumSide'];
export type NodeLane = Schemas['NodeLane'];
export type NodeStatus = Schemas['NodeStatus'];
export type RoleLane = Schemas['RoleLane'];
export type ResourceLane = Schemas['ResourceLane'];
export type RoleSpan = Schemas['RoleSpan'];
export type RoleStatus = Schemas['RoleStatus'];
export type Outage = Schemas['Outage'];
export type QuorumStatus = Schemas['QuorumStatus'];
export type WitnessStatus = Schemas['WitnessStatus'];
export type Incident = Schemas['Incident'];
export type IncidentKind = Schemas['IncidentKind'];
export type FaultInForce = Schemas['FaultInForce'];
export type Headline = Schemas['Headline'];
export type TextPart = Schemas['TextPart'];

/** Returns null if the value is not a history. */
export function parseHistory(value: unknown): History | null {
  const history = value as Partial<History> | null | undefined;
  return Array.isArray(history?.Roles) && Array.isArray(history.Headlines)
    ? (history as History)
    : null;
}

/** The span or headline at `time`; undefined before the first. The last span is open-ended. */
export function spanAt<Span extends { From: number }>(
  spans: readonly Span[] | undefined,
  time: number,
): Span | undefined {
  return spans?.findLast((span) => span.From <= time);
}

/** The outage in progress at `time`. */
export function outageAt(lane: RoleLane, time: number): Outage | undefined {
  const outage = spanAt(lane.Outages, time);
  return outage !== undefined && (outage.To == null || outage.To > time) ? outage : undefined;
}

/**
 * The steps of earlier incidents that occurred after `incident` began and before the next incident
 * began, oldest first.
 */
export function concurrentSteps(incidents: readonly Incident[], incident: Incident) {
  const until = incidents.find((other) => other.Number > incident.Number)?.From ?? Infinity;
  return incidents
    .filter((other) => other.Number < incident.Number)
    .flatMap(({ Number, Steps }) =>
      Steps.filter(({ At }) => At >= incident.From && At < until).map((step) => ({
        ...step,
        Incident: Number,
      })),
    )
    .sort((a, b) => a.At - b.At);
}
