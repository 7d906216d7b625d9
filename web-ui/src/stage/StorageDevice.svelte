<!-- A disk, drawn as a cylinder, or a file share or cloud witness, drawn as a box. -->
<script lang="ts">
  import type { Snippet } from 'svelte';

  interface Props {
    /** Identifies it for the wires, and when it slides to another node. */
    box: string;
    isDisk?: boolean;
    /** The node that holds it and can use it. */
    holder?: string;
    note?: string;
    isImpaired?: boolean;
    children: Snippet;
  }
  let { box, isDisk = true, holder, note = '', isImpaired = false, children }: Props = $props();
</script>

<div
  class={['device', { disk: isDisk, unused: holder === undefined, impaired: isImpaired }]}
  data-box={box}
  data-slides={holder}
>
  <b>{@render children()}</b>
  {#if note !== ''}<small>{note}</small>{/if}
</div>

<style>
  .device {
    position: relative;
    display: grid;
    align-content: center;
    min-height: 2.375rem;
    padding: 0.125rem 0.5rem;
    border: 1.25px solid var(--c, var(--line-strong));
    border-radius: 0.625rem;
    background: color-mix(in srgb, var(--f, var(--surface)) 45%, var(--surface));
    font-size: 0.75rem;
    line-height: 1.1;
    text-align: center;
  }
  .disk {
    padding-top: 0.75rem;
    border-radius: 50% / 0.375rem;
  }
  .disk::before {
    content: '';
    position: absolute;
    inset: -1px -1px auto;
    height: 0.75rem;
    border: inherit;
    border-radius: 50%;
    background: var(--f, var(--surface));
  }
  .unused {
    --c: var(--line-strong);
    --f: var(--surface);
    border-style: dashed;
    color: var(--soft);
  }
  .impaired {
    --c: var(--warn);
  }
  small {
    color: var(--soft);
    font-size: 0.75rem;
  }
  .impaired small {
    color: var(--warn);
    font-weight: 600;
  }
</style>
