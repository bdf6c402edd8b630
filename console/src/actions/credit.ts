import { idOf, post } from '../api/http';
import type { Account, Clock, CreditLine, Money } from '../api/resources';
import { aliases } from '../state/aliases.svelte';
import { t } from '../state/preferences.svelte';
import { decimal } from '../text/money';
import { date, plusDays, startOf } from '../text/time';
import { action, amountOf, commandLine, paycore } from './action.svelte';

const ownerOf = (line: CreditLine) => aliases.of(line.name.split('/credit-lines/')[0] ?? '');

export const openLine = ({ name, posted: { currency } }: Account) =>
  action({
    title: t('Grant a credit line', '授予信用额度'),
    fields: {
      limit: { label: t('Limit', '额度'), kind: 'amount', value: '5000' },
      day: { label: t('Bill day', '账单日'), kind: 'number', value: '1' },
      decision: { label: t('Id of the lender’s decision', '授信决策编号') },
      product: { label: t('Product', '产品'), value: 'pay-later' },
    },
    command: ({ limit, day, decision, product }, key) =>
      paycore('credit open', [aliases.of(name)], { limit, 'bill-day': day, decision, product }, key),
    run: ({ limit, day, decision, product }, key) =>
      post(`${name}/credit-lines`, { product, limit: amountOf(limit, currency), bill_day: Number(day), decision_id: decision }, key),
  });

export const buy = (line: CreditLine, amount: Money, periods: number) =>
  action({
    title: t(`Pay in ${periods} periods`, `分 ${periods} 期支付`),
    fields: { payee: { label: t('Payee', '收款账户'), kind: 'account' } },
    command: ({ payee }, key) => paycore('credit pay', [ownerOf(line), payee, decimal(amount)], { periods, product: idOf(line.name) }, key),
    run: ({ payee }, key) => post(`${line.name}:pay`, { payee, amount, instalments: { periods } }, key),
  });

export const repayLine = (line: CreditLine, suggested: Money) =>
  action({
    title: t('Repay the line', '信用还款'),
    fields: { amount: { label: t('Amount', '金额'), kind: 'amount', value: decimal(suggested) } },
    command: ({ amount }, key) => paycore('credit repay', [ownerOf(line), amount], { product: idOf(line.name) }, key),
    run: ({ amount }, key) => post(`${line.name}:repay`, { amount: amountOf(amount, suggested.currency) }, key),
  });

export const advanceClock = (clock: Clock) =>
  action({
    title: t('Advance the test clock', '拨快测试时钟'),
    hint: t('Everything that comes due happens, for all tenants. The clock cannot go back.', '期间到期的事项都会发生，影响所有租户。时钟无法回拨。'),
    fields: { day: { label: t('To the start of', '拨到该日零点'), kind: 'date', value: plusDays(date(clock.time), 31) } },
    // A target, unlike a duration, is safe to send twice.
    command: ({ day }) => commandLine('clock advance', [], { to: startOf(day) }),
    run: ({ day }) => post('clock:advance', { to_time: startOf(day) }),
  });
