<!--
  The dialog that selects a disk, file share or cloud witness, or none. A failed change is rolled
  back.
-->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { components } from '../../generated/openapi';
  import { setQuorum, type Action } from '../api/actions';
  import { encodeSegment } from '../api/client';
  import type { Quorum } from '../api/types';
  import { unusedName } from '../roles/draft';
  import { sim } from '../sim/sim.svelte';
  import { appearance } from '../stores/appearance.svelte';
  import { cluster } from '../stores/cluster.svelte';
  import { Refreshed } from '../stores/refreshed.svelte';
  import { clusterDisks, isAvailable, isWitness } from '../stores/storage';
  import { ui } from '../stores/ui.svelte';
  import { useCloudWitness, useShare, useSpareDisk } from './witness-change';

  let { quorum, onclose }: { quorum: Quorum; onclose: () => void } = $props();

  const KINDS = {
    disk: 'Disk witness',
    share: 'File share witness',
    cloud: 'Cloud witness',
    none: 'No witness',
  };
  /** ClusGroupTypeCoreCluster. */
  const CORE_GROUP_TYPE = 1;

  const id = $props.id();
  const initial = untrack(() => quorum);

  function initialKind(): keyof typeof KINDS {
    if (initial.Witness?.Kind === 'Cloud') return 'cloud';
    return initial.Witness?.Kind === 'FileShare' ? 'share' : 'disk';
  }

  let kind = $state(initialKind());
  let diskName = $state(initial.QuorumResource);
  let isDiskOnly = $state(initial.QuorumType === 'DiskOnly');
  let typedPath = $state<string>();
  let usesLabServer = $state(cluster.lab !== null);
  const account = $state({ AccountName: '', AccessKey: '', Endpoint: 'core.windows.net' });
  let running = $state.raw<Action | null>(null);
  let problem = $state<string | null>(null);

  const names = $derived(cluster.resources.map(({ Name }) => Name));
  const coreGroup = $derived(
    cluster.groups.find(({ GroupType }) => GroupType === CORE_GROUP_TYPE)?.Name ?? 'Cluster Group',
  );

  const allDisks = new Refreshed<components['schemas']['DiskView'][]>(() =>
    sim.isActive ? null : '/disks',
  );
  /** A disk that belongs to a role cannot be the witness. */
  const disks = $derived([
    ...clusterDisks()
      .filter((disk) => isWitness(disk) || isAvailable(disk) || disk.OwnerGroup === coreGroup)
      .map(({ Name }) => ({ name: Name, isSpare: false })),
    ...(allDisks.value ?? [])
      .filter(({ Resource }) => Resource == null)
      .map(({ Name }) => ({ name: Name, isSpare: true })),
  ]);
  const disk = $derived(disks.find(({ name }) => name === diskName) ?? disks[0]);

  const share = $derived(
    cluster.resources.find(({ ResourceType }) => ResourceType === 'File Share Witness')?.Name,
  );
  const shareParameters = new Refreshed<{ SharePath?: { Value: string } }>(() =>
    share === undefined ? null : `/resources/${encodeSegment(share)}/parameters`,
  );
  const currentPath = $derived(shareParameters.value?.SharePath?.Value);
  const path = $derived(
    typedPath ?? currentPath ?? (cluster.lab?.Directory ? `${cluster.lab.Directory}/shared` : ''),
  );

  const change = $derived.by((): Action | undefined => {
    if (kind === 'none') return setQuorum('NodeMajority');
    if (kind === 'cloud') return useCloudWitness(usesLabServer ? undefined : account);
    if (kind === 'share') return useShare(path);

    const model = isDiskOnly ? 'DiskOnly' : 'NodeAndDiskMajority';
    if (disk?.isSpare) return useSpareDisk(model, unusedName('Witness Disk', names), disk.name);
    return disk && setQuorum(model, disk.name);
  });
  const isUnsupported = $derived(
    sim.isActive && change !== undefined && change.lines === undefined,
  );

  async function apply(event: SubmitEvent): Promise<void> {
    event.preventDefault();
    if (change === undefined || running !== null) return;

    running = change;
    problem = null;
    problem = (await ui.attempt(running)).problem;
    running = null;
    if (problem === null) onclose();
  }
