<!-- The quorum models available to this cluster: node majority, or with one of its disks or shares. -->
<script lang="ts">
  import { setQuorum, type Action } from '../api/actions';
  import type { Quorum } from '../api/types';
  import { cluster } from '../stores/cluster.svelte';
  import ActionMenu from '../ui/ActionMenu.svelte';

  let { quorum }: { quorum: Quorum } = $props();

  interface Choice {
    key: string;
    action: Action;
    note?: string;
  }
  /** Only built-in witness types are offered; custom ones are set from the command line. */
  const witnessCandidates = $derived(
    cluster.resources.filter(
      (resource) => resource.ResourceType === 'Physical Disk' || resource.ResourceType === 'File Share Witness',
    ),
  );
  const items = $derived.by(() => {
    const choices: Choice[] =
      quorum.QuorumType === 'NodeMajority'
        ? []
        : [{ key: 'nodes', action: setQuorum('NodeMajority'), note: 'no witness' }];
    for (const resource of witnessCandidates) {
      const isCurrent = (model: string) => quorum.QuorumType === model && quorum.QuorumResource === resource.Name;
      const models =
        resource.ResourceType === 'Physical Disk'
          ? (['NodeAndDiskMajority', 'DiskOnly'] as const)
          : (['NodeAndFileShareMajority'] as const);
      for (const model of models)
        if (!isCurrent(model))
          choices.push({
            key: `${model}-${resource.Name}`,
            action: setQuorum(model, resource.Name),
            note: resource.Name,
          });
    }
    return choices;
  });
</script>

{#if items.length > 0}
  <ActionMenu label="Change the quorum model" icon="anchor" object="of the cluster" testid="quorum-set" {items} />
{/if}
<span class="hint">
  For another witness, first add a Physical Disk or a File Share Witness to the role Cluster Group.
</span>

<style>
  .hint {
    max-width: 16rem;
    color: var(--faint);
    font-size: 0.78125rem;
  }
</style>
