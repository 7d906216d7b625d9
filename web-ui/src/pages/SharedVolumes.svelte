<!-- Each Cluster Shared Volume, with its coordinator and its state on every node. -->
<script lang="ts">
  import { setRedirectedAccess, unshareDisk } from '../api/lab-actions';
  import { cluster } from '../stores/cluster.svelte';
  import ActionButton from '../ui/ActionButton.svelte';
  import { humanize } from '../ui/format';
  import NameLink from '../ui/NameLink.svelte';

  const volumes = $derived(
    cluster.resources.flatMap(({ Name, SharedVolume }) =>
      SharedVolume ? [{ disk: Name, volume: SharedVolume }] : [],
    ),
  );
</script>

{#if volumes.length > 0}
  <section class="panel">
    <table class="table" aria-label="Cluster Shared Volumes">
      <thead>
        <tr>
          <th>Shared volume</th><th>Disk</th><th>Coordinator</th><th>Access</th><th>Actions</th>
        </tr>
      </thead>
      <tbody>
        {#each volumes as { disk, volume } (disk)}
          {const note = $derived(volume.MaintenanceMode ? ' (maintenance mode)' : '')}
          <tr data-testid="volume-{volume.Name}">
            <th scope="row" class="wrap"><NameLink kind="Group" name={volume.Name} /></th>
            <td class="wrap">
              <NameLink kind="Resource" name={disk} />{note}
            </td>
            <td><NameLink kind="Node" name={volume.Coordinator} /></td>
            <td>
              {#each volume.Nodes as { Node, State } (Node)}
                <div class={{ 'error-text': State === 'Unavailable' }}>
                  {Node}: {humanize(State)}
                </div>
              {/each}
            </td>
            <td class="wrap">
              <ActionButton
                action={setRedirectedAccess(volume.Name, !volume.RedirectedAccess)}
                object={volume.Name}
                testid="redirect-{volume.Name}"
              />
              <ActionButton
                action={unshareDisk(disk)}
                object={volume.Name}
                testid="unshare-{volume.Name}"
              />
            </td>
          </tr>
        {/each}
      </tbody>
    </table>
  </section>
{/if}
