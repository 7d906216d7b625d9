<!-- The board of a story that was played: the same rows, lanes and marks as on the dashboard. A click on the axis shows that moment. -->
<script lang="ts">
  import Icon from '../components/Icon.svelte';
  import Axis from '../drawing/Axis.svelte';
  import { COLUMNS, flags as flagsOf, isTelling } from '../drawing/drawing';
  import Lane from '../drawing/Lane.svelte';
  import Marks from '../drawing/Marks.svelte';
  import Place from '../drawing/Place.svelte';
  import { at } from '../lib/lanes';
  import { isAboutVotes } from '../lib/votes';
  import { spaced } from '../lib/words';
  import { placed, type Picture } from './told';

  let { shown }: { shown: Picture } = $props();
  let [axisWidth, boardWidth] = $state([800, 800]);
  /** Small windows have no axis. */
  const width = $derived(axisWidth > 0 ? axisWidth : boardWidth - 32);

  const on = $derived(shown.on);
  let chosen = $state<number | null>(null);
  const now = $derived(chosen ?? on.end);
  const flags = $derived(flagsOf(on, width));
  const zero = $derived((on.marks.find((mark) => !mark.isQuiet && mark.at >= on.axis.from) ?? on.marks[0])?.at ?? 0);
  const isMany = $derived(shown.names.length > COLUMNS);
  const notes = (isWanted: (entry: (typeof on.history)[number]) => boolean) => on.history.filter(isWanted);
  const places = $derived(isMany ? 2 : Math.max(shown.names.length, 2));
  const WORDS = {
    up: ['check', 'Up'],
    alone: ['pause', 'Alone'],
    frozen: ['snow', 'Frozen'],
    down: ['cross', 'Down'],
    before: ['dots', 'Starting'],
  } as const;

  function look(event: MouseEvent & { currentTarget: HTMLElement }): void {
    const box = event.currentTarget.getBoundingClientRect();
    chosen = on.axis.time((event.clientX - box.left) / box.width);
  }
  function keyed(event: KeyboardEvent): void {
    if (event.key !== 'ArrowLeft' && event.key !== 'ArrowRight') return;
    event.preventDefault();
    const times = [...new Set(on.history.map((entry) => entry.at))].sort((a, b) => a - b);
    chosen =
      (event.key === 'ArrowLeft' ? times.findLast((time) => time < now) : times.find((time) => time > now)) ?? now;
  }
</script>

<section
  class="board"
  style:--nodes={isMany ? 1 : shown.names.length}
  style:--place="calc({places} * var(--col))"
  aria-label="What happened"
  data-testid="board"
  bind:clientWidth={boardWidth}
>
  <div class="r head-row">
    <div class="name"><span>Nodes</span></div>
    <div class="facts">
      <span class="wide">{on.axis.pieces.some((piece) => piece.isFold) ? 'quiet times cut short' : ''}</span>
    </div>
    <div class="lane axis" bind:clientWidth={axisWidth}>
      <div
        class="slider"
        role="slider"
        tabindex="0"
        aria-label="Time"
        aria-valuemin={on.axis.from}
        aria-valuemax={on.end}
        aria-valuenow={now}
        aria-valuetext={shown.time(now)}
        data-testid="axis"
        onclick={look}
        onkeydown={keyed}
      ></div>
      <Axis {on} {flags} {zero} {width} />
    </div>
  </div>
  {#each shown.nodes as node (node.name)}
    {@const span = at(node, now)}
    {@const [icon, word] = WORDS[span?.look ?? 'up']}
    <div class="r" role="row">
      <div class="name" role="rowheader"><span>{node.name}</span></div>
      <div class="facts" role="cell">
        <span class="st" class:bad={span?.look === 'down' || span?.look === 'frozen'}>
          <Icon name={icon} size={13} />{spaced(span?.texts?.[0] ?? word)}
        </span>
      </div>
      <Lane
        {on}
        spans={node.spans}
        title={node.name}
        name={node.name}
        missing="down"
        {width}
        about={[node.name]}
        notes={notes(
          (entry) =>
            isTelling(entry) &&
            entry.Step === null &&
            (entry.Subject === null ? entry.Node : entry.Subject.Kind === 'Node' ? entry.Subject.Name : null) ===
              node.name,
        )}
      />
    </div>
  {/each}
  {#if shown.votes !== null}
    {@const isLost = at(shown.votes, now)?.look === 'lost'}
    <div class="r" role="row">
      <div class="name" role="rowheader"><span>Votes</span></div>
      <div class="facts" role="cell">
        <span class="st" class:bad={isLost}>
          <Icon name={isLost ? 'cross' : 'check'} size={13} />{isLost ? 'Lost' : 'Kept'}
        </span>
      </div>
      <Lane {on} spans={shown.votes.spans} title="Votes" missing="lost" {width} notes={notes(isAboutVotes)} />
    </div>
  {/if}
  {#if shown.witness !== null}
    {@const host = at(shown.witness, now)?.owner ?? null}
    <div class="r" role="row">
      <div class="name" role="rowheader"><span>{shown.witness.name}</span></div>
      <div class="facts" role="cell">
        <span class="st"><Icon name={host === null ? 'ask' : 'check'} size={13} />{host ?? 'Free'}</span>
      </div>
      <Lane
        {on}
        spans={shown.witness.spans}
        title={shown.witness.name}
        missing="free"
        {width}
        notes={notes((entry) => entry.Step !== null && entry.Step !== 'Said')}
      />
    </div>
  {/if}
  {#each shown.cuts as cut (cut.name)}
    <div class="r" role="row">
      <div class="name" role="rowheader"><span>{cut.name}</span></div>
      <div class="facts" role="cell"><span class="st">{at(cut, now)?.texts?.[0] ?? ''}</span></div>
      <Lane {on} spans={cut.spans} title={cut.name} missing="cut" {width} />
    </div>
  {/each}
  <div class="r mid">
    <div class="name"><span>Groups</span></div>
    <div class="cols">
      {#if !isMany}{#each shown.names as name (name)}<b style={on.colour(name)}>{name}</b>{/each}{/if}
    </div>
  </div>
  {#each shown.groups as group (group.name)}
    {@const { owner, token } = placed(group, now)}
    <div class="r" role="row">
      <div class="name" role="rowheader"><span title={group.name}>{group.name}</span></div>
      {#if isMany}
        <div class="facts" role="cell"><span class="st">{owner}</span><span>{token.word}</span></div>
      {:else}
        <Place {on} name={group.name} nodes={shown.names} lane={group} {owner} {token} at={now} />
      {/if}
      <Lane
        {on}
        spans={group.spans}
        title={group.name}
        missing="away"
        {width}
        about={[group.name]}
        notes={notes(
          (entry) => isTelling(entry) && entry.Subject?.Name === group.name && entry.Subject.Kind === 'Group',
        )}
      />
    </div>
  {/each}
  <Marks {flags} now={on.axis.x(now)} ahead="known" />
</section>

<style>
  .slider {
    position: absolute;
    inset: 0;
    cursor: ew-resize;
  }
</style>
