<!-- What the nodes hold together: the votes, and who owns the witness. Rows like those of nodes and groups. -->
<script lang="ts">
  import { course } from '../lib/course.svelte';
  import { den } from '../lib/den.svelte';
  import { desk } from '../lib/desk.svelte';
  import { at } from '../lib/lanes';
  import Icon from './Icon.svelte';
  import Time from './Time.svelte';

  let { width }: { width: number } = $props();
  const votes = $derived(course.together?.votes);
  const witness = $derived(course.together?.witness ?? null);
  const present = $derived(at(votes, den.shownAt));
  const isLost = $derived(present?.look === 'lost');
  const quorum = $derived(den.quorum);
  const host = $derived(at(witness ?? undefined, den.shownAt)?.owner ?? null);
  const kind = $derived(witness?.name ?? 'Disk');
</script>

{#if votes !== undefined && votes.spans.length > 0}
  <div class="r" role="row" data-testid="votes-row" data-look={present?.look}>
    <div class="name" role="rowheader">
      <button
        type="button"
        class="plain"
        aria-expanded={desk.isQuorumOpen}
        onclick={() => (desk.isQuorumOpen = !desk.isQuorumOpen)}
      >
        Votes
      </button>
    </div>
    <div class="facts" role="cell">
      <span class="st" class:bad={isLost && course.isKnown}>
        <Icon name={isLost ? 'cross' : 'check'} size={13} />{isLost ? 'Lost' : 'Kept'}
      </span>
      <span>{quorum === null || den.isSilent ? '' : `${quorum.Present} of ${quorum.Votes}`}</span>
      <span>{quorum === null ? '' : `${quorum.Needed} needed`}</span>
    </div>
    <Time kind="Votes" name="Votes" missing="lost" {width} />
  </div>
{/if}
{#if witness !== null}
  <div class="r" role="row" data-testid="witness-row" data-host={host}>
    <div class="name" role="rowheader">
      <button
        type="button"
        class="plain"
        aria-expanded={desk.isQuorumOpen}
        onclick={() => (desk.isQuorumOpen = !desk.isQuorumOpen)}
      >
        {kind}
      </button>
    </div>
    <div class="facts" role="cell">
      <span class="st"><Icon name={host === null ? 'ask' : 'check'} size={13} />{host === null ? 'Free' : 'Held'}</span>
      <span>{host === null ? 'by nobody' : `by ${host}`}</span>
      <span>{quorum?.Witness == null ? '' : quorum.Witness.DynamicWeight > 0 ? 'votes' : 'no vote now'}</span>
    </div>
    <Time kind="Witness" name={kind} missing="free" {width} />
  </div>
{/if}

<style>
  .plain {
    font-weight: 600;
  }
</style>
