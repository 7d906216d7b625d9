/** Courses of one story that went apart, because somebody did something else at an earlier moment. */
import type { Beside } from '../lib/den.svelte';
import { span } from '../lib/words';
import { outcome } from './forecast';
import type { Course } from './run';
import { meaning } from './words';

/** Something done in the simulation, ms after it began. */
export interface Deed {
  at: number;
  text: string;
}
export interface Branch {
  id: number;
  course: Course;
  /** For the lanes. */
  beside: Beside;
  deeds: readonly Deed[];
}
/** What is done so soon after something else belongs to it, ms. */
export const JOIN_MS = 2500;
/** So many are kept. */
export const BRANCHES = 6;

/** What was done in the one course and not in the other, and when they went apart. */
export function parting(
  one: readonly Deed[],
  other: readonly Deed[],
): { at: number; deeds: readonly Deed[]; isMore: boolean } {
  let same = 0;
  while (one[same] !== undefined && one[same]?.at === other[same]?.at && one[same]?.text === other[same]?.text) same++;
  return {
    at: Math.min(one[same]?.at ?? Infinity, other[same]?.at ?? Infinity),
    deeds: one.slice(same),
    isMore: same > 0,
  };
}

/** `n2 dies and n3 freezes`. */
export function told({ deeds, isMore }: { deeds: readonly Deed[]; isMore: boolean }): string {
  const all = deeds.map((deed) => meaning(deed.text));
  return all.length === 0
    ? `nothing ${isMore ? 'more ' : ''}happens`
    : all.length > 3
      ? `${all[0]} and ${all.length - 1} things more`
      : all.join(', then ');
}

/** What came of it, in a few words. */
export function brief(course: Course, since: number): string {
  const { fates, withoutQuorum } = outcome(course, Math.min(since, course.end));
  if (withoutQuorum === Infinity) return 'quorum is lost';
  const away = fates.filter((fate) => fate.back === null || fate.back > fate.gone);
  const open = away.filter((fate) => fate.back === null).length;
  const longest = Math.max(0, ...away.map((fate) => (fate.back ?? 0) - fate.gone));
  const [first] = away;
  if (first === undefined) return 'no group is away';
  const who = away.length === 1 ? first.group : `${away.length} groups`;
  return open > 0
    ? `${open === away.length ? who : `${open} of ${who}`} stay${open === 1 && away.length === 1 ? 's' : ''} away`
    : `${who} away ${span(longest)}${away.length > 1 ? ' at most' : ''}`;
}
