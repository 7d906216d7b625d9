<!-- The text beside a story: what it tells, and a question at each thing that it expects. Answer first, then look. -->
<script lang="ts">
  import { questions, story } from '../sim/lesson';
  import { playground } from '../sim/playground.svelte';
  import { sim } from '../sim/sim.svelte';
  import Icon from './Icon.svelte';

  let given = $state<Record<number, boolean>>({});
  const asked = $derived(sim.course === null ? [] : questions(sim.course));
  /** The question that the story has come to. */
  const present = $derived(asked.find((one) => given[one.line] === undefined && one.at <= sim.now));
  const answered = $derived(asked.filter((one) => given[one.line] !== undefined));
  const right = $derived(answered.filter((one) => given[one.line] === one.isTrue).length);
  let files = $state.raw<readonly { file: string; title: string; isLesson: boolean }[]>([]);
  void import('../sim/gallery').then((module) => (files = module.gallery));
  const lessons = $derived(files.filter((one) => one.isLesson));
  const place = $derived(lessons.findIndex((one) => one.file === sim.file));

  $effect(() => {
    void sim.file;
    given = {};
  });
  /** Playing stops where something is asked. */
  function halt(): void {
    sim.stops = asked.filter((one) => given[one.line] === undefined).map((one) => one.at);
  }
  $effect(halt);

  function answer(line: number, value: boolean): void {
    given = { ...given, [line]: value };
    halt();
    sim.play();
  }
</script>

<section class="text" aria-label="Story" data-testid="lesson">
  {#if place >= 0}<div class="steps-l" aria-hidden="true">
      {#each lessons as one, i (one.file)}<i class:done={i < place} class:here={i === place}></i>{/each}
    </div>{/if}
  <h1>{sim.title}</h1>
  {#each story(sim.text) as part, i (i)}<p>{part}</p>{/each}
  {#if present !== undefined}
    <section class="ask-box" aria-label="Question" data-testid="question">
      <h2>{present.isNext ? 'What comes next?' : 'What is true now?'}</h2>
      <p>“{present.claim}”</p>
      <span class="answers">
        <button type="button" class="btn" data-testid="answer-yes" onclick={() => answer(present.line, true)}>
          True
        </button>
        <button type="button" class="btn" data-testid="answer-no" onclick={() => answer(present.line, false)}>
          Not true
        </button>
      </span>
    </section>
  {/if}
  <ol>
    {#each answered as one (one.line)}
      {@const isRight = given[one.line] === one.isTrue}
      <li class:wrong={!isRight}>
        <Icon name={isRight ? 'check' : 'cross'} /><span>
          {one.truth}{#if one.until > one.at + 50}{' '}<small>
              after {((one.until - one.at) / 1000).toFixed(1)} s
            </small>{/if}
        </span>
      </li>
    {/each}
  </ol>
  {#if asked.length > 0 && answered.length === asked.length && sim.now >= sim.end}
    <p data-testid="lesson-done">
      <b>{right} of {asked.length} right.</b> Now change something: click on the board, or in the text.
    </p>
  {/if}
  {#if place >= 0}
    <div class="turn">
      {#if lessons[place - 1] !== undefined}<button
          type="button"
          class="btn bare"
          onclick={() => playground.open(lessons[place - 1]?.file ?? '')}
        >
          <Icon name="left" />{lessons[place - 1]?.title}
        </button>{:else}<span></span>{/if}
      {#if lessons[place + 1] !== undefined}<button
          type="button"
          class="btn bare"
          data-testid="next-lesson"
          onclick={() => playground.open(lessons[place + 1]?.file ?? '')}
        >
          {lessons[place + 1]?.title}<Icon name="right" />
        </button>{/if}
    </div>
  {/if}
</section>

<style>
  .text {
    display: flex;
    flex-direction: column;
    gap: 1rem;
    padding: 1.5rem 1.5rem 1.25rem var(--gutter);
    border-right: 1px solid var(--line);
    background: var(--surface);
  }
  h1 {
    font-size: 1.5rem;
    line-height: 1.2;
    letter-spacing: -0.015em;
  }
  .text > p {
    color: var(--soft);
    font-size: 1rem;
    line-height: 1.55;
    text-wrap: pretty;
  }
  .ask-box {
    display: grid;
    gap: 0.75rem;
    padding: 1rem;
    border: 1.5px solid var(--sim);
    border-radius: 0.625rem;
  }
  .ask-box p {
    font-size: 1rem;
  }
  .answers .btn {
    min-width: 6rem;
    height: 2.25rem;
    justify-content: center;
    border-color: var(--line-strong);
  }
  .answers {
    display: flex;
    gap: 0.5rem;
    align-items: center;
  }
  ol {
    display: grid;
    gap: 0.375rem;
  }
  li {
    display: flex;
    gap: 0.5rem;
    align-items: baseline;
  }
  .wrong {
    color: var(--bad);
  }
  small {
    color: var(--faint);
  }
  .steps-l {
    display: flex;
    gap: 3px;
  }
  .steps-l i {
    flex: 1;
    height: 0.25rem;
    border-radius: 2px;
    background: var(--none-fill);
  }
  .steps-l .done {
    background: var(--ink);
  }
  .steps-l .here {
    background: var(--sim-fill);
  }
  .turn {
    display: flex;
    justify-content: space-between;
    margin-top: auto;
    padding-top: 0.875rem;
    border-top: 1px solid var(--line);
  }
</style>
