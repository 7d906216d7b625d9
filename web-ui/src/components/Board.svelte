<!-- The board: a row is a thing, a column is a node, to the right is time. -->
<script lang="ts">
  import Axis from '../drawing/Axis.svelte';
  import { COLUMNS, flags as flagsOf, scale } from '../drawing/drawing';
  import Marks from '../drawing/Marks.svelte';
  import Reasons from '../drawing/Reasons.svelte';
  import { course } from '../lib/course.svelte';
  import { den } from '../lib/den.svelte';
  import { desk } from '../lib/desk.svelte';
  import { fates } from '../lib/fates';
  import { clock, span } from '../lib/words';
  import { sim } from '../sim/sim.svelte';
  import FateRow from './FateRow.svelte';
  import GroupRow from './GroupRow.svelte';
  import Icon from './Icon.svelte';
  import Many from './Many.svelte';
  import NodeRow from './NodeRow.svelte';
  import QuorumRows from './QuorumRows.svelte';

  /** More groups than this are told by their fate. */
  const ROWS = 40;
  let [axisWidth, boardWidth] = $state([800, 800]);
  /** Small windows have no axis. */
  const width = $derived(axisWidth > 0 ? axisWidth : boardWidth - 32);
  let isAllShown = $state(false);
  let limit = $state(50);
  let filter = $state<'all' | 'moved' | 'off' | 'failed'>('all');

  const isMany = $derived(den.nodes.length > COLUMNS);
  const isCrowd = $derived(den.groups.length > ROWS);
  const last = $derived(course.incidents[0]);
  /** Ordinary groups first; those without resources only when asked for. */
  const groups = $derived(
    [...den.groups]
      .filter(
        (group) =>
          filter === 'all' ||
          (filter === 'moved'
            ? course.moved.has(group.Name)
            : filter === 'off'
              ? group.State === 'Offline'
              : group.State === 'Failed'),
      )
      .sort((a, b) => Number(a.Core) - Number(b.Core) || a.Name.localeCompare(b.Name, undefined, { numeric: true })),
  );
  const full = $derived(groups.filter((group) => group.Resources.length > 0));
  const empty = $derived(groups.filter((group) => group.Resources.length === 0));
  const shown = $derived([...full, ...(isAllShown ? empty : [])].slice(0, isMany || isCrowd ? limit : Infinity));

  const told = $derived(
    isCrowd && filter === 'all' && den.lanes !== null ? fates(full, den.lanes.groups, last, den.shownAt) : null,
  );
  /** The group that somebody has chosen, maybe by one of its resources. */
  const chosen = $derived.by(() => {
    const selection = desk.selection;
    return selection === null
      ? undefined
      : selection.Kind === 'Resource'
        ? den.resource(selection.Name)?.OwnerGroup
        : selection.Kind === 'Group'
          ? selection.Name
          : undefined;
  });

  /** Wherever it was chosen, it is to be seen: when it is not among the others, above them. */
  const rows = $derived.by(() => {
    const list = told === null ? shown : [];
    const one = den.groups.find((group) => group.Name === chosen);
    return one === undefined || list.includes(one) ? list : [one, ...list];
  });

  const isStory = $derived(sim.isOn && !sim.isFromLive);
  /** A lesson asks before it shows. */
  const isClosed = $derived(sim.isOn && sim.stops.length > 0);
  const flags = $derived(flagsOf(course, width, scale()));
  const zero = $derived(
    sim.isOn ? (sim.deed === null ? null : (sim.course?.began ?? 0) + sim.deed.at) : (last?.from ?? null),
  );

  /** The axis is a slider: a click looks at that moment. */
  function look(event: MouseEvent & { currentTarget: HTMLElement }): void {
    const box = event.currentTarget.getBoundingClientRect();
    goTo(course.axis.time((event.clientX - box.left) / box.width));
  }
  function goTo(time: number): void {
    if (sim.isOn) {
      sim.pause();
      void sim.go(time - (sim.course?.began ?? 0));
    } else den.lookingAt = time >= den.now - 300 ? null : time;
  }
  function keyed(event: KeyboardEvent): void {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (step === undefined) return;
    event.preventDefault();
    if (sim.isOn) return void sim.step(step as 1 | -1);
    const times = course.marks.map((mark) => mark.at + 1);
    goTo(
      (step < 0 ? times.findLast((time) => time < den.shownAt - 1) : times.find((time) => time > den.shownAt + 1)) ??
        (step < 0 ? den.shownAt : Infinity),
    );
  }
