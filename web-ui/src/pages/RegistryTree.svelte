<!-- The subkeys of a registry key, expanded along the path to the selected key. -->
<script lang="ts">
  import type { RegistryKey } from '../api/types';
  import { Refreshed } from '../stores/refreshed.svelte';
  import { compareNames } from '../ui/format';
  import Icon from '../ui/Icon.svelte';
  import { keyApiPath, keyHref, objectAt } from './registry-keys';
  import RegistryTree from './RegistryTree.svelte';

  let { path, selected }: { path: readonly string[]; selected: readonly string[] } = $props();

  const key = new Refreshed<RegistryKey>(() => keyApiPath(path));
  const children = $derived(
    (key.value?.Keys ?? [])
      .map((name) => ({ name, label: objectAt([...path, name])?.name ?? name }))
      .sort((a, b) => compareNames(a.label, b.label)),
  );
</script>

<ul>
  {#each children as { name, label } (name)}
    {const isOpen = $derived(selected[path.length]?.toLowerCase() === name.toLowerCase())}
    {const isSelected = $derived(isOpen && selected.length === path.length + 1)}
    <li>
      <a
        href={keyHref([...path, name])}
        title={name}
        style:padding-left="{path.length + 1}rem"
        aria-current={isSelected}
        {@attach (link) => {
          if (isSelected) link.scrollIntoView({ block: 'nearest' });
        }}
        data-testid="key-{name}"
      >
        <Icon name={isOpen ? 'down' : 'right'} size={11} />{label}
      </a>
      {#if isOpen}<RegistryTree path={[...path, name]} {selected} />{/if}
    </li>
  {/each}
</ul>

<style>
  a {
    display: flex;
    align-items: center;
    gap: 0.375rem;
    padding: 0.25rem 1rem;
    text-decoration: none;
    overflow-wrap: anywhere;
  }
  a:hover,
  a[aria-current='true'] {
    background: var(--sunken);
  }
  a[aria-current='true'] {
    box-shadow: inset 3px 0 0 var(--ink);
    font-weight: 600;
  }
</style>
