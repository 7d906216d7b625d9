<!-- The time remaining until a scheduled restart or retry. -->
<script lang="ts">
  import { cluster } from '../stores/cluster.svelte';
  import { formatDuration } from './format';

  let { at, text }: { at: number; text: string } = $props();

  const remainingMs = $derived(at - cluster.shownAt);
</script>

<p class="countdown" role="timer" aria-live="off">
  {text}
  {remainingMs > 0 ? `in ${formatDuration(remainingMs)}` : 'now'}
</p>

<style>
  .countdown {
    font-size: 0.78125rem;
    color: var(--soft);
    font-weight: 600;
    font-variant-numeric: tabular-nums;
  }
</style>
