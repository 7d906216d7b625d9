/** A scenario as a lesson: the story in paragraphs, and a question at each thing that it expects. */
import type { Course, Done } from './run';

export interface Question {
  line: number;
  /** When it is asked, ms after the story began. */
  at: number;
  /** When it is answered. */
  until: number;
  /** It comes to be so; otherwise it is so at this moment. */
  isNext: boolean;
  /** What is said to be true. */
  claim: string;
  isTrue: boolean;
  /** What is. */
  truth: string;
}

/** The comment above the script, in paragraphs. */
export function story(text: string): string[] {
  const comment = /^(?:#[^\n]*\n)*/.exec(text)?.[0] ?? '';
  const plain = comment.replace(/^# ?/gm, '').trim();
  return plain
    .split(/\n\s*\n/)
    .map((part) => part.replaceAll('\n', ' ').replace(/ ?\(reference [^)]*\)/g, ''))
    .filter((part) => part !== '');
}

const people = (names: string) => {
  const all = names
    .trim()
    .split(/\s+/)
    .map((name) => (name === 'witness' ? 'the witness' : name));
  return all.length < 2 ? (all[0] ?? '') : `${all.slice(0, -1).join(', ')} and ${all.at(-1)}`;
};
const FORMS: [RegExp, (...found: string[]) => string][] = [
  [/^quorum kept at (\S+)$/, (node) => `${node} has quorum.`],
  [/^quorum lost at (\S+)$/, (node) => `${node} has no quorum.`],
  [/^votes (.+)$/, (names) => `The votes that count are those of ${people(names)}.`],
  [/^witness on (\S+)$/, (node) => `The witness votes on ${node}.`],
  [/^witness nowhere$/, () => 'The witness votes nowhere.'],
  [/^step Won at (\S+)$/, (node) => `${node} wins the witness.`],
  [/^step Lost at (\S+)$/, (node) => `${node} arbitrates for the witness and loses.`],
  [/^step Challenge at (\S+)$/, (node) => `${node} arbitrates for the witness.`],
  [/^refused.*$/, () => 'The write is refused.'],
  [/^unanswered$/, () => 'The write is not answered.'],
  [/^event 1177 at (\S+)$/, (node) => `${node} loses quorum and stops everything.`],
  [/^event 1135 at (\S+)$/, (node) => `${node} is removed from the cluster.`],
  [/^(\S+) runs nothing$/, (node) => `${node} no longer runs anything.`],
  [/^(\S+) runs (.+)$/, (node, resource) => `${resource} runs on ${node}.`],
  [/^(.+) is (\S+) on (\S+)$/, (name, state, node) => `${name} is ${state.toLowerCase()} on ${node}.`],
  [
    /^(.+?) (?:is )?(Online|Offline|Failed|Up|Down|Paused)(?: on (\S+))?$/,
    (name, state, node) => `${name} is ${state.toLowerCase()}${node === '' ? '' : ` on ${node}`}.`,
  ],
];

/** What a line claims, for people; null when it claims nothing that one could guess. */
export function claim(line: string): { text: string; isTrue: boolean } | null {
  const found = /^(until|expect)\s+(not |no )?(.+?)(?:\s+within \S+)?$/.exec(line.replace(/\s+#.*$/, '').trim());
  const said = found?.[3]?.replaceAll('"', '') ?? '';
  for (const [form, tell] of FORMS) {
    const parts = form.exec(said);
    if (parts !== null)
      return { text: tell(...parts.slice(1).map((part) => part ?? '')), isTrue: found?.[2] === undefined };
  }
  return null;
}

const other = (node: string) => (node === 'n1' ? 'n2' : 'n1');
/** What somebody could believe instead. */
const MISTAKES: [RegExp, (...found: string[]) => string][] = [
  [/^(\S+) has quorum\.$/, (node) => `${node} has no quorum.`],
  [/^(\S+) has no quorum\.$/, (node) => `${node} has quorum.`],
  [/^(\S+) loses quorum and stops everything\.$/, (node) => `${node} keeps quorum and goes on.`],
  [/^(\S+) runs nothing any more\.$/, (node) => `${node} goes on with its groups.`],
  [/^(.+ those of \S+) and the witness\.$/, (nodes) => `${nodes}.`],
  [/^(.+ those of .+), (\S+) and the witness\.$/, (nodes, last) => `${nodes} and ${last}.`],
  [/^(.+ those of \S+)\.$/, (node) => `${node} and the witness.`],
  [/^The witness votes on (\S+)\.$/, (node) => `The witness votes on ${other(node)}.`],
  [/^(.+) is online on (\S+)\.$/, (name, node) => `${name} is online on ${other(node)}.`],
  [/^(\S+) is up\.$/, (node) => `${node} is down.`],
  [/^(\S+) is down\.$/, (node) => `${node} is up.`],
  [/^The write is refused\.$/, () => 'The write is acknowledged.'],
];

/** Every other claim is a mistake: who says yes to everything learns nothing. */
function mistake(claim: string, isNext: boolean): string | null {
  for (const [form, tell] of MISTAKES) {
    const parts = form.exec(claim);
    if (parts !== null)
      return isNext ? tell(...parts.slice(1)).replace(/ is (up|down)\.$/, ' stays $1.') : tell(...parts.slice(1));
  }
  return null;
}

/** The questions of a course: of several that are asked at one moment, the first that somebody could guess. */
export function questions(course: Course): Question[] {
  const lines = course.text.split('\n');
  const asked: Question[] = [];
  // So that nobody can count along, the text says with which it begins.
  const odd = course.text.length % 2;
  course.steps.forEach((step: Done, i) => {
    const said = claim(lines[step.Line - 1] ?? '');
    const before = course.steps[i - 1];
    // Only what follows from something that was done: two claims in a row ask about the same.
    const isFresh = before === undefined || claim(lines[before.Line - 1] ?? '') === null;
    if (said === null || !isFresh || step.Failure !== null) return;
    const isNext = (lines[step.Line - 1] ?? '').startsWith('until');
    const wrong = said.isTrue && asked.length % 2 === odd ? mistake(said.text, isNext) : null;
    asked.push({
      line: step.Line,
      at: step.From,
      until: step.To,
      isNext,
      claim: wrong ?? said.text,
      isTrue: said.isTrue && wrong === null,
      truth: said.isTrue ? said.text : `Not so: ${said.text}`,
    });
  });
  return asked;
}
