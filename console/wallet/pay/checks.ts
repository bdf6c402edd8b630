// Refuses a payment that cannot succeed, before the password is asked for. The ledger still decides on those that pass.

import { get } from '../../src/api/http';
import { t } from '../../src/state/preferences.svelte';
import { money } from '../../src/text/money';
import type { Account, Money } from '../api/resources';
import { readSecurity } from '../api/security';
import { session } from '../state/session.svelte';
import { Mistake } from '../text/problems';
import { word } from '../text/words';
import { cardFee } from './facts';

const SPENDING = ['own_day', 'class_ever', 'class_year'];

/** The limits that each use of money counts against. */
const LIMITS = {
  payment: SPENDING,
  printed_code: [...SPENDING, 'static_code_day'],
  scanned_code: [...SPENDING, 'code_day'],
  own_card: [...SPENDING, 'card_day'],
  others_card: [...SPENDING, 'card_day', 'others_cards_month'],
  top_up: ['top_up_ever', 'top_up_year'],
  loan: ['top_up_ever', 'top_up_year'],
};

export async function checkBalance(amount: Money, fee?: Money) {
  const { available } = await get<Account>(session.account);
  const total = { ...amount, amount: amount.amount + (fee?.amount ?? 0n) };
  if (total.amount <= available.amount) return;
  const [has, needs, withFee] = [money(available), money(total), fee?.amount ? t(' with the fee', '（含手续费）') : ''];
  throw new Mistake(t(`Only ${has} is available, and ${needs} is needed${withFee}.`, `余额不足：可用 ${has}，需要 ${needs}${withFee}。`));
}

/** Checks the cap on one payment to or from a card. */
export async function checkCardCap(amount: Money, isOthers = false) {
  const { payment_max, others_payment_max } = await cardFee('withdrawal');
  const most = isOthers ? others_payment_max : payment_max;
  if (amount.amount > most.amount) throw new Mistake(t(`One payment with this card can be at most ${money(most)}.`, `该卡单笔限额 ${money(most)}。`));
}

const frozen = () => new Mistake(t('This wallet is frozen. Contact customer support to unfreeze it.', '本钱包已冻结，如需解冻请联系客服。'));

/** For what any freeze stops, and no limit counts. */
export async function checkNotFrozen() {
  const { freezes } = await readSecurity();
  if (freezes.length) throw frozen();
}

/** Checks the wallet's freezes and limits. */
export async function checkAllowed(use: keyof typeof LIMITS, amount: Money) {
  const { freezes, protection } = await readSecurity();
  if (freezes.some(({ scope }) => scope === 'all' || use !== 'top_up')) throw frozen();
  if (['own_card', 'others_card', 'top_up'].includes(use)) await checkCardCap(amount, use === 'others_card');
  const [tightest] = protection.limits.filter(({ name }) => LIMITS[use].includes(name)).sort((one, other) => Number(one.left.amount - other.left.amount));
  if (tightest && tightest.left.amount < amount.amount) {
    const [left, limit] = [money(tightest.left), word(tightest.name)];
    throw new Mistake(t(`Only ${left} is left of the limit “${limit}”.`, `超出“${limit}”，剩余额度 ${left}。`));
  }
}
