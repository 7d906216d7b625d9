/**
 * The lessons against the simulator: the answer that is marked correct is what happens, and tasks
 * are judged as a teacher would judge them. Also writes their part of docs/guides/lessons.md. Needs
 * `public/engine.wasm`.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { scenarioText } from '../src/learn/bundled-scenarios';
import {
  allPassed,
  answerScript,
  goalsOf,
  questionScript,
  taskScript,
  type Lesson,
} from '../src/learn/lesson';
import { LESSONS } from '../src/learn/lessons';
import { SimRun } from '../src/sim/wasm-run';

const ROOT = join(import.meta.dirname, '../..');
const module = new WebAssembly.Module(readFileSync(join(ROOT, 'web-ui/public/engine.wasm')));
const sourceOf = (lesson: Lesson) => scenarioText(lesson.scenario);
const simulate = (text: string) => new SimRun(module).open({ Open: { text } }, true);

/** The goals that an attempt misses. */
function missedGoals(lesson: Lesson, labels: readonly string[]): string[] {
  const actions = labels.flatMap((label) =>
    lesson.task.actions.filter((action) => action.label === label),
  );
  expect(actions, 'every label is an action of the task').toHaveLength(labels.length);
  const script = taskScript(lesson.task, sourceOf(lesson), actions);
  const { steps } = simulate(script.text);
  return script.claims.filter((claim) => !allPassed(claim.lines, steps)).map((claim) => claim.text);
}

const [FORCE, SWITCH_OFF] = ['Force quorum on n1', 'Switch n2 and n3 off'];
/**
 * Attempts, with the numbers of the goals that they must miss by the rules of
 * docs/internals/membership.md and witness.md.
 */
const ATTEMPTS: Record<string, [actions: string[], missed: number[]][]> = {
  'quorum/two-nodes-without-witness': [
    [[], [0]],
    [['Crash n2'], [1]],
    [['Give both nodes a vote', 'Crash n2'], [1]],
    [['Move Web to n2', 'Shut n2 down cleanly'], [1]],
    [['Give the vote to n1', 'Crash n2'], []],
  ],
  'quorum/two-nodes-with-disk': [
    [[], [0, 2]],
    [['Freeze n1'], [1]],
    [['Shut n1 down cleanly', 'Start n1'], [0]],
    [['Move Web to n2', 'Move the disk to n2'], [0]],
  ],
  'quorum/two-nodes-with-share': [
    [[], [0, 1, 2]],
    [['Crash n1'], [1, 2]],
    [['Cut the link'], [0, 1, 2]],
    [
      ['Cut the link', 'Repair the link', 'Crash n1'],
      [1, 2],
    ],
    [
      ['Cut n2 off from the share', 'Crash n1'],
      [0, 1],
    ],
  ],
  'quorum/four-nodes-split-in-half': [
    [[], [1]],
    [['Crash n1'], [0]],
    [['Move Mail to n4'], [1]],
    [['Move the disk to n2'], [1]],
    [['Cut n1 off from the disk', 'Cut n2 off from the disk'], []],
  ],
  'quorum/last-man-standing': [
    [[], [0, 1]],
    [
      ['Crash n4', 'Crash n3', 'Crash n2'],
      [0, 1],
    ],
    [
      ['Crash n3 and n4 together', 'Shut n2 down cleanly'],
      [0, 1],
    ],
    [
      ['Shut n2 down cleanly', 'Crash n4', 'Crash n3'],
      [0, 1],
    ],
    [['Crash n3', 'Crash n4', 'Shut n2 down cleanly'], []],
  ],
  'quorum/witness-lost': [
    [[], [0]],
    [['Move Web to n2'], [0]],
    [['Shut n1 down cleanly'], [0]],
    [['Try the disk again'], [0]],
    [['Turn dynamic quorum off', 'Stop using a witness'], [0]],
  ],
  'quorum/short-and-long-partition': [
    [[], [0]],
    [['Set the threshold to 3 missed heartbeats'], [0]],
    [['Set the threshold to 6 missed heartbeats'], [0]],
    [['Set the threshold to 40 missed heartbeats'], [1]],
  ],
  'quorum/forced-quorum': [
    [[], [0]],
    [[FORCE], [1]],
    [[SWITCH_OFF, FORCE], [2]],
    [[SWITCH_OFF, FORCE, 'Start n2 and n3'], [1]],
    [[FORCE, SWITCH_OFF, 'Start n2 and n3 with prevent quorum'], [1]],
  ],
  'patching-a-node': [
    [[], [0, 1, 2]],
    [['Move Web to n1', 'Pause n3: Drain Roles'], [0]],
    [['Resume n1: Do Not Fail Roles Back', 'Pause n3: Drain Roles'], [0]],
    [['Resume n1: Fail Roles Back', 'Pause n3: Do Not Drain Roles'], [1]],
    [['Resume n1: Do Not Fail Roles Back', 'Move Web to n1', 'Pause n3: Drain Roles'], []],
  ],
  'role-stays-failed': [
    [[], [0]],
    [['Set FailoverThreshold to 3'], [0]],
    [['Set FailoverPeriod to 1 hour'], [0]],
    [['Set RestartThreshold to 2', 'Set FailoverThreshold to 3'], [0]],
  ],
};

