<!--
  The search field. While it is empty it offers what needs attention, common tasks, and the objects
  visited last.
-->
<script lang="ts">
  import { encodeSegment, get } from '../api/client';
  import { playground } from '../sim/playground.svelte';
  import { sim } from '../sim/sim.svelte';
  import { whatIfLines } from '../sim/what-if';
  import { cluster } from '../stores/cluster.svelte';
  import { router } from '../stores/router.svelte';
  import { ui } from '../stores/ui.svelte';
  import Icon from '../ui/Icon.svelte';
  import { search, suggestions, type SearchExtras, type SearchResult } from './search';
  import { appearance } from '../stores/appearance.svelte';

  const MAX_VISITED = 30;

  let field: HTMLInputElement;
  let text = $state('');
  let activeIndex = $state(0);
  let isOpen = $state(false);
  let extras = $state.raw<SearchExtras>({ types: [], networks: [], properties: {} });
  let visited: string[] = [];
  const id = $props.id();

  $effect(() => {
    visited = [router.pathHref, ...visited].slice(0, MAX_VISITED);
  });

  const sections = $derived.by((): [string, SearchResult[]][] => {
    if (!isOpen) return [];
    return text.trim() === '' ? suggestions(visited) : [['Found', search(text, extras)]];
  });
  const results = $derived(sections.flatMap(([, results]) => results));

  $effect(() => {
    if (isOpen)
      document.getElementById(`${id}-${activeIndex}`)?.scrollIntoView({ block: 'nearest' });
  });

  /** Ignores failed requests; the rest of the search works without their results. */
  async function loadExtras(): Promise<void> {
    if (playground.isStandalone && cluster.simulated === null) return;

    const getOrNull = (path: string) => get(path).catch(() => null);
    const names = async (path: string) =>
      (((await getOrNull(path)) ?? []) as { Name: string }[]).map(({ Name }) => Name);
    const propertyNames = async (path: string) =>
      Object.keys((await getOrNull(`${path}/properties`)) ?? {});
    // All objects of a kind have the same common properties.
    const propertyNamesOfFirst = (path: string, [first]: readonly { Name: string }[]) =>
      first === undefined ? [] : propertyNames(`${path}/${encodeSegment(first.Name)}`);

    const [types, networks, Cluster, Node, Group, Resource] = await Promise.all([
      names('/resource-types'),
      names('/networks'),
      propertyNames('/cluster'),
      propertyNamesOfFirst('/nodes', cluster.nodes),
      propertyNamesOfFirst('/groups', cluster.groups),
      propertyNamesOfFirst('/resources', cluster.resources),
    ]);
    extras = { types, networks, properties: { Cluster, Node, Group, Resource } };
  }

  function openResults(): void {
    activeIndex = 0;
    isOpen = true;
  }

  async function activate(result: SearchResult | undefined): Promise<void> {
    if (result === undefined || result.disabled !== undefined) return;
    if (result.completion !== undefined) {
      if (!text.startsWith(result.completion)) text = result.completion;
      return;
    }

    text = '';
    field.blur();
    if (result.action !== undefined && result.needsConfirmation === true)
      ui.unconfirmed = result.action;
    else if (result.action !== undefined && !(await ui.perform(result.action))) return;
    if (result.href !== undefined) router.go(result.href);
  }

  /** The scenario lines for a result's "What if?", or null if the result cannot be forecast. */
  const forecastLines = (result: SearchResult | undefined) =>
    result?.action === undefined || result.disabled !== undefined
      ? null
      : whatIfLines(result.action);

  /** Forecasts the result's action, and never carries it out. */
  function askWhatIf(result: SearchResult | undefined): void {
    const lines = forecastLines(result);
    if (lines === null) return;
    text = '';
    field.blur();
    void sim.whatIf(lines);
  }

  function handleKeydown(event: KeyboardEvent): void {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step !== undefined && !isOpen) isOpen = true;
    else if (step !== undefined)
      activeIndex = (activeIndex + step + results.length) % results.length;
    else if (event.key === 'Enter' && event.shiftKey) askWhatIf(results[activeIndex]);
    else if (event.key === 'Enter') void activate(results[activeIndex]);
    else if (event.key === 'Escape') {
      text = '';
      isOpen = false;
    } else return;
    event.preventDefault();
  }

  function handleShortcut(event: KeyboardEvent): void {
    const target = event.target as HTMLElement;
    if (event.key !== '/' || target.isContentEditable || target.matches('input, textarea, select'))
      return;

    event.preventDefault();
    field.focus();
  }
