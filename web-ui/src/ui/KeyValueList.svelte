<!-- Names and values in two columns; empty values are omitted. -->
<script lang="ts">
  let { facts }: { facts: [string, unknown][] } = $props();

  const present = $derived(
    facts.filter(([, value]) => value !== undefined && value !== null && value !== ''),
  );
</script>

<dl>
  {#each present as [name, value] (name)}
    <dt>{name}</dt>
    <dd>{Array.isArray(value) ? value.join(', ') || 'none' : String(value)}</dd>
  {/each}
</dl>

<style>
  dl {
    display: grid;
    grid-template-columns: minmax(6.25rem, auto) 1fr;
    gap: 3px 0.875rem;
    font-size: 0.8125rem;
  }
  dt {
    color: var(--soft);
  }
  dd {
    overflow-wrap: anywhere;
    font-variant-numeric: tabular-nums;
  }
</style>
