<!--
  A key of the cluster registry: the key tree on the left, the values on the right. A click edits a
  value.
-->
<script lang="ts">
  import { quote as shellQuote } from 'shlex';
  import { tick } from 'svelte';
  import type { Action } from '../api/actions';
  import type { RegistryKey } from '../api/types';
  import { sim } from '../sim/sim.svelte';
  import { Refreshed } from '../stores/refreshed.svelte';
  import { router } from '../stores/router.svelte';
  import { ui } from '../stores/ui.svelte';
  import { formatValue, parseValue } from '../ui/format';
  import Icon from '../ui/Icon.svelte';
  import PageHeader from '../ui/PageHeader.svelte';
  import SubBar from '../ui/SubBar.svelte';
  import { NODE_TABS } from './tabs';
  import { keyApiPath, keyHref, objectAt } from './registry-keys';
  import RegistryTree from './RegistryTree.svelte';

  type Value = RegistryKey['Values'][number];
  const NEW_VALUE_TYPES = ['REG_SZ', 'REG_DWORD', 'REG_MULTI_SZ', 'REG_EXPAND_SZ', 'REG_QWORD'];

  const segments = $derived(router.path.slice(2));
  const keyPath = $derived(segments.join('\\'));
  const apiPath = $derived(keyApiPath(segments));
  const key = new Refreshed<RegistryKey>(() => apiPath);

  /** The value being edited; a change of key drops it. */
  let draft = $state<{
    isNew: boolean;
    name: string;
    type: string;
    text: string;
    old: unknown;
  } | null>(null);
  let problem = $state<string | null>(null);
  let valuesPanel = $state<HTMLElement>();

  $effect(() => {
    void keyPath;
    draft = null;
  });

  const owner = $derived(objectAt(segments.slice(0, 2)));
  const title = $derived.by(() => {
    if (key.isUnsupported) return 'There is no such key';
    return objectAt(segments)?.name ?? segments.at(-1) ?? 'Cluster registry';
  });

  const setValue = (name: string, type: string, value: unknown): Action => ({
    label: 'Set',
    hint: `Set ${name} of ${keyPath}`,
    command: `cluster registry set ${shellQuote(keyPath)} ${shellQuote(name)} ${shellQuote(formatValue(value))} --type ${type}`,
    steps: [
      {
        method: 'PUT',
        path: apiPath,
        body: { Values: [{ Name: name, Type: type, Value: value }] },
      },
    ],
  });
  const deleteValue = (name: string): Action => ({
    label: 'Delete',
    hint: `Delete the value ${name}`,
    command: `cluster registry delete ${shellQuote(keyPath)} ${shellQuote(name)}`,
    steps: [{ method: 'DELETE', path: `${apiPath}&value=${encodeURIComponent(name)}` }],
  });

  function edit(value: Value | null): void {
    problem = null;
    draft = {
      isNew: value === null,
      name: value?.Name ?? '',
      type: value?.Type ?? 'REG_SZ',
      text: formatValue(value?.Value),
      old: value?.Value,
    };
  }

  async function stopEditing(): Promise<void> {
    const testid = draft?.isNew ? 'new-value' : `value-${draft?.name}`;
    draft = null;
    await tick();
    valuesPanel?.querySelector<HTMLElement>(`[data-testid="${CSS.escape(testid)}"]`)?.focus();
  }

  async function save(event: SubmitEvent): Promise<void> {
    event.preventDefault();
    if (draft === null) return;
    ({ problem } = await ui.attempt(
      setValue(draft.name, draft.type, parseValue(draft.text, draft.type, draft.old)),
    ));
    if (problem === null) await stopEditing();
  }
</script>

