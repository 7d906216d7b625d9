<!--
  How to connect to a file share. Only the resource knows its port and login file, and it logs them
  when it comes online.
-->
<script lang="ts">
  import { encodeSegment } from '../api/client';
  import type { Trace } from '../api/types';
  import { Refreshed } from '../stores/refreshed.svelte';

  let { resource }: { resource: string } = $props();

  const POLL_MS = 5000;
  const trace = new Refreshed<Trace>(() => `/resources/${encodeSegment(resource)}/trace`, POLL_MS);
  const message = $derived(trace.value?.Records.findLast(({ Kind }) => Kind === 'Log')?.Detail);
  const uncPath = $derived(
    message?.match(/ is served as (\/\/[^:]+):/)?.[1]?.replaceAll('/', '\\'),
  );
</script>

{#if message !== undefined}
  <section class="panel" data-testid="share-access">
    <header><h2>Connecting to {uncPath ?? resource}</h2></header>
    <p><code>{message}</code></p>
  </section>
{/if}
