<script lang="ts">
  import { payCharge, refund } from '../../actions/payments';
  import { nameOf, withQuery } from '../../api/http';
  import type { Charge, Refund } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { Query, query } from '../../state/query.svelte';
  import { shortId } from '../../text/labels';
  import { money } from '../../text/money';
  import { time } from '../../text/time';
  import Act from '../../ui/Act.svelte';
  import Badge from '../../ui/Badge.svelte';
  import Heading from '../../ui/Heading.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Name from '../../ui/Name.svelte';
  import Paged from '../../ui/Paged.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Annotations from './Annotations.svelte';
  import PaymentEvents from './PaymentEvents.svelte';
  import TAccounts from './TAccounts.svelte';
  import { chargeLegs } from './chargeLegs';

  let { id, back }: { id: string; back: string } = $props();
  const found = query<Charge>(() => nameOf('charges', id), 2000);
  const postings = new Query(
    () => (found.data ? `${found.data.state} ${found.data.refunded.amount}` : ''),
    () => chargeLegs(found.data as Charge),
    5000,
  );
</script>

<Heading title={shortId(id)} back={['payments/charges', back]}>
  {#if found.data?.state === 'unpaid'}
    <Act action={payCharge(found.data)} look="primary" />
  {:else if found.data?.payer_account && found.data.refunded.amount < found.data.amount.amount}
    <Act action={refund(found.data)} look="primary" />
  {/if}
</Heading>
<Loaded query={found}>
  {#snippet children(charge)}
    <dl class="box facts">
      <dt>{t('State', '状态')}</dt><dd><Badge value={charge.state} /></dd>
      <dt>{t('Amount', '金额')}</dt><dd>{money(charge.amount)}</dd>
      <dt>{t('Fee', '手续费')}</dt><dd>{money(charge.fee)}</dd>
      <dt>{t('Refunded', '已退款')}</dt><dd>{money(charge.refunded)}</dd>
      <dt>{t('Merchant', '商户')}</dt><dd><Name name={charge.merchant_account} /></dd>
      <dt>{t('Payer', '付款方')}</dt><dd><Name name={charge.payer_account} /></dd>
      {#if charge.out_trade_no}<dt>{t('Order number', '商户订单号')}</dt><dd>{charge.out_trade_no}</dd>{/if}
      <Annotations memo={charge.memo} metadata={charge.metadata} />
    </dl>
    <Panel title={t('Postings', '分录')}>
      <Loaded query={postings}>
        {#snippet children({ legs, isPartial })}
          <TAccounts {legs} />
          {#if charge.fee.amount}<p class="note">{t('The fee goes to the operator’s own account, which is not shown.', '手续费记入运营方账户，此处未列出。')}</p>{/if}
          {#if isPartial}<p class="note">{t('Later postings may be missing; see the statements.', '较晚的分录可能未列出，请查看账户明细。')}</p>{/if}
        {/snippet}
      </Loaded>
    </Panel>
    <Panel title={t('Refunds', '退款记录')}>
      <Paged
        title={t('Refunds', '退款记录')}
        path={withQuery('refunds', { charge: charge.name })}
        headings={[t('Time', '时间'), t('Transfer', '流水号'), t('Reason', '原因'), t('#Amount', '#金额'), t('#Returned fee', '#退还手续费')]}
      >
        {#snippet row(refunded: Refund)}
          <td class="muted">{time(refunded.create_time)}</td>
          <td><Name name={refunded.transfer} /></td>
          <td class="prose">{refunded.reason}</td>
          <td class="number">{money(refunded.amount)}</td>
          <td class="number">{money(refunded.returned_fee)}</td>
        {/snippet}
      </Paged>
    </Panel>
    {#if charge.create_time}<PaymentEvents subject={charge.name} accounts={[charge.merchant_account]} since={charge.create_time} />{/if}
  {/snippet}
</Loaded>
