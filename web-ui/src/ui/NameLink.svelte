<!-- An object's name, as a link to its page. -->
<script lang="ts">
  import { objectHref, type LinkedKind } from './routes';

  let { kind, name }: { kind: LinkedKind; name: string } = $props();
</script>

<a class="name-link" href={objectHref(kind, name)}>{name}</a>
