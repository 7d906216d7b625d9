<!-- A state as an icon and a word. -->
<script lang="ts">
  import { humanize, stateTone, TONE_ICONS } from './format';
  import Icon from './Icon.svelte';
  import { isBad, type Status } from './status';

  let {
    state,
    style,
    isLastKnown = false,
  }: Omit<Status, 'isLastKnown'> & { isLastKnown?: boolean } = $props();
  const word = $derived(style?.label ?? humanize(state));
</script>

{#if isLastKnown}
  <span class="state-label faint"><Icon name="question" />Last known: {word.toLowerCase()}</span>
{:else}
  <span class={['state-label', { 'error-text': isBad({ state, style }) }]}>
    <Icon name={style?.icon ?? TONE_ICONS[stateTone(state)]} />{word}
  </span>
{/if}
