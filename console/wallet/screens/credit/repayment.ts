// Repaying a line, in part or in full.

import { get, idOf } from '../../../src/api/http';
import { t } from '../../../src/state/preferences.svelte';
import { money } from '../../../src/text/money';
import type { Card, CreditLine, Money } from '../../api/resources';
import type { Confirmation } from '../../pay/confirmation';
import { fee, from, quote, to } from '../../pay/facts';
import { Mistake } from '../../text/problems';
import { productName } from '../../text/words';

/** A line, and the most that a repayment can be applied to today. That leaves out future instalments. */
export async function withRepayable(name: string): Promise<CreditLine & { repayable: Money }> {
  const line = await get<CreditLine>(name);
  return { ...line, repayable: line.owed.amount ? (await quote(name, 'repay', line.owed)).price : line.owed };
}

/** Without an amount it repays everything, at today's price. */
export async function repayment(line: string, card?: Card, part?: Money): Promise<Confirmation> {
  const { price, receipt, withdrawal_fee } = await quote(line, part ? 'repay' : 'pay_off', part);
  if (part && part.amount > price.amount) {
    throw new Mistake(t(`You can repay at most ${money(price)} now.`, `当前最多可还 ${money(price)}。`));
  }
  const amount = part ?? price;
  const charges = money({ ...amount, amount: receipt ? receipt.interest.amount + receipt.fees.amount : 0n });
  return {
    title: part ? t('Repay credit', '信用还款') : t('Repay everything', '全部结清'),
    amount,
    facts: [to(productName(line)), from({ card }), [t('Includes interest and fees of', '其中利息和费用'), charges], fee(amount, card ? undefined : withdrawal_fee)],
    authorized: { payee: line, amount },
    path: `${line}:${part ? 'repay' : 'pay-off'}`,
    body: { card: card?.name, ...(part ? { amount } : { quoted: amount }) },
    next: `/line/${idOf(line)}`,
  };
}
