<!-- Copies a text to the clipboard, and says whether that worked. -->
<script lang="ts">
  import Icon from './Icon.svelte';

  interface Props {
    text: () => string | Promise<string>;
    /** For screen readers; it begins with `caption`, if there is one. */
    label: string;
    caption?: string;
    icon?: string;
    testid?: string;
  }
  let { text, label, caption = '', icon = 'copy', testid }: Props = $props();

  const FEEDBACK_MS = 1500;
  let feedback = $state<string | null>(null);

  async function copy(): Promise<void> {
    try {
      const value = await text();
      await navigator.clipboard.writeText(value);
      feedback = 'Copied';
    } catch {
      feedback = 'The browser blocked clipboard access';
    }
    setTimeout(() => (feedback = null), FEEDBACK_MS);
  }
</script>

<button
  type="button"
  class="btn bare"
  aria-label={feedback ?? label}
  title={label}
  data-testid={testid}
  onclick={copy}
>
  <Icon name={icon} size={12} />{feedback ?? caption}
</button>
