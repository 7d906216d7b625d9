/** What one would like to know of a cluster before it happens, as lines of a story. */
import { meaning, named } from './words';

/** Questions for more nodes than this are asked at their rows. */
const ASKED = 5;

export function questions(running: readonly string[]): string[][] {
  const dying = running.slice(0, ASKED).map((node) => [`kill ${named(node)}`]);
  const [first, ...others] = running;
  const pair = others.length > 1 ? [[`kill ${running.slice(0, 2).map(named).join(' ')}`]] : [];
  const split =
    first !== undefined && others.length > 1 ? [[`partition ${named(first)} | ${others.map(named).join(' ')}`]] : [];
  return [...dying, ...pair, ...split];
}

export const asked = (acts: readonly string[]): string =>
  acts[0]?.startsWith('partition') ? 'the network splits' : acts.map(meaning).join(', ');
