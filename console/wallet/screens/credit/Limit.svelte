<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { money } from '../../../src/text/money';
  import { lends } from '../../api/lines';
  import type { CreditLine } from '../../api/resources';
  import { days, productName, word } from '../../text/words';

  let { line, all }: { line: CreditLine; all?: CreditLine[] } = $props();
  const late = $derived(days(line.days_past_due));
</script>

<div class={{ overdue: line.past_due.amount }}>
  <p><b>{productName(line.name)}</b>{#if line.state !== 'active'}<span class="badge">{word(line.state)}</span>{/if}</p>
  {#if lends(line, all)}
    <span class="label">{t('Available', '可用额度')}</span>
    <p class="figure">{money(line.available)}</p>
    <meter max={Number(line.limit.amount) || 1} value={Number(line.available.amount)} aria-label={t('Available', '可用额度')}></meter>
    <p class="label"><span>{t('Limit', '总额度')} {money(line.limit)}</span><span>{t('Owed', '待还')} {money(line.owed)}</span></p>
  {:else if line.past_due.amount}
    <span class="label">{t(`Overdue for ${late}`, `已逾期 ${late}`)}</span>
    <p class="figure">{money(line.past_due)}</p>
    <p class="label"><span>{t('No new credit', '额度不可用')}</span><span>{t('Owed', '待还')} {money(line.owed)}</span></p>
  {:else}
    <span class="label">{t('Owed', '待还')}</span>
    <p class="figure">{money(line.owed)}</p>
    <p class="label">{line.state === 'active' ? t('No new credit while other debt is overdue', '其他欠款逾期期间额度不可用') : t('No new credit', '额度不可用')}</p>
  {/if}
</div>

<style>
  div { --jade: var(--gold); --rule: #ffffff30; padding: 1.1rem 1.25rem; border-radius: 16px; background: linear-gradient(130deg, #12211d, #25453b); color: #fff; }
  .overdue { background: linear-gradient(130deg, #4a1210, #8f1d22); }
  p { display: flex; flex-wrap: wrap; align-items: baseline; justify-content: space-between; }
  b { margin-bottom: 0.9rem; color: var(--gold); }
  .label { font-size: 0.875rem; }
</style>
