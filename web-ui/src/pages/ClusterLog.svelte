<!--
  The cluster log that each node writes to its disk: of one node, or of all merged by time. Newest
  first.
-->
<script lang="ts">
  import { untrack } from 'svelte';
  import { API, getText } from '../api/client';
  import { cluster } from '../stores/cluster.svelte';
  import { router } from '../stores/router.svelte';
  import { formatTime } from '../ui/format';
  import Icon from '../ui/Icon.svelte';
  import NodeName from '../ui/NodeName.svelte';
  import { parseLog, type LogLine } from './cluster-log';

  let { span }: { span: { from: number; to: number } | null } = $props();

  /** The total number of lines to fetch, divided among the chosen nodes. */
  const FETCHED_LINES = 10_000;
  const PAGE_SIZE = 200;

  /** Each node's lines, or the error message if its log could not be loaded. */
  let logs = $state.raw<Record<string, LogLine[] | string>>({});
  let limit = $state(PAGE_SIZE);

  const node = $derived(router.query.get('node') ?? '');
  const text = $derived(router.query.get('text') ?? '');
  /** Joined, so that a new snapshot with the same nodes fetches nothing. */
  const chosen = $derived(node || cluster.nodes.map(({ Name }) => Name).join('\n'));
  const names = $derived(chosen.split('\n').filter(Boolean));
  const tail = $derived(Math.ceil(FETCHED_LINES / names.length));

  const lines = $derived.by(() => {
    const words = text.toLowerCase().split(/\s+/);
    return names
      .flatMap((name) => (Array.isArray(logs[name]) ? logs[name] : []))
      .filter((line) => span === null || (line.at >= span.from && line.at <= span.to))
      .filter((line) =>
        words.every((word) => `${line.level} ${line.text}`.toLowerCase().includes(word)),
      )
      .sort((a, b) => a.at - b.at)
      .reverse();
  });

  const logPath = (name: string) => `/log?node=${encodeURIComponent(name)}`;

  function load(): void {
    for (const name of names)
      void getText(`${logPath(name)}&tail=${tail}`)
        .then(
          (log) => parseLog(name, log),
          (error: Error) => error.message,
        )
        .then((log) => (logs = { ...logs, [name]: log }));
  }

  $effect(() => {
    void names;
    untrack(load);
  });
</script>

<section class="panel" aria-label="Cluster log">
  <header>
    <select
      class="input"
      aria-label="Node"
      data-testid="log-node"
      value={node}
      onchange={(event) => router.setQuery({ node: event.currentTarget.value || null }, 'push')}
    >
      <option value="">All nodes</option>
      {#each cluster.nodes as { Name } (Name)}<option>{Name}</option>{/each}
    </select>
    <input
      class="input"
      type="search"
      aria-label="Search the log"
      placeholder="Search"
      value={text}
      oninput={(event) => router.setQuery({ text: event.currentTarget.value || null })}
    />
    <button type="button" class="btn push-right" onclick={load}>
      <Icon name="retry" size={12} />Refresh
    </button>
    {#if node !== ''}<a class="btn" href={API + logPath(node)} download="{node}_cluster.log">
        Save
      </a>{/if}
  </header>
  {#each names as name (name)}
    {#if typeof logs[name] === 'string'}<p class="error-text">
        Could not load the log from {name}: {logs[name]}
      </p>{/if}
  {/each}
  <ol data-testid="log-lines">
    {#each lines.slice(0, limit) as line, i (i)}
      <li class={{ 'error-text': line.level === 'ERR' }} data-node={line.node}>
        <time>{formatTime(line.at, 3)}</time><NodeName name={line.node} /><b>{line.level}</b><span>
          {line.text}
        </span>
      </li>
    {/each}
  </ol>
  {#if lines.length === 0}<p>
      {names.some((name) => logs[name] === undefined) ? 'Loading…' : 'No lines match the filter.'}
    </p>{/if}
  <p class="panel-note">
    {#if lines.length > limit}<button
        type="button"
        class="btn"
        onclick={() => (limit += PAGE_SIZE)}
      >
        Show older lines
      </button>{/if}
    The search covers the last {tail} lines from each node. Run <code>cluster log</code> for the full
    log.
  </p>
</section>

<style>
  ol {
    padding: 0.375rem 0;
    font: 0.75rem/1.5rem var(--mono);
  }
  li {
    display: flex;
    flex-wrap: wrap;
    align-items: baseline;
    gap: 0 0.75rem;
    padding: 0 1rem;
  }
  time {
    color: var(--faint);
  }
  b {
    width: 2rem;
  }
  span {
    flex: 1 1 18rem;
    min-width: 0;
    overflow-wrap: anywhere;
  }
</style>
