<!-- The common properties of a node, a group, a resource or the cluster, fetched when they are shown. -->
<script lang="ts">
  import type { Action } from '../lib/actions';
  import type { Properties } from '../lib/api/types';
  import { Fetched } from '../lib/fetched.svelte';
  import PropertyTable from './PropertyTable.svelte';

  interface Props {
    /** Path of the object in the API, such as `/groups/Web`. */
    path: string;
    set: (name: string, value: unknown) => Action;
    title?: string;
  }
  let { path, set, title = 'Properties' }: Props = $props();
  const listed = new Fetched<Properties>();
  const load = () => void listed.load(`${path}/properties`);
  $effect(load);
</script>

<PropertyTable
  {title}
  properties={listed.value}
  problem={listed.isAbsent ? 'This service does not list them.' : listed.problem}
  {set}
  changed={load}
/>
