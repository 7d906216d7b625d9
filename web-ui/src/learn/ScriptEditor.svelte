<!--
  A scenario's script with its problems, help for the line under the cursor, and a reference of the
  language.
-->
<script lang="ts">
  import { onMount } from 'svelte';
  import { sim } from '../sim/sim.svelte';
  import {
    buildReference,
    entryForLine,
    type Keyword,
    type ReferenceEntry,
  } from './language-reference';
  import RichText from './RichText.svelte';
  import { ScriptView, type LineMark, type ScriptProblem } from './script-view';

  interface Props {
    text: string;
    /** Why `text` cannot be run. */
    errors: readonly ScriptProblem[];
    /** The simulation on screen is the result of `text`. */
    isShown: boolean;
    onedit: (text: string) => void;
  }
  let { text, errors, isShown, onedit }: Props = $props();

  const MAX_LISTED_PROBLEMS = 5;

  let parent: HTMLElement;
  let view = $state.raw<ScriptView | null>(null);
  let reference = $state.raw<readonly ReferenceEntry[]>([]);
  let cursorLine = $state('');

  const steps = $derived(isShown ? (sim.timeline?.steps ?? []) : []);
  const problems = $derived<readonly ScriptProblem[]>(
    errors.length > 0
      ? errors
      : steps.flatMap(({ Line, Failure }) =>
          Failure === null ? [] : [{ Line, Column: null, Text: Failure }],
        ),
  );
  const reachedCount = $derived(steps.filter((step) => step.To <= sim.now).length);
  const help = $derived(entryForLine(reference, cursorLine));
  const sections = $derived([...new Set(reference.map((entry) => entry.section))]);

  onMount(() => {
    const complete = (before: string) =>
      sim.call<string[]>({ Complete: { text: before } }).catch(() => []);
    view = new ScriptView({
      parent,
      text,
      complete,
      onEdit: onedit,
      onLine: (line) => (cursorLine = line),
    });
    return () => view?.destroy();
  });

  // Retry after each run, because cancelling a slow run also drops the pending requests.
  $effect(() => {
    void isShown;
    if (reference.length > 0) return;
    sim.call<Keyword[]>('Keywords').then(
      (keywords) => (reference = buildReference(keywords)),
      () => undefined,
    );
  });

  $effect(() => view?.setText(text));
  $effect(() => view?.setProblems(problems));

  $effect(() => {
    const lines = text.split('\n');
    const marks = steps.slice(0, reachedCount).map(({ Line, From, To, Failure }, i): LineMark => {
      const verb = entryForLine(reference, lines[Line - 1] ?? '')?.word;
      let passed = '';
      if (verb === 'until') passed = `after ${((To - From) / 1000).toFixed(1)} s`;
      else if (verb === 'expect') passed = 'true';

      return {
        line: Line,
        result: Failure === null ? passed : 'failed',
        isCurrent: i === reachedCount - 1,
      };
    });
    view?.setMarks(marks);
  });
</script>

{#snippet entry({ forms, description }: ReferenceEntry)}
  <ul class="forms">
    {#each forms as form (form)}<li><code>{form}</code></li>{/each}
  </ul>
  <p><RichText text={description} /></p>
{/snippet}

<div class="panel">
  <div bind:this={parent}></div>
  <ul class="problems" aria-live="polite" aria-label="Problems">
    {#each problems.slice(0, MAX_LISTED_PROBLEMS) as problem, i (i)}
      <li data-testid="sim-problem">
        <button type="button" class="link" onclick={() => view?.goTo(problem)}>
          Line {problem.Line}
        </button>: {problem.Text}
      </li>
    {/each}
    {#if problems.length > MAX_LISTED_PROBLEMS}<li>
        And {problems.length - MAX_LISTED_PROBLEMS} more.
      </li>{/if}
  </ul>
  <div class="help" data-testid="line-help">
    {#if help === undefined}
      <p>
        The script runs as you type. If you perform an action on the simulated cluster, that action
        replaces all later steps in the script. <kbd>Ctrl</kbd>
        <kbd>Space</kbd> shows suggestions. In scenarios, a role is called a “group”.
      </p>
    {:else}{@render entry(help)}{/if}
  </div>
</div>
<section class="reference" data-testid="language-reference">
  <h2>Scenario language</h2>
  <p>
    Words in capitals are placeholders, and brackets mark optional parts. Write durations as 500ms,
    2s or 3min.
  </p>
  {#each sections as section (section)}
    {const entries = $derived(reference.filter((other) => other.section === section))}
    <details>
      <summary><b>{section}</b> <code>{entries.map(({ word }) => word).join(' ')}</code></summary>
      {#each entries as item (item.word)}<div class="help">{@render entry(item)}</div>{/each}
    </details>
  {/each}
</section>

<style>
  .problems li {
    padding: 0.375rem 0.75rem;
    border-top: 1px solid var(--line);
    color: var(--bad);
    font-size: 0.8125rem;
    overflow-wrap: anywhere;
  }
  .problems .link {
    color: inherit;
    font-weight: 600;
  }
  .help {
    display: grid;
    gap: 0.25rem;
    padding: 0.5rem 0.75rem;
    border-top: 1px solid var(--line);
    overflow-wrap: anywhere;
  }
  p,
  summary code {
    color: var(--soft);
    font-size: 0.8125rem;
  }
  .forms li {
    padding-left: 1rem;
    text-indent: -1rem;
  }
  .reference {
    display: grid;
    gap: 0.375rem;
  }
  summary {
    cursor: pointer;
  }
  summary code {
    display: block;
    padding: 0 0 0.25rem 1rem;
    font-size: 0.75rem;
  }
</style>
