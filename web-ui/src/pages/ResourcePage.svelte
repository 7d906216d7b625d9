<!--
  One resource. The head says how it last failed; the tabs have its trace, its properties and the
  findings in its code.
-->
<script lang="ts">
  import { cluster } from '../stores/cluster.svelte';
  import { router } from '../stores/router.svelte';
  import ResourceDetails from '../trace/ResourceDetails.svelte';
  import { findNamed } from '../ui/routes';
  import NotFound from '../ui/NotFound.svelte';
  import SubBar from '../ui/SubBar.svelte';

  const name = $derived(router.path[1] ?? '');
  const resource = $derived(findNamed(cluster.resources, name));
</script>

{#if resource === undefined}
  <SubBar crumbs={[['Roles', '#/roles'], [name]]} />
  <NotFound
    kind="resource"
    {name}
    objectKind="Resource"
    known={cluster.resources.map(({ Name }) => Name)}
  />
{:else}
  {#key `${resource.Id} ${cluster.simulated === null}`}<ResourceDetails {resource} />{/key}
{/if}