</script>

<dialog
  class="popup"
  aria-labelledby={id}
  data-testid="quorum-settings"
  {onclose}
  oncancel={(event) => running !== null && event.preventDefault()}
  {@attach (dialog) => dialog.showModal()}
>
  <form onsubmit={apply}>
    <h2 {id}>Configure Cluster Quorum Settings</h2>
    <p class="soft">A witness has a vote, which breaks the tie when half of the nodes are lost.</p>
    <div class="kinds" role="radiogroup" aria-label="Witness type">
      {#each Object.entries(KINDS) as [value, label] (value)}
        <label><input type="radio" name="kind" {value} bind:group={kind} /> {label}</label>
      {/each}
    </div>
    {#if kind === 'disk' && disk === undefined}
      <p>No disk is available. <a href="#/disks">Add a disk</a> first.</p>
    {:else if kind === 'disk'}
      <label class="form-row">
        <span>Disk</span>
        <select class="input" bind:value={() => disk?.name, (name) => (diskName = name)}>
          {#each disks as { name, isSpare }, i (i)}<option value={name}>
              {name}{isSpare ? ' (not in the cluster yet)' : ''}
            </option>{/each}
        </select>
      </label>
      <label>
        <input type="checkbox" bind:checked={isDiskOnly} /> Disk Only: the nodes do not vote (not recommended)
      </label>
    {:else if kind === 'share'}
      <label class="form-row">
        <span>File share path</span><input
          class="input"
          required
          bind:value={() => path, (text) => (typedPath = text)}
        />
      </label>
      <p class="soft">
        Enter an existing folder that every node can write to.
        {#if cluster.lab !== null}A lab also accepts a UNC path, such as <code>\\DC1\Witness</code>,
          and emulates the share with a local folder.{/if}
      </p>
    {:else if kind === 'cloud'}
      {#if cluster.lab !== null}<label>
          <input type="checkbox" bind:checked={usesLabServer} /> Use the lab's built-in storage service
        </label>{/if}
      {#if !usesLabServer}
        <label class="form-row">
          <span>Storage account name</span><input
            class="input"
            required
            bind:value={account.AccountName}
          />
        </label>
        <label class="form-row">
          <span>Storage account key</span><input
            class="input"
            type="password"
            autocomplete="off"
            required
            bind:value={account.AccessKey}
          />
        </label>
        <label class="form-row">
          <span>Service endpoint</span><input
            class="input"
            required
            bind:value={account.Endpoint}
          />
        </label>
      {/if}
    {:else}
      <p class="soft">Only the nodes vote (Node Majority).</p>
    {/if}
    <code class="soft">{appearance.command((running ?? change)?.command ?? '')}</code>
    {#if isUnsupported}<p>
        To simulate this kind of witness, add a <code>witness</code> line to a scenario.
      </p>{/if}
    {#if problem !== null}<p class="error-text" role="alert">{problem}</p>{/if}
    <div class="page-actions">
      <button
        type="button"
        class="btn large push-right"
        disabled={running !== null}
        onclick={onclose}
      >
        Cancel
      </button>
      <button
        class="btn main"
        disabled={change === undefined || isUnsupported}
        aria-busy={running !== null}
      >
        {running === null ? 'Apply' : 'Applying…'}
      </button>
    </div>
  </form>
</dialog>

<style>
  form,
  .kinds {
    display: grid;
    gap: 0.625rem;
    overflow-wrap: anywhere;
  }
  .kinds {
    grid-template-columns: 1fr 1fr;
  }
  h2 {
    font-size: 1rem;
  }
</style>
