<!--
  A role's dependency graph, in start order. If `onchange` is given, the user can add a dependency
  by dragging from a provider's dot to the resource that needs it.
-->
<script lang="ts">
  import { humanize, stateTone, TONE_ICONS } from '../ui/format';
  import Icon from '../ui/Icon.svelte';
  import { connectionObstacle, withProvider } from './draft';
  import { BOX, curveThrough, LARGE_BOX, layoutGraph, type Gate, type Point } from './graph-layout';
  import type { ResourceDraft } from './types';

  type Resource = Pick<ResourceDraft, 'Id' | 'Name' | 'ResourceType' | 'DependsOn'>;
  interface Props {
    resources: readonly Resource[];
    selected: string | null;
    onselect: (id: string) => void;
    /** Undefined for a resource that does not exist yet. */
    stateOf: (id: string) => string | undefined;
    problemCount?: (id: string) => number;
    onchange?: (dependent: string, sets: string[][]) => void;
  }
  let { resources, selected, onselect, stateOf, problemCount, onchange }: Props = $props();

  const MAX_SHORT_NAME = 15;

  const box = $derived(
    resources.some(({ Name }) => Name.length > MAX_SHORT_NAME) ? LARGE_BOX : BOX,
  );
  /** The names are left out, so that typing one does not recompute the layout. */
  const structure = $derived(
    JSON.stringify(resources.map(({ Id, DependsOn }) => ({ Id, DependsOn }))),
  );
  const graph = $derived(layoutGraph(JSON.parse(structure) as Resource[], box));
  const rem = (size: number) => `${size / 16}rem`;
  const find = (id: string) => resources.find((resource) => resource.Id === id);

  let canvas: HTMLElement;
  let drag = $state<{
    provider: string;
    to: Point;
    over: { dependent: string; set?: number } | null;
  } | null>(null);
  /** Why the last dragged dependency was refused. It is shown until `structure` changes. */
  let refusal = $state<{ text: string; structure: string } | null>(null);

  const obstacleOf = (id: string) =>
    drag === null ? null : connectionObstacle(resources, drag.provider, id);
  const dragProblem = $derived.by(() => {
    if (drag?.over == null) return '';

    const provider = find(drag.provider)?.Name;
    const dependent = find(drag.over.dependent)?.Name;
    const obstacle = obstacleOf(drag.over.dependent);
    if (obstacle === 'cycle')
      return `This would create a cycle: ${provider} already depends on ${dependent}.`;
    return obstacle === 'exists' ? `${dependent} already depends on ${provider}.` : '';
  });

  function dragTo(event: PointerEvent, provider: string): void {
    const frame = canvas.getBoundingClientRect();
    const scale = graph.width / frame.width;
    const target = document
      .elementFromPoint(event.clientX, event.clientY)
      ?.closest<HTMLElement>('[data-dependent]');
    const { dependent, set } = target?.dataset ?? {};

    drag = {
      provider,
      to: { x: (event.clientX - frame.left) * scale, y: (event.clientY - frame.top) * scale },
      over:
        dependent === undefined
          ? null
          : { dependent, set: set === undefined ? undefined : Number(set) },
    };
  }

  function beginDrag(event: PointerEvent & { currentTarget: HTMLElement }, provider: string): void {
    event.preventDefault();
    event.currentTarget.setPointerCapture(event.pointerId);
    refusal = null;
    dragTo(event, provider);
  }

  function drop(): void {
    refusal = { text: dragProblem, structure };
    if (drag?.over != null && obstacleOf(drag.over.dependent) === null) {
      const { dependent, set } = drag.over;
      onchange?.(dependent, withProvider(find(dependent)?.DependsOn ?? [], drag.provider, set));
    }
    drag = null;
  }

  /** Switching an "and" merges all sets into one. Switching an "or" splits its set into singles. */
  function switchGate({ word, dependent, set }: Gate): void {
    const sets = find(dependent)?.DependsOn ?? [];
    const split = sets.flatMap((providers, i) =>
      i === set ? providers.map((id) => [id]) : [providers],
    );
    onchange?.(dependent, word === 'and' ? [sets.flat()] : split);
  }

  function select(id: string): void {
    refusal = null;
    onselect(id);
  }
</script>

<svelte:window onkeydown={(event) => event.key === 'Escape' && (drag = null)} />

