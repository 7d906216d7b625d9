<!--
  A button that opens a list of actions and links. The list is in the top layer, so that nothing
  cuts it off.
-->
<script lang="ts">
  import { tick } from 'svelte';
  import WhatIfButton from '../sim/components/WhatIfButton.svelte';
  import { router } from '../stores/router.svelte';
  import { ui } from '../stores/ui.svelte';
  import Icon from './Icon.svelte';
  import { itemLabel, whyDisabled, type MenuItem } from './menu-items';

  interface Props {
    /**
     * Without it, the button shows three dots, and a right click on its table row opens the menu
     * too.
     */
    label?: string;
    icon?: string;
    /** The actions' target, appended to the label for screen readers. */
    object: string;
    testid: string;
    /** Read only while the menu is open. */
    items: readonly MenuItem[];
    large?: boolean;
    /** The items start forecasts. */
    whatIf?: boolean;
    /** The button shows only its label, and the parent styles it. */
    plain?: boolean;
  }
  let {
    label,
    icon,
    object,
    testid,
    items,
    large = false,
    whatIf = false,
    plain = false,
  }: Props = $props();

  let button: HTMLButtonElement;
  let list: HTMLDivElement;
  let isOpen = $state(false);
  /** Where the right click was. */
  let pointer: DOMRect | null = null;
  const id = $props.id();
  const name = $derived(`${label ?? 'Actions for'} ${object}`);

  /** Minimum distance to the window edge, in pixels. */
  const MARGIN = 8;

  $effect(() => {
    const row = label === undefined ? button.closest('tr') : null;
    row?.addEventListener('contextmenu', openAtPointer);
    return () => row?.removeEventListener('contextmenu', openAtPointer);
  });

  /** With Shift, the browser's own menu opens. */
  function openAtPointer(event: MouseEvent): void {
    if (event.shiftKey) return;
    event.preventDefault();
    if (list.contains(event.target as Node)) return;

    pointer = new DOMRect(event.clientX, event.clientY);
    // Releasing the button would dismiss a menu that was opened while it was down.
    const open = () => setTimeout(() => list?.togglePopover(true));
    if (event.buttons === 0) open();
    else addEventListener('pointerup', open, { once: true });
  }

  async function handleToggle(event: ToggleEvent): Promise<void> {
    isOpen = event.newState === 'open';
    if (!isOpen) {
      ui.commandPreview = null;
      pointer = null;
      return;
    }

    await tick();
    const anchor = pointer ?? button.getBoundingClientRect();
    const size = list.getBoundingClientRect();
    const fitsBelow = anchor.bottom + size.height + MARGIN < innerHeight;
    const maxLeft = document.documentElement.clientWidth - size.width - MARGIN;
    const top = fitsBelow ? anchor.bottom + 4 : Math.max(MARGIN, anchor.top - size.height - 4);
    list.style.left = `${Math.max(MARGIN, Math.min(anchor.left, maxLeft))}px`;
    list.style.top = `${top}px`;

    const firstItem =
      list.querySelector<HTMLElement>('.item[aria-disabled=false]') ??
      list.querySelector<HTMLElement>('.item');
    firstItem?.focus();
  }

  function handleKeydown(event: KeyboardEvent): void {
    const buttons = [...list.querySelectorAll('button')];
    const index = buttons.indexOf(document.activeElement as HTMLButtonElement);
    const next = { ArrowDown: index + 1, ArrowUp: index - 1, Home: 0, End: -1 }[event.key];
    if (next !== undefined) buttons.at(next % buttons.length)?.focus();
    else if (event.key === 'Escape' || event.key === 'Tab') close();
    else return;

    // The row around the menu must not handle these keys too.
    event.stopPropagation();
    if (event.key !== 'Tab') event.preventDefault();
  }

  function close(): void {
    list.hidePopover();
    button.focus();
  }

  function choose(item: MenuItem): void {
    close();
    if ('href' in item) router.go(item.href);
    else if ('onchoose' in item) item.onchoose();
    else if ('rename' in item) ui.renaming = item.rename;
    else if (item.needsConfirmation === true) ui.unconfirmed = item.action;
    else void ui.perform(item.action);
  }
</script>

<button
  bind:this={button}
  type="button"
  class={[plain ? 'plain' : 'btn', { bare: label === undefined, large, 'what-if': whatIf }]}
  popovertarget={id}
  aria-haspopup="menu"
  aria-expanded={isOpen}
  aria-label={name}
  data-testid={testid}
>
  {#if label === undefined}
    <Icon name="more" size={16} />
  {:else if plain}
    {label}
  {:else}
    {#if icon !== undefined}<Icon name={icon} size={12} />{/if}{label}<Icon name="down" size={11} />
  {/if}
</button>
<div
  bind:this={list}
  {id}
  class={['popup', { empty: !isOpen }]}
  popover="auto"
  role="menu"
  tabindex="-1"
  aria-label={name}
  ontoggle={handleToggle}
  onkeydown={handleKeydown}
>
  {#if isOpen}
    {#each items as item (item.key)}
      {const reason = $derived(whyDisabled(item))}
      {const action = $derived('action' in item ? item.action : null)}
      {const preview = $derived(() => (ui.commandPreview = action?.command ?? null))}
      <div class={['entry', { 'starts-section': item.startsSection }]} role="none">
        <button
          type="button"
          role="menuitem"
          class="item"
          aria-disabled={reason !== undefined}
          data-testid="{testid}-{item.key}"
          title={action?.hint}
          onclick={() => reason === undefined && choose(item)}
          onpointerenter={preview}
          onfocus={preview}
        >
          {#if item.icon !== undefined}<Icon name={item.icon} size={13} />{/if}<span>
            {itemLabel(item)}
          </span>
          {#if reason ?? item.note}<small>{reason ?? item.note}</small>{/if}
        </button>
        {#if action !== null && reason === undefined}<WhatIfButton
            {action}
            role="menuitem"
            onpick={close}
          />{/if}
      </div>
    {/each}
  {/if}
</div>

<style>
  .popup {
    /* The parent ignores pointer events while it is not hovered. */
    pointer-events: auto;
    position: fixed;
    inset: auto;
    margin: 0;
    width: max-content;
    min-width: 11rem;
    max-width: calc(100vw - 1rem);
    max-height: calc(100dvh - 1rem);
  }
  .popup.empty {
    opacity: 0;
  }
  .entry {
    display: flex;
    align-items: center;
    gap: 0.5rem;
  }
  .entry > :global(.btn) {
    height: 1.5rem;
    font-size: 0.75rem;
  }
  .starts-section {
    margin-top: 0.375rem;
    padding-top: 0.375rem;
    border-top: 1px solid var(--line);
  }
  .item {
    display: flex;
    flex: 1;
    align-items: center;
    gap: 0.5rem;
    min-height: 1.875rem;
    padding: 0.25rem 0.625rem;
    border: 0;
    border-radius: 0.375rem;
    background: none;
    text-align: left;
    outline-offset: -2px;
  }
  .item:hover,
  .item:focus-visible {
    background: var(--sunken);
  }
  .item[aria-disabled='true'] {
    color: var(--faint);
    cursor: default;
  }
  small {
    margin-left: auto;
    padding-left: 0.75rem;
    color: var(--faint);
    font-size: 0.75rem;
  }
  @media (pointer: coarse) {
    .item {
      min-height: 2.75rem;
    }
  }
</style>
