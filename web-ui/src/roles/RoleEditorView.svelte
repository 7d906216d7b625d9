<!-- The role editor. Nothing changes in the cluster until its button is pressed. -->
<script lang="ts">
  import { onDestroy, tick, untrack } from 'svelte';
  import { sim } from '../sim/sim.svelte';
  import { cluster } from '../stores/cluster.svelte';
  import { router } from '../stores/router.svelte';
  import { href, objectHref, roleEditorHref } from '../ui/routes';
  import Icon from '../ui/Icon.svelte';
  import NodeName from '../ui/NodeName.svelte';
  import NotFound from '../ui/NotFound.svelte';
  import PageHeader from '../ui/PageHeader.svelte';
  import StateLabel from '../ui/StateLabel.svelte';
  import SubBar from '../ui/SubBar.svelte';
  import PlanPanel from './PlanPanel.svelte';
  import PolicyPanel from './PolicyPanel.svelte';
  import Problems from './Problems.svelte';
  import ResourcesPanel from './ResourcesPanel.svelte';
  import { RoleEditor } from './role-editor.svelte';
  import TrialView from './TrialView.svelte';
  import type { RoleDraft } from './types';

  /** Both stay the same for as long as this component exists. `name` is null for a new role. */
  let { name, storageKey }: { name: string | null; storageKey: string } = $props();

  /** How long after the last edit the cluster is asked for a plan. */
  const PLAN_DELAY_MS = 200;

  const editor = untrack(() => new RoleEditor(name, storageKey));
  const opened = editor.open();
  let isMounted = true;
  onDestroy(() => (isMounted = false));

  const role = $derived(editor.draft);
  const group = $derived(cluster.groups.find((each) => each.Id === role?.Id));
  const failed = $derived(
    cluster.resources.find((each) => each.OwnerGroup === group?.Name && each.State === 'Failed'),
  );

  const wanted = $derived(router.query.get('resource'));
  const selected = $derived(
    role?.Resources.find(({ Id, Name }) => Id === wanted || Name === wanted) ?? role?.Resources[0],
  );
  const isTrial = $derived(router.query.has('simulation') && !sim.isActive);

  const verb = $derived.by(() => {
    if (editor.base === null) return `Create ${role?.Name ?? ''}`;
    return editor.interruption === null ? 'Apply' : 'Apply again';
  });
  const canApply = $derived(editor.isEdited && cluster.canAct && !editor.isApplying);
  const title = $derived(name === null ? 'Configure Role' : (editor.base?.Name ?? name));
  const crumbs = $derived.by((): [string, string?][] => {
    const parents: [string, string][] = [['Roles', '#/roles']];
    if (name !== null) parents.push([title, objectHref('Group', title)]);

    const label = name === null ? title : 'Edit';
    return isTrial
      ? [...parents, [label, href(router.path)], ['Simulation']]
      : [...parents, [label]];
  });

  /** The cluster state that appears in the form or affects the plan. */
  const clusterFingerprint = $derived(
    JSON.stringify([
      [
        cluster.groups.length,
        cluster.resources.length,
        cluster.info?.Quorate,
        cluster.connection.kind,
      ],
      cluster.nodes.map((node) => [node.Name, node.State]),
      [group?.Name, group?.State, group?.OwnerNode, group?.PreferredOwners],
      cluster.resources
        .filter((resource) => resource.OwnerGroup === group?.Name)
        .map((resource) => [
          resource.Name,
          resource.State,
          resource.DependencyExpression,
          resource.PossibleOwners,
        ]),
    ]),
  );

  /** Calls `run` after a delay. An effect returns the result, so that a rerun cancels the call. */
  const debounce = (run: () => Promise<void>) => {
    const timer = setTimeout(() => void run(), PLAN_DELAY_MS);
    return () => clearTimeout(timer);
  };

  $effect(() => editor.save());
  $effect(() => {
    if (editor.isPlanCurrent || editor.changeText === '') return;
    return debounce(() => editor.replan());
  });
  $effect(() => {
    void clusterFingerprint;
    return debounce(() => editor.refresh());
  });

  // Menus elsewhere link to a part of the editor.
  void opened.then(tick).then(() => {
    let part: string | null = null;
    if (router.query.has('add')) part = 'type-palette';
    else if (router.query.has('policy')) part = 'policy';

    if (part !== null)
      document.querySelector<HTMLElement>(`[data-testid="${part}"] :is(button, select)`)?.focus();
  });

  function edit(change: (draft: RoleDraft) => void): void {
    if (editor.draft !== null) change(editor.draft);
  }

  const select = (id: string) => router.setQuery({ resource: id });

  async function showFirstProblem(): Promise<void> {
    const resource = editor.problems[0]?.Resource;
    if (role?.Resources.some(({ Id }) => Id === resource)) router.setQuery({ resource });
    await tick();
    document.querySelector<HTMLElement>('main [aria-invalid="true"]')?.focus();
    document.querySelector('main [role="alert"]')?.scrollIntoView({ block: 'nearest' });
  }

  async function apply(): Promise<void> {
    if (!canApply || role === null) return;
    const newName = role.Name;
    const isComplete = await editor.apply();
    if (!isMounted) return;
    if (!isComplete) await showFirstProblem();
    else if (newName === name) await editor.refresh();
    else router.replace(name === null ? objectHref('Group', newName) : roleEditorHref(newName));
  }

  async function leaveTrial(resource?: string | null): Promise<void> {
    router.setQuery({ simulation: null, ...(resource == null ? {} : { resource }) }, 'push');
    await tick();
    document.querySelector<HTMLElement>('[data-testid="apply-role"]')?.focus();
  }

  async function tryInSimulation(): Promise<void> {
    // The delayed request after an edit can supersede this one, so repeat until the plan is
    // current.
    do await editor.replan();
    while (!editor.isPlanCurrent && !editor.isApplying && isMounted);
    if ((editor.plan?.Problems.length ?? 0) > 0) await showFirstProblem();
    else router.setQuery({ simulation: 1 }, 'push');
  }