/**
 * What the texts state beyond answers and goals, as lines that run on the lesson's cluster,
 * separated by semicolons.
 */
const STATEMENTS: Record<string, Record<string, string>> = {
  'quorum/two-nodes-without-witness': {
    'n2 has the only vote, and Web runs on n1': 'expect votes n2; expect n1 runs App',
    'with a broken cable n2 starts Web':
      'cut n1 n2; after 2s; expect n2 runs App; expect n1 runs nothing',
    'a crash of n1 is survived': 'kill n1; after 2s; expect n2 runs App',
    'a clean stop hands the vote over': 'stop n2; after 2s; expect votes n1',
  },
  'quorum/two-nodes-with-disk': {
    'n1 holds the disk and runs Web':
      'expect votes n1 n2 witness; expect witness on n1; expect n1 runs App',
    'a living node defends the disk':
      'cut n1 n2; after 3s; expect step Lost at n2; expect witness on n1',
    'a thawed node joins, and leaves the disk where it is':
      'freeze n1; after 3s; thaw n1; after 3s; expect n1 Up; expect witness on n2; expect no split brain',
    'a node that has missed decisions reads them from a disk':
      'move Web to n2; after 1s; cut n1 n2; after 3s; expect n1 runs App; kill n1; after 3s; expect n2 runs App',
  },
  'quorum/two-nodes-with-share': {
    'n1 holds the share, and Web runs on n2':
      'expect votes n1 n2 witness; expect witness on n1; expect n2 runs App',
    'n2 challenges and loses':
      'cut n1 n2; after 2s; expect step Challenge at n2; expect step Lost at n2',
    'a node that is out of date waits for the other':
      'cut n1 n2; after 3s; kill n1; after 20s; expect n2 runs nothing; heal; start n1; until Web is Online within 30s',
  },
  'quorum/four-nodes-split-in-half': {
    'there are five votes':
      'expect votes n1 n2 n3 n4 witness; expect n3 runs App; expect Mail Online on n1',
    'n3 stops Web before n2 starts it':
      'partition n1 n2 | n3 n4; until n3 runs nothing; expect not n2 runs App; until n2 runs App',
    'the right half loses its challenge, and its votes':
      'partition n1 n2 | n3 n4; after 2s; expect step Lost at n3; expect votes n1 n2 witness',
  },
  'quorum/last-man-standing': {
    'n1 has no vote': 'expect votes n2 n3 n4; expect n4 runs App',
    'two crashes at once are not survived':
      'kill n1; after 2s; kill n2 n3; after 3s; expect quorum lost at n4',
    'n1 gets a vote and loses it':
      'kill n4; after 3s; expect votes n1 n2 n3; kill n3; after 3s; expect votes n2',
  },
  'quorum/witness-lost': {
    'three votes stay, and a crash of n2 stops the cluster too':
      'cut storage of n1 n2; after 5s; expect votes n1 n2 witness; kill n2; after 3s; expect n1 runs nothing',
    'without the witness n2 has the only vote':
      'cut storage of n1 n2; after 5s; quorum node majority; after 3s; expect votes n2; kill n2; after 3s; expect n1 runs nothing',
  },
  'quorum/short-and-long-partition': {
    'a cut of 0.75 s changes nothing':
      'expect votes n1 n2 n3; partition n1 n2 | n3; after 750ms; heal; after 2s; expect no event 1135; expect outage of Web 0ms',
    'n3 stops Web within a second, and the others wait a little':
      'partition n1 n2 | n3; after 1s; expect n3 runs nothing; after 1s; expect outage of Web above 200ms; expect outage of Web below 400ms',
  },
  'quorum/forced-quorum': {
    'the forced side wins when the link returns':
      'partition n1 | n2 n3; after 3s; offline Web; after 1s; stop n1; after 1s; force n1; after 2s; heal; after 5s; expect Web Online on n1; expect n2 Up',
  },
  'patching-a-node': {
    'a paused node votes, but no role fails over to it':
      'pause n1 drain; after 2s; expect votes n1 n2 n3; kill n2; after 3s; expect Web Online on n3',
  },
  'role-stays-failed': {
    'Simulate Failure uses up the thresholds, and Start Role recovers the role':
      'fail App on request; after 2s; '.repeat(4) +
      'expect Web Failed; online Web; after 1s; expect Web Online',
  },
};

