<!-- In a lab: the nodes that were evicted and can join again, and the form for a new one. -->
<script lang="ts">
  import { addNode, removeNode } from '../api/lab-actions';
  import type { Lab } from '../api/types';
  import { cluster } from '../stores/cluster.svelte';
  import { ui } from '../stores/ui.svelte';
  import ActionButton from '../ui/ActionButton.svelte';
  import ActionMenu from '../ui/ActionMenu.svelte';

  let { lab }: { lab: Lab } = $props();

  let name = $state('');
  const isInSubnet = $state<Record<number, boolean>>({});
  const subnets = $derived((lab.Subnets ?? []).filter((subnet) => isInSubnet[subnet]));
  let isJoining = $state(false);
  let problem = $state<string | null>(null);
  const id = $props.id();

  async function add(event: SubmitEvent): Promise<void> {
    event.preventDefault();
    if (isJoining) return;

    isJoining = true;
    ({ problem } = await ui.attempt(addNode(name.trim(), subnets)));
    isJoining = false;
    if (problem === null) name = '';
  }
</script>

{#if (lab.EvictedNodes ?? []).length > 0}
  <section class="panel">
    <table class="table" aria-label="Evicted nodes">
      <thead><tr><th>Evicted node</th><th><span class="sr-only">Actions</span></th></tr></thead>
      <tbody>
        {#each lab.EvictedNodes ?? [] as node (node)}
          <tr data-testid="evicted-{node}">
            <th scope="row">{node}</th>
            <td class="right">
              <ActionButton
                action={addNode(node)}
                icon="plus"
                text="Rejoin"
                object={node}
                testid="add-again-{node}"
              />
              <ActionMenu
                object="evicted {node}"
                testid="evicted-menu-{node}"
                items={[
                  {
                    key: 'remove',
                    icon: 'cross',
                    label: 'Remove…',
                    action: removeNode(node),
                    needsConfirmation: true,
                  },
                ]}
              />
            </td>
          </tr>
        {/each}
      </tbody>
    </table>
  </section>
{/if}
<form class="prose" onsubmit={add}>
  <label>
    New node name
    <input
      class={['input', { invalid: problem !== null }]}
      aria-describedby={id}
      placeholder="automatic"
      bind:value={name}
      data-testid="new-node-name"
    />
  </label>
  {#each lab.Subnets ?? [] as subnet (subnet)}
    <label>
      <input type="checkbox" bind:checked={isInSubnet[subnet]} /> in subnet 127.{subnet}.0.0
    </label>
  {/each}
  <button class="btn" disabled={!cluster.canAct} aria-busy={isJoining} data-testid="add-node">
    {isJoining ? 'Joining…' : 'Add Node'}
  </button>
  <p {id} class="error-text" role="alert" data-testid="add-node-problem">{problem}</p>
</form>
