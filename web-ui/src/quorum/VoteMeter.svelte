<!--
  A block per vote, present ones on the left, with a line at the number needed. It leads to the
  quorum's page.
-->
<script lang="ts">
  import type { Quorum } from '../api/types';
  import { cluster } from '../stores/cluster.svelte';
  import { href } from '../ui/routes';
  import { voteTokens, type VoteToken } from './votes';

  let { quorum, hasLink = true }: { quorum: Quorum; hasLink?: boolean } = $props();

  /** More votes are drawn as one bar. */
  const MAX_BLOCKS = 8;
  /** The states of a vote, in the order of their blocks. */
  const PRESENT = 0;
  const MISSING = 1;
  const NOT_COUNTED = 2;

  function voteState(token: VoteToken): number {
    if (!token.counts) return NOT_COUNTED;
    return token.isPresent && !cluster.isUnreachable ? PRESENT : MISSING;
  }

  const tokens = $derived(voteTokens(quorum).sort((a, b) => voteState(a) - voteState(b)));
  const present = $derived(cluster.isUnreachable ? 0 : quorum.Present);
  const spare = $derived(present - quorum.Needed);

  const spareText = $derived.by(() => {
    if (spare < 0) return `${-spare} more ${spare === -1 ? 'is' : 'are'} needed.`;
    return spare === 0 ? 'None to spare.' : `${spare} to spare.`;
  });

  function tokenLabel(token: VoteToken): string {
    if (token.kind !== 'witness') return token.name;
    if (quorum.Witness?.Kind === 'Cloud') return 'cloud';
    return quorum.Witness?.Kind === 'FileShare' ? 'share' : 'disk';
  }
</script>

<div
  class="votes"
  data-testid="vote-meter"
  data-present={quorum.Present}
  data-needed={quorum.Needed}
  data-votes={quorum.Votes}
>
  {#if tokens.length <= MAX_BLOCKS}
    <ul class="row" aria-label="Votes">
      {#each tokens as token (token.kind + token.name)}
        <li
          class="vote-block"
          class:no={voteState(token) === NOT_COUNTED ||
            (voteState(token) === MISSING && (cluster.quorumLost || cluster.isUnreachable))}
          class:lost={voteState(token) === MISSING && !cluster.quorumLost && !cluster.isUnreachable}
          data-testid="vote-{token.name}"
          data-vote={token.counts ? 1 : 0}
          data-present={token.isPresent}
          title="{token.name}: {token.counts
            ? token.isPresent
              ? 'its vote counts'
              : 'its vote is missing'
            : 'no vote'}{token.note === '' ? '' : `. ${token.note}`}"
        >
          {tokenLabel(token)}
        </li>
      {/each}
      <li
        class="majority-mark"
        class:left={quorum.Needed >= tokens.length}
        data-t="{quorum.Needed} needed"
        style:left="calc({quorum.Needed} * (3rem + 3px) - 2.5px)"
        aria-hidden="true"
      ></li>
    </ul>
  {:else}
    <div
      class="bar"
      role="img"
      aria-label="{present} of {quorum.Votes} votes, {quorum.Needed} needed"
    >
      <i class:full={present >= quorum.Votes} style:width="{(100 * present) / quorum.Votes}%"></i>
      <span
        class="majority-mark"
        data-t="{quorum.Needed} needed"
        style:left="{(100 * quorum.Needed) / quorum.Votes}%"
      ></span>
    </div>
  {/if}
  <p>
    <b>{present} of {quorum.Votes} {quorum.Votes === 1 ? 'vote' : 'votes'}.</b>
    {spareText}
    {#if hasLink}<a class="link" href={href(['quorum'])} data-testid="quorum-open">Details</a>{/if}
  </p>
</div>
