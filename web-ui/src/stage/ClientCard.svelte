<!-- The lab's client and its counts. -->
<script lang="ts" module>
  export interface StageClient {
    role: string;
    /** Its address or its command. */
    target: string;
    href: string;
    /** The node that has acknowledged its latest successful request. */
    node: string | undefined;
    isFailing: boolean;
    /** The acknowledged requests come first. Empty for a past time. */
    counts: { label: string; count: number; isBad: boolean }[];
    /** How far the counts can be trusted. */
    note: string;
  }
</script>

<script lang="ts">
  import Icon from '../ui/Icon.svelte';

  /** `namesNode` is set if no wire leads to the client's node. */
  let { client, namesNode }: { client: StageClient; namesNode: boolean } = $props();
</script>

<div class="client" data-box="client" data-testid="client">
  <div class="title" data-box="client title">
    <Icon name="laptop" size={15} />
    <a class="name-link" href={client.href}>{client.role} client</a>
  </div>
  <div class="counts">
    {#each client.counts as { label, count, isBad } (label)}
      <p class={{ bad: isBad }}>
        <b data-testid="client-{label}">{count.toLocaleString('en')}</b>
        {label}
      </p>
    {/each}
  </div>
  <p class="note" data-testid="client-read-back">{client.note}</p>
  {#if namesNode && client.isFailing}<p class="note bad">No answer</p>
  {:else if namesNode && client.node !== undefined}<p class="note">Served by {client.node}</p>{/if}
</div>

<style>
  .client {
    display: flex;
    flex-direction: column;
    overflow: hidden;
    border: 1px solid var(--line-strong);
    border-radius: 0.875rem;
    color: var(--soft);
    font-size: 0.75rem;
  }
  .title {
    display: flex;
    align-items: center;
    gap: 0.5rem;
    min-height: 2rem;
    padding: 0 0.75rem;
    background: var(--sunken);
    color: var(--ink);
    font-size: 0.9375rem;
    font-weight: 600;
    overflow-wrap: anywhere;
  }
  .counts {
    display: flex;
    flex-wrap: wrap;
    justify-content: space-between;
    gap: 0.125rem 0.5rem;
    padding: 0.375rem 0.75rem 0;
  }
  b {
    display: block;
    color: var(--ink);
    font-size: 1.125rem;
    font-variant-numeric: tabular-nums;
    line-height: 1.2;
  }
  .counts > :first-child {
    flex-basis: var(--first-count, 100%);
  }
  .counts > :first-child b {
    display: inline;
    margin-right: 0.125rem;
    font-size: 1.75rem;
    letter-spacing: -0.02em;
  }
  .note {
    padding: 0.125rem 0.75rem 0.375rem;
    color: var(--faint);
  }
  .note + .note {
    margin-top: -0.5rem;
  }
  .bad,
  .bad b {
    color: var(--bad);
    font-weight: 600;
  }
</style>
