<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { money } from '../../../src/text/money';
  import type { CreditLine } from '../../api/resources';
  import { dailyRate, percent } from '../../text/words';
  import Facts from '../../ui/Facts.svelte';

  let { rates }: { rates: CreditLine['rates'] } = $props();
  const least = $derived(rates.late_fee_min && money(rates.late_fee_min));
  const yearly = (ppm: number) => t(`${percent(ppm)} a year`, `年化 ${percent(ppm)}（单利）`);
</script>

<div class="card">
  <Facts
    facts={[
      [t('Interest', '利息'), yearly(rates.annual_interest_ppm), dailyRate(rates.daily_interest_ppm)],
      [t('Penalty', '罚息'), rates.daily_penalty_ppm ? dailyRate(rates.daily_penalty_ppm) : '', t('On overdue principal', '按逾期本金计收')],
      [t('Late fee', '违约金'), rates.late_fee_ppm ? percent(rates.late_fee_ppm) : '', t('Of the unpaid minimum', '按最低还款额未还部分计收')],
      [t('Lowest late fee', '最低违约金'), least ?? ''],
      [t('Cap on all costs', '综合成本上限'), rates.cost_cap_ppm ? yearly(rates.cost_cap_ppm) : ''],
    ]}
  />
  <p class="note">{t('Cash and what you carry over from a bill bear interest. If the rate changes, what you owe by then keeps its own.', '借款和账单结转部分计息。利率调整时，已有欠款沿用原利率。')}</p>
</div>
{#if rates.instalment_fees.length}
  <h2 class="heading">{t('Fee for a whole plan', '分期总费率')}</h2>
  <div class="card">
    <Facts facts={rates.instalment_fees.map(({ periods, fee_ppm }) => [t(`${periods} months`, `${periods} 期`), percent(fee_ppm)])} />
    <p class="note">{t('These are not annual rates. Each plan shows its own before you confirm.', '以上不是年化利率。确认分期前会显示其年化利率。')}</p>
  </div>
{/if}
