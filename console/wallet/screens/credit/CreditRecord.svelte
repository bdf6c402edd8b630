<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import type { CreditMark, Page } from '../../api/resources';
  import { session } from '../../state/session.svelte';
  import { type Words, days, wordIn } from '../../text/words';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';

  let { id }: { id: string } = $props();
  const ROWS_MAX = 200;
  const MARKS: Words = {
    granted: ['Limit set', '核定额度'], cured: ['Arrears ended', '逾期已结束'], bounced: ['Repayment taken back', '还款被撤回'], restructured: ['Restructured', '债务重组'],
    accelerated: ['Instalments called in', '分期提前到期'], recovered: ['Written-off debt repaid', '核销后还款'], amended: ['Record amended', '记录更正'],
    settled_for_less: ['Settled for less', '减免结清'], fraud: ['Cancelled as fraud', '因欺诈撤销'],
  };
  const marks = query<Page<CreditMark>>(() => `${session.account}/credit-lines/${id}/marks?limit=${ROWS_MAX}`);
</script>

<Screen title={t('Credit record', '信用记录')} back="/line/{id}">
  <Loaded query={marks}>
    {#snippet children({ data, has_more })}
      <div class="list">
        {#each data as mark, index (index)}
          {const amount = $derived(mark.corrected_amount ?? mark.amount)}
          {const notes = $derived([mark.date, mark.days_past_due && days(mark.days_past_due), mark.is_withdrawn && t('Withdrawn', '已撤销'), mark.reason])}
          <Row title={wordIn(MARKS, mark.kind)} note={notes.filter(Boolean).join(' · ')} end={amount && money(amount)} isVoid={mark.is_withdrawn} />
        {/each}
      </div>
      {#if has_more}<p class="note center">{t('Older entries are not shown.', '更早的记录未显示。')}</p>{/if}
      <p class="note">{t('The lender may report this record to a credit bureau. It stays after you close the service.', '授信方可能将此记录报送征信机构。关闭服务后记录仍会保留。')}</p>
    {/snippet}
  </Loaded>
</Screen>
