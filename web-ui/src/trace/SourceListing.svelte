<!-- The lines of source code around the location of a warning or a finding. -->
<script lang="ts">
  import { encodeSegment, send } from '../api/client';
  import { errorText } from '../api/error-text';
  import type { Source } from '../api/types';

  let { resource, node, location }: { resource: string; node: string; location: string } = $props();

  /** A string, so that the source is not fetched again whenever the trace grows. */
  const place = $derived(JSON.stringify({ Node: node, Location: location }));
  const path = $derived(`/resources/${encodeSegment(resource)}/trace/source`);
  const source = $derived(
    send({ method: 'POST', path, body: JSON.parse(place) }) as Promise<Source>,
  );
</script>

{#await source then { Line, FirstLine, Lines }}
  <figure
    data-testid="source-listing"
    {@attach (figure) => figure.scrollIntoView({ block: 'nearest' })}
  >
    <ol class="listing">
      {#each Lines as text, i (i)}
        {const isTarget = $derived(FirstLine + i === Line)}
        <li class={{ selected: isTarget }} aria-current={isTarget}>
          <span>{FirstLine + i}</span>{text}
        </li>
      {/each}
    </ol>
    <figcaption>
      This listing shows the current version of the file on {node}. If you have edited the file
      since the library was built, the line numbers may not match.
    </figcaption>
  </figure>
{:catch error}
  <p>The source code cannot be shown. {errorText(error)}</p>
{/await}

<style>
  figure {
    max-width: 64rem;
    margin: 0.375rem 0;
    /* Clear of the command bar. */
    scroll-margin-bottom: 3.5rem;
  }
  .listing {
    border: 1px solid var(--line);
    border-radius: 0.375rem;
    background: var(--surface);
    tab-size: 4;
  }
  .listing li {
    padding-left: 3.5rem;
    text-indent: -3rem;
  }
  span {
    display: inline-block;
    width: 3rem;
    padding-right: 0.75rem;
    text-align: right;
    text-indent: 0;
    user-select: none;
  }
  figcaption {
    font-size: 0.75rem;
  }
</style>
