import { randomHex } from '../api/clock';
import { idOf, post } from '../api/http';
import type { Incident, Money, Posted, Service, ServiceOrder } from '../api/resources';
import { aliases } from '../state/aliases.svelte';
import { t } from '../state/preferences.svelte';
import { decimal, money } from '../text/money';
import { Report, action, amountOf, paycore } from './action.svelte';

export const createOrder = (services: Service[]) =>
  action({
    title: t('Create a service order', '创建服务订单'),
    fields: {
      service: { label: t('Service', '服务'), choices: services.map(({ name, title, code }) => [idOf(name), title || code]) },
      number: { label: t('Order number', '商户订单号'), value: `web-${randomHex(8)}` },
      fund: { label: t('Deposit or estimate', '押金或预估金额'), kind: 'amount', value: '99.00' },
    },
    command: ({ service, number, fund }, key) => paycore('service-order create', [service, number, fund], {}, key),
    run({ service, number, fund }, key) {
      const currency = services.find(({ name }) => idOf(name) === service)?.risk_cap.currency ?? 'CNY';
      return post('service-orders', { service: `services/${service}`, out_order_no: number, risk_fund: amountOf(fund, currency) }, key);
    },
  });

// The list of orders moves while it is read, so each dialog names its order.

export const confirmOrder = ({ name, out_order_no, risk_fund }: ServiceOrder, customer: string) =>
  action({
    title: t(`Confirm order ${out_order_no}`, `确认订单 ${out_order_no}`),
    hint: t('The customer’s score decides whether the deposit is waived.', '是否免押金由用户的支付分决定。'),
    fields: { customer: { label: t('Customer', '用户账户'), kind: 'account', value: customer } },
    command: (values, key) => paycore('service-order confirm', [idOf(name), values.customer], {}, key),
    async run(values, key) {
      const { service_order } = await post<Posted>(`${name}:confirm`, { customer_account: values.customer }, key, risk_fund.currency);
      const message = t(`Confirmed. The customer paid a deposit of ${money(risk_fund)}.`, `已确认，用户已支付押金 ${money(risk_fund)}。`);
      return service_order?.deposit_paid && new Report({ message });
    },
  });

export const completeOrder = ({ name, out_order_no, risk_fund: { currency } }: ServiceOrder) =>
  action({
    title: t(`Complete order ${out_order_no}`, `完结订单 ${out_order_no}`),
    hint: t('The total is then collected from the customer.', '随后将自动向用户收款。'),
    fields: { item: { label: t('Item', '收费项目') }, amount: { label: t('Amount', '金额'), kind: 'amount' } },
    command: ({ item, amount }, key) => paycore('service-order complete', [idOf(name)], { item: `${item}=${amount}` }, key),
    async run({ item, amount }, key) {
      const total_minor = amountOf(amount, currency).amount;
      const { service_order } = await post<Posted>(`${name}:complete`, { items: [{ name: item, amount_minor: total_minor }], total_minor }, key, currency);
      const isPaid = service_order?.state === 'done';
      return new Report({ message: isPaid ? t('Completed and paid.', '已完结并收款。') : t('Completed. The total is still to be collected.', '已完结，款项待收取。') });
    },
  });

export const cancelOrder = ({ name, out_order_no }: ServiceOrder) =>
  action({
    title: t(`Cancel order ${out_order_no}`, `取消订单 ${out_order_no}`),
    fields: { reason: { label: t('Reason', '原因'), isOptional: true } },
    command: (values, key) => paycore('service-order cancel', [idOf(name)], values, key),
    run: (values, key) => post(`${name}:cancel`, values, key),
  });

export const confirmReturn = ({ name, out_order_no }: ServiceOrder, value: Money) =>
  action({
    title: t(`Confirm the return of order ${out_order_no}`, `确认订单 ${out_order_no} 的退货`),
    hint: t(`The total falls by ${money(value)}. Confirm only once the goods are back.`, `订单总额将减少 ${money(value)}，请在收到退货后确认。`),
    fields: {},
    command: (_, key) => paycore('service-order return', [idOf(name), decimal(value)], {}, key),
    run: (_, key) => post(`${name}:return`, { amount_minor: value.amount }, key),
  });

export const complain = (account: string) =>
  action({
    title: t('Record a complaint', '登记投诉'),
    hint: t('It lowers the score at once. The customer can appeal.', '支付分会立即下降，用户可以申诉。'),
    fields: { id: { label: t('Case id', '工单编号') } },
    command: ({ id }, key) => paycore('score complaint', [aliases.of(account)], { case: id }, key),
    run: ({ id }, key) => post(`${account}/score:complain`, { case_id: id }, key),
  });

export const appeal = (account: string, { name }: Incident) =>
  action({
    title: t('Appeal', '申诉'),
    fields: { statement: { label: t('Statement', '申诉理由') } },
    command: (values, key) => paycore('score appeal', [aliases.of(account), idOf(name)], values, key),
    run: (values, key) => post(`${name}:appeal`, values, key),
  });

export const decide = (account: string, { name }: Incident) =>
  action({
    title: t('Decide the appeal', '裁定申诉'),
    isPrivileged: true,
    fields: {
      verdict: { label: t('Decision', '裁定'), choices: [['uphold', t('Uphold', '申诉成立')], ['reject', t('Reject', '驳回')]] },
      decision: { label: t('Decision id', '裁定编号') },
    },
    command: ({ verdict, decision }, key) => paycore(`score ${verdict}`, [aliases.of(account), idOf(name)], { decision }, key),
    run: ({ verdict, decision }, key) => post(`${name}:decide`, { is_upheld: verdict === 'uphold', decision_id: decision }, key),
  });
