<!-- The head of a page: one sentence, an explanation under it, and the page's actions. -->
<script lang="ts" module>
  const TONES = {
    good: { class: '', icon: 'check' },
    warn: { class: 'warn', icon: 'warning' },
    bad: { class: 'alarm', icon: 'alert' },
    unknown: { class: 'grey', icon: 'question' },
    simulated: { class: 'sim', icon: 'play' },
    neutral: { class: 'neutral', icon: 'info' },
  };
  export type HeaderTone = keyof typeof TONES;
</script>

<script lang="ts">
  import type { Snippet } from 'svelte';
  import Icon from './Icon.svelte';

  interface Props {
    title: string;
    tone?: HeaderTone;
    icon?: string;
    children?: Snippet;
    /** At the right end. */
    actions?: Snippet;
    /** Under the explanation. */
    below?: Snippet;
  }
  let { title, tone = 'neutral', icon, children, actions, below }: Props = $props();
</script>

<div class="head short">
  <div class="state {TONES[tone].class}">
    <span class="sign"><Icon name={icon ?? TONES[tone].icon} size={20} /></span>
    <h1 data-testid="page-title">{title}</h1>
    {#if children}<p data-testid="page-summary">{@render children()}</p>{/if}
    {#if below}<div class="header-controls">{@render below()}</div>{/if}
  </div>
  {#if actions}<div class="page-actions">{@render actions()}</div>{/if}
</div>
