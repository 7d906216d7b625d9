/** UI state: the selection, recent commands and toasts. */
import { errorText } from '../api/error-text';
import { interceptor, Refusal, send, UnreachableError } from '../api/client';
import type { Action, FollowUp } from '../api/actions';
import type { Renamable } from '../api/admin-actions';
import { awaitFailure, CommandFailure, sendCommand, type Accepted } from '../api/commands';
import { cluster } from './cluster.svelte';
import { router } from './router.svelte';

/** The row of the board that is open. */
export interface Selection {
  Kind: 'Node' | 'Group';
  Name: string;
}

/** The kinds of selection, by their word in the address: `?select=role:Web`. */
const SELECTION_WORDS = { Node: 'node', Group: 'role' } as const;

function parseSelection(text: string | null): Selection | null {
  for (const [kind, word] of Object.entries(SELECTION_WORDS))
    if (text?.startsWith(`${word}:`))
      return { Kind: kind as Selection['Kind'], Name: text.slice(word.length + 1) };
  return null;
}

/** A command that was sent, and its outcome. */
export interface CommandRecord {
  id: number;
  command: string;
  outcome: 'sent' | 'accepted' | 'failed' | 'refused' | 'unknown' | 'unreachable';
  /** The command went to a simulation, and not to the live cluster. */
  isSimulated: boolean;
}

/** Why an action failed, or what the cluster has noted about one that it accepted. */
export interface Toast {
  id: number;
  isError: boolean;
  title: string;
  /** `ERROR_... (5071)`, when the cluster gave one. */
  code: string;
  text: string;
  facts: [string, string][];
  command: string;
  /** An action that is still needed. The toast stays until it is done or the toast is dismissed. */
  followUp?: FollowUp;
}

const MAX_COMMANDS = 50;
const MAX_TOASTS = 4;
/** How long a toast stays unless it is dismissed. */
const ERROR_TOAST_MS = 12_000;
const NOTE_TOAST_MS = 6000;

