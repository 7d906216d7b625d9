<!-- A resource's trace: the threads of each node above, the calls below, on one time axis. -->
<script lang="ts">
  import { API, encodeSegment } from '../api/client';
  import type { TraceRecord } from '../api/types';
  import { cluster } from '../stores/cluster.svelte';
  import { router } from '../stores/router.svelte';
  import { buildAxis } from '../timeline/time-axis';
  import { href } from '../ui/routes';
  import { compareNames, formatDuration, formatList, formatTime } from '../ui/format';
  import Icon from '../ui/Icon.svelte';
  import NodeName from '../ui/NodeName.svelte';
  import type { FollowedTrace } from './followed-trace.svelte';
  import {
    activePeriods,
    descendants,
    endOf,
    formatMicroseconds,
    groupRepeats,
    isCall,
    isError,
    isFinding,
    isInProgress,
    SOURCES,
    type TraceNode,
    type TraceRow,
  } from './trace-model';
  import SourceListing from './SourceListing.svelte';
  import TraceLane from './TraceLane.svelte';

  let { trace, name }: { trace: FollowedTrace; name: string } = $props();

  const RANGES = { failure: 'Latest failure', '5min': '5 min', all: 'All' };
  const FILTERS = { all: 'Everything', log: 'Log lines', findings: 'Findings' };
  const FIVE_MINUTES_US = 300_000_000;
  /** A location with debug information: an absolute path and a line. */
  const SOURCE_LINE = /^\/[^:]+:\d+/;
  const PAGE_SIZE = 150;
  /** The fraction of the axis that a label needs. */
  const MIN_LABELLED = 0.07;

  const failure = $derived(trace.failure);
  const selected = $derived(router.query.get('call'));
  const filter = $derived(router.query.get('show') ?? 'all');
  const range = $derived(router.query.get('range') ?? (failure === null ? 'all' : 'failure'));

  let limit = $state(PAGE_SIZE);
  /** Whether the user has expanded or collapsed a row, by the row's key. */
  let expanded = $state<Record<string, boolean>>({});

  /** In whole seconds, so that the drawing changes once a second at most. */
  const now = $derived(Math.ceil(cluster.now / 1000) * 1_000_000);
  const from = $derived.by(() => {
    if (range === '5min') return now - FIVE_MINUTES_US;
    if (range !== 'failure' || failure === null) return 0;

    // Begin at the last Online call before the failure.
    const start = trace.records.findLast(
      ({ Kind, Name, StartUs }) =>
        Kind === 'EntryPoint' && Name === 'Online' && StartUs <= failure.at,
    );
    return start?.StartUs ?? 0;
  });

  const roots = $derived(
    trace.roots.filter(
      (root) =>
        root.record.StartUs >= from || descendants(root).some(({ StartUs }) => StartUs >= from),
    ),
  );
  const records = $derived(roots.flatMap((root) => [root.record, ...descendants(root)]));
  const axis = $derived(
    buildAxis({ from: roots[0]?.record.StartUs ?? now, to: now }, activePeriods(roots, now)),
  );
  /** A fold is labelled with its duration. Other segments show a time, which needs more room. */
  const labelledSegments = $derived(
    axis.segments.filter(
      ({ left, right, isFold }) => right - left >= MIN_LABELLED * (isFold ? 1 : 2),
    ),
  );

  const threads = $derived(
    [...new Set(records.flatMap(({ Node }) => Node ?? []))].sort(compareNames).flatMap((node) => {
      const ofKind = (...kinds: string[]) =>
        records.filter(({ Node, Kind }) => Node === node && kinds.includes(Kind));
      const entryPoints = ofKind('EntryPoint');
      const workers = ofKind('Worker');

      return [
        {
          node,
          label: 'Entry points',
          note: `monitor ${entryPoints.at(-1)?.ProcessId}`,
          records: entryPoints,
        },
        {
          node,
          label: 'Workers',
          note: `thread ${workers.at(-1)?.ThreadId}`,
          records: workers.length === 0 ? [] : ofKind('Worker', 'Status'),
        },
      ].filter((thread) => thread.records.length > 0);
    }),
  );

  /**
   * The nodes that were down during the time range and whose earlier calls are missing. A node
   * keeps its trace only in memory.
   */
  const restarted = $derived(
    (cluster.history?.Nodes ?? []).flatMap(({ Name, Spans }) => {
      const downAt =
        1000 * (Spans.slice(0, -1).findLast(({ State }) => State === 'Down')?.From ?? 0);
      const hasLostCalls =
        downAt > from &&
        !trace.records.some(({ Node, StartUs }) => Node === Name && StartUs < downAt);
      return hasLostCalls ? Name : [];
    }),
  );

  const toRow = (node: TraceNode): TraceRow => ({
    ...node,
    key: node.record.Id,
    calls: [node.record],
  });
  const rows = $derived.by(() => {
    if (filter !== 'log' && filter !== 'findings') return groupRepeats(roots);
    const matching = records.filter((record) =>
      filter === 'log' ? record.Kind === 'Log' : isFinding(record),
    );
    return matching
      .sort((a, b) => a.StartUs - b.StartUs)
      .map((record) => toRow({ record, children: [] }));
  });

  const isNotable = (record: TraceRecord) =>
    record.Id === selected ||
    isFinding(record) ||
    record.Kind === 'Fault' ||
    (!isCall(record) && isError(record));

  /** A call starts out expanded if it failed or contains a notable record. */
  const isOpen = (row: TraceRow) =>
    expanded[row.key] ?? (isError(row.record) || descendants(row).some(isNotable));

  function callDetail({ record, calls }: TraceRow): string {
    if (calls.length <= 1) return record.Detail;
    return [record.Detail, `${calls.length} times`].filter(Boolean).join(', ');
  }

  const reportedState = ({ Name, Checkpoint, IsPending }: TraceRecord) =>
    IsPending ? `${Name}, checkpoint ${Checkpoint}` : Name;

  function timeAndPlace(record: TraceRecord): string {
    const { StartUs, DurationUs, Node, ProcessId, ThreadId } = record;
    let text = formatTime(StartUs / 1000, 3);
    if (DurationUs != null) text += `, until ${formatTime(endOf(record) / 1000, 3)}`;
    if (Node) text += `, on ${Node}, in process ${ProcessId ?? ''}, thread ${ThreadId ?? ''}`;
    return text;
  }

  const availableChoices = (options: Record<string, string>) =>
    Object.entries(options).filter(([value]) => value !== 'failure' || failure !== null);

  const scrollIntoView = (element: HTMLElement) => element.scrollIntoView({ block: 'nearest' });
