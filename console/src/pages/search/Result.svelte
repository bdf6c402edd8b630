<!-- The facts of any resource, with links to what it refers to. -->
<script lang="ts">
  import type { Leg, Money } from '../../api/resources';
  import type { Found } from '../../api/search';
  import { t } from '../../state/preferences.svelte';
  import { href } from '../../state/route.svelte';
  import { label } from '../../text/labels';
  import { money } from '../../text/money';
  import { time } from '../../text/time';
  import Badge from '../../ui/Badge.svelte';
  import Name from '../../ui/Name.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Party from '../../ui/Party.svelte';
  import EnvelopeState from '../envelopes/EnvelopeState.svelte';
  import Annotations from '../payments/Annotations.svelte';
  import TAccounts from '../payments/TAccounts.svelte';

  type Texts = Record<string, [english: string, chinese: string]>;

  const KINDS: Texts = {
    transfers: ['Transfer', '转账'], transactions: ['Transaction', '复合交易'], holds: ['Hold', '预授权'],
    charges: ['Charge', '收款单'], refunds: ['Refund', '退款'], envelopes: ['Red envelope', '红包'], offers: ['Offer', '待收转账'],
    repayments: ['Bank payment', '银行卡交易'], 'service-orders': ['Service order', '服务订单'], services: ['Service', '服务'],
    cards: ['Card', '银行卡'], 'credit-lines': ['Credit line', '信用额度'], 'credit-applications': ['Credit application', '授信申请'],
  };
  const AMOUNTS: Texts = {
    amount: ['Amount', '金额'], limit: ['Limit', '额度'], available: ['Available', '可用'], held: ['Held', '预授权占用'], posted: ['Posted', '已入账'],
    remaining: ['Remaining', '剩余'], owed: ['Owed', '待还'], past_due: ['Past due', '逾期金额'], risk_fund: ['Deposit or estimate', '押金或预估金额'],
    total: ['Total', '总额'], fee: ['Fee', '手续费'], refunded: ['Refunded', '已退款'], returned_fee: ['Returned fee', '退还手续费'],
  };
  const NAMES: Texts = {
    debit_account: ['From', '付款方'], sender_account: ['From', '付款方'], payer_account: ['Payer', '付款方'], customer_account: ['Customer', '用户'],
    credit_account: ['To', '收款方'], receiver_account: ['To', '收款方'], payee: ['To', '收款方'], merchant_account: ['Merchant', '商户'],
    service: ['Service', '服务'], charge: ['Charge', '收款单'], transfer: ['Transfer', '流水号'],
  };
  const TEXTS: Texts = {
    out_trade_no: ['Order number', '商户订单号'], out_order_no: ['Order number', '商户订单号'], out_refund_no: ['Refund number', '商户退款单号'],
    title: ['Title', '名称'], label: ['Label', '名称'], last_four: ['Last four digits', '卡号后四位'], description: ['Description', '说明'],
    greeting: ['Greeting', '祝福语'], reason: ['Reason', '原因'],
  };
  const TIMES: Texts = { create_time: ['Created', '创建时间'], pay_time: ['Paid', '支付时间'], expire_time: ['Expires', '有效期至'] };

  let { resource }: { resource: Found } = $props();
  const parts = $derived(resource.name.split('/'));
  const collection = $derived(parts.at(-2) ?? '');
  const owner = $derived(parts.length > 2 ? parts[1] : '');
  const { state: given, stage, kind, legs, memo, metadata } = $derived(
    resource as { state?: string; stage?: string; kind?: string; legs?: Leg[]; memo?: string; metadata?: Record<string, string> },
  );
  const status = $derived(given ?? stage);

  /** Those of the fields that the resource has. */
  const facts = <T,>(fields: Texts) =>
    Object.entries(fields).flatMap(([field, texts]) => (resource[field] ? [{ field, title: t(...texts), value: resource[field] as T }] : []));
</script>

<Panel title={t(...(KINDS[collection] ?? [collection, collection]))}>
  {#snippet tools()}
    {#if owner}<a href={href('credit', owner)}>{t('Cards and credit', '银行卡与信用')}</a>{:else}<Name name={resource.name} />{/if}
    {#if status && collection === 'envelopes'}<EnvelopeState state={status} />{:else if status}<Badge value={status} />{/if}
  {/snippet}
  <dl class="facts">
    {#if owner}<dt>{t('Account', '账户')}</dt><dd><Party name="accounts/{owner}" /></dd>{/if}
    <dt>{t('Id', 'ID')}</dt><dd><code>{parts.at(-1)}</code></dd>
    {#if kind}<dt>{t('Kind', '类型')}</dt><dd>{label(kind)}</dd>{/if}
    {#each facts<Money>(AMOUNTS) as { field, title, value } (field)}<dt>{title}</dt><dd>{money(value)}</dd>{/each}
    {#each facts<string>(NAMES) as { field, title, value } (field)}<dt>{title}</dt><dd>{#if value.startsWith('accounts/')}<Party name={value} />{:else}<Name name={value} />{/if}</dd>{/each}
    {#each facts<string>(TEXTS) as { field, title, value } (field)}<dt>{title}</dt><dd>{value}</dd>{/each}
    {#each facts<string>(TIMES) as { field, title, value } (field)}<dt>{title}</dt><dd>{time(value)}</dd>{/each}
    <Annotations {memo} {metadata} />
  </dl>
  <!-- A transaction's legs have no state of their own. -->
  {#if legs}<TAccounts legs={legs.map((leg) => ({ state: status, ...leg }))} />{/if}
</Panel>
