<!--
  A button that adds a node to a simulation. It is hidden for a live cluster, where a new node needs
  a machine.
-->
<script lang="ts">
  import { sim } from '../sim/sim.svelte';
  import { cluster } from '../stores/cluster.svelte';
  import Icon from '../ui/Icon.svelte';

  let problem = $state('');
  let isBusy = $state(false);

  const name = $derived.by(() => {
    const used = [...cluster.nodes, ...cluster.groups, ...cluster.resources].map((each) =>
      each.Name.toLowerCase(),
    );
    let number = cluster.nodes.length + 1;
    while (used.includes(`n${number}`)) number++;
    return `n${number}`;
  });

  async function add(): Promise<void> {
    if (isBusy) return;
    isBusy = true;
    problem = '';
    await sim.configure([`join ${name}`]).catch((error: Error) => (problem = error.message));
    isBusy = false;
  }
</script>

{#if sim.isActive}
  <button
    type="button"
    class="btn"
    data-testid="add-node"
    title="join {name}"
    aria-busy={isBusy}
    onclick={add}
  >
    <Icon name="plus" size={12} />Add node {name}
  </button>
  {#if problem !== ''}<span class="error-text" role="alert">{problem}</span>{/if}
{/if}