<div class="frame" data-testid="dependency-graph">
  <div
    class="canvas"
    bind:this={canvas}
    style:width={rem(graph.width)}
    style:height={rem(graph.height)}
  >
    <svg viewBox="0 0 {graph.width} {graph.height}" aria-hidden="true">
      {#each graph.lines as { path, tip, isAlternative, provider, dependent }, i (i)}
        <g
          class={{
            selected: selected !== null && (provider === selected || dependent === selected),
          }}
        >
          <path class={['line', { alternative: isAlternative }]} d={path} />
          {#if tip !== null}<path class="arrow" d="M{tip.x},{tip.y}l-7,-4v8z" />{/if}
        </g>
      {/each}
      {#if drag !== null}
        {const from = $derived(graph.boxes.get(drag.provider) ?? drag.to)}
        <path
          class={['line dragged', { refused: dragProblem !== '' }]}
          d={curveThrough([{ x: from.x + box.width / 2, y: from.y }, drag.to])}
        />
      {/if}
    </svg>
    {#each resources as { Id: id, Name: name, ResourceType: type } (id)}
      {const { x, y } = $derived(graph.boxes.get(id) ?? { x: 0, y: 0 })}
      {const state = $derived(stateOf(id))}
      {const problems = $derived(problemCount?.(id) ?? 0)}
      <button
        type="button"
        class={[
          'resource',
          {
            unavailable: obstacleOf(id) === 'cycle' || obstacleOf(id) === 'exists',
            target: drag?.over?.dependent === id && obstacleOf(id) === null,
          },
        ]}
        aria-pressed={id === selected}
        title="{name} ({type}){state === undefined ? '' : `: ${humanize(state)}`}"
        data-testid="graph-{name}"
        data-dependent={id}
        style:left={rem(x)}
        style:top={rem(y)}
        style:width={rem(box.width)}
        style:height={rem(box.height)}
        onclick={() => select(id)}
      >
        <b>
          <span>{name || 'Unnamed'}</span>{#if problems > 0}<span class="badge">
              {problems}
            </span>{/if}
        </b>
        <small class={{ 'error-text': state === 'Failed' }}>
          {#if state !== undefined}<Icon name={TONE_ICONS[stateTone(state)]} size={12} />{/if}
          <span>{state === undefined || state === 'Online' ? type : humanize(state)}</span>
        </small>
      </button>
      {#if onchange !== undefined}
        <span
          class="dot"
          aria-hidden="true"
          title="Drag to the resource that depends on {name}"
          data-testid="dot-{name}"
          style:left={rem(x + box.width / 2)}
          style:top={rem(y)}
          onpointerdown={(event) => beginDrag(event, id)}
          onpointermove={(event) => drag !== null && dragTo(event, id)}
          onpointerup={drop}
          onpointercancel={() => (drag = null)}
        ></span>
      {/if}
    {/each}
    {#each graph.gates as gate, i (i)}
      {const name = $derived(find(gate.dependent)?.Name)}
      {#if onchange === undefined}
        <span class="gate" style:left={rem(gate.x)} style:top={rem(gate.y)}>{gate.word}</span>
      {:else}
        <button
          type="button"
          class="gate"
          aria-label="{gate.word}: switch the dependency operator for {name}"
          data-testid="gate-{name}"
          data-dependent={gate.dependent}
          data-set={gate.set}
          style:left={rem(gate.x)}
          style:top={rem(gate.y)}
          onclick={() => switchGate(gate)}
        >
          {gate.word}
        </button>
      {/if}
    {/each}
  </div>
</div>
{#if onchange !== undefined}
  <p class="refusal error-text" role="status" data-testid="graph-refusal">
    {refusal?.structure === structure ? refusal.text : dragProblem}
  </p>
{/if}

<style>
  .frame {
    display: grid;
    flex: 1;
    overflow-x: auto;
  }
  .canvas {
    position: relative;
    margin: auto;
  }
  .canvas > svg {
    position: absolute;
    inset: 0;
    width: 100%;
    height: 100%;
    overflow: visible;
  }
  g {
    color: var(--line-strong);
  }
  g.selected,
  .dragged {
    color: var(--ink);
  }
  .refused {
    color: var(--bad);
  }
  .line {
    fill: none;
    stroke: currentColor;
    stroke-width: 1.5;
  }
  .alternative {
    stroke-dasharray: 5 4;
  }
  .arrow {
    fill: currentColor;
  }
  .resource,
  .dot,
  .gate {
    position: absolute;
    transform: translate(-50%, -50%);
  }
  .resource {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    align-content: center;
    padding: 0 0.625rem;
    border: 1px solid var(--line-strong);
    border-radius: 7px;
    background: var(--surface);
    text-align: left;
    line-height: 1.3;
    white-space: nowrap;
  }
  .resource[aria-pressed='true'],
  .resource.target {
    border-color: var(--ink);
    box-shadow: 0 0 0 1px var(--ink);
    background: var(--sunken);
  }
  .resource.unavailable {
    border-style: dashed;
    box-shadow: none;
    color: var(--faint);
  }
  .resource > * {
    display: flex;
    align-items: center;
    gap: 0.25rem;
  }
  .resource span:not(.badge) {
    flex: 1;
    overflow: hidden;
    text-overflow: ellipsis;
  }
  b span {
    max-height: 3lh;
    line-height: 1.15;
    white-space: normal;
    overflow-wrap: anywhere;
  }
  small {
    font-size: 0.75rem;
  }
  small:not(.error-text) {
    color: var(--soft);
  }
  .dot {
    display: grid;
    place-items: center;
    width: 1.5rem;
    height: 1.5rem;
    cursor: crosshair;
    touch-action: none;
  }
  .dot::after {
    content: '';
    width: 0.625rem;
    height: 0.625rem;
    border: 1.5px solid var(--line-strong);
    border-radius: 50%;
    background: var(--surface);
  }
  .dot:hover::after,
  [aria-pressed='true'] + .dot::after {
    border-color: var(--ink);
    background: var(--ink);
  }
  .gate {
    display: grid;
    place-items: center;
    width: 2.25rem;
    height: 1.5rem;
    padding: 0;
    border: 1px solid var(--ink);
    border-radius: 999px;
    background: var(--surface);
    font-size: 0.75rem;
    font-weight: 600;
    line-height: 1;
  }
  .refusal {
    min-height: 1.5rem;
    padding: 0 1rem;
    font-size: 0.8125rem;
  }
</style>
