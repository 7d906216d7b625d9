<!--
  The current timeline and its branches. The selected branch is drawn below it on the same axis.
-->
<script lang="ts">
  import { summarizeTimeline, divergence, describeActions } from '../timeline-branches';
  import { meanings } from '../meanings.svelte';
  import { sim } from '../sim.svelte';
  import Icon from '../../ui/Icon.svelte';

  const compared = $derived(sim.comparedBranch);
  /** Where the current timeline diverges from the compared (or latest) branch. */
  const current = $derived(
    divergence(sim.actions, (compared ?? sim.branches.at(-1))?.actions ?? []),
  );
  const formatOffset = (ms: number) => `+${(ms / 1000).toFixed(2)} s`;
</script>

{#if sim.branches.length > 0 && sim.timeline !== null}
  <section class="branches" aria-label="Branches" data-testid="branches">
    <span class="soft">
      {Number.isFinite(current.at) ? `From ${formatOffset(current.at)}` : 'Branches'}
    </span>
    <span class="one">
      <i></i><b>{describeActions(current, meanings.describe)}</b>
      <span>{summarizeTimeline(sim.timeline, current.at)}</span>
    </span>
    {#each sim.branches as branch (branch.id)}
      {const difference = $derived(divergence(branch.actions, sim.actions))}
      {const isShown = $derived(compared?.id === branch.id)}
      <button
        type="button"
        class={['btn', { isShown }]}
        aria-pressed={isShown}
        data-testid="branch"
        title={isShown ? 'Hide this branch' : 'Compare with the current branch'}
        onclick={() => sim.compare(isShown ? null : branch)}
      >
        <i class="dashed"></i><b>{describeActions(difference, meanings.describe)}</b>
        <span>{summarizeTimeline(branch.timeline, difference.at)}</span>
      </button>
      {#if isShown}<button
          type="button"
          class="btn bare"
          data-testid="branch-switch"
          onclick={() => sim.switchToBranch(branch)}
        >
          <Icon name="retry" size={13} />Switch to this branch
        </button>{/if}
    {/each}
  </section>
{/if}

<style>
  .branches {
    display: flex;
    flex-wrap: wrap;
    gap: 0.375rem 0.5rem;
    align-items: center;
    margin: 0 var(--gutter) 0.75rem;
    font-size: 0.8125rem;
  }
  .one,
  .btn {
    display: inline-flex;
    gap: 0.375rem;
    align-items: center;
  }
  .one {
    margin-right: 0.25rem;
  }
  .one span,
  .btn span {
    color: var(--soft);
    font-weight: 400;
  }
  b {
    font-weight: 600;
  }
  /* Matches the style of the bars. */
  i {
    width: 1rem;
    height: 0.625rem;
    border-bottom: 2px solid var(--ink);
    background: var(--none-fill);
  }
  .dashed {
    border: 1px dashed var(--none);
    background: none;
  }
  .isShown {
    border-color: var(--ink);
  }
</style>
