<!--
  The common properties of a node, a group, a resource or the cluster, fetched when they are shown.
-->
<script lang="ts">
  import type { Action } from '../api/actions';
  import type { Properties } from '../api/types';
  import { Fetched } from '../api/fetch-on-demand.svelte';
  import PropertyTable from './PropertyTable.svelte';

  interface Props {
    /** Path of the object in the API, such as `/groups/Web`. */
    path: string;
    setAction: (name: string, value: unknown) => Action;
    title?: string;
  }
  let { path, setAction, title = 'Properties' }: Props = $props();

  const properties = new Fetched<Properties>();
  const load = () => void properties.load(`${path}/properties`);
  $effect(load);
</script>

<PropertyTable
  {title}
  properties={properties.value}
  problem={properties.isUnsupported ? 'Properties are not available.' : properties.problem}
  {setAction}
  onChanged={load}
/>
