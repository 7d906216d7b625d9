<!-- One node: its state, what it carries, and its time. Actions come with the pointer or the focus. -->
<script lang="ts">
  import {
    clearQuarantine,
    freezeNode,
    killNode,
    pauseNode,
    rebuildNode,
    resumeNode,
    setStorage,
    startNode,
    thawNode,
  } from '../lib/actions';
  import type { ClusterNode } from '../lib/api/types';
  import { course } from '../lib/course.svelte';
  import { den } from '../lib/den.svelte';
  import { desk } from '../lib/desk.svelte';
  import { simulator } from '../sim/presence.svelte';
  import { sim } from '../sim/sim.svelte';
  import { named } from '../sim/words';
  import ActionButton from './ActionButton.svelte';
  import Icon from './Icon.svelte';
  import NodePanel from './NodePanel.svelte';
  import Time from './Time.svelte';

  let { node, width }: { node: ClusterNode; width: number } = $props();
  const name = $derived(node.Name);
  const process = $derived(den.process(name));
  const look = $derived(course.node(name)?.look ?? 'up');
  const isOpen = $derived(desk.isSelected('Node', name));
  const groups = $derived(
    den.groups.filter(
      (group) =>
        group.Resources.length > 0 &&
        course.group(group.Name)?.owner === name &&
        course.group(group.Name)?.look !== 'away',
    ).length,
  );
  const isPaused = $derived(node.State === 'Paused' || node.DrainStatus === 'InProgress');
  const witness = $derived(den.quorum?.Witness ?? null);

  const state = $derived.by((): { word: string; icon: string; isBad: boolean } => {
    if (process?.Trouble) return { word: 'Did not start', icon: 'cross', isBad: true };
    if (node.StatusInformation === 'Quarantined') return { word: 'Quarantined', icon: 'cross', isBad: true };
    if (look === 'down') return { word: 'Down', icon: 'cross', isBad: !den.quorumLost };
    if (look === 'frozen') return { word: 'Frozen', icon: 'snow', isBad: true };
    if (look === 'alone')
      return { word: node.State === 'Joining' ? 'Joining' : 'Alone', icon: 'pause', isBad: !den.quorumLost };
    return isPaused
      ? { word: node.DrainStatus === 'InProgress' ? 'Draining' : 'Paused', icon: 'pause', isBad: false }
      : { word: 'Up', icon: 'check', isBad: false };
  });
  const role = $derived(
    process?.StorageCut
      ? 'storage cut'
      : witness?.HostNode === name && witness.Healthy
        ? `holds the ${witness.Kind === 'FileShare' ? 'share' : 'disk'}`
        : '',
  );
</script>

<div
  class="r"
  aria-selected={isOpen}
  role="row"
  data-testid="node-{name}"
  data-state={node.State}
  data-process={process?.Process}
>
  <div class="name" role="rowheader">
    <button
      type="button"
      class="plain"
      aria-expanded={isOpen}
      data-testid="open-{name}"
      onclick={() => desk.toggle({ Kind: 'Node', Name: name })}
    >
      {name}
    </button>
  </div>
  <div class="facts" role="cell">
    <span class="st" class:bad={state.isBad} title={process?.Trouble}>
      <Icon name={state.icon} size={13} />{state.word}
    </span>
    <span>{look === 'down' ? '' : groups === 0 ? 'no groups' : `${groups} ${groups === 1 ? 'group' : 'groups'}`}</span>
    <span>{role}</span>
  </div>
  <Time kind="Node" {name} missing="down" {width} about={[name]} />
  <div class="acts" role="cell">
    {#if process?.Process === 'stopped'}
      <ActionButton
        action={process.NeedsRebuild ? rebuildNode(name) : startNode(name)}
        icon="play"
        object={name}
        testid="{process.NeedsRebuild ? 'rebuild' : 'start'}-{name}"
      />
    {:else}
      {#if isPaused}
        <ActionButton action={resumeNode(name)} icon="play" object={name} testid="resume-{name}" />
        <ActionButton
          action={resumeNode(name, 'Immediate')}
          text="Resume, groups come back"
          icon="back"
          object={name}
        />
      {:else}
        <ActionButton action={pauseNode(name, true)} text="Drain" icon="drain" object={name} testid="pause-{name}" />
      {/if}
      {#if process !== undefined}
        {#if process.StorageCut}<ActionButton
            action={setStorage(name, false)}
            icon="plug"
            object={name}
            testid="storage-{name}"
          />{/if}
        {#if process.Process === 'paused'}
          <ActionButton action={thawNode(name)} icon="sun" object={name} testid="thaw-{name}" />
        {:else}
          <ActionButton action={freezeNode(name)} icon="snow" object={name} testid="freeze-{name}" />
        {/if}
        <ActionButton action={killNode(name)} text="Kill {name}" icon="bolt" testid="kill-{name}" danger />
      {/if}
      {#if simulator.isThere && !sim.isOn && look === 'up'}<button
          type="button"
          class="btn what"
          data-testid="whatif-{name}"
          disabled={sim.isBusy}
          onclick={() => sim.whatIf([`kill ${named(name)}`])}
        >
          What if it dies?
        </button>{/if}
    {/if}
    {#if node.StatusInformation === 'Quarantined'}<ActionButton
        action={clearQuarantine(name)}
        icon="play"
        object={name}
        testid="unquarantine-{name}"
      />{/if}
  </div>
</div>
{#if isOpen}<section class="detail" aria-label="Node {name}" data-testid="panel"><NodePanel {node} /></section>{/if}

<style>
  .plain {
    font-weight: 600;
  }
</style>
