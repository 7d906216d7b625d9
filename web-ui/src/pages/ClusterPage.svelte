<!-- The properties of the cluster as a whole. -->
<script lang="ts">
  import { setClusterProperty } from '../api/actions';
  import { cluster } from '../stores/cluster.svelte';
  import ObjectProperties from '../ui/ObjectProperties.svelte';
  import PageHeader from '../ui/PageHeader.svelte';
  import RenameButton from '../ui/RenameButton.svelte';
  import SubBar from '../ui/SubBar.svelte';
  import { NODE_TABS } from './tabs';
</script>

<SubBar crumbs={[['Nodes']]} tabs={NODE_TABS} />
<PageHeader title="Cluster properties" icon="edit">
  Select a value to edit it. Properties in bold differ from their defaults.
  {#snippet actions()}
    {#if cluster.info}<RenameButton kind="cluster" name={cluster.info.Name} />{/if}
  {/snippet}
</PageHeader>
<div class="page-body">
  <section class="panel padded">
    <ObjectProperties path="/cluster" setAction={setClusterProperty} />
  </section>
</div>
