<!-- A scenario's run or a real cluster's logs, drawn as the dashboard draws a live cluster. -->
<script lang="ts">
  import { sceneOf } from '../stage/scene';
  import Stage from '../stage/Stage.svelte';
  import HeadlineText from '../timeline/HeadlineText.svelte';
  import HistoryBoard from '../timeline/HistoryBoard.svelte';
  import { HistoryView } from '../timeline/history-view.svelte';
  import IncidentList from '../timeline/IncidentList.svelte';
  import IncidentSteps from '../timeline/IncidentSteps.svelte';
  import NodeLaneRow from '../timeline/NodeLaneRow.svelte';
  import RoleLaneRow from '../timeline/RoleLaneRow.svelte';
  import { formatCount, formatDuration, formatUtc } from '../ui/format';
  import { ReportSource, type ReportData } from './report-source.svelte';

  let { data }: { data: ReportData } = $props();

  /** Lines this long before and after an incident are shown with it. */
  const CONTEXT_MS = 2000;
  const MAX_LINES = 500;

  const view = $derived(new HistoryView(new ReportSource(data)));
  const scene = $derived(sceneOf(view));
  const groups = $derived(
    data.History.Roles.filter((lane) => lane.Spans.some((span) => span.State !== 'Empty')),
  );
  const roles = $derived(groups.filter((lane) => !lane.IsSystem));
  const systemGroups = $derived(groups.filter((lane) => lane.IsSystem));

  const longest = $derived(
    roles
      .flatMap(({ Name, Outages }) =>
        Outages.map(({ From, To, IsExact }) => ({
          Name,
          IsExact,
          ms: (To ?? data.History.To) - From,
        })),
      )
      .sort((a, b) => b.ms - a.ms)[0],
  );
  const outageSummary = $derived.by(() => {
    if (longest === undefined) return 'No role has an outage in these logs.';
    const bound = longest.IsExact ? '' : 'at most ';
    return `${longest.Name} had the longest outage: ${bound}${formatDuration(longest.ms)}.`;
  });

  const lines = $derived.by(() => {
    if (view.incident === undefined) return [];
    const from = view.incident.From - CONTEXT_MS;
    const to = (view.incident.To ?? Infinity) + CONTEXT_MS;
    return (data.Lines ?? []).filter((line) => line.At >= from && line.At <= to);
  });
</script>

{#if data.Began === undefined}
  <p class="log-summary" data-testid="log-summary">
    {formatUtc(data.History.From)} to {formatUtc(data.History.To)}.
    <b>
      {outageSummary}
    </b>
    {data.LeftOut ? `${formatCount(data.LeftOut, 'older line')} omitted.` : ''}
  </p>
{/if}
<div class="report-headline"><HeadlineText {view} /></div>
<div class="report-stage"><Stage {scene} now={view.shownAt} /></div>
<HistoryBoard {view}>
  {#snippet nodeRows()}
    {#each data.History.Nodes as lane (lane.Name)}<NodeLaneRow {view} {lane} />{/each}
  {/snippet}
  {#snippet roleRows()}
    {#each [...roles, ...systemGroups] as lane, i (i)}<RoleLaneRow {view} {lane} />{/each}
  {/snippet}
</HistoryBoard>
<div class="below-board">
  <IncidentSteps {view} />
  {#if lines.length > 0}
    <details class="panel">
      <summary>{formatCount(lines.length, 'log line')} for this incident</summary>
      <ol data-testid="log-lines">
        {#each lines.slice(0, MAX_LINES) as line, i (i)}
          <li>
            {formatUtc(line.At).slice(11, 21)}
            {line.Node ?? ''} [{line.Component}] {line.Text}
          </li>
        {/each}
        {#if lines.length > MAX_LINES}<li>and {lines.length - MAX_LINES} more</li>{/if}
      </ol>
    </details>
  {/if}
  <IncidentList {view} />
</div>

<style>
  .log-summary,
  .report-headline,
  .report-stage {
    margin: 0 var(--gutter) 1rem;
  }
  .log-summary {
    color: var(--soft);
  }
  details {
    padding: 0.5rem 1rem;
  }
  summary {
    cursor: pointer;
  }
  ol {
    margin-top: 0.5rem;
    font: 0.75rem/1.6 var(--mono);
    overflow-wrap: anywhere;
  }
</style>
