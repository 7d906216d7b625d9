<!-- The service's reasons why an object is not online. -->
<script lang="ts">
  import Icon from '../../ui/Icon.svelte';

  let { reasons }: { reasons: string[] } = $props();
</script>

{#if reasons.length > 0}
  <div class="note" data-tone="warn" data-testid="waiting">
    <Icon name="info" size={15} />
    <div>
      <strong>Why is it waiting?</strong>
      <ul>
        {#each reasons as reason, i (i)}<li>{reason}</li>{/each}
      </ul>
    </div>
  </div>
{/if}

<style>
  .note {
    display: flex;
    gap: 0.5rem;
    padding: 0.5rem 0.625rem;
    border-radius: 0.5rem;
    background: var(--wash);
    font-size: 0.8125rem;
    overflow-wrap: anywhere;
  }
  .note > :global(svg) {
    margin-top: 2px;
    color: var(--tone);
  }
  strong {
    color: var(--tone);
  }
</style>
