<!-- A service order. The mark 信用支付 must be at least 14 px, in either language. -->
<script lang="ts">
  import { get, idOf } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import { date, plusDays, time } from '../../../src/text/time';
  import type { Payee, ServiceOrder } from '../../api/resources';
  import Sources from '../../pay/Sources.svelte';
  import { checkBalance, checkCardCap, checkNotFrozen } from '../../pay/checks';
  import type { Fact } from '../../pay/confirmation';
  import { type Source, fee, from, toPayee } from '../../pay/facts';
  import { sheet } from '../../pay/sheet.svelte';
  import { session } from '../../state/session.svelte';
  import Facts from '../../ui/Facts.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Message from '../../ui/Message.svelte';
  import Name from '../../ui/Name.svelte';
  import Reference from '../../ui/Reference.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';
  import { inReturnPeriod, orderState } from './orderState';

  let { id }: { id: string } = $props();
  const [POLL_MS, POSTPONED_DAYS] = [3000, 7];
  const order = query<ServiceOrder>(() => `service-orders/${id}`, POLL_MS);
  const isEstimate = $derived(order.data?.risk_fund_kind === 'estimate_order_cost');
  const isReturnable = $derived(order.data && inReturnPeriod(order.data) && !order.data.requested_return);
  let source = $state.raw<Source>();
  const merchantOf = async ({ merchant_account }: ServiceOrder) => toPayee(await get<Payee>(`${merchant_account}/payee`));

  function fundOf({ state, total, risk_fund, confirm_time, deposit_paid }: ServiceOrder): Fact {
    const isOver = state === 'revoked' || state === 'expired';
    if (isEstimate) return [t('Estimated cost', '预估费用'), money(risk_fund), isOver || total ? undefined : t('The final total may be higher or lower', '实际结算金额可能高于或低于预估')];
    if (isOver) return [t('Deposit', '押金'), money(risk_fund), deposit_paid ? t('Returned', '已退回') : t('Not taken', '未收取')];
    const settled = deposit_paid ? t('Paid from your balance', '已从余额支付') : t('Waived', '已免押金');
    return [t('Deposit', '押金'), money(risk_fund), confirm_time ? settled : t('Waived if your score qualifies, or else paid from your balance', '支付分达标即免押，否则从余额扣除')];
  }

  function collectionOf({ state, pay_later, collection }: ServiceOrder): Fact {
    const label = t('Collection', '自动扣款');
    if (pay_later && (state === 'created' || state === 'confirmed')) return [label, t('7 days after receipt', '确认收货 7 天后')];
    if (state !== 'completed' || !collection || collection.in_progress) return [label, ''];
    const next = time(collection.next_attempt_time ?? collection.due_time).slice(0, 16);
    if (collection.attempts && Date.parse(collection.next_attempt_time ?? '') > Date.parse(collection.due_time)) return [label, next, t('The last attempt failed', '上次扣款失败')];
    return [label, next, isReturnable ? t('Until then, you can return the goods', '此前可申请退货') : undefined];
  }

  async function confirm(current: ServiceOrder) {
    await checkNotFrozen();
    sheet.open({
      title: t('信用支付 · Confirm the order', '信用支付 · 确认订单'), amount: current.risk_fund,
      facts: [await merchantOf(current), fundOf(current), [t('From', '付款方式'), t('Collected after use', '服务结束后自动扣款'), t('From your balance or cards', '从余额或银行卡')], fee(current.risk_fund)],
      path: `${current.name}:confirm`, body: { customer_account: session.account }, password: 'field', skipsReceipt: true, next: `/order/${id}`,
    });
  }

  async function pay(current: ServiceOrder) {
    const amount = current.total ?? current.risk_fund;
    await checkNotFrozen();
    await (source?.card ? checkCardCap(amount) : checkBalance(amount));
    sheet.open({
      title: t('Payment', '付款'), amount, facts: [await merchantOf(current), from(source ?? {}), fee(amount)],
      path: `${current.name}:pay`, body: { source: source?.card ? idOf(source.card.name) : 'wallet', no_wait: source?.card && true }, password: 'field', skipsReceipt: true, next: `/order/${id}`,
    });
  }
</script>

<Screen title={t('Pay Score order', '支付分订单')} back="/score">
  <Loaded query={order}>
    {#snippet children(current)}
      {const priced = $derived((amount: bigint) => money({ ...current.risk_fund, amount }))}
      <div class="card">
        <div class="head">
          <p class="mark"><span lang="zh-CN">信用支付</span>{t(' · Pay on credit', '')}</p>
          <h2><Name of={current.merchant_account} /></h2>
          {#if current.description}<p><bdi>{current.description}</bdi></p>{/if}
          {#if current.total}<p class="figure">{money(current.total)}</p>{/if}
        </div>
        <Facts facts={[[t('State', '状态'), orderState(current)], collectionOf(current), fundOf(current), [t('Order', '商户单号'), current.out_order_no]]} />
      </div>
      {#if current.requested_return?.amount && current.state !== 'revoked'}
        {const value = $derived(money(current.requested_return))}
        {const original = $derived(plusDays(date(current.collection?.due_time ?? 0), -POSTPONED_DAYS))}
        <p class="warning" role="status">
          <Message
            text={inReturnPeriod(current)
              ? t(`You asked to return ${value}. You owe it until the merchant confirms the return. If it refuses, it may collect from ${original}.`, `已申请退货 ${value}。商户确认后才会减免；商户拒绝的，可自 ${original} 起扣款。`)
              : t(`Your return of ${value} was not deducted. Ask the merchant about a refund, or contact customer support.`, `申请退货的 ${value} 未从订单中减免，请向商户询问退款或联系客服。`)}
          />
        </p>
      {/if}
      {#if current.items.length}
        <div class="list">
          {#each current.items as { name, amount_minor }, index (index)}<Row title={name} end={priced(amount_minor)} />{/each}
          {#each current.discounts as { name, amount_minor }, index (index)}<Row title={name === 'Returned goods' ? t(name, '退货') : name} end={priced(-amount_minor)} isIncome />{/each}
        </div>
      {/if}
      {#if current.state === 'created'}
        <p class="note">{t('After you use the service, its total is collected automatically. Not paying lowers your Pay Score.', '服务结束后将自动扣款，逾期未付会影响支付分。')}</p>
        <Form verb={t('Confirm the order', '确认订单')} run={() => confirm(current)} />
      {:else if current.collection?.in_progress}
        <p class="warning" role="status">{t('The payment is in progress.', '正在扣款。')}</p>
      {:else if current.state === 'completed'}
        <Form verb={t('Pay now', '立即支付')} run={() => pay(current)}><Sources bind:source /></Form>
      {/if}
      {#if isReturnable}<a class="button" href="#/return/{id}">{t('Return the goods', '申请退货')}</a>{/if}
      {#if current.customer_account}
        <div class="list"><Row icon="shield" title={t('Authorize this service', '授权此服务')} note={t('Order next time without confirming', '下次下单无需确认')} href="/authorize/{idOf(current.service)}" /></div>
      {/if}
      <Reference of={id} />
    {/snippet}
  </Loaded>
</Screen>

<style>
  .head { display: grid; justify-items: center; gap: 0.4rem; padding-bottom: 0.5rem; text-align: center; }
  .mark { padding: 0.25rem 0.9rem; border-radius: 1rem; background: var(--jade); color: #fff; font-size: max(1rem, 14px); font-weight: 600; }
</style>
