<!-- A node's name with its colour, as a link to its page. -->
<script lang="ts">
  import { cluster } from '../stores/cluster.svelte';
  import { nodeColour } from '../timeline/lane-layout';
  import { objectHref } from './routes';

  let { name }: { name: string } = $props();
  const names = $derived(cluster.nodes.map((node) => node.Name));
</script>

<a class="name-link node-name" href={objectHref('Node', name)} style={nodeColour(names, name)}>{name}</a>
