/** Summarizes many roles in a few rows, by what the selected incident did to them. */
import { outageAt, spanAt, type Incident, type Outage, type RoleLane } from '../timeline/history';
import { ROLE_STYLES } from '../timeline/lane-layout';
import { compareNames, formatCount, formatDuration, formatList } from '../ui/format';

export interface SummaryMember {
  name: string;
  lane: RoleLane;
  /** When the role's first outage in the incident began, or null if it had no outage. */
  downAt: number | null;
  /** When its last outage ended. */
  upAt: number;
  /** The last outage has not ended yet. */
  isOpen: boolean;
}
export interface GroupSummary {
  key: 'failed' | 'moved' | 'restarted' | 'others';
  /** For example, `125 from n41 to n48`. */
  title: string;
  /** The label for the members' current state. */
  state: string;
  icon: string;
  note: string;
  isBad: boolean;
  /** Sorted by recovery time. */
  members: SummaryMember[];
}
/** How the map shows a role. `affected`: it had an outage in the incident, and is back. */
export type RoleKind = 'unavailable' | 'unknown' | 'affected' | 'offline' | 'unaffected';

const stateAt = (lane: RoleLane, time: number) => spanAt(lane.Spans, time)?.State ?? 'Unknown';
const outagesIn = (lane: RoleLane, incident: Incident | undefined, time: number): Outage[] =>
  lane.Outages.filter((outage) => outage.Incident === incident?.Number && outage.From <= time);

export function classifyRole(
  lane: RoleLane,
  incident: Incident | undefined,
  time: number,
): RoleKind {
  const state = stateAt(lane, time);
  if (state === 'Unknown') return 'unknown';
  if (ROLE_STYLES[state].isBad || outageAt(lane, time) !== undefined) return 'unavailable';
  if (state === 'Offline' || state === 'Empty') return 'offline';
  return outagesIn(lane, incident, time).length > 0 ? 'affected' : 'unaffected';
}

/** The rows as of `time`; Infinity is the present. */
export function summarizeGroups(
  lanes: readonly RoleLane[],
  incident: Incident | undefined,
  time: number,
): GroupSummary[] {
  const rows: Record<GroupSummary['key'], SummaryMember[]> = {
    failed: [],
    moved: [],
    restarted: [],
    others: [],
  };
  const origins = new Set<string>();
  for (const lane of lanes) {
    const outages = outagesIn(lane, incident, time);
    const first = outages[0];
    const last = outages.at(-1);
    const isOpen = last !== undefined && outageAt(lane, time) === last;
    const member = {
      name: lane.Name,
      lane,
      downAt: first?.From ?? null,
      upAt: last?.To ?? 0,
      isOpen,
    };

    if (stateAt(lane, time) === 'Failed') rows.failed.push(member);
    else if (first === undefined) rows.others.push(member);
    else if (!isOpen && last?.ToNode === first.FromNode) rows.restarted.push(member);
    else {
      rows.moved.push(member);
      origins.add(first.FromNode);
    }
  }

  const hasOnlyOthers = rows.others.length === lanes.length;
  const titles = {
    failed: formatCount(rows.failed.length, 'role'),
    moved: `${rows.moved.length.toLocaleString('en')} from ${formatNodeRange([...origins])}`,
    restarted: `${rows.restarted.length.toLocaleString('en')} restarted`,
    others: formatCount(rows.others.length, hasOnlyOthers ? 'role' : 'other'),
  };

  return (['failed', 'moved', 'restarted', 'others'] as const)
    .filter((key) => rows[key].length > 0)
    .map((key) => summarize(key, titles[key], rows[key], time));
}

/** The row shows the state that most needs attention, and counts the states if they differ. */
function summarize(
  key: GroupSummary['key'],
  title: string,
  members: SummaryMember[],
  time: number,
): GroupSummary {
  const states = members.map((member) => stateAt(member.lane, time));
  const mostUrgentFirst = [
    'Failed',
    'Unavailable',
    'Unreachable',
    'Unknown',
    'Starting',
    'Stopping',
    'Partial',
    'Online',
    'Offline',
  ] as const;
  const counts = mostUrgentFirst
    .map((state) => ({
      ...ROLE_STYLES[state],
      count: states.filter((other) => other === state).length,
    }))
    .filter(({ count }) => count > 0);

  const [first = { ...ROLE_STYLES.Empty, count: 0 }, ...rest] = counts;
  const describe = ({ count, label }: typeof first) =>
    `${count.toLocaleString('en')} ${label.toLowerCase()}`;
  return {
    key,
    title,
    state: rest.length === 0 ? first.label : describe(first),
    icon: first.icon,
    note: [...rest.map(describe), formatOutageRange(members)].filter(Boolean).join(', '),
    isBad: first.isBad === true,
    members: members.sort(
      (a, b) =>
        Number(a.isOpen) - Number(b.isOpen) || a.upAt - b.upAt || compareNames(a.name, b.name),
    ),
  };
}

/** `n41 to n48` for consecutive names; otherwise the names or their count. */
export function formatNodeRange(names: readonly string[]): string {
  const sorted = [...names].sort(compareNames);
  const numbers = sorted.map((name) => Number(/\d+$/.exec(name)?.[0] ?? NaN));
  const isConsecutive =
    sorted.length > 2 &&
    numbers.every((number, i) => i === 0 || number === (numbers[i - 1] ?? 0) + 1);
  return isConsecutive ? `${sorted[0]} to ${sorted.at(-1)}` : formatList(sorted, 'nodes');
}

function formatOutageRange(members: readonly SummaryMember[]): string {
  const durations = members
    .filter((member) => member.downAt !== null && !member.isOpen)
    .map((member) => member.upAt - (member.downAt ?? 0));
  if (durations.length === 0) return '';

  const shortest = formatDuration(Math.min(...durations));
  const longest = formatDuration(Math.max(...durations));
  return shortest === longest ? `down ${longest}` : `down ${shortest} to ${longest}`;
}

/**
 * Time from the first outage until `fraction` of the groups had recovered; null if not reached yet.
 */
export function recoveryTimeMs(members: readonly SummaryMember[], fraction: number): number | null {
  const affected = members.filter((member) => member.downAt !== null);
  const from = Math.min(...affected.map((member) => member.downAt ?? Infinity));
  const recovered = affected.filter((member) => !member.isOpen).sort((a, b) => a.upAt - b.upAt);
  const last = recovered[Math.ceil(affected.length * fraction) - 1];
  return last === undefined ? null : last.upAt - from;
}
