<!--
  A lesson: predict, watch, understand, try. The text is on the left, the simulation on the right.
-->
<script lang="ts">
  import { tick, untrack } from 'svelte';
  import { errorText } from '../api/error-text';
  import Board from '../board/Board.svelte';
  import Player from '../sim/components/Player.svelte';
  import { playground } from '../sim/playground.svelte';
  import { sim } from '../sim/sim.svelte';
  import { router } from '../stores/router.svelte';
  import { href } from '../ui/routes';
  import Icon from '../ui/Icon.svelte';
  import { scenarioText } from './bundled-scenarios';
  import LessonStage from './LessonStage.svelte';
  import {
    answerScript,
    MAX_TASK_ACTIONS,
    questionScript,
    taskScript,
    type Lesson,
    type TaskAction,
  } from './lesson';
  import LessonQuestion from './LessonQuestion.svelte';
  import { LESSONS } from './lessons';
  import LessonTask from './LessonTask.svelte';
  import { NOT_BEGUN, progress } from './progress.svelte';
  import RichText from './RichText.svelte';
  import RunDetails from './RunDetails.svelte';

  let { lesson }: { lesson: Lesson } = $props();

  /** Playback begins this long before the first new step. */
  const LEAD_MS = 400;

  const number = $derived(LESSONS.indexOf(lesson) + 1);
  const previous = $derived(LESSONS[number - 2]);
  const next = $derived(LESSONS[number]);

  const current = $derived(progress.of(lesson));
  const actions = $derived(
    (current.attempt ?? []).flatMap((label) =>
      lesson.task.actions.filter((action) => action.label === label),
    ),
  );
  const canAct = $derived(current.attempt !== null && actions.length < MAX_TASK_ACTIONS);
  const script = $derived.by(() => {
    const source = scenarioText(lesson.scenario);
    if (current.answer === null) return questionScript(source);
    if (current.attempt === null) return answerScript(lesson, source);
    const isFinished = lesson.task.finish === null ? actions.length > 0 : current.isFinished;
    return taskScript(lesson.task, source, actions, isFinished);
  });
  const text = $derived(script.text);

  /** The script that was last simulated, as written and as the simulator normalized it. */
  let simulated = $state.raw<{ text: string; normalized: string } | null>(null);
  /** An action from the search field has changed the run, so goals cannot be judged by it. */
  const isChanged = $derived(simulated?.text === text && simulated.normalized !== sim.text);
  const isShown = $derived(simulated?.text === text && !isChanged);

  let problem = $state<string | null>(null);
  /** Returns the line at which playback of the next script starts. If null, the end is shown. */
  let playFromLine: (() => number | undefined) | null = null;
  let heading: HTMLElement;

  $effect(() => {
    const wanted = text;
    untrack(() => void show(wanted));
  });

  // A run that is still being opened must not take the place of the live cluster on the next page.
  $effect(() => () => (sim.isActive ? sim.pause() : sim.close()));

  async function show(wanted: string): Promise<void> {
    const firstLine = playFromLine?.();
    playFromLine = null;

    if (simulated !== null) {
      simulated = { text: '', normalized: '' };
      // An incident that was selected belongs to the former run.
      router.setQuery({ incident: null, range: null });
    }

    try {
      await playground.open(wanted, lesson.title, href(['learn', number]), true);
      if (wanted !== text) return;

      const from = sim.timeline?.steps.find((step) => step.Line === firstLine)?.From;
      const shouldAnimate =
        from !== undefined && !matchMedia('(prefers-reduced-motion: reduce)').matches;
      await sim.seek(shouldAnimate ? from - LEAD_MS : sim.end);
      if (wanted !== text) return;

      simulated = { text: wanted, normalized: sim.text };
      problem = null;
      if (shouldAnimate) sim.play();
    } catch (error) {
      problem = errorText(error);
    }
  }

  const lineAfterScript = () => text.split('\n').length;

  function answer(index: number): void {
    const line = lineAfterScript();
    playFromLine = () => line;
    progress.update(lesson, { answer: index });
  }

  function act(action: TaskAction): void {
    if (actions.length >= MAX_TASK_ACTIONS) return;
    playFromLine = () => script.actionLines.at(-1)?.[0];
    progress.update(lesson, {
      attempt: [...actions, action].map(({ label }) => label),
      isFinished: false,
    });
  }

  function finish(): void {
    const line = lineAfterScript();
    playFromLine = () => line;
    progress.update(lesson, { isFinished: true });
  }

  async function restart(): Promise<void> {
    progress.update(lesson, NOT_BEGUN);
    await tick();
    heading.focus();
  }
</script>

