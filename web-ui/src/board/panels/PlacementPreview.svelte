<!--
  The node that a group would move to if a resource failed now, and the verdict on each candidate
  node. Only a simulation can tell where it goes if its node fails, because other groups move too.
-->
<script lang="ts">
  import { killNode } from '../../api/actions';
  import { encodeSegment } from '../../api/client';
  import type { Placement } from '../../api/types';
  import WhatIfButton from '../../sim/components/WhatIfButton.svelte';
  import { whatIfLines } from '../../sim/what-if';
  import { cluster } from '../../stores/cluster.svelte';
  import { Fetched } from '../../api/fetch-on-demand.svelte';
  import { timeline } from '../../stores/timeline.svelte';
  import { unhealthyNodes } from '../../ui/status';

  let { group }: { group: string } = $props();

  const placement = new Fetched<Placement>();
  const onFailure = $derived(placement.value?.Chosen);
  const owner = $derived(cluster.groups.find(({ Name }) => Name === group)?.OwnerNode);
  /**
   * The placement comes from the replicated state, which records the loss of a node only after the
   * other nodes have agreed on it.
   */
  const isOutdated = $derived(unhealthyNodes().some(({ name }) => name === onFailure));

  $effect(() => {
    // Refetch whenever the cluster changes.
    void cluster.live?.Cluster.Applied;
    void placement.load(`/groups/${encodeSegment(group)}/placement`);
  });
</script>

<section data-testid="placement">
  <h3 class="label">Failover preview</h3>
  {#if timeline.quorum?.State === 'Lost'}
    <p>Roles cannot fail over without quorum.</p>
  {:else if isOutdated || timeline.isUnknown}
    <p>The failover target is unknown until the nodes agree on the cluster membership.</p>
  {:else if placement.value !== null}
    {#if owner !== undefined && whatIfLines(killNode(owner)) !== null}
      <p>
        Find out where the role goes if {owner} fails: <WhatIfButton action={killNode(owner)} />
      </p>
    {/if}
    <p>
      {#if onFailure}
        If a resource fails, the role can move to <strong>{onFailure}</strong>, subject to the
        restart policy and FailoverThreshold.
      {:else}
        If a resource fails, no other node can take over the role.
      {/if}
    </p>
    <ul>
      {#each placement.value.Candidates ?? [] as candidate (candidate.Node)}
        <li class={{ chosen: candidate.Node === placement.value.Chosen }}>
          <strong>{candidate.Node}</strong><span>{candidate.Verdict}</span>
        </li>
      {/each}
    </ul>
  {:else}
    <p class="none">{placement.problem ?? 'Loading…'}</p>
  {/if}
</section>

<style>
  h3 {
    margin-bottom: 0.25rem;
  }
  li {
    display: flex;
    gap: 0.625rem;
    padding: 2px 0.5rem;
    border-left: 3px solid var(--line);
    font-size: 0.8125rem;
  }
  .chosen {
    border-color: var(--ink);
  }
  p {
    margin-bottom: 0.25rem;
    font-size: 0.8125rem;
  }
  .none {
    color: var(--faint);
  }
</style>
