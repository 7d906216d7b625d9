<!-- A block for each vote: those that are there at the left, the line at the votes that are needed. Opens what it all means. -->
<script lang="ts">
  import type { Quorum } from '../lib/api/types';
  import { den } from '../lib/den.svelte';
  import { desk } from '../lib/desk.svelte';
  import { tokens, type Token } from '../lib/quorum';

  let { quorum }: { quorum: Quorum } = $props();
  /** More votes than this are one bar. */
  const BLOCKS = 8;
  const rank = (token: Token) => (!token.counts ? 2 : token.isPresent && !den.isSilent ? 0 : 1);
  const all = $derived(tokens(quorum).sort((a, b) => rank(a) - rank(b)));
  const present = $derived(den.isSilent ? 0 : quorum.Present);
  const spare = $derived(present - quorum.Needed);
  const words = $derived(
    spare < 0
      ? `${-spare} more ${spare === -1 ? 'is' : 'are'} needed.`
      : spare === 0
        ? 'None to spare.'
        : `${spare} to spare.`,
  );
  const name = (token: Token) =>
    token.kind === 'witness' ? (quorum.Witness?.Kind === 'FileShare' ? 'share' : 'disk') : token.name;
</script>

<div
  class="votes"
  data-testid="vote-meter"
  data-present={quorum.Present}
  data-needed={quorum.Needed}
  data-votes={quorum.Votes}
>
  {#if all.length <= BLOCKS}
    <ul class="row" aria-label="Votes">
      {#each all as token (token.kind + token.name)}
        <li
          class="v"
          class:no={rank(token) === 2 || (rank(token) === 1 && (den.quorumLost || den.isSilent))}
          class:lost={rank(token) === 1 && !den.quorumLost && !den.isSilent}
          data-testid="vote-{token.name}"
          data-vote={token.counts ? 1 : 0}
          data-present={token.isPresent}
          title="{token.name}: {token.counts
            ? token.isPresent
              ? 'its vote counts'
              : 'its vote is missing'
            : 'no vote'}{token.note === '' ? '' : `. ${token.note}`}"
        >
          {name(token)}
        </li>
      {/each}
      <li
        class="need"
        class:left={quorum.Needed >= all.length}
        data-t="{quorum.Needed} needed"
        style:left="calc({quorum.Needed} * (3rem + 3px) - 2.5px)"
        aria-hidden="true"
      ></li>
    </ul>
  {:else}
    <div class="bar" role="img" aria-label="{present} of {quorum.Votes} votes, {quorum.Needed} needed">
      <i class:full={present >= quorum.Votes} style:width="{(100 * present) / quorum.Votes}%"></i>
      <span class="need" data-t="{quorum.Needed} needed" style:left="{(100 * quorum.Needed) / quorum.Votes}%"></span>
    </div>
  {/if}
  <p>
    <b>{present} of {quorum.Votes} {quorum.Votes === 1 ? 'vote' : 'votes'}.</b>
    {words}
    <button
      type="button"
      class="link"
      aria-expanded={desk.isQuorumOpen}
      data-testid="quorum-open"
      onclick={() => (desk.isQuorumOpen = !desk.isQuorumOpen)}
    >
      {desk.isQuorumOpen ? 'Close' : 'Why'}
    </button>
  </p>
</div>
