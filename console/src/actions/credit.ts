import { idOf, post } from '../api/http';
import type { Account, Clock, CreditLine, Money, Posted } from '../api/resources';
import { aliases } from '../state/aliases.svelte';
import { t } from '../state/preferences.svelte';
import { decimal, money } from '../text/money';
import { date, plusDays, startOf } from '../text/time';
import { Report, action, amountOf, commandLine, paycore } from './action.svelte';

const ownerOf = (line: CreditLine) => aliases.of(line.name.split('/credit-lines/')[0] ?? '');

export const openLine = ({ name, posted: { currency } }: Account) =>
  action({
    title: t('Grant a credit line', '授予信用额度'),
    isPrivileged: true,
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
    hint: t(`The purchase is ${money(amount)}.`, `消费金额 ${money(amount)}。`),
    fields: { payee: { label: t('Payee', '收款账户'), kind: 'account' } },
    command: ({ payee }, key) => paycore('credit pay', [ownerOf(line), payee, decimal(amount)], { periods, product: idOf(line.name) }, key),
    run: ({ payee }, key) => post(`${line.name}:pay`, { payee, amount, instalments: { periods } }, key),
  });

/** What a repayment paid off. The part that finds no debt stays in the wallet. */
function receipt({ credit_activity: activity }: Posted) {
  if (!activity?.receipt) return new Report({ message: t('The request was accepted. The line shows what is still owed.', '请求已受理，剩余欠款请查看信用额度。') });
  const { excess } = activity.receipt;
  const repaid = { ...excess, amount: activity.amount.amount - excess.amount };
  const paid = repaid.amount ? t(`Repaid ${money(repaid)}.`, `已还款 ${money(repaid)}。`) : t('Nothing was repaid.', '未偿还任何欠款。');
  return new Report({ message: paid + (excess.amount ? t(` ${money(excess)} stays in the wallet.`, `${money(excess)} 仍在钱包中。`) : '') });
}

export const repayLine = (line: CreditLine, suggested: Money) =>
  action({
    title: t('Repay the line', '信用还款'),
    hint: t('This pays bills and unbilled spending. To pay future instalments, settle their plan.', '用于偿还账单和未出账消费。如需偿还未来期次，请提前结清分期计划。'),
    fields: { amount: { label: t('Amount', '金额'), kind: 'amount', value: decimal(suggested) } },
    command: ({ amount }, key) => paycore('credit repay', [ownerOf(line), amount], { product: idOf(line.name) }, key),
    run: ({ amount }, key) => post<Posted>(`${line.name}:repay`, { amount: amountOf(amount, suggested.currency) }, key).then(receipt),
  });

export const settlePlan = (line: CreditLine, number: number, price: Money) =>
  action({
    title: t(`Settle plan ${number}`, `提前结清分期计划 ${number}`),
    hint: t('The wallet pays off the unbilled periods at today’s price.', '按今日价格从钱包结清未出账期次。'),
    fields: { most: { label: t('At most', '最多支付'), kind: 'amount', value: decimal(price) } },
    command: ({ most }, key) => paycore('credit settle', [ownerOf(line), number], { 'at-most': most, product: idOf(line.name) }, key),
    run: ({ most }, key) => post<Posted>(`${line.name}/plans/${number}:settle`, { quoted: amountOf(most, price.currency) }, key).then(receipt),
  });

export const advanceClock = (clock: Clock) =>
  action({
    title: t('Advance the test clock', '拨快测试时钟'),
    hint: t('Everything that comes due happens, for all tenants. The clock cannot go back.', '期间到期的事项都会发生，影响所有租户。时钟无法回拨。'),
    isPrivileged: true,
    fields: { day: { label: t('To the start of', '拨到该日零点'), kind: 'date', value: plusDays(date(clock.time), 31) } },
    // A target, unlike a duration, is safe to send twice.
    command: ({ day }) => commandLine('clock advance', [], { to: startOf(day) }),
    run: ({ day }) => post('clock:advance', { to_time: startOf(day) }),
  });
