/** The answer to a question, as a sentence: who moves where, for how long each group is away, and whether quorum survives. */
import type { Headline } from '../lib/headline';
import { listed } from '../lib/incidents';
import { span } from '../lib/words';
import type { Outcome } from './forecast';
import { RUNS, type Forecast } from './sim.svelte';
import { meaning } from './words';

type Told = Pick<Headline, 'title' | 'text'>;

/** From the shortest to the longest, as one would say it. */
export function range(values: readonly number[]): string {
  const [low, high] = [Math.min(...values), Math.max(...values)];
  const [a, b] = [span(low), span(high)];
  if (a === b) return a;
  const [unitA, unitB] = [a.split(' ')[1], b.split(' ')[1]];
  return unitA === unitB ? `${a.split(' ')[0]} to ${b}` : `${a} to ${b}`;
}

/** `isLater`: something else was done before. */
export function answer(
  acts: readonly string[],
  outcome: Outcome | null,
  forecast: Forecast | null,
  isLater = false,
): Told {
  const question = `${acts.map(meaning).join(' and ')}${isLater ? ' after that' : ''}`;
  if (outcome === null) return { title: `If ${question}`, text: '' };
  const all = forecast === null || forecast.outcomes.length === 0 ? [outcome] : forecast.outcomes;
  const lost = all.filter((one) => one.withoutQuorum > 0).length;
  const moving = outcome.fates.filter((fate) => fate.from !== fate.to);
  const what =
    moving.length > 0
      ? `${listed(moving.map((fate) => fate.group))} ${moving.length === 1 ? 'moves' : 'move'}`
      : outcome.fates.length > 0
        ? 'nothing moves'
        : 'nothing happens to the groups';
  const quorum =
    lost === 0
      ? 'quorum is kept'
      : lost === all.length
        ? outcome.withoutQuorum === Infinity
          ? 'quorum is lost, and everything stops'
          : `there is no quorum for ${span(outcome.withoutQuorum)}`
        : `quorum is lost in ${lost} of ${all.length} runs`;
  const title = lost === all.length ? `If ${question}, ${quorum}` : `If ${question}, ${what} and ${quorum}`;
  return {
    title,
    text: [...outcome.fates.slice(0, 3).map((fate) => away(fate.group, all)), sure(forecast)]
      .filter((part) => part !== '')
      .join(' '),
  };
}

/** `Web would be away for 1.2 to 1.4 s.` */
function away(group: string, all: readonly Outcome[]): string {
  const fates = all.flatMap((one) => one.fates.filter((fate) => fate.group === group));
  const back = fates.flatMap((fate) => (fate.back === null ? [] : [fate.back - fate.gone]));
  if (back.length === 0) return `${group} would *stay away*.`;
  const never = fates.length - back.length;
  const times =
    Math.max(...back) === 0 ? `${group} would *not be away*` : `${group} would be away for *${range(back)}*`;
  return `${times}${never > 0 ? `, and in ${never} of ${fates.length} runs it would not come back` : ''}.`;
}

function sure(forecast: Forecast | null): string {
  if (forecast === null) return '';
  return forecast.outcomes.length < RUNS ? `Run ${forecast.outcomes.length} of ${RUNS}.` : `Based on ${RUNS} runs.`;
}
