<!-- One group: a token in the column of its owner, and its time. When the owner changes the token travels. -->
<script lang="ts">
  import { moveGroup, offlineGroup, onlineGroup } from '../lib/actions';
  import { token as tokenOf, UNKNOWN, type Token } from '../drawing/drawing';
  import Place from '../drawing/Place.svelte';
  import type { Group } from '../lib/api/types';
  import { course } from '../lib/course.svelte';
  import { den } from '../lib/den.svelte';
  import { desk } from '../lib/desk.svelte';
  import { span } from '../lib/words';
  import { simulator } from '../sim/presence.svelte';
  import { sim } from '../sim/sim.svelte';
  import { named } from '../sim/words';
  import ActionButton from './ActionButton.svelte';
  import ActionMenu from './ActionMenu.svelte';
  import GroupPanel from './GroupPanel.svelte';
  import Icon from './Icon.svelte';
  import ResourcePanel from './ResourcePanel.svelte';
  import Time from './Time.svelte';

  let { group, width, isMany }: { group: Group; width: number; isMany: boolean } = $props();
  const name = $derived(group.Name);
  const lane = $derived(course.groupLane(name));
  const present = $derived(course.group(name));
  const owner = $derived(present?.owner ?? group.OwnerNode);
  const isKnown = $derived(!den.quorumLost && !den.isSilent);
  const token = $derived.by((): Token => {
    if (!isKnown) return UNKNOWN;
    if (group.State === 'Failed' && present?.look !== 'online') return { kind: 'away', icon: 'cross', word: 'Failed' };
    const shown = tokenOf(present?.look ?? 'online');
    return group.Resources.length === 0 ? { ...shown, word: 'Empty' } : shown;
  });
  const resource = $derived(desk.selection?.Kind === 'Resource' ? den.resource(desk.selection.Name) : undefined);
  const isOpen = $derived(desk.isSelected('Group', name) || resource?.OwnerGroup === name);
  const targets = $derived([
    { key: 'best', action: moveGroup(name) },
    ...den.nodes
      .filter((node) => node.Name !== group.OwnerNode)
      .map((node) => ({
        key: node.Name,
        action: moveGroup(name, node.Name),
        note: node.State === 'Up' ? undefined : node.State,
      })),
  ]);
  /** The resource that nothing else in the group needs: what people use. */
  const top = $derived(
    den.resourcesOf(name).find((one) => !den.resourcesOf(name).some((other) => other.DependsOn.includes(one.Name))),
  );
</script>

<div
  class="r"
  aria-selected={isOpen}
  role="row"
  data-testid="group-{name}"
  data-state={group.State}
  data-owner={group.OwnerNode}
  data-core={group.Core}
>
  <div class="name" role="rowheader">
    <button
      type="button"
      class="plain"
      aria-expanded={isOpen}
      data-testid="expand-{name}"
      onclick={() => desk.toggle({ Kind: 'Group', Name: name })}
    >
      <span>{name}</span>
    </button>
  </div>
  {#if isMany}
    <div class="facts" role="cell">
      <span class="st" class:bad={token.kind === 'away'}><Icon name={token.icon} size={13} />{owner}</span><span>
        {token.kind === '' ? '' : token.word}
      </span>
    </div>
  {:else}
    <Place on={course} {name} nodes={den.nodes.map((node) => node.Name)} {lane} {owner} {token} at={den.shownAt} />
  {/if}
  <Time kind="Group" {name} missing="away" {width} about={[name, ...group.Resources]} />
  <div class="acts" role="cell">
    {#if group.State === 'Online' || group.State === 'PartialOnline'}
      <ActionMenu label="Move" icon="arrow" object={name} testid="move-{name}" items={targets} />
      <ActionButton
        action={offlineGroup(name)}
        text="Take offline"
        icon="minus"
        object={name}
        testid="offline-{name}"
      />
    {:else}
      <ActionButton action={onlineGroup(name)} text="Bring online" icon="play" object={name} testid="online-{name}" />
      <ActionMenu label="Move" icon="arrow" object={name} testid="move-{name}" items={targets} />
    {/if}
    {#if simulator.isThere && !sim.isOn && top !== undefined && isKnown}<button
        type="button"
        class="btn what"
        disabled={sim.isBusy}
        onclick={() => sim.whatIf([`fail ${named(top.Name)}`])}
      >
        What if it fails?
      </button>{/if}
  </div>
</div>
{#if isOpen}
  <section class="detail" aria-label="Group {name}" data-testid="panel">
    {#if resource !== undefined}<ResourcePanel {resource} />{:else}<GroupPanel
        {group}
        away={course.away(name) === null ? '' : span(course.away(name) ?? 0)}
      />{/if}
  </section>
{/if}

<style>
  .name .plain {
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
    font-weight: 600;
  }
</style>
