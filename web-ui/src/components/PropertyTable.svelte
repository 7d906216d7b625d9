<!-- Properties with their values; a click on a value edits it, an empty default button brings the default back. -->
<script lang="ts">
  import type { Action } from '../lib/actions';
  import type { Properties, Property } from '../lib/api/types';
  import { den } from '../lib/den.svelte';
  import { desk } from '../lib/desk.svelte';
  import { shown, typed } from '../lib/words';
  import Icon from './Icon.svelte';

  interface Props {
    title: string;
    /** Null while they are not here. */
    properties: Properties | null;
    problem: string | null;
    set: (name: string, value: unknown) => Action;
    /** Called when a change was accepted. */
    changed: () => void;
  }
  let { title, properties, problem, set, changed }: Props = $props();

  let editing = $state<string | null>(null);
  let draft = $state('');
  /** What only the service sets stands below what people can change. */
  const isFixed = (name: string) => properties?.[name]?.ReadOnly === true;
  const names = $derived(
    Object.keys(properties ?? {}).sort((a, b) => Number(isFixed(a)) - Number(isFixed(b)) || a.localeCompare(b)),
  );
  const isDefault = (name: string) => {
    const property = properties?.[name];
    return property === undefined || !('Default' in property) || shown(property.Default) === shown(property.Value);
  };

  /** Type, default and bounds in one line. */
  function meaning(property: Property | undefined): string {
    const parts = [property?.Type ?? ''];
    if (property?.Default != null) parts.push(`default ${shown(property.Default) || 'empty'}`);
    if (property?.Minimum != null || property?.Maximum != null)
      parts.push(`${property.Minimum ?? ''} to ${property.Maximum ?? ''}`);
    return parts.filter(Boolean).join(', ');
  }

  function edit(name: string): void {
    editing = name;
    draft = shown(properties?.[name]?.Value);
  }
  async function save(name: string, value: unknown): Promise<void> {
    if (await desk.perform(set(name, value))) {
      editing = null;
      changed();
    }
  }
  function submitted(event: SubmitEvent, name: string): void {
    event.preventDefault();
    const property = properties?.[name];
    void save(name, typed(draft, property?.Type, property?.Value));
  }
  function keyed(event: KeyboardEvent): void {
    if (event.key !== 'Escape') return;
    event.preventDefault();
    editing = null;
  }
  /** The field that appears is where the person wants to write. */
  const focus = (element: HTMLElement) => element.focus();
</script>

<section data-testid="properties-{title}">
  <h3 class="label">{title}</h3>
  {#if properties === null}
    <p class="none">{problem ?? 'Asking…'}</p>
  {:else if names.length === 0}
    <p class="none">None set.</p>
  {:else}
    <dl>
      {#each names as name (name)}
        {@const property = properties[name]}
        <dt class:changed={!isFixed(name) && !isDefault(name)} title={meaning(property)}>{name}</dt>
        <dd>
          {#if editing === name}
            <form onsubmit={(event) => submitted(event, name)}>
              {#if Array.isArray(property?.Value)}
                <textarea class="field" rows="3" aria-label={name} bind:value={draft} onkeydown={keyed} use:focus
                ></textarea>
              {:else}
                <input
                  class="field"
                  aria-label={name}
                  data-testid="edit-{name}"
                  bind:value={draft}
                  onkeydown={keyed}
                  use:focus
                />
              {/if}
              <div class="buttons">
                <button class="small" data-testid="save-{name}">Set</button>
                {#if property !== undefined && 'Default' in property}<button
                    type="button"
                    class="small"
                    onclick={() => save(name, null)}
                  >
                    Default
                  </button>{/if}
                <button type="button" class="small" onclick={() => (editing = null)}>Cancel</button>
              </div>
            </form>
          {:else if property?.ReadOnly || !den.canAct}
            <span class="mono fixed" title="Read only">{shown(property?.Value) || '–'}</span>
          {:else}
            <button
              type="button"
              class="plain mono value"
              aria-label="Change {name}"
              data-testid="change-{name}"
              onclick={() => edit(name)}
            >
              {shown(property?.Value) || '–'}<Icon name="right" size={10} />
            </button>
          {/if}
        </dd>
      {/each}
    </dl>
  {/if}
</section>

<style>
  h3 {
    margin-bottom: 0.25rem;
  }
  dl {
    display: grid;
    grid-template-columns: minmax(0, 11fr) minmax(0, 9fr);
    font-size: 0.78125rem;
  }
  dt,
  dd {
    padding: 2px 0;
    border-top: 1px solid var(--line);
    overflow-wrap: anywhere;
  }
  dt {
    padding-right: 0.625rem;
    color: var(--ink-soft);
  }
  .changed {
    color: var(--ink);
    font-weight: 600;
  }
  .value {
    width: 100%;
    min-height: 1.25rem;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
    color: var(--accent);
  }
  .value:hover {
    text-decoration: underline;
  }
  .fixed {
    white-space: pre-wrap;
    color: var(--ink-soft);
  }
  .none {
    color: var(--ink-faint);
    font-size: 0.8125rem;
  }
  input,
  textarea {
    width: 100%;
  }
  .buttons {
    display: flex;
    flex-wrap: wrap;
    gap: 0.25rem;
    margin-top: 3px;
  }
</style>
