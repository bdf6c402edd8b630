import { idOf, post } from '../api/http';
import type { Charge, Posted, Transfer } from '../api/resources';
import { t } from '../state/preferences.svelte';
import { go } from '../state/route.svelte';
import { decimal } from '../text/money';
import { action, amountOf, paycore } from './action.svelte';

export const reverse = ({ name, legs }: Transfer) =>
  action({
    title: t('Reverse the transfer', '冲正转账'),
    hint: t('The payee pays the whole amount back. A transfer can be reversed once.', '收款方全额退回。每笔转账只能冲正一次。'),
    fields: {},
    command: (_, key) => paycore('reverse', [idOf(name)], {}, key),
    run: (_, key) => post(`${name}:reverse`, {}, key, legs[0]?.amount.currency),
  });

export const createCharge = () =>
  action({
    title: t('Create a charge', '创建收款单'),
    fields: {
      merchant: { label: t('Merchant', '商户账户'), kind: 'account' },
      amount: { label: t('Amount', '金额'), kind: 'amount' },
      currency: { label: t('Currency', '币种'), value: 'CNY' },
      memo: { label: t('Memo', '备注'), isOptional: true },
    },
    command: ({ merchant, amount, currency, memo }, key) => paycore('charge create', [merchant, amount], { currency, memo }, key),
    async run({ merchant, amount, currency, memo }, key) {
      const body = { merchant_account: merchant, amount: amountOf(amount, currency), memo };
      go('payments', idOf((await post<Posted>('charges', body, key)).resource ?? ''));
    },
  });

export const payCharge = ({ name, amount }: Charge) =>
  action({
    title: t('Pay the charge', '支付收款单'),
    fields: { payer: { label: t('Payer', '付款账户'), kind: 'account' } },
    command: ({ payer }, key) => paycore('charge pay', [idOf(name), payer, decimal(amount)], { currency: amount.currency }, key),
    run: ({ payer }, key) => post(`${name}:pay`, { payer_account: payer, amount }, key),
  });

export function refund({ name, amount: paid, refunded }: Charge) {
  const { currency } = paid;
  return action({
    title: t('Refund', '退款'),
    hint: t('The fee is returned in proportion.', '手续费按比例退还。'),
    fields: {
      amount: { label: t('Amount', '金额'), kind: 'amount', value: decimal({ amount: paid.amount - refunded.amount, currency }) },
      reason: { label: t('Reason', '原因'), isOptional: true },
    },
    command: ({ amount, reason }, key) => paycore('charge refund', [idOf(name), amount], { currency, reason }, key),
    run: ({ amount, reason }, key) => post(`${name}:refund`, { amount: amountOf(amount, currency), reason }, key),
  });
}
