import { idOf, post } from '../api/http';
import type { Incident, Service, ServiceOrder } from '../api/resources';
import { aliases } from '../state/aliases.svelte';
import { t } from '../state/preferences.svelte';
import { action, amountOf, newKey, paycore } from './action.svelte';

export const createOrder = (services: Service[]) =>
  action({
    title: t('Create a service order', '创建服务订单'),
    fields: {
      service: { label: t('Service', '服务'), choices: services.map(({ name, title, code }) => [idOf(name), title || code]) },
      number: { label: t('Order number', '商户订单号'), value: newKey().slice(0, 12) },
      fund: { label: t('Deposit or estimate', '押金或预估金额'), kind: 'amount', value: '99.00' },
    },
    command: ({ service, number, fund }, key) => paycore('service-order create', [service, number, fund], {}, key),
    run({ service, number, fund }, key) {
      const currency = services.find(({ name }) => idOf(name) === service)?.risk_cap.currency ?? 'CNY';
      return post('service-orders', { service: `services/${service}`, out_order_no: number, risk_fund: amountOf(fund, currency) }, key);
    },
  });

export const confirmOrder = ({ name }: ServiceOrder, customer: string) =>
  action({
    title: t('Confirm the order', '确认订单'),
    hint: t('The customer’s score decides whether the deposit is waived.', '是否免押金由用户的支付分决定。'),
    fields: { customer: { label: t('Customer', '用户账户'), kind: 'account', value: customer } },
    command: (values, key) => paycore('service-order confirm', [idOf(name), values.customer], {}, key),
    run: (values, key) => post(`${name}:confirm`, { customer_account: values.customer }, key),
  });

export const completeOrder = ({ name, risk_fund: { currency } }: ServiceOrder) =>
  action({
    title: t('Complete the order', '完结订单'),
    hint: t('The total is then collected from the customer.', '随后将自动向用户收款。'),
    fields: { item: { label: t('Item', '收费项目') }, amount: { label: t('Amount', '金额'), kind: 'amount' } },
    command: ({ item, amount }, key) => paycore('service-order complete', [idOf(name)], { item: `${item}=${amount}` }, key),
    run({ item, amount }, key) {
      const total_minor = amountOf(amount, currency).amount;
      return post(`${name}:complete`, { items: [{ name: item, amount_minor: total_minor }], total_minor }, key);
    },
  });

export const cancelOrder = ({ name }: ServiceOrder) =>
  action({
    title: t('Cancel the order', '取消订单'),
    fields: {},
    command: (_, key) => paycore('service-order cancel', [idOf(name)], {}, key),
    run: (_, key) => post(`${name}:cancel`, {}, key),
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
    fields: {
      verdict: { label: t('Decision', '裁定'), choices: [['uphold', t('Uphold', '申诉成立')], ['reject', t('Reject', '驳回')]] },
      decision: { label: t('Decision id', '裁定编号') },
    },
    command: ({ verdict, decision }, key) => paycore(`score ${verdict}`, [aliases.of(account), idOf(name)], { decision }, key),
    run: ({ verdict, decision }, key) => post(`${name}:decide`, { is_upheld: verdict === 'uphold', decision_id: decision }, key),
  });
