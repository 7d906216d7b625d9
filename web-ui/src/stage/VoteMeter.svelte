<!--
  The vote meter: one block per vote, with the present votes on the left and a line at the number
  needed for quorum.
-->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { formatCount, formatList } from '../ui/format';
  import type { Ballot } from './ballot';

  /** `ballot` is undefined if the votes are not known. */
  let { ballot, link }: { ballot: Ballot | undefined; link?: Snippet } = $props();

  const MEANINGS = { present: 'vote present', missing: 'vote missing', none: 'no vote' };

  /** The block that holds the last vote of a majority, and how far into it that vote ends (0 to 1). */
  const majority = $derived.by(() => {
    let remaining = ballot?.needed ?? 0;
    for (const block of ballot?.blocks ?? []) {
      if (remaining <= block.voters.length) return { block, at: remaining / block.voters.length };
      remaining -= block.voters.length;
    }
    return undefined;
  });
</script>

<div
  class={['meter', { lost: ballot?.isLost }]}
  data-box="votes"
  data-testid="vote-meter"
  data-present={ballot?.present}
  data-needed={ballot?.needed}
  data-votes={ballot?.total}
>
  <p class="count">
    <b>{ballot?.isLost ? 'No quorum' : 'Quorum'}</b>
    <span class="soft">
      {ballot === undefined
        ? 'unknown'
        : `${ballot.present} of ${formatCount(ballot.total, 'vote')}`}
    </span>
    {@render link?.()}
  </p>
  {#if ballot !== undefined}
    <ul aria-label="Votes">
      {#each ballot.blocks as block (block.voters[0])}
        {const meaning = $derived(MEANINGS[block.state])}
        <li
          style:flex-grow={block.voters.length}
          title="{formatList(block.voters, 'nodes')}: {meaning}"
          data-testid="vote-{block.voters[0]}"
          data-state={block.state}
        >
          <span class={block.state}>{block.label}<span class="sr-only">, {meaning}</span></span>
          {#if majority?.block === block}
            <i class={{ last: block === ballot.blocks.at(-1) }} style:left="{100 * majority.at}%">
              <small>{ballot.needed} needed</small>
            </i>
          {/if}
        </li>
      {/each}
    </ul>
    <p class="note">{ballot.note}</p>
  {/if}
</div>

<style>
  .count {
    display: flex;
    flex-wrap: wrap;
    align-items: baseline;
    column-gap: 0.375rem;
  }
  .count > :global(a) {
    margin-left: auto;
    font-size: 0.75rem;
  }
  .lost .count b {
    color: var(--bad);
  }
  ul {
    display: flex;
    flex-wrap: wrap;
    gap: 1.125rem 0.25rem;
    margin: 0.375rem 0 1.25rem;
  }
  li {
    position: relative;
    flex-basis: 0;
  }
  li > span {
    position: relative;
    z-index: 1;
    display: grid;
    align-content: center;
    height: 100%;
    min-height: 1.375rem;
    padding: 0.0625rem 0.25rem;
    border: 1.5px solid var(--ink);
    border-radius: 0.25rem;
    background: var(--ink);
    color: var(--surface);
    font-size: 0.75rem;
    font-weight: 600;
    line-height: 1.1;
    text-align: center;
  }
  li > .missing {
    border-color: currentColor;
    background: var(--surface);
    color: var(--warn);
    text-decoration: line-through;
  }
  .lost li > .missing {
    color: var(--bad);
  }
  li > .none {
    border: 1.5px dashed var(--line-strong);
    background: var(--surface);
    color: var(--faint);
    font-weight: 400;
  }
  i {
    position: absolute;
    inset-block: -0.25rem -1.125rem;
    margin-left: calc(0.125rem - 1px);
    border-left: 2px solid var(--ink);
    font-style: normal;
  }
  small {
    position: absolute;
    inset: auto auto 0 0.3125rem;
    line-height: 1rem;
    white-space: nowrap;
  }
  .last small {
    inset: auto 0.4375rem 0 auto;
  }
  small,
  .note {
    color: var(--soft);
    font-size: 0.75rem;
  }
  /* Room for the usual sentences, so that the meter does not move. */
  .note {
    min-height: 2rem;
    line-height: 1rem;
    overflow-wrap: anywhere;
  }
</style>
