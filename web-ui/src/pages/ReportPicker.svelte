<!-- Takes the report files of `cluster dll inspect` and `cluster dll test`. -->
<script lang="ts">
  import { libraryReports } from './library-reports.svelte';
</script>

<p
  class="soft"
  ondragover={(event) => event.preventDefault()}
  ondrop={(event) => {
    event.preventDefault();
    void libraryReports.read(event.dataTransfer?.files);
  }}
>
  Drop a report from <code>cluster dll inspect --json</code> or <code>cluster dll test --json</code>
  here, or
  <label class="link">
    choose one<input
      type="file"
      accept=".json"
      multiple
      class="sr-only"
      data-testid="library-file"
      onchange={(event) => {
        void libraryReports.read(event.currentTarget.files);
        event.currentTarget.value = '';
      }}
    />
  </label>.
</p>
{#if libraryReports.problem !== null}<p class="error-text" role="alert">
    {libraryReports.problem}
  </p>{/if}
