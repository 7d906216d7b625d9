<!--
  The links of many nodes as a matrix; an isolated node shows as a light stripe. A click cuts or
  repairs a link.
-->
<script lang="ts">
  import type { Link } from './ring-layout';

  interface Props {
    names: readonly string[];
    links: readonly Link[];
    isRunning: (name: string) => boolean;
    /** Called with the hovered link, or with null when the pointer leaves. */
    onHover: (link: Link | null) => void;
    onSelect: (link: Link) => void;
  }
  let { names, links, isRunning, onHover, onSelect }: Props = $props();

  /** The values of a cell; 0 is on the diagonal. */
  const CONNECTED = 1;
  const DISCONNECTED = 2;

  const cells = $derived.by(() => {
    const indexByName = new Map(names.map((name, i) => [name, i]));
    const rows = names.map(() => new Uint8Array(names.length));
    for (const link of links) {
      const a = indexByName.get(link.from) ?? 0;
      const b = indexByName.get(link.to) ?? 0;
      const isConnected = link.cut === 'none' && isRunning(link.from) && isRunning(link.to);
      const value = isConnected ? CONNECTED : DISCONNECTED;
      if (rows[a] !== undefined) rows[a][b] = value;
      if (rows[b] !== undefined) rows[b][a] = value;
    }
    return rows;
  });

  /** One SVG path for all cells of a value, merging neighbours in a row. */
  function cellsPath(value: number): string {
    const pieces: string[] = [];
    for (const [y, row] of cells.entries()) {
      for (let x = 0; x < row.length; x++) {
        const from = x;
        while (row[x] === value) x++;
        if (x > from) pieces.push(`M${from} ${y}h${x - from}v1h${from - x}z`);
      }
    }
    return pieces.join('');
  }

  const cut = $derived(links.filter((link) => link.cut !== 'none').length);

  function linkAt(event: MouseEvent & { currentTarget: SVGElement }): Link | null {
    const box = event.currentTarget.getBoundingClientRect();
    const nameAt = (fraction: number) => names[Math.floor(fraction * names.length)];
    const a = nameAt((event.clientX - box.left) / box.width);
    const b = nameAt((event.clientY - box.top) / box.height);
    return (
      links.find(
        (link) => (link.from === a && link.to === b) || (link.from === b && link.to === a),
      ) ?? null
    );
  }

  function handleClick(event: MouseEvent & { currentTarget: SVGElement }): void {
    const link = linkAt(event);
    if (link !== null) onSelect(link);
  }
</script>

<!-- Keyboard users type `lab cut n1 n2` into the search field instead. -->
<!-- svelte-ignore a11y_click_events_have_key_events, a11y_no_noninteractive_element_interactions -->
<svg
  viewBox="0 0 {names.length} {names.length}"
  role="img"
  aria-label="{cut} of the {links.length} links between the nodes are cut"
  data-testid="matrix"
  data-cut={cut}
  onclick={handleClick}
  onpointermove={(event) => onHover(linkAt(event))}
  onpointerleave={() => onHover(null)}
>
  <path class="connected" d={cellsPath(CONNECTED)} />
  <path class="disconnected" d={cellsPath(DISCONNECTED)} />
</svg>

<style>
  svg {
    width: 7.25rem;
    cursor: pointer;
  }
  .connected {
    fill: light-dark(#b3b8c4, #4a5160);
  }
  .disconnected {
    fill: var(--bad-wash);
  }
</style>
