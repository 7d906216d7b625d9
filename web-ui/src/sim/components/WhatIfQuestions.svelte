<!-- The menu of what-if questions beside the headline. -->
<script lang="ts">
  import { cluster } from '../../stores/cluster.svelte';
  import ActionMenu from '../../ui/ActionMenu.svelte';
  import type { MenuItem } from '../../ui/menu-items';
  import { forecasts } from '../forecasts.svelte';
  import { meanings } from '../meanings.svelte';
  import { sim } from '../sim.svelte';
  import { simulator } from '../simulator-availability.svelte';
  import { runningNodes, suggestFaults } from '../suggested-faults';
  import WhatIfDialog from './WhatIfDialog.svelte';

  let isChoosing = $state(false);

  const running = $derived(runningNodes(cluster.snapshot));
  const allNodes = $derived(cluster.nodes.map((node) => node.Name));
  /** A simulation keeps the suggestions from its start: each runs on the original copy. */
  const faults = $derived(sim.isActive ? sim.suggestedFaults : suggestFaults(running, allNodes));

  forecasts.watchTolerance();

  const isDescribed = (lines: string[]) => lines.every((line) => meanings.of(line) !== null);
  const questions = $derived<MenuItem[]>([
    ...faults.filter(isDescribed).map((lines) => ({
      key: lines.join(),
      label: `${meanings.describeFault(lines)}?`,
      disabled: sim.isBusy ? 'simulating' : undefined,
      onchoose: () => void sim.whatIf(lines),
    })),
    { key: 'other', label: 'Other…', startsSection: true, onchoose: () => (isChoosing = true) },
  ]);
</script>

{#if simulator.isAvailable && faults.length > 0 && (!sim.isActive || sim.isClusterCopy)}
  <ActionMenu label="What if" object="a fault occurs" testid="what-if" items={questions} whatIf />
  {#if isChoosing}<WhatIfDialog onclose={() => (isChoosing = false)} />{/if}
{/if}
