<!-- A network's address and mask, which only its properties report. -->
<script lang="ts">
  import { encodeSegment } from '../api/client';
  import type { Properties } from '../api/types';
  import { Refreshed } from '../stores/refreshed.svelte';

  let { id }: { id: string } = $props();

  const properties = new Refreshed<Properties>(() => `/networks/${encodeSegment(id)}/properties`);
  const address = $derived(properties.value?.Address?.Value);
  const mask = $derived(properties.value?.AddressMask?.Value);
</script>

{#if address}<code>{address}/{mask}</code>{/if}
