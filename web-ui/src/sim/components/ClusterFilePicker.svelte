<!-- A file picker for a real cluster's files, with the commands that produce them. -->
<script lang="ts">
  import { importedFiles } from '../imported-files.svelte';
</script>

<label class="link">
  choose its <code class="mono">cluster.log</code> and <code class="mono">cluster.reg</code><input
    type="file"
    accept=".log,.reg,.json,.toml,.txt"
    multiple
    class="sr-only"
    data-testid="real-files"
    onchange={(event) => {
      void importedFiles.read(event.currentTarget.files);
      event.currentTarget.value = '';
    }}
  />
</label>
(<code class="mono">Get-ClusterLog -Destination .</code>,
<code class="mono">reg export HKLM\Cluster cluster.reg</code>)
