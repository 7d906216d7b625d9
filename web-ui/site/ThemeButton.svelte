<!-- Chooses the colours of the front page, the playground and the book. -->
<script lang="ts">
  import { appearance } from '../src/stores/appearance.svelte';
  import Icon from '../src/ui/Icon.svelte';

  const ICONS = { system: 'auto', light: 'sun', dark: 'moon' };
  const BOOK_THEME_KEY = 'mdbook-theme';

  function cycle(): void {
    appearance.cycleTheme();
    try {
      if (appearance.theme === 'system') localStorage.removeItem(BOOK_THEME_KEY);
      else localStorage.setItem(BOOK_THEME_KEY, appearance.theme === 'dark' ? 'coal' : 'light');
    } catch {
      // Some private windows block storage; the book then follows the system.
    }
  }
</script>

<button
  type="button"
  class="btn bare"
  aria-label="Change theme (currently {appearance.theme})"
  onclick={cycle}
>
  <Icon name={ICONS[appearance.theme]} />
</button>
