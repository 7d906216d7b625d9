<!-- Takes the files of a real cluster, and says with which commands they are made. -->
<script lang="ts">
  import { dropped } from '../sim/files.svelte';
</script>

<label class="link">
  choose its <code class="mono">cluster.log</code> and <code class="mono">cluster.reg</code><input
    type="file"
    accept=".log,.reg,.json,.toml,.txt"
    multiple
    class="unseen"
    data-testid="real-files"
    onchange={(event) => (void dropped.take(event.currentTarget.files), (event.currentTarget.value = ''))}
  />
</label>
(<code class="mono">Get-ClusterLog -Destination .</code>, <code class="mono">reg export HKLM\Cluster cluster.reg</code>)
