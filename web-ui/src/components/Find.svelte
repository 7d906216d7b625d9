<!-- One field for everything: objects, what can be done to them, and the pages behind the board. -->
<script lang="ts">
  import * as does from '../lib/actions';
  import { den } from '../lib/den.svelte';
  import { desk, type Page } from '../lib/desk.svelte';
  import { begun, made, order } from '../lib/orders';
  import { playground } from '../sim/playground.svelte';
  import Icon from './Icon.svelte';

  interface Found {
    text: string;
    note: string;
    run: () => void;
    /** It only begins a line: the field has this then. */
    goesOn?: string;
  }
  const SHOWN = 9;
  const PAGES: [Page, string][] = [
    ['registry', 'Registry'],
    ['types', 'Resource types'],
    ['networks', 'Networks'],
    ['sets', 'Group sets'],
    ['files', 'Import and export'],
  ];

  let field: HTMLInputElement;
  let text = $state('');
  let chosen = $state(0);
  let isOpen = $state(false);
  const id = $props.id();

  function all(): Found[] {
    const open = (kind: 'Node' | 'Group' | 'Resource', name: string): Found => ({
      text: name,
      note: kind.toLowerCase(),
      run: () => ((desk.page = 'board'), desk.select({ Kind: kind, Name: name })),
    });
    const act = (action: does.Action, name: string, verb = action.label): Found => ({
      text: `${verb} ${name}`,
      note: action.command,
      run: () => void desk.perform(action),
    });
    return [
      ...den.groups.map((one) => open('Group', one.Name)),
      ...den.nodes.map((one) => open('Node', one.Name)),
      ...den.resources.map((one) => open('Resource', one.Name)),
      ...PAGES.map(([page, title]) => ({ text: title, note: 'page', run: () => void (desk.page = page) })),
      {
        text: 'Playground: lessons, stories and real clusters',
        note: 'page',
        run: () => void (playground.isOpen = true),
      },
      ...den.nodes.flatMap(({ Name: name }) => [
        ...(den.lab === null
          ? []
          : [
              act(does.killNode(name), name),
              act(does.startNode(name), name),
              act(does.freezeNode(name), name),
              act(does.thawNode(name), name),
            ]),
        act(does.pauseNode(name, true), name, 'Drain'),
        act(does.resumeNode(name), name),
      ]),
      ...(den.lab === null || den.nodes.length > 8
        ? []
        : den.nodes.flatMap(({ Name: a }, i) =>
            den.nodes.slice(i + 1).map(({ Name: b }) => act(does.killNodes([a, b]), `${a} and ${b}`)),
          )),
      ...den.groups.flatMap(({ Name: name, OwnerNode: owner }) => [
        ...den.nodes
          .filter((node) => node.Name !== owner)
          .map((node) => act(does.moveGroup(name, node.Name), `${name} to ${node.Name}`, 'Move')),
        act(does.onlineGroup(name), name, 'Bring online:'),
        act(does.offlineGroup(name), name, 'Take offline:'),
      ]),
      ...den.resources.map(({ Name: name }) => act(does.failResource(name), name, 'Let fail:')),
    ];
  }
  /** What is new is opened: it has no resources yet, and would not be seen. */
  async function give(ordered: does.Action, created: ReturnType<typeof made>): Promise<void> {
    if ((await desk.perform(ordered)) && created !== null) [desk.page, desk.selection] = ['board', created];
  }
  const found = $derived.by(() => {
    const words = text.toLowerCase().split(/\s+/).filter(Boolean);
    if (words.length === 0) return [];
    const fits = all().filter((one) => words.every((word) => one.text.toLowerCase().includes(word)));
    const first = words[0] ?? '';
    const ordered = order(text);
    const typed: Found[] =
      ordered !== null
        ? [{ text: ordered.label, note: 'as typed', run: () => void give(ordered, made(text)) }]
        : begun(text).map((line) => ({
            text: line,
            note: 'to be filled in',
            goesOn: `${line.split(' ').slice(0, 2).join(' ')} `,
            run: () => undefined,
          }));
    return [
      ...(ordered === null ? [] : typed),
      ...fits.sort(
        (a, b) =>
          Number(b.text.toLowerCase().startsWith(first)) - Number(a.text.toLowerCase().startsWith(first)) ||
          a.text.length - b.text.length,
      ),
      ...(ordered === null ? typed : []),
    ].slice(0, SHOWN);
  });

  function take(one: Found | undefined): void {
    if (one === undefined) return;
    if (one.goesOn !== undefined) {
      if (!text.startsWith(one.goesOn)) text = one.goesOn;
      return;
    }
    one.run();
    [text, isOpen] = ['', false];
    field.blur();
  }
  function keyed(event: KeyboardEvent): void {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step !== undefined && found.length > 0) chosen = (chosen + step + found.length) % found.length;
    else if (event.key === 'Enter') take(found[chosen]);
    else if (event.key === 'Escape') [text, isOpen] = ['', false];
    else return;
    event.preventDefault();
  }
  function shortcut(event: KeyboardEvent): void {
    const at = event.target as HTMLElement;
    if (event.key !== '/' || at.matches('input, textarea, select')) return;
    event.preventDefault();
    field.focus();
  }
</script>

<svelte:window onkeydown={shortcut} />

<div class="find" role="search">
  <Icon name="search" />
  <input
    bind:this={field}
    bind:value={text}
    type="text"
    role="combobox"
    aria-expanded={isOpen && found.length > 0}
    aria-controls={id}
    aria-label="Find a group, a node or a command"
    aria-activedescendant={isOpen && found.length > 0 ? `${id}-${chosen}` : undefined}
    placeholder="Find a group, a node or a command"
    autocomplete="off"
    data-testid="find"
    onfocus={() => (isOpen = true)}
    onblur={() => (isOpen = false)}
    oninput={() => ([chosen, isOpen] = [0, true])}
    onkeydown={keyed}
  />
  <kbd aria-hidden="true">/</kbd>
  {#if isOpen && text.trim() !== ''}
    <ul {id} role="listbox" aria-label="Found">
      {#each found as one, i (one.text + one.note)}
        <li
          id="{id}-{i}"
          role="option"
          aria-selected={i === chosen}
          onpointerdown={(event) => (event.preventDefault(), take(one))}
          onpointerenter={() => (chosen = i)}
        >
          <b>{one.text}</b><span class:mono={one.note.startsWith('cluster ')}>{one.note}</span>
        </li>
      {:else}
        <li class="none">
          Nothing of that name. Try “move”, “kill”, “registry”, or a line such as “group create Web”.
        </li>
      {/each}
    </ul>
  {/if}
</div>

<style>
  .find {
    position: relative;
  }
  input {
    flex: 1;
    min-width: 0;
    border: 0;
    outline: 0;
    background: none;
  }
  input::placeholder {
    color: var(--faint);
  }
  .find:focus-within {
    border-color: var(--ink);
  }
  ul {
    position: absolute;
    top: calc(100% + 0.375rem);
    right: 0;
    z-index: 30;
    width: 32rem;
    padding: 0.25rem;
    border-radius: 0.5rem;
    background: var(--surface);
    box-shadow: var(--shadow-high);
  }
  li {
    display: flex;
    gap: 1rem;
    justify-content: space-between;
    padding: 0.375rem 0.625rem;
    border-radius: 0.3125rem;
    cursor: pointer;
  }
  li b {
    white-space: nowrap;
    font-weight: 500;
  }
  li span {
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
    color: var(--faint);
  }
  [aria-selected='true'] {
    background: var(--sunken);
  }
  .none {
    color: var(--soft);
  }
</style>
