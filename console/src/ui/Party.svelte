<!-- An account by its display name. For an order it shows the side that is not `self`. Anyone can have any name, so the alias or id follows. -->
<script lang="ts">
  import { personOf } from '../api/people';
  import { aliases } from '../state/aliases.svelte';
  import { changes } from '../state/changes.svelte';
  import { Query } from '../state/query.svelte';
  import { shortId } from '../text/labels';
  import Name from './Name.svelte';

  /** With `isOptional`, an order that has no other side shows nothing instead of its id. */
  let { name, self = '', isOptional = false }: { name: string; self?: string; isOptional?: boolean } = $props();
  const found = new Query(() => name, (key) => personOf(key, self, changes.count));
</script>

<span aria-busy={Boolean(name) && !found.loadedAt && !found.problem}>
  {#if found.data?.name}
    <Name name={found.data.account} text={found.data.name} /> <span class="note">{shortId(aliases.of(found.data.account))}</span>
  {:else if found.data || !isOptional}
    <Name name={found.data?.account ?? name} />
  {/if}
</span>

<style>
  .note { font-weight: 400; white-space: nowrap; }
</style>
