<!-- A text with `**bold**` and `code` in it. -->
<script lang="ts">
  let { text }: { text: string } = $props();

  /** Splitting on a capture group puts plain text at even indexes, and markup at odd ones. */
  const parts = $derived(text.split(/(\*\*.+?\*\*|`.+?`)/));
</script>

<!-- prettier-ignore -->
{#each parts as part, i (i)}{#if i % 2 === 0}{part}{:else if part.startsWith('`')}<code>{part.slice(1, -1)}</code>{:else}<b>{part.slice(2, -2)}</b>{/if}{/each}

<style>
  b {
    color: var(--ink);
  }
  code {
    font-size: 0.875em;
  }
</style>
