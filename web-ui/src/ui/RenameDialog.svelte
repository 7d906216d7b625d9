<!-- Asks for an object's new name. -->
<script lang="ts">
  import { renameObject, type Renamable } from '../api/admin-actions';
  import { appearance } from '../stores/appearance.svelte';
  import { router } from '../stores/router.svelte';
  import { ui } from '../stores/ui.svelte';
  import { href } from './routes';

  let { object }: { object: Renamable } = $props();

  const id = $props.id();
  let dialog = $state<HTMLDialogElement>();
  let typedName = $derived(object.name);
  let problem = $state<string | null>(null);

  async function rename(event: SubmitEvent): Promise<void> {
    event.preventDefault();
    const newName = typedName.trim();
    const [section, shownName, ...tab] = router.path;
    const isOnOwnPage =
      section === `${object.kind}s` && shownName?.toLowerCase() === object.name.toLowerCase();

    ({ problem } = await ui.attempt(renameObject(object, newName)));
    if (problem !== null) return;

    dialog?.close();
    if (isOnOwnPage) router.replace(href([section, newName, ...tab]));
  }
</script>

<dialog
  bind:this={dialog}
  class="popup"
  aria-labelledby={id}
  onclose={() => (ui.renaming = null)}
  {@attach (element) => element.showModal()}
>
  <form onsubmit={rename}>
    <h2 {id}>Rename {object.name}</h2>
    <input
      class="input"
      aria-label="New name"
      aria-invalid={problem !== null}
      autocomplete="off"
      required
      bind:value={typedName}
      onfocus={(event) => event.currentTarget.select()}
    />
    {#if problem !== null}<p class="error-text" role="alert">{problem}</p>{/if}
    <code>{appearance.command(renameObject(object, typedName.trim()).command)}</code>
    <div class="page-actions">
      <button type="button" class="btn large push-right" onclick={() => dialog?.close()}>
        Cancel
      </button>
      <button class="btn large main">Rename</button>
    </div>
  </form>
</dialog>

<style>
  form {
    display: grid;
    gap: 0.625rem;
    overflow-wrap: anywhere;
  }
  h2 {
    font-size: 1rem;
  }
</style>
