<!-- The network interfaces of one node, of one network, or all of them. -->
<script lang="ts">
  import type { NetworkInterface } from '../api/types';
  import { Refreshed } from '../stores/refreshed.svelte';
  import NameLink from '../ui/NameLink.svelte';
  import NodeName from '../ui/NodeName.svelte';
  import StateLabel from '../ui/StateLabel.svelte';
  import { NETWORK_POLL_MS } from './networks';

  let { node, network }: { node?: string; network?: string } = $props();

  const interfaces = new Refreshed<NetworkInterface[]>(
    () => '/network-interfaces',
    NETWORK_POLL_MS,
  );
  const shown = $derived(
    (interfaces.value ?? []).filter(
      ({ Node, Network }) =>
        (node === undefined || Node === node) && (network === undefined || Network === network),
    ),
  );
</script>

<section class="panel">
  <header><h2>Network interfaces</h2></header>
  <table class="table" aria-label="Network interfaces">
    <thead>
      <tr><th>Node</th><th>Network</th><th>State</th><th class="optional">Address</th></tr>
    </thead>
    <tbody>
      {#each shown as { Id, Node, Network, State, Address } (Id)}
        <tr>
          <td><NodeName name={Node} /></td>
          <td><NameLink kind="Network" name={Network} /></td>
          <td><StateLabel state={State} isLastKnown={interfaces.problem !== null} /></td>
          <td class="optional"><code>{Address}</code></td>
        </tr>
      {:else}
        <tr>
          <td colspan="4" class="faint">
            {interfaces.placeholder('No network interfaces found.')}
          </td>
        </tr>
      {/each}
    </tbody>
  </table>
</section>
