<!-- A state: a word, a sign and a colour, so that none of the three is needed alone. -->
<script lang="ts">
  import { SIGNS, spaced, tone as toneOf, type Tone } from '../lib/words';
  import Icon from './Icon.svelte';

  let { state, text, tone, detail }: { state: string; text?: string; tone?: Tone; detail?: string } = $props();
  const shade = $derived(tone ?? toneOf(state));
</script>

<span class="chip" data-tone={shade} data-state={state} title={detail}>
  <span class="sign" class:moving={shade === 'busy'}><Icon name={SIGNS[shade]} size={11} /></span>{text ??
    spaced(state)}
</span>

<style>
  .chip {
    display: inline-flex;
    align-items: center;
    gap: 0.25rem;
    padding: 1px 0.5rem 1px 0.375rem;
    border-radius: 6.1875rem;
    background: var(--wash);
    color: var(--tone);
    font-size: 0.75rem;
    font-weight: 600;
    line-height: 1.125rem;
    white-space: nowrap;
  }
  .sign {
    display: inline-flex;
  }
  .moving {
    animation: breathe 1.2s ease-in-out infinite;
  }
  @keyframes breathe {
    50% {
      opacity: 0.35;
    }
  }
</style>
