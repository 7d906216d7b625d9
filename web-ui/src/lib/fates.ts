/** Many groups in a few lines: those that met the same fate are one. */
import type { Group } from './api/types';
import { listed, type Incident } from './incidents';
import { at, gaps, type GroupLook, type Lane } from './lanes';
import { span } from './words';

/** A group as a part of a fate. */
export interface Member {
  name: string;
  lane: Lane<GroupLook>;
  /** When it was away, if it was; `isOpen`: it is. */
  gone: number | null;
  back: number;
  isOpen: boolean;
}
export interface Fate {
  key: string;
  /** `125 from n41 to n48`. */
  title: string;
  /** How it is with them now. */
  state: string;
  note: string;
  isBad: boolean;
  /** Sorted by when they were back. */
  members: Member[];
}

/** What is gone so soon before its cause is told belongs to it, ms. */
const EARLY_MS = 2500;

/** Whose absence is so short nobody has missed, ms. */
const UNNOTICED_MS = 50;

/** `incident`: the one that is talked about. `until`: the moment that is shown. */
export function fates(
  groups: readonly Group[],
  lanes: readonly Lane<GroupLook>[],
  incident: Incident | undefined,
  until: number,
): Fate[] {
  const byName = new Map(lanes.map((lane) => [lane.name, lane]));
  const since = incident?.from ?? Infinity;
  const failed: Member[] = [];
  const moved = new Map<string, Member[]>();
  const restarted: Member[] = [];
  const others: Member[] = [];
  for (const group of groups) {
    const lane = byName.get(group.Name) ?? { name: group.Name, spans: [] };
    const away = gaps(lane.spans, until).filter((gap) => gap.from >= since - EARLY_MS);
    const [first, last] = [away[0], away.at(-1)];
    const member: Member = {
      name: group.Name,
      lane,
      gone: first?.from ?? null,
      back: last?.to ?? 0,
      isOpen: last?.isOpen === true,
    };
    const [before, now] = [
      at(lane, since - EARLY_MS)?.owner ?? group.OwnerNode,
      at(lane, until)?.owner ?? group.OwnerNode,
    ];
    if (group.State === 'Failed') failed.push(member);
    else if (before === now && (last === undefined || (!last.isOpen && last.to - last.from < UNNOTICED_MS)))
      others.push(member);
    // Who is still away is on its way, though nobody has decided where to.
    else if (before === now && !member.isOpen) restarted.push(member);
    else if (moved.has(before)) moved.get(before)?.push(member);
    else moved.set(before, [member]);
  }
  const told: Fate[] = [];
  if (failed.length > 0)
    told.push({
      key: 'failed',
      title: failed.length === 1 ? (failed[0]?.name ?? '') : `${count(failed.length)} groups`,
      state: 'Failed',
      note: 'policy has given up',
      isBad: true,
      members: failed,
    });
  if (moved.size > 0)
    told.push(away('moved', [...moved.values()].flat(), (all) => `${count(all)} from ${places([...moved.keys()])}`));
  if (restarted.length > 0) told.push(away('restarted', restarted, (all) => `${count(all)} restarted`));
  if (others.length > 0) {
    const off = groups.filter(
      (group) => group.State === 'Offline' && others.some((one) => one.name === group.Name),
    ).length;
    const online = others.length - off;
    const note = [online > 0 ? `${count(online)} online` : '', off > 0 ? `${count(off)} offline` : '']
      .filter(Boolean)
      .join(', ');
    told.push({
      key: 'others',
      title: told.length === 0 ? `${count(others.length)} groups` : `${count(others.length)} others`,
      state: 'As before',
      note,
      isBad: false,
      members: others,
    });
  }
  return told;
}

const count = (number: number) => number.toLocaleString('en');

/** Those that were gone and are back, or will be. */
function away(key: string, all: readonly Member[], title: (count: number) => string): Fate {
  const members = [...all].sort((a, b) => Number(a.isOpen) - Number(b.isOpen) || a.back - b.back);
  const open = members.filter((one) => one.isOpen).length;
  return {
    key,
    title: title(members.length),
    state: open > 0 ? `${count(open)} away` : 'Online',
    note: lengths(members),
    isBad: open > 0,
    members,
  };
}

/** `n41 to n48` when they follow each other; otherwise names, or how many. */
export function places(names: readonly string[]): string {
  const sorted = [...names].sort((a, b) => a.localeCompare(b, undefined, { numeric: true }));
  const numbers = sorted.map((name) => Number(/\d+$/.exec(name)?.[0] ?? NaN));
  const isRow = sorted.length > 2 && numbers.every((number, i) => i === 0 || number === (numbers[i - 1] ?? 0) + 1);
  return isRow ? `${sorted[0]} to ${sorted.at(-1)}` : listed(sorted, 'nodes');
}

function lengths(members: readonly Member[]): string {
  const all = members.filter((one) => one.gone !== null && !one.isOpen).map((one) => one.back - (one.gone ?? 0));
  if (all.length === 0) return '';
  const [least, most] = [span(Math.min(...all)), span(Math.max(...all))];
  return least === most ? `away ${most}` : `away ${least} to ${most}`;
}

/** After how long so many of them were back, ms after the first was gone; null while it has not come to that. */
export function recovered(members: readonly Member[], share: number): number | null {
  const away = members.filter((one) => one.gone !== null);
  const from = Math.min(...away.map((one) => one.gone ?? Infinity));
  const last = away.filter((one) => !one.isOpen).sort((a, b) => a.back - b.back)[Math.ceil(away.length * share) - 1];
  return last === undefined ? null : last.back - from;
}
