<!-- The script of a story at the left, its log at the right. Each click on the board is a line of it; each change of it is played at once. -->
<script lang="ts">
  import { den } from '../lib/den.svelte';
  import { sim } from '../sim/sim.svelte';

  /** How long somebody types before it is played, ms. */
  const PAUSE_MS = 350;
  let draft = $state<string | null>(null);
  let isWriting = $state(false);
  let timer: ReturnType<typeof setTimeout>;

  const text = $derived(draft ?? sim.text);
  const lines = $derived(text.replace(/\n$/, '').split('\n'));
  const done = $derived(new Map((sim.course?.steps ?? []).map((step) => [step.Line, step])));
  const here = $derived((sim.course?.steps ?? []).findLast((step) => step.To <= sim.now)?.Line ?? null);
  const told = $derived(
    den.entries
      .filter((one) => one.Level !== 'Debug' && one.Change?.What !== 'State')
      .slice(0, 60)
      .toReversed(),
  );
  let log = $state<HTMLOListElement | null>(null);
  $effect(() => {
    void told.length;
    if (log !== null) log.scrollTop = log.scrollHeight;
  });

  function typed(event: Event & { currentTarget: HTMLTextAreaElement }): void {
    const value = event.currentTarget.value;
    draft = value;
    clearTimeout(timer);
    timer = setTimeout(async () => {
      await sim.rewrite(value);
      if (sim.problem === null && draft === value) draft = null;
    }, PAUSE_MS);
  }
  /** From here on a lesson asks before it tells. */
  const asks = $derived(Math.min(...sim.stops));
  /** What became of a line. */
  function outcome(line: number): string {
    const step = done.get(line);
    if (step === undefined || step.To > sim.now || step.From >= asks) return '';
    if (step.Failure !== null) return 'not so';
    return /^\s*(expect|until)/.test(lines[line - 1] ?? '')
      ? step.To > step.From
        ? `${((step.To - step.From) / 1000).toFixed(1)} s`
        : 'true'
      : '';
  }
</script>

<section class="editor" aria-label="Script and log">
  <header>
    <b>Script</b><span class="soft">Each click above becomes a line here</span>
    <button
      type="button"
      class="btn bare"
      aria-pressed={isWriting}
      data-testid="sim-edit"
      onclick={() => (isWriting = !isWriting)}
    >
      {isWriting ? 'Show the outcome' : 'Write'}
    </button>
  </header>
  {#if sim.problem !== null}<p class="problem" role="alert" data-testid="sim-problem">{sim.problem}</p>{/if}
  {#each sim.course?.failures ?? [] as failure (failure)}<p class="problem">{failure}</p>{/each}
  <div class="panes">
    {#if isWriting}
      <textarea
        spellcheck="false"
        wrap="off"
        aria-label="The script"
        data-testid="sim-text"
        rows={Math.max(12, lines.length + 1)}
        value={text}
        oninput={typed}></textarea>
    {:else}
      <ol class="script" data-testid="sim-script">
        {#each lines as line, i (i)}<li class:here={here === i + 1} class:done={outcome(i + 1) !== ''} data-n={i + 1}>
            <span>{line}</span><em>{outcome(i + 1)}</em>
          </li>{/each}
      </ol>
    {/if}
    <ol class="log" bind:this={log} data-testid="sim-log">
      {#each told as entry (entry.key)}
        <li>
          <time>+{((entry.at - (sim.course?.began ?? 0)) / 1000).toFixed(3)}</time><span>
            {#if entry.EventId !== null}<b>{entry.EventId}</b>
            {/if}{entry.Node === null || entry.Node === 'lab' ? '' : `${entry.Node}: `}{#if entry.Node === 'lab'}<b>
                {entry.Text}
              </b>{:else}{entry.Text}{/if}
          </span>
        </li>
      {/each}
    </ol>
  </div>
</section>

<style>
  .editor {
    margin: 1.25rem var(--gutter);
    border: 1px solid var(--line);
    border-radius: 0.625rem;
    background: var(--surface);
    overflow: hidden;
  }
  header {
    display: flex;
    gap: 0.75rem;
    align-items: center;
    padding: 0.375rem 0.5rem 0.375rem 1rem;
    border-bottom: 1px solid var(--line);
    font-size: 0.8125rem;
  }
  header button {
    margin-left: auto;
  }
  .panes {
    display: grid;
    grid-template-columns: minmax(0, 1fr) minmax(0, 1fr);
  }
  .script,
  textarea {
    padding: 0.5rem 0;
    font: 0.8125rem/1.375rem var(--mono);
  }
  textarea {
    padding-left: 1rem;
    border: 0;
    outline-offset: -2px;
    resize: none;
    background: none;
  }
  .script li {
    display: grid;
    grid-template-columns: 2.5rem 1fr auto;
    padding-right: 1rem;
    white-space: pre;
  }
  .script li span {
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .script li::before {
    content: attr(data-n);
    padding-right: 0.875rem;
    color: var(--faint);
    text-align: right;
  }
  em {
    color: var(--ok);
    font-style: normal;
  }
  .here {
    background: var(--sim-wash);
    box-shadow: inset 3px 0 0 var(--sim);
    font-weight: 600;
  }
  .log {
    max-height: 32rem;
    overflow-y: auto;
    padding: 0.5rem 0;
    border-left: 1px solid var(--line);
  }
  .log li {
    display: grid;
    grid-template-columns: 4.75rem 1fr;
    padding: 0.1875rem 1rem;
    color: var(--soft);
    font-size: 0.8125rem;
    line-height: 1.25rem;
  }
  .log time {
    color: var(--faint);
    font: 0.75rem/1.25rem var(--mono);
  }
  .log b {
    color: var(--ink);
    font-weight: 600;
  }
  .problem {
    padding: 0.5rem 1rem;
    color: var(--bad);
    white-space: pre-wrap;
  }
  @media (max-width: 700px) {
    .panes {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>
