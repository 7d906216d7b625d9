/**
 * Sends the words of a `cluster` command, and fetches the service's verdict on it. The page never
 * decides for itself whether a command has succeeded.
 */
import { interceptor, send } from './client';
import type { Schemas } from './types';

export interface Command {
  words: string[];
  timeoutMs?: number;
}

export type Accepted = Partial<Schemas['Accepted']>;

/** How long the page waits for the verdict on a command without `--wait`. */
const VERDICT_TIMEOUT_MS = 300_000;
const LONG_POLL_S = 5;
/** A browser opens only six connections to a server, and the page needs the others. */
const MAX_LONG_POLLS = 2;
const PAUSE_MS = 500;

/** A command was accepted, but has not reached the state that it asked for. */
export class CommandFailure extends Error {
  constructor(readonly failure: Partial<Schemas['RefusalView']>) {
    super(failure.Message);
    this.name = 'CommandFailure';
  }
}

/** Throws like `send`, or a `CommandFailure` if the response already has that verdict. */
export async function sendCommand(
  { words, timeoutMs }: Command,
  isLab: boolean,
): Promise<Accepted> {
  const path = isLab ? '/lab/commands' : '/commands';
  const body = { Words: words };
  const accepted = (await send({ method: 'POST', path, body, timeoutMs })) as Accepted;

  if (accepted.Failure != null) throw new CommandFailure(accepted.Failure);
  const hasWaited = words.some((word) => /^--wait(=|$)/.test(word));
  if (hasWaited && accepted.Pending) {
    const pending = accepted.WaitingFor?.join('; ');
    throw new CommandFailure({ Message: `The command has not finished in time: ${pending}.` });
  }
  return accepted;
}

let longPolls = 0;

/**
 * Waits until a pending command has finished, and returns its failure, if any. Gives up after
 * `VERDICT_TIMEOUT_MS`, or when the page switches to a simulation.
 */
export async function awaitFailure(token: string): Promise<CommandFailure | null> {
  const deadline = Date.now() + VERDICT_TIMEOUT_MS;
  while (Date.now() < deadline && interceptor.handler === null) {
    const path = `/settled?wait=${longPolls < MAX_LONG_POLLS ? LONG_POLL_S : 0}`;
    longPolls += 1;
    // The node that was answering may have gone away, and another one can continue the wait.
    const response = await send({ method: 'POST', path, body: { WaitToken: token } }).catch(
      () => null,
    );
    longPolls -= 1;

    const accepted = response as Accepted | null;
    if (accepted !== null && !accepted.Pending)
      return accepted.Failure == null ? null : new CommandFailure(accepted.Failure);
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
  return null;
}
