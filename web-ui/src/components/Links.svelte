<!--
  Who hears whom: the nodes on a ring, the witness beside them. A click cuts a wire or the way to the witness, another mends it.
  Of many nodes it is a matrix. Only in a lab.
-->
<script lang="ts">
  import { setLink, setStorage, type Action } from '../lib/actions';
  import { course } from '../lib/course.svelte';
  import { den } from '../lib/den.svelte';
  import { desk } from '../lib/desk.svelte';
  import { parts } from '../lib/quorum';
  import { pairs, spots, type Link } from '../lib/ring';
  import { sim } from '../sim/sim.svelte';
  import Matrix from './Matrix.svelte';

  /** More nodes than this are a matrix. */
  const RING = 6;
  const names = $derived(den.nodes.map((node) => node.Name));
  const witness = $derived(den.quorum?.Witness ?? null);
  const places = $derived(spots(names, 62, names.length === 3 ? 64 : 56, names.length === 1 ? 0 : 42));
  const links = $derived(pairs(names, den.lab?.Links ?? []));
  const at = (name: string) => places.find((place) => place.name === name) ?? { name, x: 0, y: 0 };
  const WITNESS = { x: 164, y: 56 };
  const split = $derived(den.lab === null ? [] : parts(den.lab, den.quorum));
  const running = $derived(
    new Set((den.lab?.Nodes ?? []).filter((node) => node.Process === 'running').map((node) => node.Name)),
  );
  const hears = (name: string) => running.has(name);
  const isStorageCut = (name: string) => den.process(name)?.StorageCut === true;

  const act = (link: Link) => setLink(link.from, link.to, link.cut === 'none');
  const words = (link: Link) => (link.cut === 'none' ? 'whole' : link.cut === 'both' ? 'cut' : 'cut one way');
  const preview = (action: Action | null) =>
    (desk.preview = action === null ? null : ((sim.isOn ? sim.words(action.requests) : null) ?? action.command));
  const press = (action: Action) => void (den.canAct && desk.perform(action));
  function keyed(event: KeyboardEvent, action: Action): void {
    if (event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    press(action);
  }
</script>

<figure class="links" aria-label="Who hears whom">
  {#if names.length <= RING}
    <svg viewBox="0 0 188 112" role="group" aria-label="Links">
      {#each links as link (`${link.from}-${link.to}`)}
        {@const [a, b] = [at(link.from), at(link.to)]}
        <g
          role="button"
          tabindex="0"
          aria-label="Link {link.from} to {link.to}: {words(link)}. {act(link).label}"
          data-testid="link-{link.from}-{link.to}"
          data-cut={link.cut}
          onclick={() => press(act(link))}
          onkeydown={(event) => keyed(event, act(link))}
          onpointerenter={() => preview(act(link))}
          onpointerleave={() => preview(null)}
          onfocus={() => preview(act(link))}
          onblur={() => preview(null)}
        >
          <title>{link.from} – {link.to}: {words(link)}. Click to {link.cut === 'none' ? 'cut' : 'repair'}.</title>
          <line class="reach" x1={a.x} y1={a.y} x2={b.x} y2={b.y} />
          <line
            class="wire"
            class:off={link.cut !== 'none'}
            class:none={!hears(link.from) || !hears(link.to)}
            x1={a.x}
            y1={a.y}
            x2={b.x}
            y2={b.y}
          />
        </g>
      {/each}
      {#if witness !== null}
        {#each names as name (name)}
          {@const isHost = witness.HostNode === name && witness.Healthy}
          <g
            role="button"
            tabindex="0"
            aria-label="Storage path of {name}: {isStorageCut(name) ? 'cut' : 'whole'}"
            data-testid="way-{name}"
            data-cut={isStorageCut(name)}
            data-host={isHost}
            onclick={() => press(setStorage(name, !isStorageCut(name)))}
            onkeydown={(event) => keyed(event, setStorage(name, !isStorageCut(name)))}
            onpointerenter={() => preview(setStorage(name, !isStorageCut(name)))}
            onpointerleave={() => preview(null)}
            onfocus={() => preview(setStorage(name, !isStorageCut(name)))}
            onblur={() => preview(null)}
          >
            <title>
              {name} and {witness.Resource}: {isStorageCut(name)
                ? 'cut'
                : isHost
                  ? 'the witness votes there'
                  : 'whole'}. Click to {isStorageCut(name) ? 'repair' : 'cut'}.
            </title>
            <line class="reach" x1={at(name).x} y1={at(name).y} x2={WITNESS.x} y2={WITNESS.y} />
            <line
              class={isHost ? 'hold' : 'wire none'}
              class:off={isStorageCut(name)}
              x1={at(name).x}
              y1={at(name).y}
              x2={WITNESS.x}
              y2={WITNESS.y}
            />
          </g>
        {/each}
        <rect
          x={WITNESS.x - 16}
          y={WITNESS.y - 16}
          width="32"
          height="32"
          rx="5"
          transform="rotate(45 {WITNESS.x} {WITNESS.y})"
          class="witness"
          class:away={!witness.Healthy}
        />
        <text x={WITNESS.x} y={WITNESS.y} class="small-text">{witness.Kind === 'FileShare' ? 'share' : 'disk'}</text>
      {/if}
      {#each places as place (place.name)}
        {@const isDown = !hears(place.name)}
        <g
          class="ball-of"
          class:down={isDown}
          role="button"
          tabindex="0"
          aria-label={place.name}
          style={course.colour(place.name)}
          onclick={() => desk.select({ Kind: 'Node', Name: place.name })}
          onkeydown={(event) => event.key === 'Enter' && desk.select({ Kind: 'Node', Name: place.name })}
        >
          <circle class="ball" cx={place.x} cy={place.y} r="17" />
          <text x={place.x} y={place.y}>{place.name.length > 4 ? `${place.name.slice(0, 3)}…` : place.name}</text>
        </g>
      {/each}
    </svg>
  {:else}
    <Matrix
      {names}
      {links}
      {hears}
      point={(link) => preview(link === null ? null : act(link))}
      press={(link) => press(act(link))}
    />
  {/if}
  {#if split.length > 1}
    <figcaption data-testid="parts">
      {split
        .map(
          (part) => `${part.nodes.length > 3 ? `${part.nodes.length} nodes` : part.nodes.join(' + ')}: ${part.votes}`,
        )
        .join(' | ')} <span class="soft">votes</span>
    </figcaption>
  {/if}
</figure>

<style>
  g {
    cursor: pointer;
    outline: none;
  }
  .reach {
    stroke: transparent;
    stroke-width: 12;
  }
  g:hover .wire,
  g:focus-visible .wire,
  g:hover .hold,
  g:focus-visible .hold {
    stroke: var(--ink);
    stroke-width: 3.5;
  }
  .hold.off {
    stroke: var(--bad);
    stroke-dasharray: 2 5;
  }
  .ball {
    fill: var(--f);
    stroke: var(--c);
  }
  .ball-of:focus-visible .ball {
    stroke-width: 4;
  }
  .down .ball {
    fill: var(--page);
    stroke: var(--bad);
    stroke-dasharray: 4 4;
  }
  .down text {
    fill: var(--bad);
    text-decoration: line-through;
  }
  .witness {
    fill: var(--surface);
    stroke: var(--ink);
    stroke-width: 2;
    pointer-events: none;
  }
  .witness.away {
    stroke: var(--line-strong);
    stroke-dasharray: 4 4;
  }
  .small-text {
    font-size: 11px;
    pointer-events: none;
  }
  :global(.grey) .down .ball,
  :global(.grey) .down text {
    stroke: var(--line-strong);
  }
  :global(.grey) .down text {
    stroke: none;
    fill: var(--soft);
  }
  figcaption {
    max-width: 13rem;
    text-align: center;
    font-size: 0.75rem;
    font-weight: 600;
  }
</style>
