// Repaying a line, in part or in full.

import { idOf } from '../../../src/api/http';
import { t } from '../../../src/state/preferences.svelte';
import { money } from '../../../src/text/money';
import type { Card, Money } from '../../api/resources';
import type { Confirmation } from '../../pay/confirmation';
import { fee, from, quote, to } from '../../pay/facts';
import { productName } from '../../text/words';

/** Without an amount it repays everything, at today's price. */
export async function repayment(line: string, card?: Card, part?: Money): Promise<Confirmation> {
  const { price, receipt, withdrawal_fee } = await quote(line, part ? 'repay' : 'pay_off', part);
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
