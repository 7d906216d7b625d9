<!-- The properties of the cluster as a whole. -->
<script lang="ts">
  import { setClusterProperty } from '../api/actions';
  import ObjectProperties from '../ui/ObjectProperties.svelte';
  import PageHeader from '../ui/PageHeader.svelte';
  import SubBar from '../ui/SubBar.svelte';
  import { NODE_TABS } from './tabs';
</script>

<SubBar crumbs={[['Nodes']]} tabs={NODE_TABS} />
<PageHeader title="Cluster properties" icon="edit">
  Select a value to edit it. Properties in bold differ from their defaults.
</PageHeader>
<div class="page-body">
  <section class="panel padded">
    <ObjectProperties path="/cluster" setAction={setClusterProperty} />
  </section>
</div>
