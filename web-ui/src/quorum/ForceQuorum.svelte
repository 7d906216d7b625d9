<!-- Forces quorum on a node, after a dialog that explains the consequences. Only in a lab. -->
<script lang="ts">
  import { forceQuorum } from '../api/actions';
  import WhatIfButton from '../sim/components/WhatIfButton.svelte';
  import { cluster } from '../stores/cluster.svelte';
  import ActionButton from '../ui/ActionButton.svelte';

  let dialog: HTMLDialogElement;
  let selected = $state('');

  /** Nodes without quorum: all of them if it is lost, otherwise those that are down. */
  const candidates = $derived(
    cluster.nodes.filter((node) => cluster.quorumLost || node.State === 'Down').map((node) => node.Name),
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
</script>

{#if candidates.length > 0}
  <button
    type="button"
    class="link"
    data-testid="force-open"
    disabled={!cluster.canAct}
    onclick={() => dialog.showModal()}
  >
    The others are gone for good…
  </button>
{/if}
<dialog bind:this={dialog} aria-labelledby="{id}-title" data-testid="force-dialog">
  <h2 id="{id}-title">Force quorum on a node</h2>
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
    {#if !isStopped}
      <li>{node} is <strong>killed and started again</strong>, because quorum can be forced only at a start.</li>
    {/if}
    <li>
      <strong>{node}</strong> forms the cluster alone, without asking anybody. Its configuration is authoritative from then
      on.
    </li>
    <li>What the others agreed on without it <strong>is lost</strong>: they join again with an empty store.</li>
    {#if cluster.quorumLost}
      <li>
        Do this only if the others cannot come back. If they can, start them or repair the links instead: then nothing
        is lost.
      </li>
    {:else}
      <li>
        The others <strong>have quorum</strong> now. There will be two clusters until they see each other; then the forced
        one wins (event 5396).
      </li>
    {/if}
  </ul>
  <div class="buttons">
    <ActionButton
      action={forceQuorum(node, isStopped)}
      icon="bolt"
      object={node}
      testid="force-quorum"
      danger
      onAccepted={() => dialog?.close()}
    />
    <WhatIfButton action={forceQuorum(node, isStopped)} onpick={() => dialog.close()} />
    <button type="button" class="btn" onclick={() => dialog.close()}>Leave it</button>
  </div>
</dialog>

<style>
  dialog {
    max-width: min(30rem, calc(100vw - 1.5rem));
    padding: 1.125rem 1.25rem;
    border: 1px solid var(--line-strong);
    border-radius: 0.75rem;
    background: var(--surface);
    color: var(--ink);
    box-shadow: var(--shadow-high);
  }
  dialog::backdrop {
    background: rgb(10 12 20 / 0.45);
  }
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
  .buttons {
    display: flex;
    align-items: center;
    gap: 0.5rem;
  }
</style>
