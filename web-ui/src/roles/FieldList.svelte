<!--
  The fields of one kind of property. The first few are shown, and those that are required, set or
  wrong.
-->
<script lang="ts">
  import { SvelteSet } from 'svelte/reactivity';
  import FieldRow from './FieldRow.svelte';
  import type { Field, Finding } from './types';

  interface Props {
    title: string;
    fields: readonly Field[];
    values: Record<string, string>;
    onchange: (name: string, value: string) => void;
    problemsOf: (name: string) => Finding[];
    shownAtFirst: number;
    /** Properties that the table lacks can be added by name. */
    isOpenEnded?: boolean;
  }
  let {
    title,
    fields,
    values,
    onchange,
    problemsOf,
    shownAtFirst,
    isOpenEnded = false,
  }: Props = $props();

  let isExpanded = $state(false);
  let otherName = $state('');
  /** An edited field stays visible even if it is cleared. */
  const touched = new SvelteSet<string>();

  const same = (a: string, b: string) => a.toLowerCase() === b.toLowerCase();
  /** The name of a stored value may differ in case from the name in the table. */
  const keyOf = (name: string) => Object.keys(values).find((key) => same(key, name)) ?? name;
  const undeclared = $derived(
    Object.keys(values)
      .filter((name) => isOpenEnded && !fields.some((field) => same(field.Name, name)))
      .map((name): Field => ({ Name: name, Type: 'REG_SZ', Required: false, Choices: [] })),
  );
  const all = $derived([...fields, ...undeclared]);

  const hasCustomValue = (field: Field) =>
    ![undefined, '', field.Default].includes(values[keyOf(field.Name)]);
  const isShown = (field: Field, i: number) =>
    i < shownAtFirst ||
    field.Required ||
    touched.has(field.Name) ||
    problemsOf(keyOf(field.Name)).length > 0 ||
    (field.Type !== 'REG_BINARY' && hasCustomValue(field));
  const hiddenCount = $derived(all.length - all.filter(isShown).length);
  const expandLabel = $derived(hiddenCount > 0 ? `Show ${hiddenCount} more` : 'Add property');

  function change(name: string, value: string): void {
    touched.add(name);
    onchange(keyOf(name), value);
  }

  function addOther(event: SubmitEvent): void {
    event.preventDefault();
    const name = otherName.trim();
    if (name !== '') change(name, values[keyOf(name)] ?? '');
    otherName = '';
  }
</script>

<div class="heading">
  <h3>{title}</h3>
  {#if hiddenCount > 0 || isOpenEnded}
    <button
      type="button"
      class="link"
      aria-expanded={isExpanded}
      onclick={() => (isExpanded = !isExpanded)}
    >
      {isExpanded ? 'Show fewer' : expandLabel}
    </button>
  {/if}
</div>
{#each isExpanded ? all : all.filter(isShown) as field (field.Name)}
  <FieldRow
    {field}
    value={values[keyOf(field.Name)] ?? ''}
    onchange={(value) => change(field.Name, value)}
    problems={problemsOf(keyOf(field.Name))}
  />
{/each}
{#if isExpanded && isOpenEnded}
  <form class="other" onsubmit={addOther}>
    <input
      class="input"
      aria-label="New property name"
      placeholder="New property name"
      bind:value={otherName}
    />
    <button class="btn">Add</button>
  </form>
{/if}

<style>
  .heading {
    display: flex;
    align-items: center;
    justify-content: space-between;
    font-size: 0.75rem;
  }
  .heading:not(:first-child) {
    margin-top: 0.25rem;
    padding-top: 0.375rem;
    border-top: 1px solid var(--line);
  }
  .link {
    min-height: 1.5rem;
  }
  .other {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto;
    gap: 0.5rem;
  }
</style>
