/**
 * The types that define a lesson, and the functions that build a lesson's scenario scripts.
 *
 * Nothing here knows how a cluster behaves. Answers and goals are `expect` lines of the scenario
 * language, and the simulator says whether they hold. Texts may use `**bold**` and `` `code` ``.
 */
import type { StepResult } from '../sim/wasm-run';

export interface Lesson {
  title: string;
  /** One sentence for the list of lessons. Like the title, it does not reveal the answer. */
  summary: string;
  /** The file in `examples/scenarios` whose cluster the lesson uses, without its extension. */
  scenario: string;
  /** The nodes on the left of the stage, and those on the right. */
  sides: readonly (readonly string[])[];
  witness: 'disk' | 'share' | null;
  introduction: readonly string[];
  question: string;
  /** What the stage announces while the question is open, by `Target`. */
  announced: Readonly<Record<Target, string>>;
  /** The scenario lines that the question is about. */
  steps: readonly string[];
  answers: readonly Answer[];
  reason: readonly string[];
  task: Task;
}

/** A part of the stage: the name of a node, `witness` or `link`. */
export type Target = string;

/** A statement that is true if all its conditions hold. Each condition becomes an `expect` line. */
export interface Claim {
  text: string;
  conditions: readonly string[];
}
export interface Answer extends Claim {
  isCorrect: boolean;
  reply: string;
}

export interface Task {
  title: string;
  text: string;
  hint: string;
  /** The lines that run before the student's actions. */
  before: readonly string[];
  actions: readonly TaskAction[];
  /** The lines that run after the student's actions, with each goal placed where it must hold. */
  after: readonly (string | Claim)[];
  /** The label of the button that runs `after`; null if it runs after every action. */
  finish: string | null;
  /** The labels of the actions of one solution. */
  solution: readonly string[];
  /** Shown once the task is solved. */
  explanation: string;
}
export interface TaskAction {
  label: string;
  lines: readonly string[];
  /** The part of the stage that also offers this action. */
  target: Target | null;
}

/** A scenario, and the numbers of the lines (from 1) whose results the lesson shows. */
export interface LessonScript {
  text: string;
  /** For each claim, its `expect` lines. */
  claims: { text: string; lines: number[] }[];
  /** For each of the student's actions, its lines. */
  actionLines: number[][];
}

/** The most actions in one attempt at a task. */
export const MAX_TASK_ACTIONS = 8;
/** The healthy cluster is shown for this long before anything happens. */
const LEAD_IN = 'after 1s';
/** The time that the cluster gets after each of the student's actions. */
const AFTER_ACTION = 'after 3s';

/**
 * Before the answer only the healthy cluster is simulated, so that no page can show what follows.
 */
export function questionScript(source: string): LessonScript {
  return buildScript(source, [], [], []);
}

/** The script that runs the question's steps, and then checks `claims`. */
export function answerScript(
  lesson: Lesson,
  source: string,
  claims: readonly Claim[] = [],
): LessonScript {
  return buildScript(source, lesson.steps, [], claims);
}

/** An attempt at the task. Until it is `finished`, it ends after the student's last action. */
export function taskScript(
  task: Task,
  source: string,
  actions: readonly TaskAction[],
  finished = true,
): LessonScript {
  return buildScript(source, task.before, actions, finished ? task.after : []);
}

export const goalsOf = (task: Task): Claim[] =>
  task.after.filter((part) => typeof part !== 'string');

/** `source` is the text of the scenario file. Only its setup, up to `begin`, is used. */
function buildScript(
  source: string,
  before: readonly string[],
  actions: readonly TaskAction[],
  after: readonly (string | Claim)[],
): LessonScript {
  const sourceLines = source.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  const lines = [...sourceLines.slice(0, sourceLines.indexOf('begin') + 1), LEAD_IN, ...before];

  /** Returns the numbers of the added lines. */
  const append = (added: readonly string[]) => added.map((line) => lines.push(line));
  const actionLines = actions.map((action) => append([...action.lines, AFTER_ACTION]));

  const claims: LessonScript['claims'] = [];
  for (const part of after) {
    if (typeof part === 'string') lines.push(part);
    else
      claims.push({
        text: part.text,
        lines: append(part.conditions.map((condition) => `expect ${condition}`)),
      });
  }

  return { text: `${lines.join('\n')}\n`, claims, actionLines };
}

/** Whether all these lines ran, and none failed. */
export function allPassed(lines: readonly number[], steps: readonly StepResult[]): boolean {
  return lines.every((line) => steps.some((step) => step.Line === line && step.Failure === null));
}

/** The simulator's message about the first of these lines that failed; null if none did. */
export function firstFailure(
  lines: readonly number[],
  steps: readonly StepResult[],
): string | null {
  return steps.find((step) => lines.includes(step.Line) && step.Failure !== null)?.Failure ?? null;
}
