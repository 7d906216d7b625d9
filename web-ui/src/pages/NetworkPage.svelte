<!-- One network: its state, interfaces and properties. -->
<script lang="ts">
  import { setNetworkProperty } from '../api/admin-actions';
  import { encodeSegment } from '../api/client';
  import type { Network } from '../api/types';
  import { Refreshed } from '../stores/refreshed.svelte';
  import { router } from '../stores/router.svelte';
  import { findNamed } from '../ui/routes';
  import NotFound from '../ui/NotFound.svelte';
  import ObjectProperties from '../ui/ObjectProperties.svelte';
  import PageHeader from '../ui/PageHeader.svelte';
  import RenameButton from '../ui/RenameButton.svelte';
  import SubBar from '../ui/SubBar.svelte';
  import InterfaceTable from './InterfaceTable.svelte';
  import { NETWORK_POLL_MS, networkUse } from './networks';
  import { describeStatus } from '../ui/status';

  const wanted = $derived(router.path[1] ?? '');
  const networks = new Refreshed<Network[]>(() => '/networks', NETWORK_POLL_MS);
  const network = $derived(findNamed(networks.value ?? [], wanted));
  const name = $derived(network?.Name ?? wanted);
</script>

<SubBar crumbs={[['Nodes', '#/nodes'], ['Networks', '#/networks'], [name]]} />
{#if networks.value === null}
  <PageHeader tone="unknown" title={name}>{networks.placeholder('')}</PageHeader>
{:else if network === undefined}
  <NotFound
    kind="network"
    {name}
    objectKind="Network"
    known={networks.value.map(({ Name }) => Name)}
  />
{:else}
  <PageHeader
    {...describeStatus(name, { state: network.State, isLastKnown: networks.problem !== null })}
  >
    Cluster Use: {networkUse(network)}
    {#snippet actions()}<RenameButton kind="network" {name} />{/snippet}
  </PageHeader>
  <div class="page-body">
    <div class="columns">
      <InterfaceTable network={name} />
      <section class="panel padded">
        <ObjectProperties
          path="/networks/{encodeSegment(name)}"
          setAction={(property, value) => setNetworkProperty(name, property, value)}
        />
      </section>
    </div>
  </div>
{/if}
