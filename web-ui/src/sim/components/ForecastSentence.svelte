<!-- What a forecast says of one role, with the range of its outage in bold. -->
<script lang="ts">
  import type { GroupForecast } from '../forecast';

  let { group }: { group: GroupForecast } = $props();

  const range = $derived(group.Outage?.Text ?? '');
  const at = $derived(range === '' ? -1 : group.Text.lastIndexOf(range));
  const before = $derived(group.Text.slice(0, at));
  const after = $derived(group.Text.slice(at + range.length));
</script>

{#if at < 0}{group.Text}{:else}{before}<b>{range}</b>{after}{/if}
