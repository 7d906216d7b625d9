<!-- Forces quorum on a node, after a dialog that explains the consequences.  -->
<script lang="ts">
  import { forceQuorum } from '../api/actions';
  import WhatIfButton from '../sim/components/WhatIfButton.svelte';
  import { cluster } from '../stores/cluster.svelte';
  import ActionButton from '../ui/ActionButton.svelte';
  import { router } from '../stores/router.svelte';

  let dialog: HTMLDialogElement;
  let selected = $state('');

  /** Nodes without quorum: all of them if it is lost, otherwise those that are down. */
  const candidates = $derived(
    cluster.nodes
      .filter((node) => cluster.quorumLost || node.State === 'Down')
      .map((node) => node.Name),
  );
  /** Prefer a running node: its state is more recent. */
  const defaultNode = $derived(
    candidates.find((name) => cluster.labNode(name)?.Process === 'running') ??
      candidates.find((name) => name === cluster.info?.AnsweredBy) ??
      candidates[0] ??
      '',
  );
  const node = $derived(candidates.includes(selected) ? selected : defaultNode);
  const isStopped = $derived(cluster.labNode(node)?.Process === 'stopped');
  const id = $props.id();

  // The search links to this dialog, which also lets you force a minority while the majority has
  // quorum.
  $effect(() => {
    if (router.query.has('force')) dialog.showModal();
  });
</script>

{#if cluster.quorumLost}
  <button
    type="button"
    class="btn"
    data-testid="force-open"
    disabled={!cluster.canAct}
    onclick={() => dialog.showModal()}
  >
    Force Quorum…
  </button>
{/if}
<dialog
  bind:this={dialog}
  class="popup"
  aria-labelledby="{id}-title"
  data-testid="force-dialog"
  onclose={() => router.query.has('force') && router.setQuery({ force: null })}
>
  <h2 id="{id}-title">Force Quorum</h2>
  {#if candidates.length === 0}
    <p>
      The cluster has quorum and all nodes are up. Force quorum only to recover after losing a
      majority of the votes.
    </p>
  {:else if cluster.lab === null}
    <p>On a surviving machine, run <code>cluster node start {node} --force-quorum</code>.</p>
  {:else}
    <label>
      Node
      <select
        class="input"
        data-testid="force-node"
        value={node}
        onchange={(event) => (selected = event.currentTarget.value)}
      >
        {#each candidates as name (name)}<option value={name}>{name}</option>{/each}
      </select>
    </label>
    <ul>
      {#if !isStopped}<li>
          {node} is <strong>killed and restarted</strong>, because quorum can be forced only at
          startup.
        </li>{/if}
      <li>
        <strong>{node}</strong> forms a cluster on its own, and its configuration becomes authoritative.
      </li>
      <li>Any configuration change that {node} missed <strong>is lost</strong>.</li>
      {#if cluster.quorumLost}
        <li>
          Do this only if the other nodes cannot be recovered. If the nodes can be recovered, start
          them or restore their network links instead.
        </li>
      {:else}
        <li>
          The other nodes <strong>still have quorum</strong>. If you force quorum, two separate
          clusters will run until the nodes reconnect. The cluster with forced quorum then takes
          precedence (event 5396).
        </li>
      {/if}
    </ul>
  {/if}
  <div class="page-actions">
    <button type="button" class="btn push-right" onclick={() => dialog.close()}>Cancel</button>
    {#if candidates.length > 0 && cluster.lab !== null}
      <WhatIfButton action={forceQuorum(node, isStopped)} onpick={() => dialog.close()} />
      <ActionButton
        action={forceQuorum(node, isStopped)}
        icon="bolt"
        object={node}
        testid="force-quorum"
        danger
        onAccepted={() => dialog?.close()}
      />
    {/if}
  </div>
</dialog>

<style>
  h2 {
    margin-bottom: 0.625rem;
    font-size: 1rem;
  }
  label {
    display: flex;
    gap: 0.5rem;
    align-items: center;
  }
  ul {
    display: grid;
    gap: 0.375rem;
    margin: 0.75rem 0 1rem;
    padding-left: 1.125rem;
    list-style: disc;
  }
</style>
