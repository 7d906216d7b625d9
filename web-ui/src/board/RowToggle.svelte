<!-- Opens and closes the details below a row. -->
<script lang="ts">
  import Icon from '../ui/Icon.svelte';

  let {
    name,
    isOpen,
    testid,
    onclick,
  }: { name: string; isOpen: boolean; testid: string; onclick: () => void } = $props();
</script>

<button
  type="button"
  class="plain"
  aria-expanded={isOpen}
  aria-label="Details of {name}"
  title="Details"
  data-testid={testid}
  {onclick}
>
  <Icon name={isOpen ? 'down' : 'right'} size={12} />
</button>

<style>
  button {
    display: flex;
    flex: 1 0 1.5rem;
    align-items: center;
    height: var(--row);
    color: var(--faint);
  }
</style>
