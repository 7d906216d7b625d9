<!-- Groups that met the same fate, as one row. Opens to a fine row for each; only those in sight are drawn. -->
<script lang="ts">
  import Lane from '../drawing/Lane.svelte';
  import { course } from '../lib/course.svelte';
  import { den } from '../lib/den.svelte';
  import { desk } from '../lib/desk.svelte';
  import type { Fate } from '../lib/fates';
  import { at } from '../lib/lanes';
  import { span } from '../lib/words';
  import Icon from './Icon.svelte';
  import Recovery from './Recovery.svelte';

  let { fate, width }: { fate: Fate; width: number } = $props();

  /** So few are shown without being asked for; more are a curve. */
  const FEW = 16;
  /** Rows that are drawn beyond what is in sight. */
  const BEYOND = 12;
  let chosen = $state<boolean | null>(null);
  const isFew = $derived(fate.members.length <= FEW);
  const isOpen = $derived(chosen ?? (isFew && fate.key !== 'others'));
  const hasCurve = $derived(!isOpen && !isFew && fate.key === 'moved' && fate.members.some((one) => one.gone !== null));

  let list = $state<HTMLElement | null>(null);
  let [scrollY, innerHeight] = $state([0, 900]);
  /** The height of a fine row, in pixels. */
  const row = $derived((void innerHeight, 1.375 * parseFloat(getComputedStyle(document.documentElement).fontSize)));
  const first = $derived.by(() => {
    void scrollY;
    const above = list === null ? 0 : Math.floor(-list.getBoundingClientRect().top / row) - BEYOND;
    // The room above the rows is part of the list: no more than all of it, or the page would grow as one scrolls.
    return Math.max(0, Math.min(fate.members.length, above));
  });
  const shown = $derived(fate.members.slice(first, first + Math.ceil(innerHeight / row) + 2 * BEYOND));
  const owner = (name: string) => at(course.groupLane(name), den.shownAt)?.owner ?? '';
</script>

<svelte:window bind:scrollY bind:innerHeight />

<div
  class="r"
  class:tall={hasCurve}
  class:slim={isOpen}
  role="row"
  data-testid="fate-{fate.key}"
  data-count={fate.members.length}
>
  <div class="name" role="rowheader">
    <button type="button" class="plain" aria-expanded={isOpen} onclick={() => (chosen = !isOpen)}>
      <Icon name={isOpen ? 'down' : 'right'} size={12} /><span>{fate.title}</span>
    </button>
  </div>
  <div class="facts two" role="cell">
    <span class="st" class:bad={fate.isBad}><Icon name={fate.isBad ? 'cross' : 'check'} size={13} />{fate.state}</span>
    <span title={fate.note}>{fate.note}</span>
  </div>
  {#if hasCurve}
    <Recovery members={fate.members} />
  {:else if !isOpen}
    <div class="lane">
      <span class="bar-l thin" style:left="0" style:width="{100 * course.axis.x(course.end)}%"></span>
    </div>
  {/if}
</div>
{#if isOpen}
  <div
    bind:this={list}
    class="members"
    style:height="{fate.members.length * row}px"
    style:padding-top="{first * row}px"
  >
    {#each shown as one (one.name)}
      <div class="r fine" role="row" data-testid="member">
        <div class="name" role="rowheader">
          <button
            type="button"
            class="plain"
            title="Open {one.name}"
            onclick={() => desk.toggle({ Kind: 'Group', Name: one.name })}
          >
            <span>{one.name}</span>
          </button>
        </div>
        <div class="facts two" role="cell">
          <span class="st" class:bad={one.isOpen}>
            <Icon name={one.isOpen ? 'cross' : 'check'} size={12} />{owner(one.name)}
          </span><span>{one.gone === null ? '' : span(one.back - one.gone)}</span>
        </div>
        <Lane
          on={course}
          spans={one.lane.spans}
          title={one.name}
          missing="away"
          {width}
          about={[one.name, ...(den.group(one.name)?.Resources ?? [])]}
        />
      </div>
    {/each}
  </div>
{/if}

<style>
  .plain {
    display: flex;
    gap: 0.375rem;
    align-items: center;
    min-width: 0;
    font-weight: inherit;
  }
  .tall .name span {
    white-space: normal;
  }
  .two {
    grid-template-columns: 6.75rem minmax(0, 1fr);
  }
  .two > span {
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .members {
    box-sizing: border-box;
    overflow: hidden;
  }
</style>
