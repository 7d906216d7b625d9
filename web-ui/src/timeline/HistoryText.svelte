<!-- Sentences of a history, with their emphasis and links. -->
<script lang="ts">
  import { keepUnitsTogether } from '../ui/format';
  import type { TextPart } from './history';
  import type { HistoryView } from './history-view.svelte';
  import ObjectName from './ObjectName.svelte';

  let { view, text }: { view: HistoryView; text: readonly TextPart[] } = $props();
</script>

{#each text as part, i (i)}
  <span class={['text-part', { strong: part.Strong }]}>
    {#if part.Names}
      <ObjectName {view} kind={part.Names} name={part.Text} />
    {:else}
      {keepUnitsTogether(part.Text)}
    {/if}
  </span>
{/each}

<style>
  .strong {
    color: var(--ink);
    font-weight: 600;
  }
</style>
