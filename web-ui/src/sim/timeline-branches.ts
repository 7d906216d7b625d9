/**
 * Branches: alternative timelines of a simulation, created by acting differently at an earlier
 * time.
 */
import { formatDuration } from '../ui/format';
import type { SimTimeline } from './wasm-run';

/** An action in the simulation; `at` is ms since its start. */
export interface SimAction {
  at: number;
  text: string;
}
export interface Branch {
  id: number;
  timeline: SimTimeline;
  actions: readonly SimAction[];
}
/** Actions this close together count as one fault. */
export const JOIN_MS = 2500;
export const MAX_BRANCHES = 6;

/** Returns the time at which two action lists diverge, and the remaining actions of `own`. */
export function divergence(
  own: readonly SimAction[],
  other: readonly SimAction[],
): { at: number; actions: readonly SimAction[]; hasSharedPrefix: boolean } {
  let shared = 0;
  while (
    own[shared] !== undefined &&
    own[shared]?.at === other[shared]?.at &&
    own[shared]?.text === other[shared]?.text
  )
    shared++;
  return {
    at: Math.min(own[shared]?.at ?? Infinity, other[shared]?.at ?? Infinity),
    actions: own.slice(shared),
    hasSharedPrefix: shared > 0,
  };
}

/** For example `n2 dies, then n3 freezes`. */
export function describeActions(
  {
    actions,
    hasSharedPrefix,
  }: {
    actions: readonly SimAction[];
    hasSharedPrefix: boolean;
  },
  describeAction: (line: string) => string,
): string {
  const descriptions = actions.map((action) => describeAction(action.text));
  if (descriptions.length === 0) return `nothing ${hasSharedPrefix ? 'more ' : ''}happens`;
  if (descriptions.length > 3)
    return `${descriptions[0]} and ${descriptions.length - 1} more actions`;
  return descriptions.join(', then ');
}

/**
 * Describes in a few words the outages that began at or after `since` (ms since the start).
 */
export function summarizeTimeline({ history, startedAt }: SimTimeline, since: number): string {
  if (history == null) return '';
  if (history.Quorum.at(-1)?.State === 'Lost') return 'quorum is lost';

  const roles = history.Roles.filter((lane) => !lane.IsSystem);
  const outages = roles.flatMap(({ Name, Outages }) =>
    Outages.filter(({ From }) => From >= startedAt + since).map(({ From, To }) => ({
      Name,
      From,
      To,
    })),
  );
  const lasting = outages.filter(({ To }) => To == null);
  const names = [...new Set((lasting.length > 0 ? lasting : outages).map(({ Name }) => Name))];
  if (names.length === 0) return 'no downtime';

  const subject = names.length === 1 ? names[0] : `${names.length} roles`;
  if (lasting.length > 0) return `${subject} ${names.length === 1 ? 'stays' : 'stay'} unavailable`;

  const longest = Math.max(...outages.map(({ From, To }) => (To ?? From) - From));
  const qualifier = outages.length > 1 ? 'up to ' : '';
  return `${subject} unavailable for ${qualifier}${formatDuration(longest)}`;
}
