<script lang="ts">
  import { readSales } from '../../api/overview';
  import { t } from '../../state/preferences.svelte';
  import { Query } from '../../state/query.svelte';
  import { count } from '../../text/labels';
  import { money } from '../../text/money';
  import Totals from './Totals.svelte';

  let { since }: { since: string } = $props();
  const sales = new Query(() => since, readSales);
</script>

<Totals
  title={t('Charges and fees', '收款与手续费')}
  note={t('Paid charges that were created in the period, from any source of funds. A fee counts from settlement, net of refunds.', '期间内创建且已支付的收款单，含所有支付方式。手续费在结算时计入，已扣除退款部分。')}
  query={sales}
>
  {#snippet part({ currency, count: charges, paid, refunded, fees })}
    <p class="figure">{money({ amount: paid, currency })}</p>
    <dl class="facts">
      <dt>{t('Charges', '笔数')}</dt><dd>{count(charges)}</dd>
      <dt>{t('Refunded', '已退款')}</dt><dd>{money({ amount: refunded, currency })}</dd>
      <dt>{t('Fees', '手续费')}</dt><dd>{money({ amount: fees, currency })}</dd>
    </dl>
  {/snippet}
</Totals>
