// Repaying a line, in part or in full.

import { get, idOf } from '../../../src/api/http';
import { t } from '../../../src/state/preferences.svelte';
import { money, sum } from '../../../src/text/money';
import { splitLineId } from '../../api/lines';
import type { Card, CreditLine, CreditQuote, Money } from '../../api/resources';
import { checkBalance, checkCardCap, checkNotFrozen } from '../../pay/checks';
import type { Confirmation, Fact } from '../../pay/confirmation';
import { fee, from, quote, to } from '../../pay/facts';
import { Mistake } from '../../text/problems';
import { productName } from '../../text/words';

/** A line, and the most that a repayment can be applied to today. That leaves out future instalments, and what disputes withhold. */
export async function withRepayable(name: string): Promise<CreditLine & { repayable: Money }> {
  const line = await get<CreditLine>(name);
  const most = line.owed.amount ? (await quote(name, 'repay', line.owed)).price : line.owed;
  // The API takes withheld debt too, after the bills and the open cycle.
  return { ...line, repayable: { ...most, amount: most.amount - (line.disputed?.amount ?? 0n) } };
}

/** What is disputed and not decided yet, as text. Empty if nothing is. */
export const disputedOf = ({ disputes = [], owed }: CreditLine) => (disputes.length ? money(sum(disputes.map(({ amount }) => amount), owed.currency)) : '');

/** What every repayment of a quoted price checks and shows. */
async function priced(line: string, card: Card | undefined, { price: amount, receipt, withdrawal_fee }: CreditQuote, more: Fact[]) {
  // A frozen borrower can still repay by card.
  if (!card) await checkNotFrozen();
  await (card ? checkCardCap(amount) : checkBalance(amount, withdrawal_fee));
  const charges = money({ ...amount, amount: receipt ? receipt.interest.amount + receipt.fees.amount : 0n });
  const facts: Fact[] = [to(productName(line)), from({ card }), [t('Includes interest and fees of', '其中利息和费用'), charges], fee(amount, card ? undefined : withdrawal_fee), ...more];
  return { amount, facts, authorized: { payee: line, amount } };
}

/** Without an amount it repays everything, at today's price. */
export async function repayment(line: string, card?: Card, part?: Money): Promise<Confirmation> {
  const [current, quoted] = await Promise.all([withRepayable(line), quote(line, part ? 'repay' : 'pay_off', part)]);
  const [{ repayable }, { price }] = [current, quoted];
  if (part && part.amount > repayable.amount) {
    throw new Mistake(t(`You can repay at most ${money(repayable)} now.`, `当前最多可还 ${money(repayable)}。`));
  }
  const disputed = part ? '' : disputedOf(current);
  return {
    title: part ? t('Repay credit', '信用还款') : t('Repay everything', '全部结清'),
    ...(await priced(line, card, quoted, [[t('Disputed', '争议中'), disputed, t('Not due, but repaid too', '暂无需还，本次一并还清')]])),
    path: `${line}:${part ? 'repay' : 'pay-off'}`,
    body: { card: card?.name, no_wait: card && true, ...(part ? { amount: price } : { quoted: price }) },
    next: `/line/${idOf(line)}`,
  };
}

/** Repays some of a plan's principal early. Without an amount it settles the plan. */
export async function prepayment(id: string, card?: Card, part?: { amount: Money; lower_payment: boolean }): Promise<Confirmation> {
  const { line, part: plan } = splitLineId(id);
  const quoted = await quote(line, part ? 'prepay' : 'settle', part?.amount, { plan, lower_payment: part?.lower_payment });
  const left = quoted.schedule?.periods ?? [];
  const next = left[0] && money(left[0].payment);
  const rest: Fact[] = part && next ? [[t('Months left', '剩余期数'), String(left.length), t(`${next} next`, `下期 ${next}`)]] : [];
  return {
    title: t('Repay early', '提前还款'),
    ...(await priced(line, card, quoted, rest)),
    path: `${line}/plans/${plan}:${part ? 'prepay' : 'settle'}`,
    body: { card: card?.name, no_wait: card && true, quoted: quoted.price, ...part },
    next: `/plan/${id}`,
  };
}
