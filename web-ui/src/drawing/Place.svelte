<!-- Where a group is: a token in the column of its owner. When the owner changes it travels, and its way is seen for a while. -->
<script lang="ts">
  import Icon from '../components/Icon.svelte';
  import { gaps, type GroupLook, type Lane } from '../lib/lanes';
  import type { Drawing, Token } from './drawing';

  interface Props {
    on: Drawing;
    name: string;
    /** The columns. */
    nodes: readonly string[];
    lane: Lane<GroupLook> | undefined;
    owner: string;
    token: Token;
    /** The moment that is shown. */
    at: number;
  }
  let { on, name, nodes, lane, owner, token, at }: Props = $props();

  /** So long after a move its way is still to be seen, ms. */
  const TRAIL_MS = 5000;
  const place = $derived(nodes.indexOf(owner));
  const before = $derived.by(() => {
    const earlier = lane?.spans.findLast((one) => one.owner !== owner && one.from < at);
    const gap = gaps(lane?.spans ?? [], at).at(-1);
    const away = gap?.isOpen === true ? at - gap.from : 0;
    return earlier !== undefined && at - earlier.to < TRAIL_MS + away ? nodes.indexOf(earlier.owner ?? '') : -1;
  });
</script>

<div class="place" role="cell">
  {#if before >= 0 && on.isKnown}
    <span class="tok ghost" style:--at={before} title="was on {nodes[before]}"></span>
    {#if before < place}<span class="trail" style="--a: {before}; --b: {place}; {on.colour(owner)}"></span>{/if}
  {/if}
  <!-- Of some groups of a report nobody has said yet where they are. -->
  {#if place >= 0}
    <span
      class="tok {token.kind}"
      style="--at: {place}; {token.kind === 'away' ? '' : on.colour(owner)}"
      data-testid="token-{name}"
      data-node={owner}
      data-kind={token.kind}
    >
      <Icon name={token.icon} size={13} /><span class="on">{owner}</span>{token.word}
    </span>
  {/if}
</div>
