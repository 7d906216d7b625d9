<!-- What a forecast says of one role, with the range of its outage in bold. -->
<script lang="ts">
  import type { GroupForecast } from '../forecast';

  let { group }: { group: GroupForecast } = $props();

  const range = $derived(group.Outage?.Text ?? '');
  const at = $derived(range === '' ? -1 : group.Text.lastIndexOf(range));
</script>

{#if at < 0}{group.Text}{:else}{group.Text.slice(0, at)}<b>{range}</b>{group.Text.slice(
    at + range.length,
  )}{/if}