</script>

<svelte:window onkeydown={handleShortcut} />

<div class="find" role="search">
  <Icon name="search" />
  <input
    bind:this={field}
    bind:value={text}
    type="text"
    role="combobox"
    aria-expanded={isOpen}
    aria-controls={id}
    aria-label="Search"
    aria-activedescendant={activeIndex < results.length ? `${id}-${activeIndex}` : undefined}
    placeholder="Search"
    autocomplete="off"
    data-testid="find"
    onfocus={() => {
      openResults();
      void loadExtras();
    }}
    onclick={() => (isOpen = true)}
    onblur={() => (isOpen = false)}
    oninput={openResults}
    onkeydown={handleKeydown}
  />
  <kbd aria-hidden="true">/</kbd>
  {#if isOpen}
    <div class="popup">
      <div {id} class="results" role="listbox" aria-label="Results" data-testid="search-results">
        {#each sections as [heading, members] (heading)}
          <div role="group" aria-label={heading}>
            {#if text.trim() === ''}<div class="label" aria-hidden="true">{heading}</div>{/if}
            {#each members as result, position (position)}
              {const index = $derived(results.indexOf(result))}
              <div
                id="{id}-{index}"
                role="option"
                tabindex="-1"
                aria-selected={index === activeIndex}
                aria-disabled={result.disabled !== undefined}
                data-href={result.href}
                onpointerdown={(event) => {
                  event.preventDefault();
                  void activate(result);
                }}
                onpointermove={() => (activeIndex = index)}
              >
                {#if result.icon}<Icon name={result.icon} size={13} />{/if}
                <b>{result.text}</b><span>{result.disabled ?? result.note ?? ''}</span>
                <code>
                  {result.action === undefined ? '' : appearance.command(result.action.command)}
                </code>
                {#if forecastLines(result) !== null}
                  <!-- An option must not contain a button. Keyboard users press Shift+Enter. -->
                  <i
                    class="btn what-if compact"
                    aria-hidden="true"
                    data-testid="search-what-if"
                    onpointerdown={(event) => {
                      event.preventDefault();
                      event.stopPropagation();
                      askWhatIf(result);
                    }}
                  >
                    What if?
                  </i>
                {/if}
              </div>
            {/each}
          </div>
        {/each}
      </div>
      <footer aria-live="polite">
        {#if forecastLines(results[activeIndex]) === null}
          Type a name, a property, an event ID, a command or a cmdlet.
        {:else}
          <kbd>Enter</kbd> runs the action. <kbd>Shift</kbd>+<kbd>Enter</kbd> forecasts its effect.
        {/if}
      </footer>
    </div>
  {/if}
</div>

<style>
  .find {
    position: relative;
  }
  input {
    flex: 1;
    width: 0;
    height: 100%;
    border: 0;
    outline: 0;
    background: none;
  }
  input::placeholder {
    color: var(--faint);
  }
  .find:focus-within {
    border-color: var(--ink);
    box-shadow: 0 0 0 1px var(--ink);
    background: var(--surface);
  }
  .popup {
    position: absolute;
    top: calc(100% + 0.375rem);
    right: 0;
    z-index: 30;
    width: 36rem;
  }
  .results {
    max-height: calc(100dvh - 9rem);
    overflow-y: auto;
  }
  .label {
    padding: 0.5rem 0.625rem 0.25rem;
  }
  [role='option'] {
    display: flex;
    align-items: center;
    gap: 0.5rem;
    min-height: 1.875rem;
    padding: 0 0.625rem;
    border-radius: 0.375rem;
    white-space: nowrap;
    cursor: pointer;
  }
  [role='option'] > * {
    overflow: hidden;
    text-overflow: ellipsis;
  }
  b {
    font-weight: 500;
  }
  span,
  code,
  [aria-disabled='true'] {
    color: var(--faint);
  }
  code {
    flex: 1 1 0;
    text-align: right;
  }
  .what-if {
    flex: none;
    font-style: normal;
  }
  [aria-selected='true'] {
    background: var(--sunken);
  }
  @media (max-width: 1100px) {
    .find {
      position: static;
    }
    .popup {
      top: 100%;
      right: 0.5rem;
      width: min(36rem, calc(100% - 1rem));
    }
  }
</style>
