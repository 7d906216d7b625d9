/** What a fault would do: the same question put to a copy of the cluster again and again, each time with other luck. */
import * as shapes from '../lib/api/shapes';
import { merged } from '../lib/events';
import { at, gaps, lanes } from '../lib/lanes';
import type { Course, Run } from './run';

/** What becomes of a group. */
export interface Fate {
  group: string;
  from: string | null;
  to: string | null;
  /** When it was gone, and when it was back, ms after the fault; null: not at all. */
  gone: number;
  back: number | null;
}
/** One run. */
export interface Outcome {
  fates: Fate[];
  /** For how long no part of the cluster had quorum, ms; Infinity: to the end. */
  withoutQuorum: number;
}

/** So long the copied cluster is left alone before the fault, ms. */
export const BEFORE_MS = 1000;
/** A group that is gone so soon before the fault is told is gone because of it, ms. */
const EARLY_MS = 50;

export function forecast(run: Run, asked: { state: string; seed: number; acts: string[] }): Outcome {
  run.open({ OpenState: { state: asked.state, seed: asked.seed, story: '' } });
  run.go(BEFORE_MS);
  return outcome(run.act(asked.acts), BEFORE_MS);
}

/** What a course does to groups and quorum from a time on, ms after the story began, up to another. */
export function outcome(course: Course, since: number, until = course.end): Outcome {
  const last = shapes.snapshot(course.last);
  if (last === null) return { fates: [], withoutQuorum: Infinity };
  const all = lanes(
    last,
    merged([], shapes.notices(course.notices), Infinity),
    course.began,
    course.began + course.end,
  );
  const [from, to] = [course.began + since, course.began + until];
  const fates = all.groups
    .filter((lane) => !lane.isEmpty)
    .flatMap((lane): Fate[] => {
      const away = gaps(lane.spans, to).filter((gap) => gap.from >= from - EARLY_MS);
      const [before, after] = [at(lane, from - 1)?.owner ?? null, at(lane, to)?.owner ?? null];
      const [first, end] = [away[0], away.at(-1)];
      if (first === undefined || end === undefined)
        return before === after ? [] : [{ group: lane.name, from: before, to: after, gone: 0, back: 0 }];
      return [
        { group: lane.name, from: before, to: after, gone: first.from - from, back: end.isOpen ? null : end.to - from },
      ];
    });
  const lost = gaps(all.quorum, to).filter((gap) => gap.to > from);
  const withoutQuorum = lost.some((gap) => gap.isOpen)
    ? Infinity
    : lost.reduce((sum, gap) => sum + gap.to - Math.max(gap.from, from), 0);
  return { fates, withoutQuorum };
}

/** The longest outage of a run, ms; Infinity when something stays away. */
export function outageOf({ fates }: Outcome): number {
  return Math.max(0, ...fates.map((fate) => (fate.back === null ? Infinity : fate.back - fate.gone)));
}
