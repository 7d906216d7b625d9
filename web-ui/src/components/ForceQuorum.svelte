<!-- Force quorum, for a node that has none: what it means stands before the button that does it. Only in a lab. -->
<script lang="ts">
  import { forceQuorum } from '../lib/actions';
  import { den } from '../lib/den.svelte';
  import ActionButton from './ActionButton.svelte';

  let dialog: HTMLDialogElement;
  let chosen = $state('');

  /** Nodes without quorum, as far as the picture tells: all of them, or those that the quorate part has lost. */
  const candidates = $derived(
    den.nodes.filter((node) => den.quorumLost || node.State === 'Down').map((node) => node.Name),
  );
  /** One that runs knows more than one that was ended before. */
  const likely = $derived(
    candidates.find((name) => name === den.cluster?.AnsweredBy) ??
      candidates.find((name) => den.process(name)?.Process === 'running') ??
      candidates[0] ??
      '',
  );
  const node = $derived(candidates.includes(chosen) ? chosen : likely);
  const isStopped = $derived(den.process(node)?.Process === 'stopped');
  const id = $props.id();
</script>

{#if candidates.length > 0}
  <button type="button" class="link" data-testid="force-open" disabled={!den.canAct} onclick={() => dialog.showModal()}>
    The others are gone for good…
  </button>
{/if}
<dialog bind:this={dialog} aria-labelledby="{id}-title" data-testid="force-dialog">
  <h2 id="{id}-title">Force quorum on a node</h2>
  <label>
    Node
    <select
      class="field"
      data-testid="force-node"
      value={node}
      onchange={(event) => (chosen = event.currentTarget.value)}
    >
      {#each candidates as name (name)}<option value={name}>{name}</option>{/each}
    </select>
  </label>
  <ul>
    <li>
      <strong>{node}</strong> forms the cluster alone, without asking anybody. Its configuration is authoritative from then
      on.
    </li>
    <li>What the others agreed on without it <strong>is lost</strong>: they join again with an empty store.</li>
    {#if den.quorumLost}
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
      done={() => dialog?.close()}
    />
    <button type="button" class="small" onclick={() => dialog.close()}>Leave it</button>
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
    gap: 0.5rem;
  }
</style>
