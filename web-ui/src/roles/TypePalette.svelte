<!--
  The types from which a resource can be added: common and custom types, and the rest on request.
-->
<script lang="ts">
  import Icon from '../ui/Icon.svelte';
  import type { RoleForm } from './types';

  let { types, onadd }: { types: RoleForm['Types']; onadd: (type: string) => void } = $props();

  const USUAL = [
    'IP Address',
    'Network Name',
    'Physical Disk',
    'File Server',
    'File Share',
    'Generic Application',
    'Generic Script',
    'Generic Service',
  ];

  let showsAll = $state(false);

  const isBuiltIn = (type: RoleForm['Types'][number]) => type.Implementation !== 'Library';
  const others = $derived(types.filter((type) => isBuiltIn(type) && !USUAL.includes(type.Name)));
  const sections = $derived(
    [
      {
        title: 'Built in',
        types: USUAL.flatMap((name) => types.filter((type) => type.Name === name)),
      },
      {
        title: 'Custom',
        types: types.filter((type) => !isBuiltIn(type) && !USUAL.includes(type.Name)),
      },
    ].filter((section) => section.types.length > 0),
  );
</script>

{#snippet list(listed: RoleForm['Types'])}
  {#each listed as type (type.Name)}
    <button
      type="button"
      data-testid="add-{type.Name}"
      title={type.Description ?? type.Name}
      onclick={() => onadd(type.Name)}
    >
      <span>
        {type.Name}{#if type.Implementation === 'StandIn'}&nbsp;<small class="faint">
            stand-in
          </small>{/if}
      </span><Icon name="plus" />
    </button>
  {/each}
{/snippet}

<div class="palette">
  {#each sections as section (section.title)}<h3>{section.title}</h3>
    {@render list(section.types)}{/each}
  {#if sections.length === 0}{@render list(others)}
  {:else if others.length > 0}
    <h3>Others</h3>
    <button type="button" aria-expanded={showsAll} onclick={() => (showsAll = !showsAll)}>
      <span>{others.length} more types</span><Icon name={showsAll ? 'down' : 'right'} />
    </button>
    {#if showsAll}{@render list(others)}{/if}
  {/if}
</div>

<style>
  .palette {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(9.5rem, 1fr));
    align-content: start;
    max-height: 28rem;
    padding: 0.25rem 0.375rem;
    overflow-y: auto;
    font-size: 0.8125rem;
  }
  h3 {
    grid-column: 1 / -1;
    padding: 0.375rem 0.625rem 0.125rem;
    font-size: 0.75rem;
    font-weight: 500;
    color: var(--faint);
  }
  button {
    display: flex;
    align-items: center;
    justify-content: space-between;
    gap: 0.25rem;
    min-height: 1.5625rem;
    padding: 0 0.625rem;
    border: 0;
    border-radius: 6px;
    background: none;
    text-align: left;
    outline-offset: -2px;
  }
  button :global(svg) {
    color: var(--faint);
  }
  button:hover {
    background: var(--sunken);
  }
  @media (pointer: coarse) {
    button {
      min-height: 2.75rem;
    }
  }
</style>
