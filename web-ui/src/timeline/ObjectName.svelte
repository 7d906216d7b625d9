<!-- The name of a node, role or resource: a link where the object has a page. -->
<script lang="ts">
  import type { TextPart } from './history';
  import type { HistoryView } from './history-view.svelte';

  let {
    view,
    kind,
    name,
  }: { view: HistoryView; kind: NonNullable<TextPart['Names']>; name: string } = $props();

  const href = $derived(view.source.objectHref(kind, name));
</script>

{#if href === null}<span>{name}</span>{:else}<a class="name-link" {href}>{name}</a>{/if}
