<!-- The cluster's headline as the head of a list. `children` are the list's actions. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { timeline } from '../stores/timeline.svelte';
  import HeadlineText from '../timeline/HeadlineText.svelte';
  import PageHeader from '../ui/PageHeader.svelte';

  /** `fallback` is the title while the cluster's current state is unknown. */
  let { fallback, children }: { fallback: string; children: Snippet } = $props();
</script>

{#if timeline.headline === undefined || timeline.isUnknown}
  <PageHeader tone="unknown" title={fallback} actions={children}>
    The current cluster state is unknown.
  </PageHeader>
{:else}
  <div class="head short">
    <HeadlineText view={timeline} heading="h1" />
    <div class="page-actions">{@render children()}</div>
  </div>
{/if}
