<!-- One resource's dependencies as an editable sentence: the keyboard alternative to the graph. -->
<script lang="ts">
  import Icon from '../ui/Icon.svelte';
  import { connectionObstacle, withOperatorSwitched, withoutProvider, withProvider } from './draft';
  import type { ResourceDraft } from './types';

  interface Props {
    resource: ResourceDraft;
    resources: readonly ResourceDraft[];
    onchange: (sets: string[][]) => void;
  }
  let { resource, resources, onchange }: Props = $props();

  let adder = $state<HTMLSelectElement>();

  const sets = $derived(resource.DependsOn);
  const terms = $derived(
    sets.flatMap((set) => {
      const isBracketed = set.length > 1 && sets.length > 1;
      return set.map((id, i) => ({
        id,
        word: i === 0 ? 'and' : 'or',
        opens: isBracketed && i === 0,
        closes: isBracketed && i === set.length - 1,
      }));
    }),
  );

  const candidates = $derived(
    resources
      .map(({ Id: id, Name: name }) => ({
        id,
        name,
        obstacle: connectionObstacle(resources, id, resource.Id),
      }))
      .filter(({ obstacle }) => obstacle === null || obstacle === 'cycle'),
  );
  const nameOf = (id: string) => resources.find((other) => other.Id === id)?.Name ?? id;

  function add(select: HTMLSelectElement): void {
    if (select.value !== '') onchange(withProvider(sets, select.value));
    select.value = '';
  }

  function replace(oldId: string, newId: string): void {
    onchange(sets.map((set) => set.map((id) => (id === oldId ? newId : id))));
  }

  function remove(id: string): void {
    onchange(withoutProvider(sets, id));
    adder?.focus();
  }
</script>

{#snippet options()}
  {#each candidates as { id, name, obstacle } (id)}
    <option value={id} disabled={obstacle !== null}>
      {name}{obstacle === null ? '' : ' (would create a cycle)'}
    </option>
  {/each}
{/snippet}

<p class="prose" data-testid="dependency-sentence">
  <b>{resource.Name}</b>
  {terms.length === 0 ? 'has no dependencies.' : 'depends on'}
  {#each terms as { id, word, opens, closes }, i (i)}
    {#if i > 0}
      <span class="input">
        <select
          aria-label="Operator before {nameOf(id)}"
          value={word}
          onchange={() => onchange(withOperatorSwitched(sets, i))}
        >
          <option>and</option><option>or</option>
        </select>
      </span>
    {/if}
    {opens ? '(' : ''}<span class="input">
      <select
        aria-label="Dependency {i + 1}"
        value={id}
        onchange={(event) => replace(id, event.currentTarget.value)}
      >
        <option value={id}>{nameOf(id)}</option>{@render options()}
      </select>
      <button
        type="button"
        class="remove"
        aria-label="Remove the dependency on {nameOf(id)}"
        onclick={() => remove(id)}
      >
        <Icon name="cross" size={12} />
      </button>
    </span>{closes ? ') ' : ' '}
  {/each}
  <span class="input default">
    <select
      bind:this={adder}
      aria-label="Add a dependency"
      onchange={(event) => add(event.currentTarget)}
    >
      <option value="">Add…</option>{@render options()}
    </select>
  </span>
  {#if sets.some((set) => set.length > 1)}<small class="faint">
      With “or”, only one of the resources needs to be online.
    </small>{/if}
</p>

<style>
  .remove {
    display: grid;
    place-items: center;
    width: 1.5rem;
    height: 1.5rem;
    margin-right: -0.375rem;
    padding: 0;
    border: 0;
    background: none;
    color: var(--faint);
  }
  small {
    margin-left: 0.5rem;
    font-size: 0.8125rem;
  }
</style>