<div class="lesson-page" data-testid="lesson" data-ready={isShown}>
  <section class="lesson-text" aria-label="Lesson">
    <nav class="lesson-links" aria-label="Lessons">
      {#each LESSONS as other, i (other)}
        {const isSolved = $derived(progress.of(other).isSolved)}
        <a
          href={href(['learn', i + 1])}
          class={{ solved: isSolved }}
          aria-current={other === lesson ? 'page' : undefined}
          title="{i + 1}. {other.title}"
          aria-label="Lesson {i + 1}: {other.title}{isSolved ? ', solved' : ''}"
        ></a>
      {/each}
    </nav>
    <h1 bind:this={heading} tabindex="-1">{lesson.title}</h1>
    <div class="part">
      {#each lesson.introduction as paragraph (paragraph)}<p>
          <RichText text={paragraph} />
        </p>{/each}
    </div>
    <LessonQuestion {lesson} given={current.answer} onanswer={answer} />
    {#if current.answer !== null}
      <section class="part reason" data-testid="lesson-reason">
        <h2>Why</h2>
        {#each lesson.reason as paragraph (paragraph)}<p><RichText text={paragraph} /></p>{/each}
      </section>
      <LessonTask {lesson} {script} {actions} {isShown} onact={act} onfinish={finish} />
      <p class="faint restart">
        {#if current.attempt !== null}
          <button
            type="button"
            class="link"
            onclick={() => progress.update(lesson, { attempt: null })}
          >
            Replay the question
          </button>
        {/if}
        <button type="button" class="link" data-testid="lesson-restart" onclick={restart}>
          Restart this lesson
        </button>
      </p>
    {/if}
    <nav class="neighbours" aria-label="Previous and next lesson">
      <a class="btn bare" href={previous === undefined ? '#/learn' : href(['learn', number - 1])}>
        <Icon name="left" />{previous?.title ?? 'All lessons'}
      </a>
      <a
        class="btn bare"
        data-testid="next-lesson"
        href={href(['learn', next === undefined ? 'editor' : number + 1])}
      >
        {next?.title ?? 'Write a scenario'}<Icon name="right" />
      </a>
    </nav>
  </section>
  <section class="lesson-stage" aria-label="The simulated cluster">
    {#if problem !== null}
      <p class="error-text message" role="alert">{problem} Reload the page to try again.</p>
    {:else if simulated === null || !sim.isActive}
      <p class="soft message" role="status">Starting the simulated cluster…</p>
    {:else}
      {#if isChanged}
        <p class="message" role="status">
          You have changed this simulation, so it no longer matches the lesson.
          <button type="button" class="link" onclick={() => show(text)}>Restore the lesson</button>
        </p>
      {/if}
      <LessonStage
        {lesson}
        announced={current.answer === null ? lesson.announced : {}}
        actions={canAct ? lesson.task.actions : []}
        onact={act}
      />
      <Board compact />
      {#if current.answer === null}
        <p class="message answer-first">
          <b>Choose an answer to run the simulation.</b> The bars in the timeline show how the state of
          the cluster changes over time. So far, the cluster is healthy.
        </p>
      {:else}
        <Player />
        <RunDetails hasScript />
      {/if}
    {/if}
  </section>
</div>

<style>
  .lesson-page {
    display: grid;
    grid-template-columns: 31rem minmax(0, 1fr);
    min-height: calc(100dvh - 3rem - 4px);
  }
  .lesson-text {
    display: flex;
    flex-direction: column;
    gap: 1.125rem;
    padding: 0.625rem 1.5rem 0.625rem var(--gutter);
    border-right: 1px solid var(--line);
    background: var(--surface);
  }
  h1 {
    margin-block: -0.75rem -0.5rem;
    outline: none;
    font-size: 1.5rem;
    line-height: 1.2;
    letter-spacing: -0.015em;
  }
  .part {
    display: grid;
    gap: 0.5rem;
  }
  .part h2 {
    font-size: 1rem;
  }
  .part p {
    color: var(--soft);
    font-size: 1rem;
    line-height: 1.5;
    text-wrap: pretty;
  }
  .lesson-links {
    display: flex;
    gap: 3px;
  }
  .lesson-links a {
    display: grid;
    flex: 1;
    align-items: center;
    height: 1.5rem;
  }
  .lesson-links a::before {
    content: '';
    height: 0.25rem;
    border-radius: 2px;
    background: var(--none-fill);
  }
  .lesson-links .solved::before {
    background: var(--ink);
  }
  .lesson-links [aria-current]::before {
    height: 0.5rem;
    background: var(--sim);
  }
  .restart {
    display: flex;
    flex-wrap: wrap;
    gap: 0.5rem 1rem;
    font-size: 0.8125rem;
  }
  .neighbours {
    display: flex;
    flex-wrap: wrap;
    justify-content: space-between;
    margin-top: auto;
    padding-top: 0.625rem;
    border-top: 1px solid var(--line);
  }
  /* It stays in view while the text scrolls. */
  .lesson-stage {
    position: sticky;
    top: 0;
    align-self: start;
    max-height: 100dvh;
    overflow-y: auto;
    padding-block: 1rem;
  }
  .message {
    margin: 0.875rem var(--gutter);
  }
  .answer-first {
    color: var(--soft);
  }
  .answer-first b {
    color: var(--sim);
  }
  @media (max-width: 1100px) {
    .lesson-page {
      grid-template-columns: minmax(0, 1fr);
      gap: 1.125rem;
      align-content: start;
      padding-block: 0.625rem;
      background: var(--surface);
    }
    /* The simulation stands right under the question, so that it is seen playing. */
    .lesson-text {
      display: contents;
    }
    .lesson-text > :global(*) {
      margin-inline: var(--gutter);
    }
    .reason,
    .reason ~ :global(*),
    .neighbours {
      order: 1;
    }
    .lesson-stage {
      position: static;
      max-height: none;
      background: var(--page);
    }
  }
</style>
