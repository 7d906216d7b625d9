<!--
  The events, or the nodes' cluster logs. `?incident=N` or `?from=MS&to=MS` limits both to a time.
-->
<script lang="ts">
  import { sim } from '../sim/sim.svelte';
  import { cluster } from '../stores/cluster.svelte';
  import { router } from '../stores/router.svelte';
  import EventLog from '../timeline/events/EventLog.svelte';
  import { incidentSpan } from '../timeline/incident-report';
  import { href } from '../ui/routes';
  import { formatTime } from '../ui/format';
  import PageHeader from '../ui/PageHeader.svelte';
  import SubBar from '../ui/SubBar.svelte';
  import ClusterLog from './ClusterLog.svelte';

  const isClusterLog = $derived(router.path[1] === 'cluster');
  const range = $derived({
    incident: router.query.get('incident'),
    from: router.query.get('from'),
    to: router.query.get('to'),
  });

  const incident = $derived(
    cluster.history?.Incidents.find(({ Number }) => String(Number) === range.incident),
  );
  const span = $derived.by(() => {
    if (incident !== undefined) return incidentSpan(incident);

    const from = Number(range.from) || 0;
    const to = Number(range.to) || Infinity;
    return from === 0 && to === Infinity ? null : { from, to };
  });

  const title = $derived.by(() => {
    if (incident !== undefined) return `Incident ${incident.Number}: ${incident.Title}`;
    return isClusterLog ? 'Cluster log' : 'Events';
  });
  const tabs = $derived([
    { label: 'Events', href: href(['log'], range) },
    { label: 'Cluster log', href: href(['log', 'cluster'], range) },
  ]);
</script>

<SubBar crumbs={[['Log']]} {tabs} />
<PageHeader icon="lines" {title}>
  {isClusterLog
    ? 'This page shows the cluster.log entries written by the nodes and their resources.'
    : 'This page lists cluster events and explains the decisions that the cluster made.'}
  {#if span !== null}
    {const start = $derived(span.from === 0 ? 'the beginning' : formatTime(span.from))}
    {const end = $derived(span.to === Infinity ? 'now' : formatTime(span.to))}
    Time range: {start} to {end}.
  {:else if range.incident !== null && cluster.history !== null}
    <b>Incident {range.incident} does not exist or has expired, so the whole log is shown.</b>
  {/if}
  {#snippet actions()}
    {#if incident}<a class="btn large" href={href(['incidents', incident.Number])}>
        Show on the board
      </a>{/if}
    {#if span !== null}
      <button
        type="button"
        class="btn large"
        onclick={() => router.setQuery({ incident: null, from: null, to: null }, 'push')}
      >
        Clear time range
      </button>
    {/if}
  {/snippet}
</PageHeader>
<div class="page-body">
  {#if !isClusterLog}
    <EventLog {span} />
    <p class="faint">
      A role is also called a <b>group</b>. A node is considered <b>fenced</b> when the cluster can
      be sure that the node's resources have stopped. The <b>leader</b> is the node that decides the
      order of all changes. Each leader election begins a new
      <b>term</b>. <a href="#/help">More definitions</a>
    </p>
  {:else if sim.isActive}
    <p class="soft">
      Simulated nodes do not write log files. See <a href={tabs[0]?.href}>Events</a> for the same information.
    </p>
  {:else}
    <ClusterLog {span} />
  {/if}
</div>
