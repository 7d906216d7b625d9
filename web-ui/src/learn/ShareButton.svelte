<!--
  Offers links to the simulation, and says for whom each works. Nothing is uploaded: a link holds
  all that it needs.
-->
<script lang="ts">
  import { playground, type ShareLink } from '../sim/playground.svelte';
  import { sim } from '../sim/sim.svelte';
  import CopyButton from '../ui/CopyButton.svelte';
  import Icon from '../ui/Icon.svelte';
  import { describeAudience } from './link-audience';

  /** Mail and chat programs tend to break longer links. */
  const LONG_LINK = 2000;

  let dialog: HTMLDialogElement;
  let links = $state.raw<readonly ShareLink[]>([]);

  async function open(): Promise<void> {
    links = await playground.shareLinks();
    dialog.showModal();
  }

  const fullUrl = (link: ShareLink) => `${location.origin}${location.pathname}${link.fragment}`;
</script>

<button type="button" class="btn" data-testid="sim-share" onclick={open}>
  <Icon name="share" />Share…
</button>
<dialog bind:this={dialog} class="popup" aria-labelledby="share-title" data-testid="share-dialog">
  <h2 id="share-title">Share this simulation</h2>
  {#each links as link (link.fragment)}
    {const url = $derived(fullUrl(link))}
    <section>
      <h3>{link.title}</h3>
      <div class="link-row">
        <input
          class="input"
          readonly
          aria-label={link.title}
          value={url}
          data-testid="share-link"
          onfocus={(event) => event.currentTarget.select()}
        />
        <CopyButton text={() => url} label="Copy the link" caption="Copy" />
      </div>
      <p>
        {link.note}
        {#if url.length > LONG_LINK}The link has {url.length.toLocaleString('en')} characters, so send
          it in a file.{/if}
      </p>
    </section>
  {/each}
  {#if links.length > 0}
    <p data-testid="share-audience">
      <b>{describeAudience(new URL(location.href), playground.isStandalone !== true)}</b>
      Anyone else can paste it into their own Wolfden dashboard, under <i>Learn</i>.
    </p>
  {/if}
  <form method="dialog">
    {#if !sim.isClusterCopy && links.length > 0}
      <a
        class="btn"
        download="shared.scenario"
        title="Run this file with cluster scenario run"
        href="data:text/plain;charset=utf-8,{encodeURIComponent(sim.text)}"
      >
        Save the script as a file
      </a>
    {/if}
    <button class="btn push-right">Close</button>
  </form>
</dialog>

<style>
  dialog[open] {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 0.75rem;
  }
  h2 {
    font-size: 1rem;
  }
  section {
    display: grid;
    gap: 0.25rem;
  }
  p {
    color: var(--soft);
  }
  b {
    color: var(--ink);
  }
  .link-row,
  form {
    display: flex;
    gap: 0.375rem;
  }
  input {
    flex: 1;
    width: 0;
  }
</style>
