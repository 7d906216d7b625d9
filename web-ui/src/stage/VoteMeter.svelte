<!--
  The vote meter: one block per vote, with the present votes on the left and a line at the number
  needed for quorum.
-->
<script lang="ts">
  import type { Quorum } from '../api/types';
  import { cluster } from '../stores/cluster.svelte';
  import { href } from '../ui/routes';
  import { MAX_NAMED_VOTES, voteTokens, witnessLabel, type VoteToken } from './votes';

  let { quorum, hasLink = true }: { quorum: Quorum; hasLink?: boolean } = $props();

  /** The states of a vote, in the order of their blocks. */
  const PRESENT = 0;
  const MISSING = 1;
  const NOT_COUNTED = 2;

  function voteState(token: VoteToken): number {
    if (!token.counts) return NOT_COUNTED;
    return token.isPresent && !cluster.isUnreachable ? PRESENT : MISSING;
  }

  const labelOf = (token: VoteToken) =>
    token.kind === 'witness' ? witnessLabel(quorum.Witness) : token.name;

  const tokens = $derived(voteTokens(quorum).sort((a, b) => voteState(a) - voteState(b)));
  const present = $derived(cluster.isUnreachable ? 0 : quorum.Present);
  const spare = $derived(present - quorum.Needed);
  const hasQuorum = $derived(!cluster.quorumLost && !cluster.isUnreachable);

  const spareText = $derived.by(() => {
    if (spare < 0) return `${-spare} more ${spare === -1 ? 'is' : 'are'} needed.`;
    return spare === 0 ? 'None to spare.' : `${spare} to spare.`;
  });

  function tooltip({ name, counts, isPresent, note }: VoteToken): string {
    let status = 'no vote';
    if (counts) status = isPresent ? 'its vote counts' : 'its vote is missing';
    return note === '' ? `${name}: ${status}` : `${name}: ${status}. ${note}`;
  }
</script>

<div
  class="votes"
  data-testid="vote-meter"
  data-present={quorum.Present}
  data-needed={quorum.Needed}
  data-votes={quorum.Votes}
>
  {#if cluster.areVotesUnknown}
    <div class="bar"></div>
  {:else if tokens.length <= MAX_NAMED_VOTES}
    <ul class="row" aria-label="Votes">
      {#each tokens as token, i (token.kind + token.name)}
        {@const isMissing = voteState(token) === MISSING}
        <li
          class="vote-block"
          class:no={!token.counts || (isMissing && !hasQuorum)}
          class:lost={isMissing && hasQuorum}
          data-testid="vote-{token.name}"
          data-vote={token.counts ? 1 : 0}
          data-present={token.isPresent}
          title={tooltip(token)}
        >
          {labelOf(token)}
          {#if i + 1 === quorum.Needed}
            <span
              class="majority-mark"
              class:left={quorum.Needed === tokens.length}
              data-t="{quorum.Needed} needed"
              aria-hidden="true"
            ></span>
          {/if}
        </li>
      {/each}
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
    {#if cluster.areVotesUnknown}<b>The votes are unknown.</b>{:else}
      <b>{present} of {quorum.Votes} {quorum.Votes === 1 ? 'vote' : 'votes'}.</b>
      {spareText}
    {/if}
    {#if hasLink}<a class="link" href={href(['quorum'])} data-testid="quorum-open">Details</a>{/if}
  </p>
</div>
