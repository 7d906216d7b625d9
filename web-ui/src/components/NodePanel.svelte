<!-- All about one node, below its row. -->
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
  } from '../lib/actions';
  import { part } from '../lib/api/client';
  import type { ClusterNode } from '../lib/api/types';
  import { den } from '../lib/den.svelte';
  import { span, spaced } from '../lib/words';
  import CommandList from './CommandList.svelte';
  import Facts from './Facts.svelte';
  import ObjectEvents from './ObjectEvents.svelte';
  import ObjectProperties from './ObjectProperties.svelte';

  let { node }: { node: ClusterNode } = $props();
  let isWhole = $state(false);
  const name = $derived(node.Name);
  const process = $derived(den.process(name));
  const voter = $derived(den.quorum?.Voters.find((one) => one.Node === name));
  const groups = $derived(den.groups.filter((group) => group.OwnerNode === name).map((group) => group.Name));
  const inCluster = $derived([
    { action: pauseNode(name, true), icon: 'drain' },
    { action: pauseNode(name, false), icon: 'pause' },
    { action: resumeNode(name), icon: 'play' },
    { action: resumeNode(name, 'Immediate'), icon: 'back', text: 'Fail back' },
    ...(node.StatusInformation === 'Quarantined' ? [{ action: clearQuarantine(name), icon: 'play' }] : []),
  ]);
  const inLab = $derived(
    process === undefined
      ? []
      : [
          { action: killNode(name), icon: 'bolt', danger: true },
          { action: freezeNode(name), icon: 'snow' },
          { action: thawNode(name), icon: 'sun' },
          { action: startNode(name), icon: 'play' },
          { action: setStorage(name, !process.StorageCut), icon: 'plug' },
        ],
  );
</script>

<div>
  <h3>Facts</h3>
  <Facts
    facts={[
      ['Quorum resource', node.QuorumOwner ? 'owned here' : undefined],
      ['Groups', groups],
      ['Id', node.Id],
      [
        'Vote',
        node.NodeWeight === undefined
          ? undefined
          : `${node.NodeWeight} configured, ${voter?.Vote ?? node.DynamicWeight ?? '?'} in force`,
      ],
      ['Why', voter?.Why],
      ['Status', node.StatusInformation === 'Normal' ? undefined : node.StatusInformation],
      ['Quarantine ends', node.QuarantineEndsMs == null ? undefined : `in ${span(node.QuarantineEndsMs)}`],
      ['Storage path', process?.StorageCut ? 'cut' : undefined],
      ['Drain', node.DrainStatus === undefined ? undefined : spaced(node.DrainStatus)],
      ['Last heard', node.LastHeardMs == null ? undefined : `${span(node.LastHeardMs)} ago`],
      ['Process', process?.Process],
      ['Process id', process?.Process === 'stopped' ? undefined : node.ProcessId],
      ['Restarts', process?.Restarts],
      ['Address', node.Address],
      ['API', node.ApiAddress ?? process?.ApiAddress],
    ]}
  />
</div>
<div><ObjectEvents kind="Node" {name} /></div>
<div>
  <h3>Each button is a command</h3>
  <CommandList actions={[...inCluster, ...inLab]} />
  <button type="button" class="link" aria-expanded={isWhole} onclick={() => (isWhole = !isWhole)}>
    {isWhole ? 'Hide the properties' : 'All properties'}
  </button>
  {#if isWhole}<ObjectProperties
      path="/nodes/{part(name)}"
      set={(property, value) => setNodeProperty(name, property, value)}
    />{/if}
</div>
