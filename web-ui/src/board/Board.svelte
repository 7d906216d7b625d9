<!-- The lanes of the live or simulated cluster. Many roles are summarized. -->
<script lang="ts">
  import { cluster } from '../stores/cluster.svelte';
  import { timeline } from '../stores/timeline.svelte';
  import { ui } from '../stores/ui.svelte';
  import { spanAt, type RoleLane } from '../timeline/history';
  import HistoryBoard from '../timeline/HistoryBoard.svelte';
  import NodeLaneRow from '../timeline/NodeLaneRow.svelte';
  import RoleLaneRow from '../timeline/RoleLaneRow.svelte';
  import { href } from '../ui/routes';
  import { compareNames } from '../ui/format';
  import Icon from '../ui/Icon.svelte';
  import type { LabClient } from './client-results';
  import ClientTrack from './ClientTrack.svelte';
  import { classifyRole, summarizeGroups, type RoleKind } from './group-summaries';
  import GroupRow from './GroupRow.svelte';
  import GroupSummaryRow from './GroupSummaryRow.svelte';
  import NodeRow from './NodeRow.svelte';
  import RoleFilters from './RoleFilters.svelte';

  interface Props {
    /** Only names and lanes, and no system groups. */
    compact?: boolean;
    onlyRole?: string;
    client?: LabClient | null;
  }
  let { compact = false, onlyRole, client = null }: Props = $props();

  /** Above this, roles are summarized by outcome. */
  const MAX_ROLE_ROWS = 40;

  let showEmpty = $state(false);
  let limit = $state(50);
  let filter = $state<RoleKind | 'all'>('all');

  const isEmpty = (lane: RoleLane) => spanAt(lane.Spans, timeline.at)?.State === 'Empty';
  const isSelected = (lane: RoleLane) => ui.isSelected('Group', lane.Name);
  const hasManyRoles = $derived(onlyRole === undefined && timeline.roles.length > MAX_ROLE_ROWS);
  const hasFilters = $derived(hasManyRoles || (onlyRole === undefined && timeline.hasManyNodes));
  const roles = $derived(
    timeline.roles.filter((lane) => {
      if (onlyRole !== undefined && lane.Name !== onlyRole) return false;
      if (!hasFilters || filter === 'all') return true;
      return classifyRole(lane, timeline.incident, timeline.at) === filter;
    }),
  );
  const nodes = $derived(
    timeline.nodes.filter((lane) => !timeline.hasManyNodes || ui.isSelected('Node', lane.Name)),
  );

  const empty = $derived(roles.filter(isEmpty));
  const nonEmpty = $derived(roles.filter((lane) => !isEmpty(lane)));
  const summaries = $derived(
    hasManyRoles && filter === 'all'
      ? summarizeGroups(nonEmpty, timeline.incident, timeline.at)
      : null,
  );

  const listed = $derived.by(() => {
    if (summaries !== null) return [];

    return [...nonEmpty, ...(showEmpty ? empty : [])].sort((a, b) => compareNames(a.Name, b.Name));
  });

  /** The selected role is always shown; at the top if it is not in the list. */
  const rows = $derived.by(() => {
    const selected = timeline.roles.find(isSelected);
    const list = listed.slice(0, limit);
    return selected === undefined || list.includes(selected) ? list : [selected, ...list];
  });

  const systemGroups = $derived(
    compact || onlyRole !== undefined
      ? []
      : timeline.systemGroups.filter((lane) => !isEmpty(lane) || isSelected(lane)),
  );
</script>

{#if cluster.history === null}
  <p class="waiting"><Icon name="dots" /> Waiting for the cluster to respond.</p>
{:else}
  {#if hasFilters}<RoleFilters {filter} onFilter={(next) => (filter = next)} />{/if}
  <HistoryBoard view={timeline} {compact}>
    {#snippet nodeRows()}
      {#each nodes as lane (lane.Name)}
        {#if compact}<NodeLaneRow view={timeline} {lane} />{:else}<NodeRow {lane} />{/if}
      {/each}
    {/snippet}
    {#snippet afterRolesTitle()}
      {#if !compact}<a
          class="btn compact"
          href={href(['new', 'role'])}
          title="Configure Role"
          aria-label="Configure Role"
        >
          <Icon name="plus" size={12} />
        </a>{/if}
    {/snippet}
    {#snippet roleRows()}
      {#if client !== null}
        <div class="board-row" data-testid="client-row">
          <div class="name">
            <a
              class="name-link"
              href={href(['client'])}
              title="Writes to {client.Group} {Math.round(1000 / client.IntervalMs)} times a second"
            >
              {client.Group} client
            </a>
          </div>
          <ClientTrack {client} />
        </div>
      {/if}
      {#each rows as lane (lane.Id)}
        {#if compact}<RoleLaneRow view={timeline} {lane} />{:else}<GroupRow {lane} />{/if}
      {/each}
      {#each summaries ?? [] as summary (summary.key)}<GroupSummaryRow {summary} />{/each}
      {#if roles.length === 0}<p class="note">No roles.</p>{/if}
      {#if listed.length > limit}
        <p class="note">
          <button type="button" class="link" onclick={() => (limit += 200)}>
            {listed.length - limit} more
          </button>
        </p>
      {/if}
      {#each systemGroups as lane (lane.Id)}<GroupRow {lane} />{/each}
      {#if !compact && summaries === null && empty.length > 0}
        <p class="note">
          <button
            type="button"
            class="link"
            data-testid="show-empty"
            onclick={() => (showEmpty = !showEmpty)}
          >
            {showEmpty ? 'Hide' : 'Show'}
            {empty.length === 1 ? empty[0]?.Name : `${empty.length} roles`} (no resources)
          </button>
        </p>
      {/if}
    {/snippet}
  </HistoryBoard>
{/if}

<style>
  .note {
    position: relative;
    z-index: 8;
    padding: 0.25rem 1rem;
    border-top: 1px solid var(--line);
    border-radius: 0 0 0.625rem 0.625rem;
    background: var(--surface);
    color: var(--soft);
    font-size: 0.8125rem;
  }
  .waiting {
    margin: 0 var(--gutter);
    color: var(--soft);
  }
</style>
