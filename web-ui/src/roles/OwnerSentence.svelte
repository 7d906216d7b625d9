<!-- Preferred and possible owners. A node is dragged to its place, or placed by its menu. -->
<script lang="ts">
  import { tick } from 'svelte';
  import { cluster } from '../stores/cluster.svelte';
  import Icon from '../ui/Icon.svelte';
  import type { OwnerChoice } from './draft';
  import type { RoleDraft } from './types';
  import { timeline } from '../stores/timeline.svelte';

  interface Props {
    role: RoleDraft;
    onplace: (node: string, choice: OwnerChoice, before?: string) => void;
  }
  let { role, onplace }: Props = $props();

  const CHOICE_TEXTS: Record<OwnerChoice, string> = {
    first: '',
    prefer: 'a preferred owner',
    allow: 'a possible owner',
    never: 'excluded',
  };

  let sentence: HTMLElement;
  let dragged = $state<string | null>(null);

  const nodes = $derived(cluster.nodes.map((node) => node.Name));
  const excluded = $derived(
    nodes.filter((node) => role.Resources.some((each) => each.ExcludedOwners.includes(node))),
  );
  const preferred = $derived(role.PreferredOwners.filter((node) => !excluded.includes(node)));
  const allowed = $derived(
    nodes.filter((node) => !preferred.includes(node) && !excluded.includes(node)),
  );

  async function choose(node: string, select: HTMLSelectElement): Promise<void> {
    onplace(node, select.value as OwnerChoice);
    select.value = '';
    await tick();
    sentence.querySelector<HTMLElement>(`[data-node="${CSS.escape(node)}"] select`)?.focus();
  }

  /** The handlers of an element on which a node can be dropped. */
  const dropTarget = (choice: OwnerChoice, before?: string) => ({
    ondragover: (event: DragEvent) => dragged !== null && event.preventDefault(),
    ondrop: (event: DragEvent) => {
      event.preventDefault();
      event.stopPropagation();
      if (dragged !== null) onplace(dragged, choice, before);
      dragged = null;
    },
  });
</script>

{#snippet place(listed: string[], choice: OwnerChoice, separator: string, emptyText: string)}
  <span
    class={['place', { accepting: dragged !== null }]}
    role="group"
    data-testid="owners-{choice}"
    {...dropTarget(choice)}
  >
    {#each listed as node, i (node)}
      {i > 0 ? separator : ''}<span
        class="owner"
        role="group"
        draggable="true"
        data-node={node}
        style={timeline.colour(node)}
        ondragstart={(event) => {
          event.dataTransfer?.setData('text/plain', node);
          dragged = node;
        }}
        ondragend={() => (dragged = null)}
        {...dropTarget(choice, choice === 'prefer' ? node : undefined)}
      >
        {node}<span class="menu">
          <Icon name="down" size={12} />
          <select
            aria-label="Owner setting for {node}"
            onchange={(event) => choose(node, event.currentTarget)}
          >
            <option value="">
              {node} is {CHOICE_TEXTS[choice]}
            </option>
            <option value="first">Make first preferred owner</option>
            <option value="prefer">Make last preferred owner</option>
            <option value="allow">Make possible owner only</option>
            <option value="never" disabled={role.Resources.length === 0}>
              Exclude from possible owners
            </option>
          </select>
        </span>
      </span>
    {:else}<span class="owner empty">{emptyText}</span>{/each}
  </span>
{/snippet}

<p class="prose" bind:this={sentence}>
  Preferred Owners: {@render place(preferred, 'prefer', ' then ', 'drag a node here')}<br />
  {preferred.length > 0 ? 'Other Possible Owners:' : 'Possible Owners:'}
  {@render place(allowed, 'allow', ' ', 'none')}
  {#if role.Resources.length > 0}<br />Excluded:
    {@render place(excluded, 'never', ' ', 'drag a node here')}{/if}
</p>

<style>
  .place {
    padding-block: 0.5rem;
    border-radius: 6px;
  }
  /* A node that is dropped here goes last. */
  .place:has([data-node]) {
    padding-right: 0.25rem;
  }
  .accepting {
    background: var(--sunken);
  }
  .owner {
    display: inline-flex;
    align-items: center;
    height: 1.625rem;
    padding-left: 0.5rem;
    border: 1px solid var(--c);
    border-radius: 5px;
    background: var(--f);
    color: var(--ink);
    font-size: 0.8125rem;
    font-weight: 600;
    line-height: 1;
    cursor: grab;
  }
  .owner:focus-within {
    outline: 2px solid var(--ink);
    outline-offset: 1px;
  }
  .empty {
    padding: 0 0.5rem;
    border: 1.5px dashed var(--line-strong);
    background: none;
    color: var(--faint);
    font-weight: 400;
    cursor: default;
  }
  .menu {
    position: relative;
    display: grid;
    place-items: center;
    width: 1.5rem;
    height: 1.5rem;
  }
  select {
    position: absolute;
    inset: 0;
    width: 100%;
    opacity: 0;
    background: var(--surface);
    cursor: pointer;
  }
</style>
