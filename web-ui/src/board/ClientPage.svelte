<!-- The page of the lab's client: a description, its counts and the outages that it measured. -->
<script lang="ts">
  import { sim } from '../sim/sim.svelte';
  import BoardStage from '../stage/BoardStage.svelte';
  import { href } from '../ui/routes';
  import { formatCount, formatDuration, formatTime } from '../ui/format';
  import NameLink from '../ui/NameLink.svelte';
  import PageHeader from '../ui/PageHeader.svelte';
  import SubBar from '../ui/SubBar.svelte';
  import Board from './Board.svelte';
  import { describeDamage, type LabClient } from './client-results';
  import { labClient } from './lab-client.svelte';

  const GOOD_NEWS = {
    Ledger: 'No lost or duplicated entries found',
    Command: 'No lost writes found',
    Probe: 'The service is responding',
  };

  const client = $derived(sim.isActive ? null : labClient.results);

  function headline(results: LabClient, isFailing: boolean) {
    const damage = describeDamage(results);
    if (damage !== null) return { tone: 'bad', title: damage } as const;
    if (labClient.isStale)
      return { tone: isFailing ? 'bad' : 'unknown', title: 'The lab is not responding' } as const;
    if (isFailing || results.Error !== null)
      return { tone: 'bad', title: `${results.Group} is not responding to the client` } as const;
    if (results.Acknowledged === 0)
      return { tone: 'unknown', title: `Waiting for ${results.Group} to respond` } as const;
    return { tone: 'good', title: GOOD_NEWS[results.Kind] } as const;
  }
</script>

<SubBar crumbs={[['Board', href([])], ['Client']]} />
{#if client === null}
  <PageHeader tone="unknown" title="No client is running">
    {#if sim.isActive}Simulations do not include a client. Return to the live cluster.{:else}<code>
        cluster demo
      </code>
      starts a cluster with a small database and a client that writes to it continuously. For your own
      role, add a <code>[client]</code> table to the cluster file.{/if}
  </PageHeader>
{:else}
  {const isFailing = $derived(client.Outages.at(-1)?.To === null)}
  <PageHeader {...headline(client, isFailing)}>
    {#if client.Kind === 'Ledger'}
      The client appends numbered entries to <NameLink kind="Group" name={client.Group} /> at
      <code>{client.Target}</code>. It retries each write until it is acknowledged, then reads the
      entries back. An entry is <b>lost</b> if it was acknowledged but is now missing, and
      <b>duplicated</b>
      if it was stored more than once.
    {:else if client.Kind === 'Command'}
      The lab runs <code>{client.Target}</code> to write numbers to
      <NameLink kind="Group" name={client.Group} /> and to read them back. A write is <b>lost</b> if it
      was acknowledged but is now missing.
    {:else}
      The lab runs <code>{client.Target}</code> to check that
      <NameLink kind="Group" name={client.Group} /> responds. The client is a probe, so lost writes are
      not checked.
    {/if}
    {#if client.Error !== null}The latest request failed: {client.Error}.{/if}
    {#if isFailing && client.Unverified > 0}{formatCount(client.Unverified, 'entry', 'entries')} could
      not be read back yet.{/if}
  </PageHeader>
  <div class="page-body"><BoardStage /></div>
  <Board onlyRole={client.Group} {client} />
  <div class="columns" style:--split="minmax(0, 1fr)">
    <section class="panel" aria-labelledby="client-outages">
      <header>
        <h2 id="client-outages">Outages seen by the client</h2>
        <span>measured between acknowledged writes</span>
      </header>
      {#if client.Outages.length === 0}
        <p>No outages yet. To cause an outage, kill the node that owns {client.Group}.</p>
      {:else}
        <table class="table">
          <thead>
            <tr><th>Start</th><th>Duration</th><th>Failed attempts</th><th>Log</th></tr>
          </thead>
          <tbody>
            {#each client.Outages.toReversed() as outage (outage.From)}
              {const from = $derived(Date.parse(outage.From))}
              <tr data-testid="client-outage">
                <td>{formatTime(from)}</td>
                <td class={{ 'error-text': outage.To === null }}>
                  {formatDuration(outage.DurationMs)}{outage.To === null ? ' so far' : ''}
                </td>
                <td>{outage.Failed}</td>
                <td>
                  <a class="link" href={href(['log'], { from, to: from + outage.DurationMs })}>
                    View events
                  </a>
                </td>
              </tr>
            {/each}
          </tbody>
        </table>
      {/if}
    </section>
  </div>
{/if}
