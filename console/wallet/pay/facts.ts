// The lines that every payment shows before the password: the payee, the source and the cost.

import { get, withQuery } from '../../src/api/http';
import { t } from '../../src/state/preferences.svelte';
import { money, readMoney } from '../../src/text/money';
import { describe } from '../api/payees';
import type { Card, CardFee, CreditLine, CreditQuote, Money, Payee, Schedule } from '../api/resources';
import { session } from '../state/session.svelte';
import { Mistake } from '../text/problems';
import { cardName, productName } from '../text/words';
import type { Fact } from './confirmation';

/** Where money comes from or goes to. With neither field it is the balance. */
export interface Source { card?: Card; line?: CreditLine }

export const sourceName = ({ card, line }: Source) => (card ? cardName(card) : line ? productName(line.name) : t('Balance', '余额'));

export const from = (source: Source): Fact => [t('From', '付款方式'), sourceName(source)];

export const to = (name: string, note?: string): Fact => [t('To', '收款方'), name, note];

export function toPayee(payee: Payee): Fact {
  const { name, id } = describe(payee);
  return name ? to(name, id) : to(id);
}

/** A fee comes on top of the amount. */
export function fee(amount: Money, cost?: Money): Fact {
  if (!cost?.amount) return [t('Fee', '手续费'), t('Free', '免费')];
  const total = money({ ...amount, amount: amount.amount + cost.amount });
  return [t('Fee', '手续费'), money(cost), t(`${total} in all`, `合计 ${total}`)];
}

export function instalments({ periods, total_cost, apr_simple_percent }: Schedule): Fact[] {
  const [first] = periods;
  const note = first && t(`First ${money(first.payment)}, due ${first.due_date}`, `首期 ${money(first.payment)}，${first.due_date} 到期`);
  return [
    [t('Plan', '分期'), t(`${periods.length} months`, `${periods.length} 期`), note],
    [t('Cost', '总费用'), money(total_cost), t(`${apr_simple_percent}% a year`, `年化 ${apr_simple_percent}%（单利）`)],
  ];
}

export const quote = (line: string, operation: string, amount?: Money, terms: { periods?: number; plan?: string; lower_payment?: boolean } = {}) =>
  get<CreditQuote>(withQuery(`${line}/quote`, { operation, amount_minor: amount?.amount.toString(), currency_code: session.currency, ...terms }));

/** The fee of a withdrawal, or of a repayment that another card funds. */
export const cardFee = (kind: 'repayment' | 'withdrawal', amount?: Money) =>
  get<CardFee>(withQuery(`${session.account}/card-fee`, { kind, amount_minor: amount?.amount.toString() }));

/** Also reads what a Chinese keyboard types, and commas between thousands. Any other comma may be a decimal one, and is refused. */
export function readAmount(typed: string): Money | undefined {
  const plain = typed.replace(/[０-９．，]/g, (wide) => wide.normalize('NFKC')).replace('。', '.').trim();
  return readMoney(/^[1-9]\d{0,2}(,\d{3})+(\.\d+)?$/.test(plain) ? plain.replaceAll(',', '') : plain, session.currency);
}

export function amountOf(typed: string): Money {
  const amount = readAmount(typed);
  if (!amount) throw new Mistake(t(`“${typed}” is not a valid amount. Write it like 12.50.`, `“${typed}”不是有效金额，请按 12.50 的格式填写。`));
  return amount;
}
