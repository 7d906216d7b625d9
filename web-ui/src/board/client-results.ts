/** What the lab's client has measured, and how it is worded and drawn. */
import type { Schemas } from '../api/types';
import type { StageClient } from '../stage/ClientCard.svelte';
import type { TimeAxis } from '../timeline/time-axis';
import { formatCount } from '../ui/format';
import { href } from '../ui/routes';

/** `GET /lab/client`; the fields are described at `ClientView` in `wolfden-view`. */
export type LabClient = Schemas['ClientView'];
/**
 * One write by the client. `node` is the node that acknowledged it, or null if the write failed.
 */
export interface ClientRequest {
  at: number;
  node: string | null;
}

/** A sentence on entries that were lost or stored twice; null if there are none. */
export function describeDamage({ Group, Lost, Duplicated }: LabClient): string | null {
  const parts: string[] = [];
  if (Lost > 0)
    parts.push(`lost ${formatCount(Lost, 'acknowledged entry', 'acknowledged entries')}`);
  if (Duplicated > 0) parts.push(`stored ${formatCount(Duplicated, 'entry', 'entries')} twice`);
  return parts.length === 0 ? null : `${Group} ${parts.join(' and ')}.`;
}

/**
 * The client's last outage has ended, and every entry that was acknowledged before it has been read
 * back.
 */
export function isVerifiedAfterOutage(
  client: LabClient,
  requests: readonly ClientRequest[],
): boolean {
  const sinceOutage =
    requests.length - 1 - requests.findLastIndex((request) => request.node === null);
  return client.Outages.at(-1)?.To != null && client.Unverified <= sinceOutage;
}

/** How far reading back normally lags behind writing while the ledger responds. */
const READ_BACK_LAG_MS = 2000;

/** How far the counts of lost and repeated entries can be trusted. */
export function describeReadBack({ Outages, Unverified, IntervalMs }: LabClient): string {
  const isFailing = Outages.at(-1)?.To === null;
  if (!isFailing && Unverified * IntervalMs <= READ_BACK_LAG_MS) return 'verifying writes';
  return Unverified === 0
    ? 'all writes verified'
    : `${Unverified.toLocaleString('en')} not yet verified`;
}

/** The client as the stage shows it at a time, which is Infinity for the present. */
export function describeClient(
  client: LabClient,
  requests: readonly ClientRequest[],
  time: number,
  isStale: boolean,
): StageClient {
  const isFailing = requests.findLast(({ at }) => at <= time)?.node === null;
  const counts = [
    { label: 'acknowledged', count: client.Acknowledged, isBad: false },
    { label: 'failed', count: client.Failed, isBad: isFailing },
    { label: 'lost', count: client.Lost, isBad: client.Lost > 0 },
    { label: 'duplicated', count: client.Duplicated, isBad: client.Duplicated > 0 },
  ];
  // A count that the client does not measure must not be shown as 0.
  const measured = counts.slice(0, { Probe: 2, Command: 3, Ledger: 4 }[client.Kind]);

  let note = client.Kind === 'Probe' ? 'probe only' : describeReadBack(client);
  if (client.Acknowledged === 0) note = 'no response yet';
  if (isStale) note = 'the lab is not responding';
  const isPast = time !== Infinity;

  return {
    role: client.Group,
    target:
      client.Kind === 'Ledger'
        ? (/\/\/([^:/]+)/.exec(client.Target)?.[1] ?? client.Group)
        : client.Group,
    href: href(['client']),
    node: requests.findLast(({ at, node }) => at <= time && node !== null)?.node ?? undefined,
    isFailing,
    counts: isPast ? [] : measured,
    note: isPast ? 'counts are kept only for the present' : note,
  };
}

/** The least distance between two strokes, and between two crosses, in pixels. */
const STROKE_DISTANCE_PX = 4;
const CROSS_DISTANCE_PX = 9;

/**
 * Returns the requests' x positions in pixels, grouped by the acknowledging node (null for failed
 * requests). Skips a request that would overlap the previous one.
 */
export function placeRequests(
  requests: readonly ClientRequest[],
  axis: TimeAxis,
  width: number,
): Map<string | null, number[]> {
  const positions = new Map<string | null, number[]>();
  const { from, to } = axis;
  for (const { at, node } of requests) {
    if (at < from || at > to) continue;

    const x = axis.x(at) * width;
    const row = positions.get(node);
    const minDistance = node === null ? CROSS_DISTANCE_PX : STROKE_DISTANCE_PX;
    if (row === undefined) positions.set(node, [x]);
    else if (x - (row.at(-1) ?? 0) >= minDistance) row.push(x);
  }
  return positions;
}
