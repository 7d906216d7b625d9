<!-- A lesson's question. After the answer: what happened, and a reply to each answer. -->
<script lang="ts">
  import { tick } from 'svelte';
  import { SvelteSet } from 'svelte/reactivity';
  import Icon from '../ui/Icon.svelte';
  import type { Lesson } from './lesson';
  import RichText from './RichText.svelte';

  interface Props {
    lesson: Lesson;
    /** The index of the answer that was given. */
    given: number | null;
    onanswer: (index: number) => void;
  }
  let { lesson, given, onanswer }: Props = $props();

  let selected = $state<number | null>(null);
  let isAnswerMissing = $state(false);
  const opened = new SvelteSet<number>();
  const results: HTMLElement[] = $state([]);

  async function submit(event: SubmitEvent): Promise<void> {
    event.preventDefault();
    const index = selected;
    isAnswerMissing = index === null;
    if (index === null) return;

    selected = null;
    opened.clear();
    onanswer(index);
    await focusResult(index);
  }

  async function focusResult(index: number): Promise<void> {
    await tick();
    results[index]?.focus({ preventScroll: true });
  }
</script>

<form class="question" data-testid="question" onsubmit={submit}>
  <h2 id="lesson-question">{lesson.question}</h2>
  {#if given === null}
    <div class="answers" role="radiogroup" aria-labelledby="lesson-question">
      {#each lesson.answers as answer, i (answer)}
        <label class="answer">
          <input
            type="radio"
            name="answer"
            value={i}
            bind:group={selected}
            data-testid="answer-{i}"
          />
          <span>{answer.text}</span>
        </label>
      {/each}
    </div>
    <p class="submit">
      <button type="submit" class="btn main" data-testid="answer-submit">
        <Icon name="play" />See what happens
      </button>
      <span class="soft" role="status">
        {isAnswerMissing && selected === null ? 'Choose an answer first. It is fine to guess.' : ''}
      </span>
    </p>
  {:else}
    <ul class="answers">
      {#each lesson.answers as answer, i (answer)}
        {const hasReply = $derived(i === given || answer.isCorrect || opened.has(i))}
        <li
          bind:this={results[i]}
          tabindex="-1"
          class={['answer', { given: i === given, correct: answer.isCorrect }]}
          data-testid="result-{i}"
        >
          <Icon name={answer.isCorrect ? 'check' : 'cross'} />
          <span>{answer.text}</span>
          <small>
            {#if answer.isCorrect}{i === given ? 'your answer: correct' : 'correct answer'}
            {:else if i === given}your answer
            {:else if !hasReply}
              <button
                type="button"
                class="link"
                onclick={() => {
                  opened.add(i);
                  void focusResult(i);
                }}
              >
                why not?
              </button>
            {/if}
          </small>
          {#if hasReply}<p><RichText text={answer.reply} /></p>{/if}
        </li>
      {/each}
    </ul>
  {/if}
</form>

<style>
  .question,
  .answers {
    display: grid;
    gap: 0.4375rem;
  }
  h2 {
    font-size: 1rem;
  }
  .answer {
    display: grid;
    grid-template-columns: 1rem minmax(0, 1fr) auto;
    gap: 0.125rem 0.625rem;
    align-items: center;
    padding: 0.5625rem 0.75rem;
    border: 1px solid var(--line);
    border-radius: 7px;
    outline: none;
  }
  label.answer {
    padding-block: 0.6875rem;
    cursor: pointer;
  }
  input {
    margin: 0;
    accent-color: var(--ink);
  }
  small {
    color: var(--faint);
    font-size: 0.75rem;
    font-weight: 500;
  }
  .answer p {
    grid-column: 2 / -1;
    color: var(--soft);
    font-size: 0.875rem;
  }
  .answer > :global(svg) {
    color: var(--faint);
  }
  .given,
  label.answer:hover {
    border-color: var(--line-strong);
  }
  .correct,
  label.answer:has(:checked) {
    border-color: var(--ink);
    box-shadow: inset 0 0 0 1px var(--ink);
  }
  .correct > span {
    font-weight: 600;
  }
  .correct > :global(svg),
  .correct small {
    color: var(--ok);
  }
  .submit {
    display: flex;
    flex-wrap: wrap;
    gap: 0.75rem;
    align-items: center;
    margin-top: 0.375rem;
  }
</style>