</script>

<SubBar {crumbs} />
{#if editor.isMissing && !editor.isEdited}
  <NotFound
    kind="role"
    name={name ?? ''}
    known={cluster.groups.map((each) => each.Name)}
    objectKind="Group"
  />
{:else if role === null}
  <PageHeader tone="unknown" {title}>{editor.error ?? 'Loading the role…'}</PageHeader>
{:else if isTrial}
  <TrialView {editor} {role} {verb} onleave={leaveTrial} />
{:else}
  {const count = $derived(editor.problems.length)}
  <div class="head short">
    <div class="state grey">
      <span class="sign"><Icon name="edit" size={20} /></span>
      <h1 data-testid="page-title">
        {name === null ? 'Configure Role' : 'Role'}
        <input
          class={['input', { invalid: editor.problemsAt(null, 'Name').length > 0 }]}
          aria-invalid={editor.problemsAt(null, 'Name').length > 0}
          aria-label="Role name"
          autocomplete="off"
          value={role.Name}
          oninput={(event) => editor.rename(event.currentTarget.value)}
        />
      </h1>
      <div class="messages">
        <Problems
          problems={[...editor.problemsAt(null, 'Name'), ...editor.problemsAt(null, 'Whole')]}
        />
      </div>
      <p data-testid="page-summary">
        {#if group !== undefined}
          <span class="role-state" data-testid="role-state">
            <StateLabel
              state={group.State}
              isLastKnown={cluster.quorumLost || cluster.isUnreachable}
            /> on
            <NodeName name={group.OwnerNode} />.
          </span>
        {/if}
        {#if failed !== undefined}
          <button type="button" class="link error-text" onclick={() => select(failed.Name)}>
            Why did {failed.Name} fail?
          </button>
        {/if}
        {#if count > 0}
          <button
            type="button"
            class="link error-text"
            data-testid="problem-count"
            onclick={showFirstProblem}
          >
            {count === 1 ? '1 problem found.' : `${count} problems found.`}
          </button>
        {/if}
        {#if editor.error !== null}<b class="error-text">{editor.error}</b>{/if}
        {#if editor.interruption?.done === null}
          <b>Some changes may not have been applied.</b> Apply the draft again to make the remaining changes.
        {:else if editor.interruption !== null}
          <b>{editor.interruption.done} of {editor.interruption.total} commands completed.</b> Apply the
          draft again to make the remaining changes.
        {:else if editor.isEdited}
          {const nextStep = $derived(editor.base === null ? 'create the role' : 'apply the draft')}
          Nothing changes in the {sim.isActive ? 'simulation' : 'cluster'} until you {nextStep}.
        {:else}
          Your changes are kept as a draft until you apply them.
        {/if}
      </p>
    </div>
    <div class="page-actions">
      {#if editor.isEdited}
        <button
          type="button"
          class="btn bare large"
          data-testid="discard-draft"
          onclick={() => editor.discard()}
        >
          Discard draft
        </button>
      {/if}
      {#if !sim.isActive}
        <button
          type="button"
          class="btn what-if large"
          data-testid="try-role"
          disabled={role.Resources.length === 0}
          onclick={tryInSimulation}
        >
          Test in a simulation
        </button>
      {/if}
      <button
        type="button"
        class="btn main"
        data-testid="apply-role"
        aria-disabled={!canApply}
        aria-busy={editor.isApplying}
        onclick={apply}
      >
        <span>
          {editor.isApplying ? 'Applying…' : verb}{sim.isActive ? ' in the simulation' : ''}
        </span>
      </button>
    </div>
  </div>
  <div class="page-body" inert={editor.isApplying}>
    <ResourcesPanel {editor} {role} {edit} {selected} onselect={select} />
    <div class="columns">
      <PolicyPanel {editor} {role} {edit} />
      <PlanPanel
        {editor}
        selected={selected?.Id ?? null}
        onstart={(start) => (editor.start = start)}
      />
    </div>
  </div>
{/if}

<style>
  h1 {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0.25rem 0.625rem;
  }
  h1 input {
    min-width: min(13rem, 100%);
    field-sizing: content;
    padding-block: 0.125rem;
    font: inherit;
    letter-spacing: inherit;
  }
  .role-state > :global(:first-child) {
    vertical-align: bottom;
  }
  .messages {
    grid-column: 2;
  }
  .messages:not(:has(:global(p))) {
    display: none;
  }
  .messages :global(p.error-text) {
    font-size: 0.8125rem;
    color: var(--bad);
  }
  .link.error-text {
    color: var(--bad);
    font-weight: 600;
  }
  .main span {
    max-width: min(20rem, 70vw);
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .page-body > .columns {
    --split: minmax(0, 1fr) minmax(0, 1.3fr);
    align-items: stretch;
  }
</style>