class UiStore {
  #selectionText = $derived(router.query.get('select'));
  readonly selection = $derived(parseSelection(this.#selectionText));
  /** The command of the hovered or focused button. */
  commandPreview = $state<string | null>(null);
  /** Newest first. */
  commands = $state.raw<readonly CommandRecord[]>([]);
  toasts = $state.raw<readonly Toast[]>([]);
  /** The action that the user is being asked to confirm. */
  unconfirmed = $state.raw<Action | null>(null);
  /** The object for which the user is being asked for a new name. */
  renaming = $state.raw<Renamable | null>(null);
  #nextId = 1;

  select(selection: Selection | null): void {
    router.setQuery({
      select: selection && `${SELECTION_WORDS[selection.Kind]}:${selection.Name}`,
    });
  }

  isSelected(kind: Selection['Kind'], name: string): boolean {
    return this.selection?.Kind === kind && this.selection.Name === name;
  }

  /** Opens an object's row, or closes it when it is open. */
  toggle(selection: Selection): void {
    this.select(this.isSelected(selection.Kind, selection.Name) ? null : selection);
  }

  /**
   * Sends the action and records the outcome. Returns true if it was accepted; otherwise a toast
   * says why not. A command that fails later also gets a toast.
   */
  async perform(action: Action): Promise<boolean> {
    try {
      await this.#send(action);
      return true;
    } catch (error) {
      this.#showError(action, error);
      return false;
    }
  }

  /**
   * Like `perform`, for a form that shows the problem next to a field. `response` answers the last
   * step.
   */
  async attempt(action: Action): Promise<{ response: unknown; problem: string | null }> {
    try {
      return { response: await this.#send(action), problem: null };
    } catch (error) {
      return { response: null, problem: errorText(error) };
    }
  }

  async #send(action: Action): Promise<unknown> {
    this.commandPreview = null;
    const id = this.record(action.command, 'sent');

    const reportFailure = (failure: CommandFailure) => {
      this.#setOutcome(id, 'failed');
      this.#showError(action, failure);
    };

    try {
      let response: Accepted | null = null;
      if (interceptor.handler !== null && action.lines !== undefined)
        await interceptor.handler.run(action.lines, (view) =>
          reportFailure(new CommandFailure(view)),
        );
      else
        for (const step of action.steps)
          response =
            'words' in step
              ? await sendCommand(step, cluster.lab !== null)
              : ((await send(step)) as Accepted | null);
      await action.finish?.();
      this.#setOutcome(id, 'accepted');

      if (response?.Note != null && !action.showsNote)
        this.showNote(action.command, response.Note, action.followUp);
      // The button is free again while the command is pending.
      if (response?.WaitToken != null)
        void awaitFailure(response.WaitToken).then((failure) => failure && reportFailure(failure));
      return response;
    } catch (error) {
      if (error instanceof CommandFailure) this.#setOutcome(id, 'failed');
      else if (error instanceof Refusal)
        this.#setOutcome(id, error.isOutcomeUnknown ? 'unknown' : 'refused');
      else this.#setOutcome(id, 'unreachable');
      throw error;
    }
  }

  /** Adds a command to the recent ones. Returns the id of its record. */
  record(command: string, outcome: CommandRecord['outcome']): number {
    const id = this.#nextId++;
    const isSimulated = interceptor.handler !== null;
    this.commands = [{ id, command, outcome, isSimulated }, ...this.commands].slice(
      0,
      MAX_COMMANDS,
    );
    return id;
  }

  /** Shows what the cluster has noted about a command that it accepted. */
  showNote(command: string, text: string, followUp?: FollowUp): void {
    const title = followUp === undefined ? 'Accepted' : 'Not in effect yet';
    if (followUp !== undefined)
      this.toasts = this.toasts.filter((toast) => toast.followUp?.command !== followUp.command);

    this.#show({
      id: this.#nextId++,
      isError: false,
      title,
      code: '',
      text,
      facts: [],
      command,
      followUp,
    });
  }

  dismiss(id: number): void {
    this.toasts = this.toasts.filter((toast) => toast.id !== id);
  }

  dismissErrors(): void {
    this.toasts = this.toasts.filter((toast) => !toast.isError);
  }

  /** Only the verdict changes an outcome again. In a simulation, it may even arrive first. */
  #setOutcome(id: number, outcome: CommandRecord['outcome']): void {
    this.commands = this.commands.map((record) =>
      record.id === id && record.outcome !== 'failed' ? { ...record, outcome } : record,
    );
  }

  #showError(action: Action, error: unknown): void {
    const id = this.#nextId++;
    const toast: Toast = {
      id,
      isError: true,
      title: 'Failed',
      code: '',
      text: String(error),
      facts: [],
      command: action.command,
    };

    if (error instanceof Refusal) {
      toast.title = error.isOutcomeUnknown ? 'Outcome unknown' : 'Refused';
      toast.code = error.code === null ? error.symbol : `${error.symbol} (${error.code})`;
      toast.text = error.message;
      toast.facts = Object.entries(error.facts).map(([name, value]) => [
        name,
        typeof value === 'string' ? value : JSON.stringify(value),
      ]);
    } else if (error instanceof CommandFailure) {
      const { Name, Code } = error.failure;
      toast.code = Name === undefined ? '' : `${Name} (${Code})`;
      toast.text = error.message;
    } else if (error instanceof UnreachableError) {
      toast.title = 'No response';
      toast.text = error.message;
    }
    this.#show(toast);
  }

  #show(toast: Toast): void {
    this.toasts = [toast, ...this.toasts].slice(0, MAX_TOASTS);
    if (toast.followUp === undefined)
      setTimeout(() => this.dismiss(toast.id), toast.isError ? ERROR_TOAST_MS : NOTE_TOAST_MS);
  }
}

export const ui = new UiStore();
