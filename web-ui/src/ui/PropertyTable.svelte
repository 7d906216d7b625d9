<!-- Properties and their values. A click on a value edits it; "Default" resets it. -->
<script lang="ts">
  import { tick } from 'svelte';
  import type { Action } from '../api/actions';
  import type { Properties, Property } from '../api/types';
  import { cluster } from '../stores/cluster.svelte';
  import { ui } from '../stores/ui.svelte';
  import { formatProperty, formatValue, parseValue } from './format';
  import Icon from './Icon.svelte';

  interface Props {
    title: string;
    /** Null until loaded. */
    properties: Properties | null;
    problem: string | null;
    setAction: (name: string, value: unknown) => Action;
    /** Called when a change was accepted. */
    onChanged: () => void;
  }
  let { title, properties, problem, setAction, onChanged }: Props = $props();

  let editing = $state<string | null>(null);
  let section = $state<HTMLElement>();
  let draft = $state('');

  const isReadOnly = (name: string) => properties?.[name]?.ReadOnly === true;
  const isDefault = (name: string) => {
    const property = properties?.[name];
    return (
      property === undefined ||
      !('Default' in property) ||
      formatValue(property.Default) === formatValue(property.Value)
    );
  };

  /** The priority is listed first, then what has been changed, and read-only properties last. */
  function rank(name: string): number {
    if (name === 'Priority') return 0;
    if (isReadOnly(name)) return 3;
    return isDefault(name) ? 2 : 1;
  }
  const names = $derived(
    Object.keys(properties ?? {}).sort((a, b) => rank(a) - rank(b) || a.localeCompare(b)),
  );

  /** Type, default, bounds and unit in one line. */
  function describeProperty(property: Property | undefined): string {
    const parts = [property?.Type ?? ''];
    if (property?.Default != null)
      parts.push(`default ${formatValue(property.Default) || 'empty'}`);
    if (property?.Minimum != null || property?.Maximum != null)
      parts.push(`${property.Minimum ?? ''} to ${property.Maximum ?? ''}`);
    if (property?.Unit) parts.push(`in ${property.Unit}`);
    return parts.filter(Boolean).join(', ');
  }

  function startEditing(name: string): void {
    editing = name;
    draft = formatValue(properties?.[name]?.Value);
  }

  async function save(name: string, value: unknown): Promise<void> {
    if (await ui.perform(setAction(name, value))) {
      onChanged();
      await stopEditing();
    }
  }

  function handleSubmit(event: SubmitEvent, name: string): void {
    event.preventDefault();
    const property = properties?.[name];
    void save(name, parseValue(draft, property?.Type, property?.Value));
  }

  function handleKeydown(event: KeyboardEvent): void {
    if (event.key !== 'Escape') return;
    event.preventDefault();
    void stopEditing();
  }

  /** Returns the focus to the edited value. */
  async function stopEditing(): Promise<void> {
    const name = editing;
    editing = null;
    await tick();
    section?.querySelector<HTMLElement>(`[data-testid="${CSS.escape(`change-${name}`)}"]`)?.focus();
  }

  /** Focuses the edit field when it appears. */
  const focus = (element: HTMLElement) => element.focus();
</script>

<section bind:this={section} data-testid="properties-{title}">
  <h3 class="label">{title}</h3>
  {#if properties === null}
    <p class="none">{problem ?? 'Asking…'}</p>
  {:else if names.length === 0}
    <p class="none">None set.</p>
  {:else}
    <dl>
      {#each names as name (name)}
        {const property = $derived(properties[name])}
        {const hint = $derived(
          [property?.Help, describeProperty(property)].filter(Boolean).join('\n'),
        )}
        <dt class={{ changed: !isReadOnly(name) && !isDefault(name) }} title={hint}>{name}</dt>
        <dd>
          {#if editing === name}
            <form onsubmit={(event) => handleSubmit(event, name)}>
              {#if property?.Choices?.length}
                <select
                  class="input"
                  aria-label={name}
                  data-testid="edit-{name}"
                  bind:value={draft}
                  onkeydown={handleKeydown}
                  {@attach focus}
                >
                  {#each property.Choices as choice, index (index)}
                    <option value={formatValue(choice.Value)}>{choice.Name}</option>
                  {/each}
                </select>
              {:else if Array.isArray(property?.Value)}
                <textarea
                  class="input"
                  rows="3"
                  aria-label={name}
                  bind:value={draft}
                  onkeydown={handleKeydown}
                  {@attach focus}></textarea>
              {:else}
                <input
                  class="input"
                  aria-label={name}
                  data-testid="edit-{name}"
                  bind:value={draft}
                  onkeydown={handleKeydown}
                  {@attach focus}
                />
              {/if}
              {#if property?.Help || property?.Unit}<p class="hint" data-testid="help-{name}">
                  {hint}
                </p>{/if}
              <div class="buttons">
                <button class="btn" data-testid="save-{name}">Set</button>
                {#if property !== undefined && 'Default' in property}<button
                    type="button"
                    class="btn"
                    onclick={() => save(name, null)}
                  >
                    Default
                  </button>{/if}
                <button type="button" class="btn" onclick={stopEditing}>Cancel</button>
              </div>
            </form>
          {:else if property?.ReadOnly || !cluster.canAct}
            <span class="mono fixed" title="Read only">{formatProperty(property)}</span>
          {:else}
            <button
              type="button"
              class="plain mono value"
              aria-label="{formatProperty(property)}: change {name}"
              data-testid="change-{name}"
              onclick={() => startEditing(name)}
            >
              {formatProperty(property)}&nbsp;<Icon name="edit" size={10} />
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
    grid-template-columns: minmax(0, min(55%, 18rem)) minmax(0, 1fr);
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
    color: var(--soft);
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
    color: var(--ink);
  }
  .value:hover {
    text-decoration: underline;
  }
  .fixed {
    white-space: pre-wrap;
    color: var(--soft);
  }
  .none {
    color: var(--faint);
    font-size: 0.8125rem;
  }
  .hint {
    margin-top: 3px;
    white-space: pre-line;
    color: var(--soft);
  }
  input,
  select,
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
