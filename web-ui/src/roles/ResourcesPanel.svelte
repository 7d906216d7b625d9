<!--
  The upper half of the role editor: the types, the dependency graph, and the form of the selected
  resource.
-->
<script lang="ts">
  import { untrack } from 'svelte';
  import { cluster } from '../stores/cluster.svelte';
  import { router } from '../stores/router.svelte';
  import DependencyGraph from './DependencyGraph.svelte';
  import DependencySentence from './DependencySentence.svelte';
  import { addResource, removeResource, unusedName } from './draft';
  import Problems from './Problems.svelte';
  import ResourceForm from './ResourceForm.svelte';
  import { DEFAULT_ROLE_NAME, type RoleEditor } from './role-editor.svelte';
  import {
    applyTemplate,
    derivedParameters,
    setParameter,
    TEMPLATES,
    type Template,
  } from './templates';
  import TypePalette from './TypePalette.svelte';
  import type { ResourceDraft, RoleDraft } from './types';

  interface Props {
    editor: RoleEditor;
    role: RoleDraft;
    /** Changes the draft. */
    edit: (change: (role: RoleDraft) => void) => void;
    selected: ResourceDraft | undefined;
    onselect: (id: string) => void;
  }
  let { editor, role, edit, selected, onselect }: Props = $props();

  /** Shorter words for the names of new resources. */
  const SUFFIXES: Record<string, string> = {
    'IP Address': 'IP',
    'Network Name': 'Name',
    'Physical Disk': 'Disk',
    'File Server': 'Server',
    'File Share': 'Share',
  };

  let graphPane: HTMLElement;
  const types = $derived(editor.form?.Types ?? []);
  const templates = $derived(
    TEMPLATES.filter((each) =>
      each.resources.every(({ type }) => types.some(({ Name }) => Name === type)),
    ),
  );

  const removed = $derived(
    editor.base?.Resources.filter(({ Id }) => !role.Resources.some((each) => each.Id === Id)) ?? [],
  );
  const states = $derived(
    new Map(cluster.resources.map((resource) => [resource.Id, resource.State])),
  );

  // The page of a type links here with its name.
  $effect(() => {
    const type = router.query.get('type');
    if (type === null || !types.some(({ Name }) => Name === type)) return;
    untrack(() => {
      router.setQuery({ type: null });
      add(type);
    });
  });

  const editResource = (id: string, change: (resource: ResourceDraft) => void) =>
    edit((draft) => draft.Resources.filter((resource) => resource.Id === id).forEach(change));

  function setDependencies(id: string, sets: string[][]): void {
    editResource(id, (resource) => (resource.DependsOn = sets));
    onselect(id);
  }

  function add(type: string): void {
    const used = [...role.Resources, ...cluster.resources].map((resource) => resource.Name);
    const name = unusedName(
      `${role.Name.trim()} ${SUFFIXES[type] ?? type.replace(/^Generic /, '')}`.trim(),
      used,
    );
    edit((draft) => onselect(addResource(draft, name, type, derivedParameters(type, draft.Name))));
  }

  function startFrom(template: Template): void {
    const roles = cluster.groups.map((group) => group.Name);
    if (editor.base === null && (role.Name.startsWith(DEFAULT_ROLE_NAME) || role.Name === ''))
      editor.rename(unusedName(template.roleName, roles));

    edit((draft) => applyTemplate(draft, template, editor.availableDisks));
    editor.fillInSuggestions();
    graphPane.focus();
  }

  function remove(id: string): void {
    edit((draft) => removeResource(draft, id));
    graphPane.focus();
  }

  /** Restores a removed resource as it is in the cluster, with the dependencies to and from it. */
  function restore(original: ResourceDraft): void {
    edit((draft) => {
      draft.Resources.push(structuredClone(original));

      const isKept = (id: string) => draft.Resources.some((resource) => resource.Id === id);
      for (const before of editor.base?.Resources ?? []) {
        const resource = draft.Resources.find(({ Id }) => Id === before.Id);
        if (resource === undefined) continue;
        if (before === original || before.DependsOn.flat().includes(original.Id))
          resource.DependsOn = before.DependsOn.map((set) => set.filter(isKept)).filter(
            (set) => set.length > 0,
          );
      }

      // Restore the original order. New resources come last.
      const originalIds = editor.base?.Resources.map(({ Id }) => Id) ?? [];
      const position = ({ Id }: ResourceDraft) =>
        originalIds.includes(Id) ? originalIds.indexOf(Id) : originalIds.length;
      draft.Resources.sort((a, b) => position(a) - position(b));
    });

    onselect(original.Id);
    graphPane.focus();
  }