{#snippet editor(value: NonNullable<typeof draft>)}
  <form
    class="page-actions"
    onsubmit={save}
    {@attach (form) => form.querySelector<HTMLElement>('.input')?.focus()}
  >
    {#if value.isNew}
      <input class="input" aria-label="Name" placeholder="Name" required bind:value={value.name} />
      <select class="input" aria-label="Type" bind:value={value.type}>
        {#each NEW_VALUE_TYPES as type (type)}<option>{type}</option>{/each}
      </select>
    {/if}
    {#if value.type === 'REG_MULTI_SZ'}
      <textarea class="input" aria-label="Value, one item per line" rows="3" bind:value={value.text}
      ></textarea>
    {:else}
      <input class="input" aria-label="Value" data-testid="value-edit" bind:value={value.text} />
    {/if}
    <button class="btn" data-testid="value-save">Set</button>
    {#if !value.isNew}<button
        type="button"
        class="btn danger"
        onclick={() => (ui.unconfirmed = deleteValue(value.name))}
      >
        Delete…
      </button>{/if}
    <button type="button" class="btn bare" onclick={stopEditing}>Cancel</button>
    {#if problem !== null}<p class="error-text" role="alert">{problem}</p>{/if}
  </form>
{/snippet}

<SubBar crumbs={[['Nodes']]} tabs={NODE_TABS} />
<PageHeader tone={key.isUnsupported ? 'unknown' : 'neutral'} icon="lines" {title}>
  <a href="#/registry">HKEY_LOCAL_MACHINE \ Cluster</a>{#each segments as segment, i (i)}{' \\ '}<a
      href={keyHref(segments.slice(0, i + 1))}
    >
      {segment}
    </a>{/each}
  {#if owner}· This key belongs to <a href={owner.href}>{owner.name}</a>.{/if}
</PageHeader>
<div class="page-body">
  {#if key.problem !== null}<p class="error-text" role="alert">{key.problem}</p>{/if}

  <div class="columns" style:--split="minmax(0, 1fr) minmax(0, 2fr)">
    <nav class="panel" aria-label="Keys">
      <header><h2>Keys</h2></header>
      <RegistryTree path={[]} selected={segments} />
    </nav>
    {#if key.value !== null && !key.isUnsupported}
      <section class="panel" bind:this={valuesPanel}>
        <header>
          <h2>Values</h2>
          {#if !sim.isActive}
            <button
              type="button"
              class="btn push-right"
              data-testid="new-value"
              onclick={() => edit(null)}
            >
              <Icon name="plus" size={12} />New value
            </button>
          {/if}
        </header>
        {#if draft?.isNew}<div class="padded">{@render editor(draft)}</div>{/if}
        <table class="table" aria-label="Values">
          <thead><tr><th>Name</th><th class="optional">Type</th><th>Data</th></tr></thead>
          <tbody>
            {#each key.value.Values as value (value.Name)}
              {const text = $derived(formatValue(value.Value) || '–')}
              <tr>
                <th scope="row">{value.Name || '(Default)'}</th>
                <td class="optional faint">{value.Type}</td>
                <td class="wrap">
                  {#if draft !== null && !draft.isNew && draft.name === value.Name}
                    {@render editor(draft)}
                  {:else if sim.isActive}
                    <code>{text}</code>
                  {:else}
                    <button
                      type="button"
                      class="plain mono"
                      title="Modify {value.Name}"
                      data-testid="value-{value.Name}"
                      onclick={() => edit(value)}
                    >
                      {text}
                    </button>
                  {/if}
                </td>
              </tr>
            {:else}
              <tr><td colspan="3" class="faint">This key has no values.</td></tr>
            {/each}
          </tbody>
        </table>
      </section>
    {/if}
  </div>
</div>

<style>
  nav {
    max-height: max(12rem, 100vh - 16rem);
    overflow-y: auto;
  }
  .wrap {
    width: 100%;
  }
  .plain {
    width: 100%;
    min-height: 1.5rem;
    white-space: pre-wrap;
  }
  .plain:hover {
    text-decoration: underline;
  }
</style>
