<!-- The problems and warnings that belong to the control above. -->
<script lang="ts">
  import Icon from '../ui/Icon.svelte';
  import type { Finding } from './types';

  let { problems, warnings = [] }: { problems: readonly Finding[]; warnings?: readonly Finding[] } =
    $props();

  const messages = (findings: readonly Finding[]) =>
    new Set(findings.map((finding) => finding.Message));
</script>

{#each messages(problems) as message (message)}<p class="error-text" role="alert">
    {message}
  </p>{/each}
{#each messages(warnings) as message (message)}<p class="warning">
    <Icon name="warning" size={12} />{message}
  </p>{/each}

<style>
  p {
    padding: 0.125rem 0;
    font-size: 0.75rem;
    line-height: 1.35;
    overflow-wrap: anywhere;
  }
  .warning {
    display: flex;
    gap: 0.375rem;
    color: var(--soft);
  }
  .warning :global(svg) {
    margin-top: 0.125rem;
    color: var(--ink);
  }
</style>
