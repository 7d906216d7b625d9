<!-- Shows the command line of the last action, or of the hovered button. -->
<script lang="ts">
  import { ui, type CommandRecord } from '../stores/ui.svelte';
  import { sim } from '../sim/sim.svelte';
  import Icon from './Icon.svelte';
  import { appearance } from '../stores/appearance.svelte';

  /** How long "Copied" is shown. */
  const COPIED_MS = 1500;

  let copied = $state<string | null>(null);
  let isOpen = $state(false);

  const OUTCOMES: Record<CommandRecord['outcome'], { icon: string; tone: string; text: string }> = {
    sent: { icon: 'dots', tone: 'busy', text: 'sent' },
    accepted: { icon: 'check', tone: 'good', text: 'accepted' },
    failed: { icon: 'cross', tone: 'bad', text: 'failed' },
    refused: { icon: 'cross', tone: 'bad', text: 'refused' },
    unknown: { icon: 'question', tone: 'warn', text: 'outcome unknown' },
    unreachable: { icon: 'alert', tone: 'bad', text: 'no response' },
  };

  const commands = $derived(ui.commands.filter((record) => record.isSimulated === sim.isActive));
  const last = $derived(commands[0]);
  const line = $derived(
    ui.commandPreview ?? (sim.isActive ? sim.actions.at(-1)?.text : last?.command) ?? null,
  );
  const prompt = $derived.by(() => {
    if (sim.isActive) return '>';
    return appearance.usesPowerShell ? 'PS>' : '$';
  });

  async function copy(command: string): Promise<void> {
    try {
      await navigator.clipboard.writeText(appearance.command(command));
      copied = command;
    } catch {
      copied = null;
    }
    setTimeout(() => (copied = null), COPIED_MS);
  }
</script>

<footer>
  {#if isOpen}
    <ol class="past" aria-label="Earlier commands">
      {#each commands as record (record.id)}
        <li data-tone={OUTCOMES[record.outcome].tone}>
          <Icon name={OUTCOMES[record.outcome].icon} size={12} /><code class="mono">
            {appearance.command(record.command)}
          </code>
          <span class="outcome">{OUTCOMES[record.outcome].text}</span>
          <button type="button" class="btn" onclick={() => copy(record.command)}>
            {copied === record.command ? 'Copied' : 'Copy'}
          </button>
        </li>
      {/each}
    </ol>
  {/if}
  <div class="line">
    <span class="prompt mono" aria-hidden="true">
      {prompt}
    </span>
    {#if line === null}
      <span class="hint">Hover over a button to see the equivalent command.</span>
    {:else}
      <code class={['mono', { preview: ui.commandPreview !== null }]} data-testid="command">
        {appearance.command(line)}
      </code>
      {#if ui.commandPreview === null && last !== undefined && !sim.isActive}
        <span
          class="outcome"
          data-tone={OUTCOMES[last.outcome].tone}
          role="status"
          data-testid="outcome"
          data-outcome={last.outcome}
        >
          <Icon name={OUTCOMES[last.outcome].icon} size={12} />{OUTCOMES[last.outcome].text}
        </span>
      {/if}
    {/if}
    <span class="end">
      {#if last !== undefined}
        <button type="button" class="btn" data-testid="copy" onclick={() => copy(last.command)}>
          <Icon name="copy" size={12} />{copied === last.command ? 'Copied' : 'Copy'}
        </button>
        <button
          type="button"
          class="btn"
          aria-expanded={isOpen}
          aria-label="{commands.length} earlier commands"
          onclick={() => (isOpen = !isOpen)}
        >
          {commands.length}<Icon name="down" size={11} />
        </button>
      {/if}
      {#if !sim.isActive}<span class="segmented" role="group" aria-label="Command syntax">
          <button
            type="button"
            aria-pressed={!appearance.usesPowerShell}
            onclick={() => appearance.setPowerShell(false)}
          >
            CLI
          </button>
          <button
            type="button"
            aria-pressed={appearance.usesPowerShell}
            onclick={() => appearance.setPowerShell(true)}
          >
            PowerShell
          </button>
        </span>{/if}
    </span>
  </div>
</footer>

<style>
  footer {
    position: relative;
  }
  :global(html[data-present]) .line {
    min-height: 2rem;
    padding-block: 0;
  }
  .line {
    display: flex;
    align-items: center;
    gap: 0.625rem;
    min-height: 2.5rem;
    padding: 0.25rem var(--gutter);
  }
  .prompt {
    color: var(--ink);
    font-weight: 700;
  }
  code {
    min-width: 0;
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  .preview {
    color: var(--soft);
    font-style: italic;
  }
  .hint {
    overflow: hidden;
    white-space: nowrap;
    text-overflow: ellipsis;
    color: var(--faint);
    font-size: 0.8125rem;
  }
  .outcome {
    display: inline-flex;
    gap: 0.25rem;
    align-items: center;
    color: var(--tone);
    font-size: 0.78125rem;
    white-space: nowrap;
  }
  .end {
    display: flex;
    gap: 0.375rem;
    margin-left: auto;
  }
  .past {
    position: absolute;
    right: 0.75rem;
    bottom: 100%;
    width: min(35rem, calc(100vw - 1.5rem));
    max-height: 18.75rem;
    margin-bottom: 0.375rem;
    overflow-y: auto;
    border: 1px solid var(--line-strong);
    border-radius: 0.5625rem;
    background: var(--surface);
    box-shadow: var(--shadow-high);
    z-index: 10;
  }
  .past li {
    display: flex;
    gap: 0.625rem;
    align-items: center;
    padding: 0.3125rem 0.625rem;
    color: var(--tone);
  }
  .past li + li {
    border-top: 1px solid var(--line);
  }
  .past code {
    flex: 1;
    color: var(--ink);
  }
  /* On a phone, the command gets a line of its own above the buttons. */
  @media (max-width: 700px) {
    .line:has(code) {
      flex-wrap: wrap;
      row-gap: 0.25rem;
    }
    .line code {
      flex: 1 0 80%;
    }
  }
</style>
