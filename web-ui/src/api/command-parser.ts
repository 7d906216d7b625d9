/**
 * Commands that are typed into the search field. The field recognises only a command's name, and
 * the cluster parses the rest. A test of the command line generates `commands.json`.
 */
import { join as shellJoin, split } from 'shlex';
import COMMANDS from '../../commands.json';
import { fromWords, withTimeout, type Action } from './actions';

export const COMMAND_LINES = COMMANDS.flatMap(({ Forms }) => Forms);
/** A procedure such as `restype reload` waits for each of its steps. */
const TIMEOUT_MS = 3_600_000;

/** Splits a line like a shell; an unclosed quote ends at the end of the line. */
export function splitArgs(line: string): string[] {
  for (const closing of ['', '"', "'"]) {
    try {
      return split(line + closing);
    } catch {
      // The user is still typing, so try with a closing quote.
    }
  }
  return [];
}

/** `Words` has the spellings of each word of a command's name. */
const findCommand = (args: readonly string[]) =>
  COMMANDS.find(({ Words }) => Words.every((spellings, i) => spellings.includes(args[i] ?? '')));

/** The group or resource that a command line creates, if any. */
export function createdObject(line: string): { Kind: 'Group' | 'Resource'; Name: string } | null {
  const [kind, verb, name] = splitArgs(line.replace(/^\s*cluster\s+/, ''));
  if (verb !== 'create' || name === undefined) return null;
  if (kind === 'group' || kind === 'role') return { Kind: 'Group', Name: name };
  if (kind === 'resource') return { Kind: 'Resource', Name: name };
  return null;
}

export interface TypedCommand {
  action: Action;
  /** False if the line may be an ordinary search, such as "start order". */
  isCertain: boolean;
}

/**
 * The action that sends a line to the cluster, or null if the line is not a command or is still
 * incomplete.
 */
export function parseCommand(line: string): TypedCommand | null {
  const typed = splitArgs(line);
  const hasProgram = typed[0] === 'cluster';
  const args = hasProgram ? typed.slice(1) : typed;

  // As in a scenario, faults and "drain" need no noun.
  const withNoun = [args[0] === 'drain' ? 'node' : 'lab', ...args];
  const isShort =
    !hasProgram && args.length > 1 && args[0] !== 'add' && findCommand(withNoun) !== undefined;
  const words = isShort ? withNoun : args;
  const definition = findCommand(words);

  // Enter after a single word such as "stop" must not stop the cluster.
  const isDeliberate = hasProgram || words.length > 1 || words[0]?.includes('-') === true;
  const isKnownCommand = definition !== undefined && isDeliberate;
  const isExplicitCommand = hasProgram && words.length > 0;
  if (!isKnownCommand && !isExplicitCommand) return null;

  const needsArguments =
    definition?.Forms.every((form) => form.split(' ').length > definition.Words.length) ?? false;
  if (needsArguments && words.length === definition?.Words.length) return null;

  const label = shellJoin(words);
  const action = withTimeout(TIMEOUT_MS, fromWords(label, label, words));
  return {
    // A simulation also has faults that are not commands, such as `kill monitor of "Disk 1"`.
    action: isShort ? { ...action, lines: [line.trim()] } : action,
    isCertain: definition !== undefined && !isShort && (hasProgram || definition.Words.length > 1),
  };
}

/** The forms that match a partly typed line. */
export function completeCommand(line: string): string[] {
  const typed = splitArgs(line.replace(/^\s*cluster\s+/, ''))
    .join(' ')
    .toLowerCase();
  const commandName = (template: string) => template.split(' ').slice(0, 2).join(' ');
  return typed.length < 3
    ? []
    : COMMAND_LINES.filter(
        (template) =>
          commandName(template).startsWith(typed) || typed.startsWith(`${commandName(template)} `),
      );
}