</script>

{#snippet choices(
  label: string,
  parameter: string,
  options: Record<string, string>,
  current: string,
)}
  <span class="segmented" role="group" aria-label={label}>
    {#each availableChoices(options) as [value, text] (value)}
      <button
        type="button"
        aria-pressed={value === current}
        data-testid="trace-{parameter}-{value}"
        onclick={() => router.setQuery({ [parameter]: value })}
      >
        {text}
      </button>
    {/each}
  </span>
{/snippet}

{#snippet lane(shown: readonly TraceRecord[], hasNames = false)}
  <td class="drawing"><TraceLane records={shown} {axis} {hasNames} failedAt={failure?.at} /></td>
{/snippet}

{#snippet line(row: TraceRow, depth: number)}
  {const { record, children, calls, key } = $derived(row)}
  {const source = $derived(SOURCES[record.Kind])}
  {const hasChildren = $derived(children.length > 0)}
  {const isExpanded = $derived(hasChildren && isOpen(row))}
  {const isSelected = $derived(selected === key)}
  <tr
    class={{ child: depth > 0, selected: isSelected }}
    data-testid="trace-row"
    data-kind={record.Kind}
    data-name={record.Name}
    data-node={record.Node}
  >
    <td>
      {#if depth === 0 && record.Node}<NodeName name={record.Node} />{/if}
    </td>
    <td class="text" colspan={isCall(record) ? 1 : 3}>
      <div style:padding-left="{depth}rem">
        {#if hasChildren}
          <button
            type="button"
            class="disclosure"
            aria-expanded={isExpanded}
            aria-label="Records within {record.Name}"
            onclick={() => (expanded[key] = !isExpanded)}
          >
            <Icon name={isExpanded ? 'down' : 'right'} size={12} />
          </button>
        {:else}
          <span class="disclosure">
            {#if source}<Icon name={source.icon} size={12} />{/if}
          </span>
        {/if}
        <button
          type="button"
          class="plain"
          aria-expanded={isSelected}
          onclick={() => router.setQuery({ call: isSelected ? null : key })}
        >
          {#if isCall(record)}
            <span class={{ 'entry-point': record.Kind === 'EntryPoint' }}>{record.Name}</span>
            <small>
              {callDetail(row)}
            </small>
          {:else if record.Kind === 'Status'}
            SetResourceStatus <small class={{ 'error-text': record.Name === 'Failed' }}>
              {reportedState(record)}
              {record.Detail}
            </small>
          {:else if record.Kind === 'Log'}
            <code>
              <b class={{ 'error-text': isError(record) }}>{record.Level}</b>
              {record.Detail}
            </code>
          {:else}
            <span class={['message', { whole: isSelected }]}>
              <b class={{ 'error-text': isError(record) }}>{source?.name}:</b>
              {record.Detail}
            </span>
            {#if record.Location}<code>{record.Location.split(/[\\/]/).at(-1)}</code>{/if}
          {/if}
        </button>
      </div>
    </td>
    {#if isCall(record)}
      <td class={['result', { 'error-text': isError(record) }]} title={record.Result}>
        {isInProgress(record) ? 'in progress' : record.Result}
      </td>
      <td class="right soft optional">
        {record.DurationUs == null ? '' : formatMicroseconds(record.DurationUs)}
      </td>
    {/if}
    {@render lane(calls)}
  </tr>
  {#if isSelected}
    <tr class="child selected" data-testid="trace-detail" {@attach scrollIntoView}>
      <td></td>
      <td class="wrap soft" colspan="4">
        {calls.length > 1 ? `The last of ${calls.length} calls was at` : 'Recorded at'}
        {timeAndPlace(record)}.
        {#if record.Kind === 'Event' && record.Name}
          Event {record.Name}.
        {:else if isFinding(record) && record.Name}
          Rule: <b>{record.Name}</b>.
        {/if}
        {#if record.Result}Result: <b>{record.Result}</b>.{/if}
        {#if record.Location}Location: <code>{record.Location}</code>.{/if}
        {#if SOURCE_LINE.test(record.Location ?? '')}
          <a href="vscode://file{encodeURI(record.Location?.match(SOURCE_LINE)?.[0] ?? '')}">
            Open in VS Code
          </a>.
        {/if}
        {#if record.Kind === 'Guard'}
          The call guard detects calls that an entry point must not make.
          <a href={href(['resources', name, 'findings'])}>
            You can configure it to fail these calls
          </a>.
        {/if}
        {#if record.Node && record.Location && /:\d+$/.test(record.Location)}
          <SourceListing resource={name} node={record.Node} location={record.Location} />
        {/if}
      </td>
    </tr>
  {/if}
  {#each isExpanded ? children : [] as child (child.record.Id)}
    {@render line(toRow(child), depth + 1)}
  {/each}
{/snippet}

{#if trace.problem !== null}<p class="error-text" role="status">
    The trace is not updating: {trace.problem}
  </p>{/if}
<section class="panel">
  <table class="table" aria-label="Trace of {name}" data-testid="trace">
    <colgroup>
      <col class="node" /><col class="call" /><col class="outcome" /><col class="took" /><col
        class="drawing"
      />
    </colgroup>
    <tbody>
      <tr class="heading">
        <td colspan="4">
          <div>
            <h2>Threads</h2>
            {@render choices('Time range', 'range', RANGES, range)}
          </div>
        </td>
        <td class="drawing">
          <div class="labels">
            {#each labelledSegments as segment, i (i)}
              <span
                style:left="{100 * segment.left}%"
                style:width="{100 * (segment.right - segment.left)}%"
                class={{ folded: segment.isFold }}
              >
                {segment.isFold
                  ? formatDuration((segment.to - segment.from) / 1000)
                  : formatTime(segment.from / 1000, 3)}
              </span>
            {/each}
          </div>
        </td>
      </tr>
      {#each threads as thread, i (thread.node + thread.label)}
        {const isFirst = $derived(threads[i - 1]?.node !== thread.node)}
        <tr class={{ child: !isFirst }} data-testid="trace-thread">
          <td>
            {#if isFirst}<NodeName name={thread.node} />{/if}
          </td>
          <td>{thread.label}</td>
          <td class="soft" colspan="2">{thread.note}</td>
          {@render lane(thread.records, true)}
        </tr>
      {/each}
    </tbody>
    <tbody>
      <tr class="heading shaded">
        <td colspan="4">
          <div>
            <h2>Calls</h2>
            {@render choices('Show', 'show', FILTERS, filter)}
          </div>
        </td>
        <td class="drawing"></td>
      </tr>
      {#if rows.length > limit}
        <tr>
          <td colspan="5">
            <button type="button" class="link" onclick={() => (limit += PAGE_SIZE)}>
              Show earlier records ({rows.length - limit})
            </button>
          </td>
        </tr>
      {/if}
      {#each rows.slice(-limit) as row (row.key)}
        {@render line(row, 0)}
      {:else}
        <tr>
          <td colspan="5" class="faint">
            {trace.isLoaded ? 'No matching records in this time range.' : 'Loading…'}
          </td>
        </tr>
      {/each}
    </tbody>
  </table>
  <p class="panel-note">
    {#if trace.silent.length > 0}<b>
        Some calls may be missing because {formatList(trace.silent, 'nodes')} did not respond.
      </b>{/if}
    {#if restarted.length > 0}<b data-testid="trace-gaps">
        Calls from before the last restart of {formatList(restarted, 'nodes')} are lost.
      </b>{/if}
    The monitor is the process that calls the resource's code. Shaded periods contain only routine polling
    and are not drawn to scale. Repeated successful calls are grouped in one row.
    <a
      href="{API}/resources/{encodeSegment(name)}/trace?format=perfetto"
      download="{name}-trace.json"
    >
      Save for Perfetto
    </a>
  </p>
</section>

<style>
  .table {
    --table-row: 1.5625rem;
    table-layout: fixed;
  }
  .table tbody tr.child {
    --table-row: 1.5rem;
  }
  .table td {
    overflow: hidden;
    padding: 0 0.375rem;
    text-overflow: ellipsis;
    vertical-align: top;
    line-height: 1.5rem;
  }
  .table tr > td:first-child {
    padding-left: 1rem;
  }
  col.node {
    width: 4.25rem;
  }
  col.call {
    width: 22rem;
  }
  col.outcome {
    width: 12rem;
  }
  col.took {
    width: 5rem;
  }
  .table td.drawing {
    position: relative;
    overflow: visible;
  }
  .table tbody:first-of-type tr.heading {
    border-top: 0;
  }
  .heading td:first-child div {
    display: flex;
    align-items: center;
    justify-content: space-between;
    min-height: 2.25rem;
  }
  .segmented button {
    line-height: 1;
  }
  .shaded {
    background: var(--sunken);
  }
  .labels {
    position: absolute;
    inset: 0 1rem 0 0;
  }
  .labels span {
    position: absolute;
    overflow: hidden;
    padding-left: 0.25rem;
    border-left: 1px solid var(--line-strong);
    font-size: 0.75rem;
    line-height: 2.25rem;
  }
  .labels .folded {
    padding: 0;
    border-color: var(--line);
    color: var(--faint);
    text-align: center;
  }
  .table td:is(.text, .result.error-text) {
    white-space: normal;
    overflow-wrap: anywhere;
  }
  .text div {
    display: flex;
    align-items: start;
  }
  .text .plain {
    min-width: 0;
    outline-offset: -2px;
  }
  .entry-point {
    font-weight: 600;
  }
  .message:not(.whole) {
    display: -webkit-box;
    overflow: hidden;
    -webkit-box-orient: vertical;
    -webkit-line-clamp: 2;
    line-clamp: 2;
  }
  .result:not(.error-text) {
    color: var(--soft);
  }
  @media (max-width: 1000px) {
    td.drawing > :global(*) {
      display: none;
    }
    .table td.drawing {
      padding: 0;
    }
    col.drawing {
      width: 0;
    }
    col.call {
      width: auto;
    }
  }
  @media (max-width: 700px) {
    .table td.optional {
      display: table-cell;
      visibility: hidden;
      padding: 0;
    }
    col.outcome {
      width: 6rem;
    }
    col.took {
      width: 0;
    }
  }
</style>
