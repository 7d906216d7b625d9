<!-- What the simulator has found about the loss of any one node, as a sentence of the headline. -->
<script lang="ts">
  import { cluster } from '../../stores/cluster.svelte';
  import { unhealthyRoles } from '../../ui/status';
  import { forecasts } from '../forecasts.svelte';
  import { sim } from '../sim.svelte';
  import { simulator } from '../simulator-availability.svelte';
  import { UNAVAILABLE_TITLES } from '../simulator-status';

  const tolerance = $derived.by(() => {
    const result = sim.isActive || cluster.rewoundTo !== null ? null : forecasts.tolerance;
    // The result covers only running roles, and would read as an all-clear while others are down.
    return result?.Critical.length === 0 && unhealthyRoles().length > 0 ? null : result;
  });
</script>

{#if simulator.status === 'compiling' || simulator.status === 'failed'}
  {UNAVAILABLE_TITLES[simulator.status]}, so forecasts are not available yet.
  <a href="#/learn">Details</a>
{:else if simulator.isAvailable && !sim.isActive}
  <span class={{ critical: (tolerance?.Critical.length ?? 0) > 0 }} data-testid="tolerance">
    {tolerance?.Text.replace(/\.?$/, '.')}
  </span>
{/if}

<style>
  .critical {
    color: var(--ink);
    font-weight: 600;
  }
</style>
