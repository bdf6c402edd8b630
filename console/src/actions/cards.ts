import { idOf, post } from '../api/http';
import type { Card, CardBill, Posted } from '../api/resources';
import { aliases } from '../state/aliases.svelte';
import { t } from '../state/preferences.svelte';
import { session } from '../state/session.svelte';
import { decimal, money } from '../text/money';
import { Report, action, amountOf, paycore, quote } from './action.svelte';

export function bindCard(account: string) {
  const isDemo = session.caller?.is_demo;
  return action({
    title: t('Bind a card', '绑定银行卡'),
    hint: t('The number goes to the bank, and is not stored.', '卡号仅发送给银行，不会保存。'),
    fields: {
      bank: { label: t('Bank', '银行'), value: isDemo ? 'sim' : '' },
      number: { label: t('Card number', '卡号'), value: isDemo ? '4111111111111111' : '' },
      label: { label: t('Label', '名称'), isOptional: true },
    },
    command: ({ bank, number, label }, key) =>
      `echo ${quote(number)} | ${paycore('card bind', [aliases.of(account), bank], { label }, key)}`,
    run: (values, key) => post(`${account}/cards`, values, key),
  });
}

export function repayCard(account: string, card: Card, bill: CardBill) {
  const { currency } = bill.amount;
  return action({
    title: t('Repay the card', '信用卡还款'),
    fields: { amount: { label: t('Amount', '金额'), kind: 'amount', value: decimal(bill.amount) } },
    command: ({ amount }, key) => paycore('repayment send', [aliases.of(account), idOf(card.name), amount], { currency }, key),
    async run({ amount }, key) {
      const { repayment } = await post<Posted>('repayments', { payer_account: account, card: card.name, amount: amountOf(amount, currency) }, key);
      if (repayment?.state === 'refunded') return new Report({ message: t('The bank did not take the repayment. The money is back.', '银行未受理还款，资金已退回。') });
      const state = repayment?.state === 'done' ? t('The bank has confirmed the repayment.', '银行已确认还款。') : t('The repayment awaits the bank’s answer.', '还款已提交，等待银行结果。');
      const fee = repayment?.fee.amount ? t(` The fee is ${money(repayment.fee)}.`, `手续费 ${money(repayment.fee)}。`) : '';
      return new Report({ message: state + fee });
    },
  });
}
