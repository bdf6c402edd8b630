<script lang="ts">
  import { payCharge, refund } from '../../actions/payments';
  import { get, nameOf, withQuery } from '../../api/http';
  import type { Charge, Page, Refund } from '../../api/resources';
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
  import Panel from '../../ui/Panel.svelte';
  import Sliced from '../../ui/Sliced.svelte';
  import Annotations from './Annotations.svelte';
  import PaymentEvents from './PaymentEvents.svelte';
  import TAccounts from './TAccounts.svelte';
  import { chargeLegs } from './chargeLegs';
  import { chargeEvents } from './eventSearch';

  let { id, back }: { id: string; back: string } = $props();
  const found = query<Charge>(() => nameOf('charges', id), 2000);
  // A charge has at most 50 refunds, which fit one page.
  const refunds = new Query(
    () => (found.data ? String(found.data.refunded.amount) : ''),
    async () => (await get<Page<Refund>>(withQuery('refunds', { charge: found.data?.name, oldest_first: true }))).data,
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
    <Panel title={t('Flow of money', '资金流向')}>
      <TAccounts legs={chargeLegs(charge, refunds.data ?? [])} />
      {#if charge.payer_account}
        <p class="note">
          {t('The payer stands for its balance, card or credit line. The merchant is paid at settlement, and is shown net of refunds.', '付款方含其余额、银行卡或信用额度。商户在结算时入账，所示金额已扣除退款。')}
        </p>
      {/if}
    </Panel>
    <Panel title={t('Refunds', '退款记录')}>
      <Loaded query={refunds}>
        {#snippet children(rows)}
          <Sliced
            title={t('Refunds', '退款记录')}
            rows={rows.toReversed()}
            size={20}
            headings={[t('Time', '时间'), t('Transfer', '流水号'), t('Reason', '原因'), t('#Amount', '#金额'), t('#Returned fee', '#退还手续费')]}
          >
            {#snippet row(refunded)}
              <td class="muted">{time(refunded.create_time)}</td>
              <td><Name name={refunded.transfer} /></td>
              <td class="prose">{refunded.reason}</td>
              <td class="number">{money(refunded.amount)}</td>
              <td class="number">{money(refunded.returned_fee)}</td>
            {/snippet}
          </Sliced>
        {/snippet}
      </Loaded>
    </Panel>
    <PaymentEvents subject={charge.name} expected={chargeEvents(charge, refunds.data ?? [])} />
  {/snippet}
</Loaded>
