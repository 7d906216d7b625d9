<!-- A node's name with its colour, as a link to its page. -->
<script lang="ts">
  import { objectHref } from './routes';
  import { timeline } from '../stores/timeline.svelte';

  let { name }: { name: string } = $props();
</script>

<a class="name-link node-name" href={objectHref('Node', name)} style={timeline.colour(name)}>
  {name}
</a>
