<!-- The ways to count votes that this cluster offers: by nodes, or with one of its disks or shares. -->
<script lang="ts">
  import { setQuorum, type Action } from '../lib/actions';
  import type { Quorum } from '../lib/api/types';
  import { den } from '../lib/den.svelte';
  import ActionMenu from './ActionMenu.svelte';

  let { quorum }: { quorum: Quorum } = $props();

  interface Choice {
    key: string;
    action: Action;
    note?: string;
  }
  /** Types that can be a witness as they come; one of the user's own is set from the command line. */
  const found = $derived(
    den.resources.filter((one) => one.ResourceType === 'Physical Disk' || one.ResourceType === 'File Share Witness'),
  );
  const items = $derived.by(() => {
    const all: Choice[] =
      quorum.QuorumType === 'NodeMajority'
        ? []
        : [{ key: 'nodes', action: setQuorum('NodeMajority'), note: 'no witness' }];
    for (const one of found) {
      const isSame = (model: string) => quorum.QuorumType === model && quorum.QuorumResource === one.Name;
      const models =
        one.ResourceType === 'Physical Disk'
          ? (['NodeAndDiskMajority', 'DiskOnly'] as const)
          : (['NodeAndFileShareMajority'] as const);
      for (const model of models)
        if (!isSame(model))
          all.push({ key: `${model}-${one.Name}`, action: setQuorum(model, one.Name), note: one.Name });
    }
    return all;
  });
</script>

{#if items.length > 0}
  <ActionMenu label="Change the quorum model" icon="anchor" object="of the cluster" testid="quorum-set" {items} />
{:else}
  <span class="hint">A Physical Disk or a File Share Witness that is online can be made the witness.</span>
{/if}

<style>
  .hint {
    color: var(--ink-faint);
    font-size: 0.78125rem;
  }
</style>
