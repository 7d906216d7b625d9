/**
 * The text field of the scenario editor: CodeMirror, with completion and with results beside the
 * lines.
 */
import {
  autocompletion,
  type CompletionContext,
  type CompletionResult,
} from '@codemirror/autocomplete';
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { lintGutter, setDiagnostics, type Diagnostic } from '@codemirror/lint';
import { Annotation, StateEffect, StateField } from '@codemirror/state';
import { Decoration, EditorView, keymap, lineNumbers, type DecorationSet } from '@codemirror/view';

/** A mistake in a script, or an expectation that does not hold. Lines and columns count from 1. */
export interface ScriptProblem {
  Line: number;
  Column: number | null;
  Text: string;
}
export interface LineMark {
  line: number;
  /** Shown after the line. */
  result: string;
  /** Playback is at this line. */
  isCurrent: boolean;
}
interface Options {
  parent: HTMLElement;
  text: string;
  /** Returns the words that may follow `before`, the script up to the word being typed. */
  complete: (before: string) => Promise<string[]>;
  onEdit: (text: string) => void;
  /** The text of the line that the cursor is in. */
  onLine: (line: string) => void;
}

/** Marks a change that the user did not type. */
const external = Annotation.define<boolean>();
const setMarks = StateEffect.define<DecorationSet>();
const marks = StateField.define<DecorationSet>({
  create: () => Decoration.none,
  update: (current, transaction) => {
    const replacement = transaction.effects.find((effect) => effect.is(setMarks));
    if (replacement !== undefined) return replacement.value;
    return transaction.docChanged ? Decoration.none : current;
  },
  provide: (field) => EditorView.decorations.from(field),
});

const theme = EditorView.theme({
  '&': { fontSize: '0.8125rem' },
  '&.cm-focused': { outline: '2px solid var(--ink)' },
  '.cm-scroller': { fontFamily: 'var(--mono)', lineHeight: '1.375rem', overflow: 'visible' },
  '.cm-content': { minHeight: '14rem', caretColor: 'var(--ink)' },
  '.cm-gutters': { border: 'none', background: 'none', color: 'var(--faint)' },
  '.cm-tooltip': {
    maxWidth: 'min(30rem, 90vw)',
    border: '1px solid var(--line-strong)',
    background: 'var(--surface)',
    color: 'var(--ink)',
  },
  '.cm-tooltip-autocomplete ul li[aria-selected]': {
    background: 'var(--ink)',
    color: 'var(--surface)',
  },
  '.current-line': { background: 'var(--sim-wash)', boxShadow: 'inset 3px 0 0 var(--sim)' },
  '[data-result]::after': {
    content: 'attr(data-result)',
    float: 'right',
    paddingRight: '0.5rem',
    color: 'var(--soft)',
  },
});

export class ScriptView {
  #view: EditorView;

  constructor({ parent, text, complete, onEdit, onLine }: Options) {
    const completions = async (context: CompletionContext): Promise<CompletionResult | null> => {
      // The start of the word or quoted name before the cursor.
      const from = context.matchBefore(/"[^"]*|[^\s"]+/)?.from ?? context.pos;
      // Enter accepts a suggestion. So that it can still start a new line, suggest nothing on an
      // empty line (unless asked to) or after a complete word.
      if (!context.explicit && context.state.doc.lineAt(from).text.trim() === '') return null;

      const words = await complete(context.state.sliceDoc(0, from));
      const typed = context.state.sliceDoc(from, context.pos);
      return words.includes(typed) ? null : { from, options: words.map((label) => ({ label })) };
    };

    const listener = EditorView.updateListener.of(
      ({ state, docChanged, selectionSet, transactions }) => {
        if (docChanged && !transactions.some((change) => change.annotation(external)))
          onEdit(state.doc.toString());
        if (docChanged || selectionSet) onLine(state.doc.lineAt(state.selection.main.head).text);
      },
    );

    this.#view = new EditorView({
      parent,
      doc: text,
      // Tab is not bound, so that it leaves the field.
      extensions: [
        lintGutter(),
        lineNumbers(),
        history(),
        autocompletion({ override: [completions], icons: false }),
        keymap.of([...defaultKeymap, ...historyKeymap]),
        EditorView.lineWrapping,
        EditorView.contentAttributes.of({ 'aria-label': 'The script', 'data-testid': 'sim-text' }),
        marks,
        theme,
        listener,
      ],
    });
  }

  setText(text: string): void {
    const { doc } = this.#view.state;
    if (doc.toString() === text) return;
    this.#view.dispatch({
      changes: { from: 0, to: doc.length, insert: text },
      annotations: external.of(true),
    });
  }

  /** Underlines each problem from its column on, or its whole line. */
  setProblems(problems: readonly ScriptProblem[]): void {
    const { state } = this.#view;
    const diagnostics = problems.map(({ Line, Column, Text }): Diagnostic => {
      const { from, to } = this.#line(Line);
      return {
        from: Math.max(from, Math.min(from + (Column ?? 1) - 1, to - 1)),
        to,
        severity: 'error',
        message: Text,
      };
    });
    this.#view.dispatch(setDiagnostics(state, diagnostics));
  }

  setMarks(lines: readonly LineMark[]): void {
    const ranges = lines.map(({ line, result, isCurrent }) =>
      Decoration.line({
        class: isCurrent ? 'current-line' : '',
        attributes: { 'data-result': result },
      }).range(this.#line(line).from),
    );
    this.#view.dispatch({ effects: setMarks.of(Decoration.set(ranges, true)) });
  }

  goTo({ Line, Column }: ScriptProblem): void {
    const { from, to } = this.#line(Line);
    this.#view.dispatch({
      selection: { anchor: Math.min(from + (Column ?? 1) - 1, to) },
      scrollIntoView: true,
    });
    this.#view.focus();
  }

  destroy(): void {
    this.#view.destroy();
  }

  #line(number: number): { from: number; to: number } {
    const { doc } = this.#view.state;
    return doc.line(Math.max(1, Math.min(number, doc.lines)));
  }
}
