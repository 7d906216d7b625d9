<!--
  Where a role's service can be reached from this computer. A simulated role has no service, so only
  its configured addresses are shown.
-->
<script lang="ts">
  import type { Group } from '../api/types';
  import { sim } from '../sim/sim.svelte';
  import CopyButton from './CopyButton.svelte';

  let { group }: { group: Group } = $props();
</script>

<span class="addresses" data-testid="addresses-{group.Name}">
  {#each group.Addresses ?? [] as { Address, Reachable, Url }, i (i)}
    {const text = $derived(Url ?? Reachable)}
    <span class="address" title="IP address {Address}">
      {#if sim.isActive}
        {Address}
      {:else}
        {#if Url == null}{text}{:else}<a class="link" href={Url} target="_blank" rel="noreferrer">
            {text}
          </a>{/if}
        <CopyButton text={() => text} label="Copy {text}" />
      {/if}
    </span>
  {/each}
</span>

<style>
  .addresses {
    display: inline-flex;
    flex-wrap: wrap;
    gap: 0 1rem;
  }
  .address {
    display: inline-flex;
    align-items: center;
    gap: 0.125rem;
  }
</style>
