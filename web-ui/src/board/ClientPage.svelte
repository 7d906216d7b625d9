<!-- The demo's client: what it does, what it has counted, and each outage as it measured it. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { sim } from '../sim/sim.svelte';
  import { href } from '../ui/routes';
  import { formatCount, formatDuration, formatTime } from '../ui/format';
  import NameLink from '../ui/NameLink.svelte';
  import PageHeader from '../ui/PageHeader.svelte';
  import SubBar from '../ui/SubBar.svelte';
  import Board from './Board.svelte';
  import { describeDamage } from './client-results';
  import { labClient } from './lab-client.svelte';

  const client = $derived(sim.isActive ? null : labClient.results);
  // The board polls, but it is drawn only once there are results.
  const isAwaited = $derived(client === null && !sim.isActive);
  $effect(() => (isAwaited ? untrack(() => labClient.start()) : undefined));
</script>

<SubBar crumbs={[['Board', href([])], ['Client']]} />
{#if client === null}
  <PageHeader tone="unknown" title="There is no client here">
    {#if sim.isActive}A simulation has none. Go back to the live cluster.{:else}<code>cluster demo</code> starts a cluster
      with a ledger, and a client that writes to it all the time.{/if}
  </PageHeader>
{:else}
  {@const damage = describeDamage(client)}
  {@const isFailing = client.Outages.at(-1)?.To === null}
  <PageHeader
    tone={damage !== null || isFailing ? 'bad' : labClient.isStale ? 'unknown' : 'good'}
    title={damage ??
      (labClient.isStale
        ? 'The lab does not answer'
        : isFailing
          ? `${client.Group} does not answer its client`
          : 'No entry was found lost or twice')}
  >
    The client appends a numbered entry to <NameLink kind="Group" name={client.Group} /> at <code>{client.Url}</code>,
    repeats it until it is acknowledged, and reads the entries back. <b>Lost</b> means acknowledged and then missing;
    <b>twice</b> means stored more than once.
    {#if isFailing && client.Unverified > 0}{formatCount(client.Unverified, 'entry', 'entries')} could not be read back yet.{/if}
  </PageHeader>
  <Board onlyRole={client.Group} />
  <div class="columns" style:--split="minmax(0, 1fr)">
    <section class="panel" aria-labelledby="client-outages">
      <header>
        <h2 id="client-outages">Outages as the client saw them</h2>
        <span>from one acknowledgement to the next</span>
      </header>
      {#if client.Outages.length === 0}
        <p>None yet. Kill the node that runs {client.Group}, and watch.</p>
      {:else}
        <table class="table">
          <thead>
            <tr><th>Began</th><th>Lasted</th><th>Failed tries</th><th>Log</th></tr>
          </thead>
          <tbody>
            {#each client.Outages.toReversed() as outage (outage.From)}
              {@const from = Date.parse(outage.From)}
              <tr data-testid="client-outage">
                <td>{formatTime(from)}</td>
                <td class:error-text={outage.To === null}>
                  {formatDuration(outage.DurationMs)}{outage.To === null ? ' so far' : ''}
                </td>
                <td>{outage.Failed}</td>
                <td><a class="link" href={href(['log'], { from, to: from + outage.DurationMs })}>Its lines</a></td>
              </tr>
            {/each}
          </tbody>
        </table>
      {/if}
    </section>
  </div>
{/if}
