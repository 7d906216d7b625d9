<!--
  The side pane of the role editor: the name, the properties and the possible owners of one
  resource.
-->
<script lang="ts">
  import { cluster } from '../stores/cluster.svelte';
  import { objectHref } from '../ui/routes';
  import { setPossibleOwner } from './draft';
  import FieldList from './FieldList.svelte';
  import Problems from './Problems.svelte';
  import type { RoleEditor } from './role-editor.svelte';
  import type { Finding, ResourceDraft } from './types';

  interface Props {
    editor: RoleEditor;
    resource: ResourceDraft;
    /** Changes the resource in the draft. */
    edit: (change: (resource: ResourceDraft) => void) => void;
    onparameter: (name: string, value: string) => void;
    onremove: () => void;
  }
  let { editor, resource, edit, onparameter, onremove }: Props = $props();

  const id = $props.id();
  const table = $derived(editor.tables[resource.ResourceType]);
  const nodes = $derived(cluster.nodes.map((node) => node.Name));
  const running = $derived(cluster.resources.find((each) => each.Id === resource.Id));
  const serviceName = $derived(resource.Parameters.ServiceName || 'NAME');
  const description = $derived(
    editor.form?.Types.find((type) => type.Name === resource.ResourceType)?.Description,
  );

  const problems = (part: Finding['Part'], property?: string) =>
    editor.problemsAt(resource.Id, part, property);
  const warnings = $derived(
    editor.plan?.Warnings.filter(
      (each) => each.Resource === resource.Id && each.Part === 'Parameters',
    ),
  );
</script>

<header>
  <h2>{resource.Name || 'Unnamed'}</h2>
  <span>{resource.ResourceType}</span>
  <span class="push-right">
    {#if running !== undefined}<a
        class="btn bare compact"
        href={objectHref('Resource', running.Name)}
      >
        Open
      </a>{/if}
    <button type="button" class="btn bare compact" data-testid="remove-resource" onclick={onremove}>
      Remove
    </button>
  </span>
</header>
<div class="form" data-testid="resource-form">
  <Problems problems={problems('Whole')} />
  {#if running?.State === 'Failed' && running.LastError}<p class="note error-text">
      The resource failed: {running.LastError}
    </p>{/if}
  {#if description}<p class="note">{description}</p>{/if}
  {#if resource.ResourceType === 'Generic Service' && running?.State !== 'Online' && cluster.lab?.Directory}
    <p class="note">
      <b>In a lab, a native service needs a systemd unit file:</b>
      <code>{cluster.lab.Directory}/shared/services/{serviceName}.service</code>. For a stand-in,
      add a Generic Application with the command line <code>sleep infinity</code> instead.
    </p>
  {/if}
  <div class="form-row">
    <label for={id}>Resource name</label>
    <input
      {id}
      class={['input', { invalid: problems('Name').length > 0 }]}
      aria-invalid={problems('Name').length > 0}
      autocomplete="off"
      value={resource.Name}
      oninput={({ currentTarget: { value } }) => edit((draft) => (draft.Name = value))}
    />
    {#each problems('Name') as problem, i (i)}<p class="error-text" role="alert">
        {problem.Message}
      </p>{/each}
  </div>
  {#if table === undefined}
    <p class="note">Loading properties…</p>
  {:else}
    <FieldList
      title="Private properties"
      fields={table.Parameters}
      values={resource.Parameters}
      onchange={onparameter}
      problemsOf={(name) => problems('Parameters', name)}
      shownAtFirst={4}
      isOpenEnded
    />
    <Problems problems={problems('Parameters')} {warnings} />
    {#if table.Note}<p class="note">{table.Note}</p>{/if}
    <FieldList
      title="Health checks and policies"
      fields={table.Properties}
      values={resource.Properties}
      onchange={(name, value) => edit((draft) => (draft.Properties[name] = value))}
      problemsOf={(name) => problems('Properties', name)}
      shownAtFirst={3}
    />
    <Problems problems={problems('Properties')} />
  {/if}
  <div class="form-row" role="group" aria-labelledby="{id}-owners">
    <span id="{id}-owners">Possible Owners</span>
    <span class="owners">
      {#each nodes as node (node)}
        <label>
          <input
            type="checkbox"
            checked={!resource.ExcludedOwners.includes(node)}
            onchange={({ currentTarget: { checked } }) =>
              edit((draft) => setPossibleOwner(draft, nodes, node, checked))}
          />{node}
        </label>
      {/each}
    </span>
    {#each problems('Owners') as problem, i (i)}<p class="error-text" role="alert">
        {problem.Message}
      </p>{/each}
  </div>
</div>

<style>
  h2 {
    overflow-wrap: anywhere;
  }
  .note {
    font-size: 0.75rem;
    overflow-wrap: anywhere;
  }
  .note:not(.error-text) {
    color: var(--soft);
  }
  .owners {
    display: flex;
    flex-wrap: wrap;
    gap: 0 0.75rem;
  }
  .owners label {
    display: inline-flex;
    align-items: center;
    gap: 0.25rem;
    min-height: 1.75rem;
  }
  .owners input {
    accent-color: var(--ink);
  }
</style>
