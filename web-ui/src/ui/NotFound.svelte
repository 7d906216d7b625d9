<!--
  The page for an object that does not exist. It suggests the existing names, the most similar
  first.
-->
<script lang="ts">
  import { cluster } from '../stores/cluster.svelte';
  import { href, type LinkedKind } from './routes';
  import NameLink from './NameLink.svelte';
  import PageHeader from './PageHeader.svelte';
  import { bySimilarity } from './similar-names';

  interface Props {
    /** The noun for the object, such as `role`. */
    kind: string;
    name: string;
    known: readonly string[];
    objectKind: LinkedKind;
  }
  let { kind, name, known, objectKind }: Props = $props();

  const MAX_SHOWN = 12;
  const similar = $derived(bySimilarity(name, known).slice(0, MAX_SHOWN));
</script>

{#if cluster.snapshot === null}
  <PageHeader tone="unknown" title="Waiting for the cluster">
    Looking for the {kind} “{name}”.
  </PageHeader>
{:else}
  <PageHeader tone="unknown" title="There is no {kind} “{name}”">
    It may have been deleted or renamed. <a href={href(['log'], { text: name })}>
      Search the log for it
    </a>.
  </PageHeader>
  {#if similar.length > 0}
    <div class="page-body">
      <section class="panel" data-testid="similar-names">
        <header><h2>Did you mean one of these?</h2></header>
        <ul class="findings">
          {#each similar as other (other)}<li>
              <NameLink kind={objectKind} name={other} />
            </li>{/each}
        </ul>
      </section>
    </div>
  {/if}
{/if}