</script>

{#if den.lanes !== null}
  {#if isMany || isCrowd}<Many {filter} choose={(next) => (filter = next)} />{/if}
  <section
    class="board"
    style:--nodes={isMany ? 1 : den.nodes.length}
    style:--place="calc({isMany ? 3 : Math.max(den.nodes.length, 3)} * var(--col))"
    aria-label="Board"
    data-testid="board"
    bind:clientWidth={boardWidth}
  >
    <div class="r head-row">
      <div class="name"><span>{isMany ? 'Quorum' : 'Nodes'}</span></div>
      <div class="facts">
        <span class="wide">{course.axis.pieces.some((piece) => piece.isFold) ? 'quiet times cut short' : ''}</span>
      </div>
      <div class="lane axis" bind:clientWidth={axisWidth}>
        <div
          class="slider"
          role="slider"
          tabindex="0"
          aria-label="Time"
          aria-valuemin={den.lanes.from}
          aria-valuemax={course.end}
          aria-valuenow={den.shownAt}
          aria-valuetext={sim.isOn ? `${span(sim.now)} after the beginning` : clock(den.shownAt)}
          data-testid="axis"
          onclick={look}
          onkeydown={keyed}
        ></div>
        <Axis on={course} {flags} {zero} {width} />
      </div>
    </div>
    {#each den.nodes.filter((node) => !isMany || desk.isSelected('Node', node.Name)) as node (node.Name)}<NodeRow
        {node}
        {width}
      />{/each}
    <QuorumRows {width} />
    {#if isMany}
      <div class="r mid"><div class="name"><span>{told === null ? 'Groups' : 'Groups by fate'}</span></div></div>
    {:else}
      <div class="r mid">
        <div class="name"><span>Groups</span></div>
        <div class="cols">
          {#each den.nodes as node (node.Name)}<b
              class:down={course.node(node.Name)?.look === 'down' && !den.quorumLost}
              style={course.colour(node.Name)}
            >
              {node.Name}
            </b>{/each}
        </div>
        <div></div>
      </div>
    {/if}
    {#each rows as group (group.Name)}<GroupRow {group} {width} {isMany} />{/each}
    {#each told ?? [] as fate (fate.key)}<FateRow {fate} {width} />{/each}
    {#if groups.length === 0}
      <p class="note">{filter === 'all' ? 'No groups yet: cluster group create Web' : 'None.'}</p>
    {/if}
    {#if told === null && (empty.length > 0 || shown.length < full.length)}
      <p class="note">
        {#if shown.length < full.length}<button type="button" class="link" onclick={() => (limit += 200)}>
            {full.length - shown.length} more
          </button>{/if}
        {#if empty.length > 0 && !isMany}<button
            type="button"
            class="link"
            data-testid="show-empty"
            onclick={() => (isAllShown = !isAllShown)}
          >
            {isAllShown ? 'Hide' : 'Show'}
            {empty.length === 1 ? empty[0]?.Name : `${empty.length} groups`}, without resources
          </button>{/if}
      </p>
    {/if}
    <Marks {flags} now={course.axis.x(den.shownAt)} ahead={isClosed ? 'closed' : sim.isOn ? 'known' : 'unknown'} />
  </section>
  <Reasons time={(at) => (sim.isOn ? `+${((at - (sim.course?.began ?? 0)) / 1000).toFixed(2)} s` : clock(at))}>
    {#snippet more(asked, close)}
      <button type="button" class="btn" data-testid="reasons-look" onclick={() => (close(), goTo(asked.from + 1))}>
        <Icon name="back" size={13} />Show this moment
      </button>
      {#if !isStory}<button
          type="button"
          class="btn"
          onclick={() => (close(), (desk.log = { from: asked.from - 5, to: asked.to + 5 }))}
        >
          All lines of the log
        </button>{/if}
    {/snippet}
  </Reasons>
{:else}
  <p class="waiting"><Icon name="dots" /> Waiting for the first answer from the cluster.</p>
{/if}

<style>
  .slider {
    position: absolute;
    inset: 0;
    cursor: ew-resize;
  }
  .note {
    padding: 0.5rem 1rem;
    border-top: 1px solid var(--line);
    color: var(--soft);
    font-size: 0.8125rem;
    position: relative;
    z-index: 7;
    background: var(--surface);
    border-radius: 0 0 0.625rem 0.625rem;
  }
  .waiting {
    margin: 0 var(--gutter);
    color: var(--soft);
  }
</style>
