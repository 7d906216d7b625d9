<!--
  The suggested what-if questions under the headline, and what the simulator has found about the
  loss of any one node.
-->
<script lang="ts">
  import { appearance } from '../../stores/appearance.svelte';
  import { cluster } from '../../stores/cluster.svelte';
  import Icon from '../../ui/Icon.svelte';
  import { unhealthyRoles } from '../../ui/status';
  import { forecasts } from '../forecasts.svelte';
  import { meanings } from '../meanings.svelte';
  import { quoteName } from '../scenario-lines';
  import { sim } from '../sim.svelte';
  import { simulator } from '../simulator-availability.svelte';
  import { UNAVAILABLE_TITLES } from '../simulator-status';
  import { runningNodes, suggestFaults } from '../suggested-faults';
  import WhatIfDialog from './WhatIfDialog.svelte';

  let isChoosing = $state(false);

  const running = $derived(runningNodes(cluster.snapshot));
  const allNodes = $derived(cluster.nodes.map((node) => node.Name));
  /** A simulation keeps the suggestions from its start: each runs on the original copy. */
  const faults = $derived(sim.isActive ? sim.suggestedFaults : suggestFaults(running, allNodes));
  /** The node offered for a follow-up failure. */
  const nextVictim = $derived(
    sim.isActive && sim.currentFault !== null && running.length > 1 ? running[0] : undefined,
  );

  forecasts.watchTolerance();
  const tolerance = $derived.by(() => {
    const result = sim.isActive || cluster.rewoundTo !== null ? null : forecasts.tolerance;
    // The result covers only running roles, and would read as an all-clear while others are down.
    return result?.Critical.length === 0 && unhealthyRoles().length > 0 ? null : result;
  });

  const isDescribed = (lines: string[]) => lines.every((line) => meanings.of(line) !== null);
  const isAsked = (lines: string[]) =>
    sim.isActive && sim.currentFault?.texts.join() === lines.join();
</script>

{#if simulator.status === 'compiling' || simulator.status === 'failed'}
  <span class="lead">
    {UNAVAILABLE_TITLES[simulator.status]}, so forecasts are not available yet.
    <a href="#/learn">Details</a>
  </span>
{:else if simulator.isAvailable && faults.length > 0 && (!sim.isActive || sim.isClusterCopy)}
  {#if !appearance.isPresenting}
    <span class="lead">What if</span>
    {#each faults.filter(isDescribed) as lines (lines.join())}
      <button
        type="button"
        class="btn what-if"
        class:asked={isAsked(lines)}
        disabled={sim.isBusy}
        data-testid="what-if-{lines[0]}"
        onclick={() => sim.whatIf(lines)}
      >
        {meanings.describeFault(lines)}?
      </button>
    {/each}
  {/if}
  <button
    type="button"
    class="btn what-if"
    disabled={sim.isBusy}
    data-testid="combine-faults"
    onclick={() => (isChoosing = true)}
  >
    {appearance.isPresenting ? 'What if…' : 'Other…'}
  </button>
  {#if isChoosing}<WhatIfDialog onclose={() => (isChoosing = false)} />{/if}
  {#if nextVictim !== undefined && sim.forecast?.Quorum !== 'Lost'}
    <button
      type="button"
      class="btn what-if"
      disabled={sim.isBusy}
      data-testid="what-then"
      onclick={() => sim.addFault([`kill ${quoteName(nextVictim)}`])}
    >
      then {nextVictim} also dies?
    </button>
  {/if}
  {#if !sim.isActive}
    <span
      class="tolerance"
      class:critical={(tolerance?.Critical.length ?? 0) > 0}
      data-testid="tolerance"
    >
      {#if tolerance !== null}
        <Icon name={tolerance.Critical.length > 0 ? 'warning' : 'check'} size={13} />
        <span>{tolerance.Text}</span>
      {/if}
    </span>
  {/if}
{/if}

<style>
  .btn.asked {
    border-style: solid;
    font-weight: 600;
    background: var(--sim-wash);
  }
  .lead {
    margin-left: 0.75rem;
  }
  /* Its room does not depend on its text, so that nothing moves when the text arrives. */
  .tolerance {
    display: flex;
    flex: 1 1 14rem;
    line-height: 0.875rem;
    justify-content: end;
    min-width: 0;
    gap: 0.375rem;
    align-items: center;
    min-height: 1.25rem;
    color: var(--soft);
    font-size: 0.8125rem;
  }
  .critical {
    color: var(--ink);
    font-weight: 600;
  }
  @media (max-width: 1199px) {
    .tolerance {
      flex-basis: 100%;
      justify-content: start;
    }
  }
</style>
