/** What the stage shows for the histories of simulated faults. Needs `public/engine.wasm`. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { SimRun } from '../src/sim/wasm-run';
import { missedHeartbeats, timeLeft } from '../src/stage/countdown';
import { sceneOf, type Scene } from '../src/stage/scene';

const module = new WebAssembly.Module(
  readFileSync(join(import.meta.dirname, '../public/engine.wasm')),
);

const WEB = 'group Web on n1\nresource App in Web\nonline Web\n';
const THREE_NODES = `nodes 3\ndisk W\nquorum node and disk W\n${WEB}`;
const TWO_SITES = `nodes 4\nsite A n1 n2\nsite B n3 n4\ncloud W at site C\nquorum node and cloud W\n${WEB}`;

/** Returns the scene as a function of the time since the fault, in ms. */
function play(setup: string, fault: string, isUnknown = false): (ms: number) => Scene {
  const text = `${setup}begin\nafter 1s\n${fault}\nafter 60s\n`;
  const { history } = new SimRun(module).open({ Open: { text } }, true);
  const [incident] = history.Incidents;
  return (ms) =>
    sceneOf({
      history,
      at: (incident?.From ?? 0) + ms,
      isUnknown,
      nodes: history.Nodes,
      roles: history.Roles.filter((lane) => !lane.IsSystem),
      incident,
      colour: () => '',
    });
}

const machinesOf = (scene: Scene) => scene.sides.flatMap((side) => side.machines);
const summarize = (scene: Scene) =>
  machinesOf(scene).map(({ name, label, tiles }) =>
    [`${name} ${label}`, ...tiles.map((tile) => `${tile.name} (${tile.look})`)].join(': '),
  );
const votesOf = (scene: Scene) =>
  scene.ballot?.blocks.map(({ label, state }) => `${label} ${state}`);

describe('a kill', () => {
  const at = play(THREE_NODES, 'kill n1');

  test('starts a countdown, and the role is unavailable', () => {
    expect(summarize(at(-1))).toEqual(['n1 Up: Web (online)', 'n2 Up', 'n3 Up']);
    expect(summarize(at(100))).toEqual(['n1 Not responding: Web (unavailable)', 'n2 Up', 'n3 Up']);
    expect(votesOf(at(100))).toEqual(['n2 present', 'n3 present', 'n1 missing', 'disk none']);
  });

  test('leaves an outline where the role was', () => {
    const [killed, ...others] = machinesOf(at(59_000));
    const owner = others.find((machine) => machine.tiles[0]?.look === 'moved');
    expect(killed).toMatchObject({
      look: 'down',
      countdown: undefined,
      tiles: [{ look: 'former', label: `moved to ${owner?.name}` }],
    });
    expect(votesOf(at(59_000))).toEqual(['n2 present', 'n3 present', 'disk present', 'n1 none']);
  });

  test('is not shown if the history has stopped arriving', () => {
    const scene = play(THREE_NODES, 'kill n1', true)(100);
    expect(summarize(scene)).toEqual(['n1 Unknown: Web (unknown)', 'n2 Unknown', 'n3 Unknown']);
    expect(scene.ballot).toBeUndefined();
  });
});

test('one site wins the witness in a split, and the other loses it', () => {
  const at = play(TWO_SITES, 'cut site A B');
  expect([at(-1), at(0)].map(({ sides }) => sides[0]?.link?.isCut)).toEqual([false, true]);
  expect(
    at(100)
      .sides.map((side) => side.note)
      .sort(),
  ).toEqual(['Reaches 2 of 5 votes', 'Reaches 3 of 5 votes']);

  const { sides, witness } = at(59_000);
  expect(sides.map((side) => side.witnessWire).sort()).toEqual(['lost', 'won']);
  const loser = sides.find((side) => side.witnessWire === 'lost');
  expect(loser?.machines.map((machine) => machine.label)).toEqual(['No quorum', 'No quorum']);
  expect(witness?.label).toBe('Cloud witness');
});

test('no role runs without quorum', () => {
  const scene = play(THREE_NODES, 'kill n2 n3')(59_000);
  expect(summarize(scene)).toEqual(['n1 No quorum: Web (unavailable)', 'n2 Down', 'n3 Down']);
  expect(scene.ballot).toMatchObject({ isLost: true, present: 1, needed: 2 });
});

test('a cut link that leaves the network whole is named on its machines', () => {
  const notes = machinesOf(play(THREE_NODES, 'cut n1 n3')(0)).map((machine) => machine.notes);
  expect(notes).toEqual([['no link to n3'], [], ['no link to n1']]);
});

test('the votes of many nodes share a block', () =>
  expect(votesOf(play(`nodes 9\n${WEB}`, 'kill n8 n9')(100))).toEqual([
    '7\u00a0nodes present',
    '2\u00a0nodes missing',
  ]));

test.each([
  [0, 0, '20 s'],
  [5500, 5, '15 s'],
  [19_600, 19, '0.4 s'],
  [23_000, 20, '0.0 s'],
])('%i ms into a countdown of 20 s', (now, missed, left) => {
  const countdown = { from: 0, deadline: 20_000, threshold: 20 };
  expect([missedHeartbeats(countdown, now), timeLeft(countdown, now)]).toEqual([missed, left]);
});
