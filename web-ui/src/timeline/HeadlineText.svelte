<!-- The headline that holds at the time shown: a sign, one sentence, and what it means. -->
<script lang="ts" module>
  import type { Headline } from './history';

  const SIGNS: Record<Headline['Severity'], { class: string; icon: string }> = {
    Healthy: { class: '', icon: 'check' },
    Warning: { class: 'warn', icon: 'warning' },
    Alarm: { class: 'alarm', icon: 'bolt' },
    QuorumLost: { class: 'alarm', icon: 'pause' },
    Unknown: { class: 'grey', icon: 'question' },
  };
  const NOT_KNOWN: Headline = {
    From: 0,
    Severity: 'Unknown',
    Title: 'No data for this time',
    Text: [],
  };
</script>

<script lang="ts">
  import type { Snippet } from 'svelte';
  import Icon from '../ui/Icon.svelte';
  import type { HistoryView } from './history-view.svelte';
  import HistoryText from './HistoryText.svelte';

  interface Props {
    view: HistoryView;
    /** Shown instead of the history's. */
    headline?: Headline;
    /** The element of the first sentence. */
    heading?: 'h1' | 'h2' | 'h3';
    /** Further sentences. */
    more?: Snippet;
    /** Under the text. */
    children?: Snippet;
  }
  let { view, headline, heading = 'h2', more, children }: Props = $props();

  const shown = $derived(headline ?? view.headline ?? NOT_KNOWN);
  const sign = $derived(SIGNS[shown.Severity]);
</script>

<div class="state {sign.class}" data-testid="state" data-severity={shown.Severity}>
  <span class="sign"><Icon name={sign.icon} size={22} /></span>
  <svelte:element
    this={heading}
    class="headline"
    title={shown.Title}
    aria-live="polite"
    data-testid="headline"
  >
    {shown.Title}
  </svelte:element>
  <p data-testid="subline"><HistoryText {view} text={shown.Text} /> {@render more?.()}</p>
  {@render children?.()}
</div>

<style>
  .headline:not(h1) {
    margin: 0;
    font-size: 1.25rem;
    font-weight: 600;
  }
</style>
