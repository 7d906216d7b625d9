<!-- A lesson's task: the student's actions, and the goals as the simulator judges them. -->
<script lang="ts">
  import { tick } from 'svelte';
  import { sim } from '../sim/sim.svelte';
  import Icon from '../ui/Icon.svelte';
  import {
    allPassed,
    firstFailure,
    goalsOf,
    MAX_TASK_ACTIONS,
    type Lesson,
    type LessonScript,
    type TaskAction,
  } from './lesson';
  import { progress } from './progress.svelte';
  import RichText from './RichText.svelte';

  interface Props {
    lesson: Lesson;
    script: LessonScript;
    /** The student's actions so far. */
    actions: readonly TaskAction[];
    /** The simulation on screen is the result of `script`. */
    isShown: boolean;
    onact: (action: TaskAction) => void;
    onfinish: () => void;
  }
  let { lesson, script, actions, isShown, onact, onfinish }: Props = $props();

  const GOAL_STATES = {
    open: { icon: 'minus', text: 'not checked yet' },
    met: { icon: 'check', text: 'met' },
    missed: { icon: 'cross', text: 'not met' },
  };

  const task = $derived(lesson.task);
  const current = $derived(progress.of(lesson));
  /** The steps that playback has reached. */
  const steps = $derived(
    isShown ? (sim.timeline?.steps ?? []).filter((step) => step.To <= sim.now) : [],
  );

  const goals = $derived(
    goalsOf(task).map(({ text }, i) => {
      const lines = script.claims[i]?.lines;
      if (lines === undefined) return { text, state: 'open' } as const;
      if (firstFailure(lines, steps) !== null) return { text, state: 'missed' } as const;
      return { text, state: allPassed(lines, steps) ? 'met' : 'open' } as const;
    }),
  );
  const isSolved = $derived(goals.every((goal) => goal.state === 'met'));
  const isJudged = $derived(goals.every((goal) => goal.state !== 'open'));

  /** 0: none, 1: the hint, 2: a solution too. */
  let helpLevel = $state(0);
  let choices = $state<HTMLElement>();

  $effect(() => {
    if (isSolved && !current.isSolved) progress.update(lesson, { isSolved: true });
  });

  async function setAttempt(kept: readonly TaskAction[]): Promise<void> {
    progress.update(lesson, { attempt: kept.map(({ label }) => label), isFinished: false });
    await tick();
    choices?.querySelector('button')?.focus();
  }
</script>

<section class="task" data-testid="task" aria-labelledby="task-title">
  <h2 id="task-title">Your turn: {task.title}</h2>
  <p class="lead"><RichText text={task.text} /></p>
  <ul class="goals">
    <li class="faint">Solved when</li>
    {#each goals as { text, state } (text)}
      <li class={state} data-testid="goal" data-state={state}>
        <Icon name={GOAL_STATES[state].icon} />{text}<span class="sr-only">
          : {GOAL_STATES[state].text}
        </span>
      </li>
    {/each}
  </ul>
  {#if current.attempt !== null}
    <div bind:this={choices} class="buttons" role="group" aria-label="Available actions">
      {#each task.actions as action (action)}
        <button
          type="button"
          class="btn"
          aria-disabled={actions.length >= MAX_TASK_ACTIONS}
          onclick={() => onact(action)}
        >
          {action.label}
        </button>
      {/each}
    </div>
    {#if actions.length === 0}
      <p class="soft">Choose an action here or in the diagram. You can take several steps.</p>
    {:else}
      <ol class="attempt" aria-label="Your steps" data-testid="attempt">
        {#each actions as action, i (i)}
          {const failure = $derived(firstFailure(script.actionLines[i] ?? [], steps))}
          <li>
            <span class="faint">{i + 1}.</span>
            {action.label}{#if failure !== null}<span class="soft">
                . This step failed: {failure}
              </span>{/if}
          </li>
        {/each}
      </ol>
    {/if}
  {/if}
  <div role="status" data-testid="task-verdict">
    {#if isSolved}
      <p class="lead"><b class="met">Solved.</b> <RichText text={task.explanation} /></p>
    {:else if actions.length >= MAX_TASK_ACTIONS}
      <p>
        <b>You have reached the step limit.</b> Undo a step or start again. You need only {task
          .solution.length}.
      </p>
    {:else if isJudged}
      <p><b>Not yet.</b> Add another step, or undo the last one.</p>
    {/if}
  </div>
  {#if helpLevel > 0 && !isSolved}
    <p class="soft" data-testid="task-hint">
      <b>Hint:</b>
      {task.hint}{#if helpLevel > 1}<br /><b>One solution:</b> {task.solution.join(' → ')}.{/if}
    </p>
  {/if}
  <div class="buttons">
    {#if current.attempt === null}
      <button
        type="button"
        class="btn main"
        data-testid="task-begin"
        onclick={() => setAttempt([])}
      >
        Start the task
      </button>
    {:else}
      {#if task.finish !== null}
        <button
          type="button"
          class={['btn large', { main: !current.isFinished }]}
          aria-disabled={current.isFinished}
          data-testid="task-finish"
          onclick={() => !current.isFinished && onfinish()}
        >
          <Icon name="play" />{task.finish}
        </button>
      {/if}
      {#if actions.length > 0}
        <button
          type="button"
          class="btn bare"
          data-testid="task-undo"
          onclick={() => setAttempt(actions.slice(0, -1))}
        >
          Undo
        </button>
        <button
          type="button"
          class="btn bare"
          data-testid="task-reset"
          onclick={() => setAttempt([])}
        >
          Start again
        </button>
      {/if}
    {/if}
    {#if !isSolved}
      <button
        type="button"
        class="btn bare"
        data-testid="task-help"
        onclick={() => (helpLevel = (helpLevel + 1) % 3)}
      >
        {['Give me a hint', 'Show a solution', 'Hide the help'][helpLevel]}
      </button>
    {/if}
  </div>
</section>

<style>
  .task {
    display: grid;
    gap: 0.5rem;
    padding: 0.75rem 0.875rem;
    border: 1.5px solid var(--sim);
    border-radius: 10px;
  }
  h2,
  .lead {
    font-size: 1rem;
  }
  .lead {
    color: var(--soft);
    line-height: 1.5;
  }
  .goals {
    display: flex;
    flex-wrap: wrap;
    gap: 0.25rem 1rem;
    font-size: 0.8125rem;
  }
  .goals li {
    display: flex;
    align-items: center;
    gap: 0.375rem;
  }
  .met {
    color: var(--ok);
  }
  .missed {
    color: var(--bad);
  }
  .buttons {
    display: flex;
    flex-wrap: wrap;
    gap: 0.375rem;
    align-items: center;
  }
  .attempt {
    overflow-wrap: anywhere;
  }
  [role='status']:empty {
    margin-top: -0.5rem;
  }
</style>
