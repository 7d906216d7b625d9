<!-- Registers a resource type. -->
<script lang="ts">
  import { registerType } from '../api/admin-actions';
  import { appearance } from '../stores/appearance.svelte';
  import { router } from '../stores/router.svelte';
  import { ui } from '../stores/ui.svelte';
  import { objectHref } from '../ui/routes';
  import PageHeader from '../ui/PageHeader.svelte';
  import SubBar from '../ui/SubBar.svelte';

  let name = $state('');
  let library = $state('');
  let problem = $state<string | null>(null);
  const id = $props.id();

  async function register(event: SubmitEvent): Promise<void> {
    event.preventDefault();
    ({ problem } = await ui.attempt(registerType(name.trim(), library.trim())));
    if (problem === null) router.go(objectHref('ResourceType', name.trim()));
  }
</script>

<SubBar crumbs={[['Types', '#/types'], ['New type']]} />
<PageHeader title="Register a resource type" icon="plus">
  If you do not have a resource library yet, run <code>cluster restype new</code> to create a project.
</PageHeader>
<div class="page-body">
  <form class="panel form" onsubmit={register}>
    <div class="form-row">
      <label for="{id}-name">Name</label>
      <input
        id="{id}-name"
        class="input"
        required
        pattern=".*\S.*"
        aria-describedby="{id}-name-help"
        bind:value={name}
        data-testid="type-name"
      />
      <p id="{id}-name-help">Enter a type name that the library's Startup function accepts.</p>
    </div>
    <div class="form-row">
      <label for="{id}-library">Library</label>
      <input
        id="{id}-library"
        class="input"
        required
        aria-describedby="{id}-library-help"
        bind:value={library}
        data-testid="type-library"
      />
      <p id="{id}-library-help">
        Enter the full path to a shared library or Windows DLL. The path must be the same on every
        node.
      </p>
    </div>
    <p class="error-text" role="alert" data-testid="type-problem">{problem}</p>
    <div class="page-actions">
      <button class="btn main" data-testid="type-register">Register</button>
      <code class="soft">
        {appearance.command(registerType(name || 'NAME', library || 'FILE').command)}
      </code>
    </div>
  </form>
</div>

<style>
  form {
    max-width: 52rem;
    padding: 1rem;
    gap: 0.625rem;
    overflow-wrap: anywhere;
  }
</style>
