<script lang="ts">
  import { idOf } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import type { CreditCase, Page } from '../../api/resources';
  import { session } from '../../state/session.svelte';
  import { wordIn } from '../../text/words';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';
  import { CASES, caseNote } from './cases';

  let { id }: { id: string } = $props();
  const ROWS_MAX = 200;
  const cases = query<Page<CreditCase>>(() => `${session.account}/credit-lines/${id}/cases?limit=${ROWS_MAX}`);

  function routeOf({ kind, purchase }: CreditCase) {
    if (purchase) return `/activity/${id}.${idOf(purchase)}`;
    return { rate_set: `/rates/${id}`, restructuring_granted: `/line/${id}` }[kind];
  }
</script>

<Screen title={t('Disputes and decisions', '争议与处理结果')} back="/line/{id}">
  <Loaded query={cases}>
    {#snippet children({ data, has_more })}
      <div class="list">
        {#each data as entry, index (index)}
          <Row title={wordIn(CASES, entry.kind)} note={caseNote(entry)} href={routeOf(entry)} />
        {:else}
          <p class="empty">{t('None yet. To dispute a purchase, open it.', '暂无记录。如需提出争议，请打开该笔消费。')}</p>
        {/each}
      </div>
      {#if has_more}<p class="note center">{t('Older entries are not shown.', '更早的记录未显示。')}</p>{/if}
    {/snippet}
  </Loaded>
</Screen>
