<!-- A panel of sums, with a part for each currency. -->
<script lang="ts" generics="T extends { currency: string }">
  import type { Snippet } from 'svelte';
  import type { Totals } from '../../api/overview';
  import { t } from '../../state/preferences.svelte';
  import type { Query } from '../../state/query.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Panel from '../../ui/Panel.svelte';

  let { title, note, query, part }: { title: string; note: string; query: Query<Totals<T>>; part: Snippet<[T]> } = $props();
</script>

<Panel {title}>
  <Loaded {query}>
    {#snippet children({ totals, isCut })}
      {#if isCut}<p class="inset" role="alert">{t('Incomplete: only the newest rows were summed, at most 10,000.', '数据不完整：仅汇总了最新的记录，最多 10,000 条。')}</p>{/if}
      {#each totals as sums (sums.currency)}
        {#if totals.length > 1}<h3>{sums.currency}</h3>{/if}
        {@render part(sums)}
      {:else}
        <p class="empty">{t('Nothing here.', '暂无记录。')}</p>
      {/each}
      <p class="note">{note}</p>
    {/snippet}
  </Loaded>
</Panel>

<style>
  h3 { padding-top: 0.8rem; border-top: 1px solid var(--rule); }
  .inset { background: var(--warn-wash); }
</style>
