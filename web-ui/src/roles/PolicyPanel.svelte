<!--
  Owners, restart, failover and failback as labelled fields. The field that has the focus is
  explained below.
-->
<script lang="ts">
  import { cluster } from '../stores/cluster.svelte';
  import { PRIORITY_NAMES } from '../ui/format';
  import AddNodeButton from './AddNodeButton.svelte';
  import { placeOwner, RESTART_PROPERTIES, sharedProperty } from './draft';
  import { fromMs, naturalUnit } from './durations';
  import FieldInput from './FieldInput.svelte';
  import FieldList from './FieldList.svelte';
  import OwnerSentence from './OwnerSentence.svelte';
  import Problems from './Problems.svelte';
  import type { RoleEditor } from './role-editor.svelte';
  import type { Field, RoleDraft } from './types';

  interface Props {
    editor: RoleEditor;
    role: RoleDraft;
    /** Changes the draft. */
    edit: (change: (role: RoleDraft) => void) => void;
  }
  let { editor, role, edit }: Props = $props();

  const PRIORITY = ['Priority'];
  const FAILOVER = ['FailoverThreshold', 'FailoverPeriod'];
  const FAILBACK = ['AutoFailbackType', 'FailbackWindowStart', 'FailbackWindowEnd'];

  const id = $props.id();
  let focused = $state.raw<Field | null>(null);

  const nodes = $derived(cluster.nodes.map((node) => node.Name));
  const groupFields = $derived(editor.form?.Properties ?? []);
  const resourceFields = $derived(Object.values(editor.tables)[0]?.Properties ?? []);

  const isResourceProperty = (name: string) =>
    (RESTART_PROPERTIES as readonly string[]).includes(name);
  const fieldOf = (name: string) =>
    (isResourceProperty(name) ? resourceFields : groupFields).find((field) => field.Name === name);
  const valueOf = (name: string) =>
    isResourceProperty(name) ? sharedProperty(role, name) : (role.Properties[name] ?? '');
  const effective = (name: string) =>
    valueOf(name) === '' ? fieldOf(name)?.Default : valueOf(name);
  const allowsRestart = $derived(effective('RestartAction') !== '0');
  const allowsFailback = $derived(effective('AutoFailbackType') === '1');

  const priorityName = $derived(PRIORITY_NAMES[Number(effective('Priority'))] ?? '');

  const problemsOf = (names: readonly string[]) =>
    editor.problems.filter(
      (problem) => problem.Part === 'Properties' && names.includes(problem.Property ?? ''),
    );
  const ownerWarnings = $derived(
    editor.plan?.Warnings.filter((warning) => warning.Part === 'Owners'),
  );

  function change(name: string, value: string): void {
    edit((draft) => {
      const targets = isResourceProperty(name) ? draft.Resources : [draft];
      for (const target of targets) target.Properties[name] = value;
    });
  }

  function describeDefault({
    Default: value,
    DefaultNote: note,
    Unit: unit,
    Choices: choices,
  }: Field): string {
    const named = choices.find((choice) => String(choice.Value) === value)?.Name;
    const amount =
      unit === 'ms' && value
        ? `${fromMs(value, naturalUnit(value))} ${naturalUnit(value)}`
        : [value, unit].join(' ').trim();
    return [value == null ? null : (named ?? amount), note].filter(Boolean).join(', ');
  }
</script>

{#snippet input(name: string)}
  {const field = $derived(fieldOf(name))}
  {#if field !== undefined}<FieldInput
      {field}
      value={valueOf(name)}
      onchange={(value) => change(name, value)}
      onfocus={() => (focused = field)}
      describedBy={id}
      isInvalid={problemsOf([name]).length > 0}
      isInline
    />{/if}
{/snippet}

<section class="panel" data-testid="policy">
  <header>
    <h2>Owners and failover</h2>
    <span class="push-right"><AddNodeButton /></span>
  </header>
  <div class="part">
    <p class="prose">Priority: {@render input('Priority')} {priorityName}</p>
    <Problems problems={problemsOf(PRIORITY)} />
    <OwnerSentence
      {role}
      onplace={(node, choice, before) =>
        edit((draft) => placeOwner(draft, nodes, node, choice, before))}
    />
    <Problems
      problems={editor.problems.filter((problem) => problem.Part === 'Owners')}
      warnings={ownerWarnings}
    />
  </div>
  <div class="part">
    {#if role.Resources.length > 0 && resourceFields.length > 0}
      <p class="prose">
        Response to resource failure: {@render input('RestartAction')}
        {#if allowsRestart || problemsOf(RESTART_PROPERTIES).length > 0}
          <br />Maximum restarts in the specified period:
          {@render input('RestartThreshold')} in {@render input('RestartPeriod')}
          <br />Delay between restarts: {@render input('RestartDelay')}
        {/if}
      </p>
      <Problems problems={problemsOf(RESTART_PROPERTIES)} />
    {/if}
    <p class="prose">
      Maximum failures in the specified period:
      {@render input('FailoverThreshold')} in {@render input('FailoverPeriod')}
    </p>
    <Problems problems={problemsOf(FAILOVER)} />
    <p class="prose">
      Failback: {@render input('AutoFailbackType')}
      {#if allowsFailback || problemsOf(FAILBACK).length > 0}
        between {@render input('FailbackWindowStart')} and {@render input('FailbackWindowEnd')}
        in the owner node's time zone
      {/if}
    </p>
    <Problems problems={problemsOf(FAILBACK)} />
    <p class="hint" {id} data-testid="policy-hint">
      {#if focused === null}Grey values are defaults. Clear a field to restore its default.
      {:else}<code>{focused.Name}</code>: {focused.Help} Default: {describeDefault(focused)}.{/if}
    </p>
  </div>
  <div class="part form">
    <FieldList
      title="Other role properties"
      fields={groupFields.filter(
        (field) => ![...PRIORITY, ...FAILOVER, ...FAILBACK].includes(field.Name),
      )}
      values={role.Properties}
      onchange={change}
      problemsOf={(name) => editor.problemsAt(null, 'Properties', name)}
      shownAtFirst={0}
    />
    <Problems problems={editor.problemsAt(null, 'Properties')} />
  </div>
</section>

<style>
  .part {
    padding: 0.5rem 1rem;
  }
  .part + .part {
    border-top: 1px solid var(--line);
  }
  .hint {
    min-height: 2.125rem;
    font-size: 0.75rem;
    line-height: 1.35;
    color: var(--faint);
  }
</style>
