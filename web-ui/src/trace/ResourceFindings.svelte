<!-- The problems that the call guard, the verifier and the monitor found in a resource's code. -->
<script lang="ts">
  import type { Resource } from '../api/types';
  import { href, objectHref } from '../ui/routes';
  import { formatCount, formatTime } from '../ui/format';
  import Icon from '../ui/Icon.svelte';
  import type { FollowedTrace } from './followed-trace.svelte';
  import LibraryChecks from './LibraryChecks.svelte';
  import { isError, SOURCES } from './trace-model';

  let {
    resource,
    trace,
    hasLibrary,
  }: { resource: Resource; trace: FollowedTrace; hasLibrary: boolean } = $props();
</script>

<section class="panel">
  <header>
    <h2>Findings</h2>
    <span>From the retained trace records</span>
  </header>
  <ul class="findings" data-testid="trace-findings">
    {#each trace.findings as { record, count } (record.Id)}
      {const lastTime = $derived(formatTime(record.StartUs / 1000))}
      <li class={{ failed: isError(record) }} data-kind={record.Kind}>
        <Icon name="warning" />
        <div>
          <b>{SOURCES[record.Kind]?.name}:</b>
          {record.Detail}
          <p class="faint">
            {#if record.Location}<code>{record.Location}</code> ·{/if}
            {formatCount(count, 'time')}, most recently on {record.Node} at {lastTime} ·
            <a
              href={href(['resources', resource.Name, 'trace'], { range: 'all', call: record.Id })}
            >
              Show in the trace
            </a>
          </p>
        </div>
      </li>
    {/each}
  </ul>
  {#if trace.findings.length === 0}<p>
      {trace.problem ?? (trace.isLoaded ? 'No findings.' : 'Loading…')}
    </p>{/if}
  <p class="panel-note">
    The call guard reports calls that an entry point must not make. The verifier detects leaks and
    incorrect status reports. The Resource Monitor, which hosts the resource code, reports slow
    calls and crashes.
    {#if hasLibrary}
      <a href={objectHref('ResourceType', resource.ResourceType)}>Open the resource type</a> to test the
      library or see all findings since the nodes started.
    {/if}
  </p>
</section>
{#if hasLibrary}<LibraryChecks type={resource.ResourceType} />{/if}
