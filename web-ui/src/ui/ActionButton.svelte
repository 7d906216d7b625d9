<!-- A button for one action. On hover or focus it previews its command line in the command bar. -->
<script lang="ts">
  import { onDestroy, untrack } from 'svelte';
  import type { Action } from '../api/actions';
  import { cluster } from '../stores/cluster.svelte';
  import { ui } from '../stores/ui.svelte';
  import Icon from './Icon.svelte';

  interface Props {
    action: Action;
    icon?: string;
    /** Shown instead of the action's label. */
    text?: string;
    /** The action's target, appended to the label for screen readers. */
    object?: string;
    testid?: string;
    danger?: boolean;
    /** The page's primary button. */
    main?: boolean;
    /** Why the action is impossible now. The button keeps the focus, and does nothing. */
    disabled?: string;
    onAccepted?: () => void;
  }
  let {
    action,
    icon,
    text,
    object,
    testid,
    danger = false,
    main = false,
    disabled,
    onAccepted,
  }: Props = $props();

  let busy = $state(false);

  async function handleClick(): Promise<void> {
    if (busy || disabled !== undefined) return;
    busy = true;
    const accepted = await ui.perform(action);
    busy = false;
    if (accepted) onAccepted?.();
  }

  let preview: string | null = null;

  function showPreview(): void {
    preview = action.command;
    ui.commandPreview = preview;
  }

  function hidePreview(): void {
    preview = null;
    ui.commandPreview = null;
  }

  function withdrawPreview(): void {
    if (preview !== null && ui.commandPreview === preview) hidePreview();
  }

  // The action may change while the button keeps the pointer or the focus.
  $effect(() => {
    if (action.command !== preview && preview !== null) untrack(withdrawPreview);
  });

  // A button that is removed under the pointer gets no `pointerleave` event.
  onDestroy(withdrawPreview);
</script>

<button
  type="button"
  class={['btn', { danger, main, busy }]}
  data-testid={testid}
  title={disabled ?? action.hint}
  aria-label={object === undefined ? undefined : `${text ?? action.label} ${object}`}
  aria-busy={busy}
  aria-disabled={disabled !== undefined}
  disabled={!cluster.canAct}
  onclick={handleClick}
  onpointerenter={showPreview}
  onpointerleave={hidePreview}
  onfocus={showPreview}
  onblur={hidePreview}
>
  {#if icon !== undefined}<Icon name={busy ? 'dots' : icon} size={12} />{/if}{text ?? action.label}
</button>

<style>
  .busy,
  [aria-disabled='true'] {
    opacity: 0.65;
  }
</style>
