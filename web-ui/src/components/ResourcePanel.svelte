<!-- All about one resource: why it waits, what policy counts, its common and private properties. -->
<script lang="ts">
  import {
    failResource,
    offlineResource,
    onlineResource,
    restartResource,
    setResourceParameter,
    setResourceProperty,
  } from '../lib/actions';
  import { part } from '../lib/api/client';
  import type { Properties, Resource } from '../lib/api/types';
  import { den } from '../lib/den.svelte';
  import { desk } from '../lib/desk.svelte';
  import { Fetched } from '../lib/fetched.svelte';
  import { span } from '../lib/words';
  import CommandList from './CommandList.svelte';
  import Countdown from './Countdown.svelte';
  import Facts from './Facts.svelte';
  import ObjectEvents from './ObjectEvents.svelte';
  import ObjectProperties from './ObjectProperties.svelte';
  import PropertyTable from './PropertyTable.svelte';
  import Waiting from './Waiting.svelte';

  let { resource }: { resource: Resource } = $props();
  let isWhole = $state(false);
  const name = $derived(resource.Name);
  const parameters = new Fetched<Record<string, unknown>>();
  const rows = $derived(
    Object.fromEntries(
      Object.entries(parameters.value ?? {}).map(([key, value]) => [key, { Value: value }]),
    ) as Properties,
  );
  const restartAt = $derived(den.dueAt(resource.RestartAt));
  const retryAt = $derived(den.dueAt(resource.RetryAt));
  const since = $derived(den.sinceAt(resource.SinceMs));
  const ACTIONS = ['do not restart', 'restart, never fail over', 'restart, then fail over'];

  function load(): void {
    void parameters.load(`/resources/${part(name)}/parameters`);
  }
  $effect(load);
</script>

<div>
  <h3>
    {resource.Name},
    <button type="button" class="link" onclick={() => desk.select({ Kind: 'Group', Name: resource.OwnerGroup })}>
      in {resource.OwnerGroup}
    </button>
  </h3>
  <Waiting sentences={resource.Waiting} error={resource.LastError} />
  {#if restartAt !== null}<Countdown at={restartAt} text="Restart" />{/if}
  {#if retryAt !== null}<Countdown at={retryAt} text="Tried once more" />{/if}
  <Facts
    facts={[
      ['Type', resource.ResourceType],
      ['Internal state', resource.InternalState],
      ['In this state for', since === null ? undefined : span(Math.max(0, den.now - since))],
      ['Owner', resource.OwnerNode],
      [
        'Depends on',
        resource.DependencyExpression || (resource.DependsOn.length === 0 ? 'nothing' : resource.DependsOn),
      ],
      ['Possible owners', resource.PossibleOwners],
      [
        'Failures',
        resource.Failures === undefined
          ? undefined
          : `${resource.Failures} counted, threshold ${resource.RestartThreshold ?? '?'}`,
      ],
      [
        'On failure',
        resource.RestartAction === undefined ? undefined : (ACTIONS[resource.RestartAction] ?? resource.RestartAction),
      ],
      ['Monitor process', resource.MonitorProcessId],
      ['Core resource', resource.Core ? 'yes' : undefined],
      ['Id', resource.Id],
    ]}
  />
</div>
<div>
  <PropertyTable
    title="Parameters"
    properties={parameters.value === null ? null : rows}
    problem={parameters.problem}
    set={(property, value) => setResourceParameter(name, property, value)}
    changed={load}
  />
  <ObjectEvents kind="Resource" {name} />
</div>
<div>
  <h3>Each button is a command</h3>
  <CommandList
    actions={[
      { action: onlineResource(name), icon: 'play' },
      { action: offlineResource(name), icon: 'minus' },
      { action: restartResource(name), icon: 'retry' },
      { action: failResource(name), icon: 'bolt', danger: true },
    ]}
  />
  <button type="button" class="link" aria-expanded={isWhole} onclick={() => (isWhole = !isWhole)}>
    {isWhole ? 'Hide the properties' : 'All properties'}
  </button>
  {#if isWhole}<ObjectProperties
      path="/resources/{part(name)}"
      set={(property, value) => setResourceProperty(name, property, value)}
    />{/if}
</div>
