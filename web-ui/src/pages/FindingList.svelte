<!--
  What the nodes have seen a library do wrong: forbidden calls, slow calls, deadlocks and crashes.
-->
<script lang="ts">
  import type { LibraryFinding } from '../stores/library-findings.svelte';
  import { href } from '../ui/routes';
  import { formatCount, formatTime, humanize } from '../ui/format';
  import Icon from '../ui/Icon.svelte';

  let { findings }: { findings: readonly LibraryFinding[] } = $props();
</script>

<ul class="findings">
  {#each findings as finding, i (i)}
    {const ofCall = $derived(finding.Call && ` of ${finding.Call}`)}
    {const inEntryPoint = $derived(finding.EntryPoint ? ` in ${finding.EntryPoint}` : '')}
    {const lastTime = $derived(formatTime(Date.parse(finding.Last)))}
    <li>
      <Icon name="warning" />
      <div>
        <b>
          {humanize(finding.Kind)}{ofCall}{inEntryPoint}.
        </b>
        {finding.Text}
        <p class="faint">
          {formatCount(finding.Count, 'time')} on {finding.Node}, most recently at {lastTime}.
          {#if finding.Resource}<a href={href(['resources', finding.Resource, 'trace'])}>
              View the trace for {finding.Resource}
            </a>{/if}
        </p>
      </div>
    </li>
  {/each}
</ul>