</script>

<section class="panel resources" aria-label="Resources">
  <div class="pane" data-testid="type-palette">
    <header><h2>Add Resource</h2></header>
    <TypePalette {types} onadd={add} />
  </div>
  <div class="pane graph" bind:this={graphPane} tabindex="-1">
    <header>
      <h2>Dependencies</h2>
      <span>
        To add a dependency, drag from the dot on a resource to the resource that depends on it.
        Click “and” or “or” to change the operator.
      </span>
    </header>
    {#if role.Resources.length === 0}
      <div class="empty">
        <p>
          Add a resource from the list{templates.length > 0 ? ', or start from a template.' : '.'}
        </p>
        <p>
          {#each templates as template (template.title)}
            <button
              type="button"
              class="btn large"
              data-testid="template-{template.title}"
              onclick={() => startFrom(template)}
            >
              {template.title}
            </button>
          {/each}
        </p>
      </div>
    {:else}
      <p class="order faint" aria-hidden="true">
        <span>starts first</span><span>starts last</span>
      </p>
      <DependencyGraph
        resources={role.Resources}
        selected={selected?.Id ?? null}
        {onselect}
        stateOf={(id) => states.get(id)}
        problemCount={(id) => editor.problems.filter((problem) => problem.Resource === id).length}
        onchange={setDependencies}
      />
    {/if}
    {#if selected !== undefined}
      <footer>
        <DependencySentence
          resource={selected}
          resources={role.Resources}
          onchange={(sets) => setDependencies(selected.Id, sets)}
        />
        <Problems
          problems={editor.problemsAt(selected.Id, 'Dependencies')}
          warnings={editor.plan?.Warnings.filter((warning) => warning.Part === 'Dependencies')}
        />
      </footer>
    {/if}
    {#each removed as resource (resource.Id)}
      <footer class="removed" data-testid="removed-resource">
        <b>{resource.Name}</b> will be deleted.
        <button type="button" class="link" onclick={() => restore(resource)}>
          Keep {resource.Name}
        </button>
        <Problems
          problems={editor.problems.filter((problem) => problem.Resource === resource.Id)}
        />
      </footer>
    {/each}
  </div>
  <div class="pane">
    {#if selected === undefined}
      <header><h2>Properties</h2></header>
      <div class="empty"><p>Select a resource to see its properties.</p></div>
    {:else}
      {#key selected.Id}
        <ResourceForm
          {editor}
          resource={selected}
          edit={(change) => editResource(selected.Id, change)}
          onparameter={(name, value) =>
            edit((draft) => setParameter(draft, selected.Id, name, value))}
          onremove={() => remove(selected.Id)}
        />
      {/key}
    {/if}
  </div>
</section>

<style>
  .resources {
    display: grid;
    grid-template-columns: 12.5rem minmax(0, 1fr) 24rem;
    min-height: 25rem;
  }
  .pane {
    display: flex;
    flex-direction: column;
    min-width: 0;
    outline: none;
  }
  .pane + .pane {
    border-left: 1px solid var(--line);
  }
  .pane > :global(header) {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0 0.625rem;
    min-height: 2.25rem;
    padding: 0.1875rem 0.5rem 0.1875rem 1rem;
    border-bottom: 1px solid var(--line);
  }
  .pane > :global(header > span:not(.push-right)) {
    color: var(--faint);
    font-size: 0.8125rem;
  }
  .order {
    display: flex;
    justify-content: space-between;
    padding: 0.5rem 1rem 0;
    font-size: 0.75rem;
  }
  .empty {
    display: grid;
    gap: 0.75rem;
    margin: auto;
    padding: 2rem 1rem;
    color: var(--soft);
  }
  .empty p {
    display: flex;
    flex-wrap: wrap;
    justify-content: center;
    gap: 0.5rem;
  }
  .empty .btn {
    color: var(--ink);
    border-color: var(--line-strong);
  }
  footer {
    padding: 0.25rem 1rem;
    border-top: 1px solid var(--line);
    overflow-wrap: anywhere;
  }
  .removed {
    padding-block: 0.5rem;
    font-size: 0.8125rem;
  }
  @media (max-width: 1200px) {
    .resources {
      grid-template-columns: minmax(0, 1fr);
    }
    .pane + .pane {
      border-left: 0;
      border-top: 1px solid var(--line);
    }
  }
</style>