/** Yield between long synchronous tests, so that vitest's worker can report. */
afterEach(() => new Promise<void>((done) => void setImmediate(done)));

describe.each(LESSONS)('$title', (lesson) => {
  test('of three answers, the one marked correct is what happens', () => {
    const script = answerScript(lesson, sourceOf(lesson), lesson.answers);
    const { steps } = simulate(script.text);
    expect(lesson.answers.map((answer) => answer.isCorrect).sort()).toEqual([false, false, true]);
    expect(script.claims.map((claim) => allPassed(claim.lines, steps))).toEqual(
      lesson.answers.map((answer) => answer.isCorrect),
    );
    const claimLines = script.claims.flatMap((claim) => claim.lines);
    expect(
      steps.filter((step) => step.Failure !== null && !claimLines.includes(step.Line)),
    ).toEqual([]);
  });
  test('before the answer nothing is simulated but a healthy cluster', () =>
    expect(simulate(questionScript(sourceOf(lesson)).text).log).toEqual([]));
  test.each(Object.entries(STATEMENTS[lesson.scenario] ?? {}))('%s', (_, lines) => {
    const { failures } = simulate(
      `${questionScript(sourceOf(lesson)).text}${lines.replaceAll('; ', '\n')}\n`,
    );
    expect(failures).toEqual([]);
  });
  test('the solution meets every goal', () =>
    expect(missedGoals(lesson, lesson.task.solution)).toEqual([]));

  const attempts = ATTEMPTS[lesson.scenario] ?? [];
  const goals = goalsOf(lesson.task).map((goal) => goal.text);
  test.each(attempts)('the attempt %j misses the goals %j', (actions, missed) =>
    expect(missedGoals(lesson, actions)).toEqual(missed.map((index) => goals[index])),
  );
  test('doing nothing is tried and fails, and every goal is missed by some attempt', () => {
    expect(attempts.some(([actions, missed]) => actions.length === 0 && missed.length > 0)).toBe(
      true,
    );
    expect(new Set(attempts.flatMap(([, missed]) => missed)).size).toBe(goals.length);
  });
});

function toMarkdown(
  { title, scenario, introduction, question, answers, reason }: Lesson,
  number: number,
): string {
  return [
    `## ${number}. ${title}`,
    ...introduction,
    `**${question}**`,
    '<details><summary>Answer</summary>',
    ...answers.filter((answer) => answer.isCorrect).map((answer) => answer.text),
    ...reason,
    '</details>',
    ['```sh', `cluster scenario run examples/scenarios/${scenario}.scenario --log`, '```'].join(
      '\n',
    ),
  ].join('\n\n');
}

test('docs/guides/lessons.md has the same lessons in the same order', async () => {
  const path = join(ROOT, 'docs/guides/lessons.md');
  const generatedParts = /(<!-- lesson: (\S+) -->\n)[^]*?(<!-- end of lesson -->)/g;
  const page = readFileSync(path, 'utf8');
  expect([...page.matchAll(generatedParts)].map((match) => match[2])).toEqual(
    LESSONS.map(({ scenario }) => scenario),
  );
  const texts = LESSONS.map((lesson, i) => toMarkdown(lesson, i + 1));
  const expected = page.replace(
    generatedParts,
    (_, begin, _name, end) => `${begin}${texts.shift()}\n${end}`,
  );
  await expect(expected).toMatchFileSnapshot(path);
});
