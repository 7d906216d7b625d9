<!-- Selects an incident: a link where incidents have addresses, and otherwise a button. -->
<script lang="ts">
  import type { HTMLAttributes } from 'svelte/elements';
  import type { HistoryView } from './history-view.svelte';

  let {
    view,
    number,
    children,
    ...rest
  }: { view: HistoryView; number: number } & HTMLAttributes<HTMLElement> = $props();

  const href = $derived(view.source.incidentHref(number));
</script>

{#if href === null}
  <button type="button" {...rest} onclick={() => view.source.showIncident(number)}>
    {@render children?.()}
  </button>
{:else}
  <a {href} {...rest}>{@render children?.()}</a>
{/if}
