// Paying an account, a charge or a scanned code from the balance, a card or credit.

import { t } from '../../src/state/preferences.svelte';
import type { Money, Payee } from '../api/resources';
import { newKey } from '../../src/api/clock';
import { session } from '../state/session.svelte';
import { Mistake } from '../text/problems';
import { checkAllowed, checkBalance, checkCardCap } from './checks';
import type { Confirmation, Fact } from './confirmation';
import { type Source, fee, from, instalments, quote, toPayee } from './facts';

/** `payee` is what the API is sent, and `owner` who gets the money. Only a transfer from the balance takes a `note`. */
export async function purchase(payee: string, owner: Payee, amount: Money, source: Source, periods: number, note = ''): Promise<Confirmation> {
  if (payee === session.account) throw new Mistake(t('You cannot pay yourself.', '不能向自己付款。'));
  // Paying a printed code creates its charge, so the authorization names the payment's key.
  const key = payee.startsWith('paycore:accounts/') ? newKey() : undefined;
  const common = { title: t('Payment', '付款'), amount, key };
  const facts = [toPayee(owner), from(source)];
  const authorized = { payee, amount, order_key: key };
  const { card, line } = source;
  if (!line) await (card ? checkCardCap(amount) : checkBalance(amount));
  await checkAllowed(key ? 'printed_code' : payee.startsWith('paycore:') ? 'scanned_code' : 'payment', amount);
  if (!line) {
    const body = { payee, amount, from_card: card?.name, no_wait: card && true, memo: note || undefined };
    return { ...common, facts: [...facts, fee(amount), [t('Note', '转账说明'), note]], authorized, path: `${session.account}:pay`, body };
  }

  const terms = periods ? { periods } : undefined;
  const { schedule } = await quote(line.name, 'pay', amount, terms);
  const onTime: Fact = [t('Cost', '费用'), t('Free', '免息'), t('If you pay the bill on time', '按时全额还款免息')];
  return {
    ...common,
    facts: [...facts, ...(terms && schedule ? instalments(schedule) : [onTime])],
    authorized: { ...authorized, credit_line: line.name, instalments: terms },
    path: `${line.name}:pay`,
    body: { payee, amount, instalments: terms },
  };
}
