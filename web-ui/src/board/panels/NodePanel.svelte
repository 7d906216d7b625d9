<!-- The details of a node, below its row. -->
<script lang="ts">
  import {
    clearQuarantine,
    freezeNode,
    killNode,
    pauseNode,
    resumeNode,
    setNodeProperty,
    setStorage,
    startNode,
    thawNode,
  } from '../../api/actions';
  import { encodeSegment } from '../../api/client';
  import type { ClusterNode } from '../../api/types';
  import { cluster } from '../../stores/cluster.svelte';
  import { formatDuration, humanize } from '../../ui/format';
  import CommandList from '../../ui/CommandList.svelte';
  import KeyValueList from '../../ui/KeyValueList.svelte';
  import ObjectIncidents from './ObjectIncidents.svelte';
  import ObjectProperties from '../../ui/ObjectProperties.svelte';

  let { node }: { node: ClusterNode } = $props();

  let showProperties = $state(false);

  const name = $derived(node.Name);
  const labNode = $derived(cluster.labNode(name));
  const voter = $derived(cluster.quorum?.Voters.find((voter) => voter.Node === name));
  const groups = $derived(
    cluster.groups.filter((group) => group.OwnerNode === name).map((group) => group.Name),
  );

  const clusterActions = $derived([
    { action: pauseNode(name, true), icon: 'drain', text: 'Pause: Drain Roles' },
    ...(node.State === 'Paused'
      ? [
          { action: resumeNode(name), icon: 'play' },
          { action: resumeNode(name, 'Immediate'), icon: 'back', text: 'Resume: Fail Roles Back' },
        ]
      : [{ action: pauseNode(name, false), icon: 'pause' }]),
    ...(node.StatusInformation === 'Quarantined'
      ? [{ action: clearQuarantine(name), icon: 'play' }]
      : []),
  ]);

  const labActions = $derived.by(() => {
    if (labNode === undefined) return [];

    const storage = { action: setStorage(name, !labNode.StorageCut), icon: 'plug' };
    if (labNode.Process === 'stopped') return [{ action: startNode(name), icon: 'play' }, storage];
    return [
      { action: killNode(name), icon: 'bolt', danger: true },
      labNode.Process === 'frozen'
        ? { action: thawNode(name), icon: 'sun' }
        : { action: freezeNode(name), icon: 'snow' },
      storage,
    ];
  });
</script>

<div>
  <h3>Details</h3>
  <KeyValueList
    facts={[
      ['Quorum resource', node.QuorumOwner ? 'owned by this node' : undefined],
      ['Roles', groups],
      ['ID', node.Id],
      [
        'Vote',
        node.NodeWeight === undefined
          ? undefined
          : `${node.NodeWeight} assigned, ${voter?.Vote ?? node.DynamicWeight ?? '?'} current`,
      ],
      ['Vote reason', voter?.Why],
      ['Status', node.StatusInformation === 'Normal' ? undefined : node.StatusInformation],
      [
        'Quarantine ends',
        node.QuarantineEndsMs == null ? undefined : `in ${formatDuration(node.QuarantineEndsMs)}`,
      ],
      ['Storage path', labNode?.StorageCut ? 'cut' : undefined],
      ['Drain status', node.DrainStatus === undefined ? undefined : humanize(node.DrainStatus)],
      [
        'Last heartbeat',
        node.LastHeardMs == null ? undefined : `${formatDuration(node.LastHeardMs)} ago`,
      ],
      ['Process', labNode?.Process],
      ['Process ID', labNode?.Process === 'stopped' ? undefined : node.ProcessId],
      ['Restarts', labNode?.Restarts],
      ['Address', node.Address],
      ['API', node.ApiAddress ?? labNode?.ApiAddress],
    ]}
  />
</div>
<div><ObjectIncidents kind="Node" {name} /></div>
<div>
  <h3>Actions</h3>
  <CommandList actions={[...clusterActions, ...labActions]} />
  <button
    type="button"
    class="link"
    aria-expanded={showProperties}
    onclick={() => (showProperties = !showProperties)}
  >
    {showProperties ? 'Hide properties' : 'Show properties'}
  </button>
  {#if showProperties}<ObjectProperties
      path="/nodes/{encodeSegment(name)}"
      setAction={(property, value) => setNodeProperty(name, property, value)}
    />{/if}
</div>
