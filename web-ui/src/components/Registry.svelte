<!-- The cluster registry: keys at the left, the values of one at the right. It follows every change; a click on a value edits it. -->
<script lang="ts">
  import { quoted, type Action } from '../lib/actions';
  import { den } from '../lib/den.svelte';
  import { desk } from '../lib/desk.svelte';
  import { Fetched } from '../lib/fetched.svelte';
  import { shown, typed } from '../lib/words';
  import Icon from './Icon.svelte';

  interface Key {
    Path: string;
    LastWrite: string;
    Values: { Name: string; Type: string; Value: unknown }[];
    Keys: string[];
  }
  let at = $state('');
  let editing = $state<string | null>(null);
  let draft = $state('');
  let name = $state('');
  const key = new Fetched<Key>();
  const load = () => void key.load(`/registry?key=${encodeURIComponent(at)}`);
  $effect(() => {
    void den.live?.Cluster.Applied;
    load();
  });
  /** Objects lie below their ids. */
  const known = $derived(new Map([...den.groups, ...den.resources, ...den.nodes].map((one) => [one.Id, one.Name])));
  const steps = $derived(at === '' ? [] : at.split('\\'));
  const below = (child: string) => (at === '' ? child : `${at}\\${child}`);

  const put = (value: string, type: string, given: unknown): Action => ({
    label: 'Set',
    hint: `Set ${value} of ${at}`,
    command: `cluster registry set ${quoted(at)} ${quoted(value)} ${quoted(shown(given))} --type ${type}`,
    requests: [
      {
        method: 'PUT',
        path: `/registry?key=${encodeURIComponent(at)}`,
        body: { Values: [{ Name: value, Type: type, Value: given }] },
      },
    ],
  });
  const remove = (value: string): Action => ({
    label: 'Delete',
    hint: `Delete ${value} of ${at}`,
    command: `cluster registry delete ${quoted(at)} ${quoted(value)}`,
    requests: [
      { method: 'DELETE', path: `/registry?key=${encodeURIComponent(at)}&value=${encodeURIComponent(value)}` },
    ],
  });
  async function save(event: SubmitEvent, value: Key['Values'][number]): Promise<void> {
    event.preventDefault();
    if (await desk.perform(put(value.Name, value.Type, typed(draft, value.Type, value.Value))))
      [editing, name] = [null, ''];
    load();
  }
</script>

<div class="panes">
  <div class="keys">
    <p class="path">
      <button type="button" class="link" onclick={() => (at = '')}>Cluster</button>
      {#each steps as step, i (i)}<span>\</span><button
          type="button"
          class="link"
          onclick={() => (at = steps.slice(0, i + 1).join('\\'))}
        >
          {step}
        </button>{/each}
    </p>
    <ul>
      {#each key.value?.Keys ?? [] as child (child)}<li>
          <button type="button" class="plain" data-testid="key-{child}" onclick={() => (at = below(child))}>
            <span>
              {child}{#if known.has(child)}<small>{known.get(child)}</small>{/if}
            </span><Icon name="right" size={11} />
          </button>
        </li>{:else}<li class="soft">No keys below.</li>{/each}
    </ul>
  </div>
  <div class="values">
    {#if key.problem !== null}<p>{key.problem}</p>{/if}
    <dl>
      {#each key.value?.Values ?? [] as value (value.Name)}
        <dt title={value.Type}>{value.Name || '(default)'}<small>{value.Type}</small></dt>
        <dd>
          {#if editing === value.Name}
            <form onsubmit={(event) => save(event, value)}>
              {#if Array.isArray(value.Value)}<textarea
                  class="field"
                  aria-label={value.Name}
                  rows="3"
                  bind:value={draft}></textarea>{:else}<input
                  class="field"
                  aria-label={value.Name}
                  data-testid="value-edit"
                  bind:value={draft}
                />{/if}
              <button class="btn" data-testid="value-save">Set</button>
              <button
                type="button"
                class="btn danger"
                onclick={async () => {
                  await desk.perform(remove(value.Name));
                  editing = null;
                  load();
                }}
              >
                Delete
              </button>
              <button type="button" class="btn bare" onclick={() => (editing = null)}>Cancel</button>
            </form>
          {:else}
            <button
              type="button"
              class="plain mono"
              data-testid="value-{value.Name}"
              onclick={() => ([editing, draft] = [value.Name, shown(value.Value)])}
            >
              {shown(value.Value) || '–'}
            </button>
          {/if}
        </dd>
      {/each}
    </dl>
    {#if editing === ''}
      <form onsubmit={(event) => save(event, { Name: name, Type: 'REG_SZ', Value: '' })}>
        <input class="field" aria-label="Name" placeholder="name" bind:value={name} /><input
          class="field"
          aria-label="Value"
          placeholder="text"
          bind:value={draft}
        /><button class="btn">Set</button>
      </form>
    {:else if at !== ''}
      <button type="button" class="link" onclick={() => ([editing, draft, name] = ['', '', ''])}>New value</button>
    {/if}
  </div>
</div>

<style>
  .panes {
    display: grid;
    grid-template-columns: 22rem minmax(0, 1fr);
    min-height: 24rem;
  }
  .keys {
    border-right: 1px solid var(--line);
  }
  .path {
    display: flex;
    flex-wrap: wrap;
    gap: 0.25rem;
    padding: 0.625rem 1rem;
    border-bottom: 1px solid var(--line);
  }
  .keys li button {
    display: flex;
    justify-content: space-between;
    align-items: center;
    width: 100%;
    padding: 0.3125rem 1rem;
    overflow-wrap: anywhere;
  }
  .keys li button:hover {
    background: var(--sunken);
  }
  .keys li.soft {
    padding: 0.3125rem 1rem;
  }
  .values {
    padding: 0.5rem 1rem 1rem;
  }
  dl {
    display: grid;
    grid-template-columns: minmax(8rem, 18rem) minmax(0, 1fr);
  }
  dt,
  dd {
    padding: 0.3125rem 0;
    border-bottom: 1px solid var(--line);
    overflow-wrap: anywhere;
  }
  small {
    margin-left: 0.5rem;
    color: var(--faint);
  }
  dd button.plain {
    width: 100%;
    white-space: pre-wrap;
  }
  form {
    display: flex;
    flex-wrap: wrap;
    gap: 0.25rem;
  }
  @media (max-width: 700px) {
    .panes {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>
