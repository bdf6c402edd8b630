// What a posting means to the wallet's owner.

import { idOf } from '../../../src/api/http';
import type { Posting } from '../../api/resources';

/** The kinds whose other side is a person or a merchant. */
const NAMED = ['transfer', 'transaction', 'post', 'reversal', 'return', 'charge'];

/** Whether it is the card's side of a payment by card, or of its refund. That money only passes through the balance. */
export const isPassing = ({ repayment_kind }: Posting) => repayment_kind === 'payment' || repayment_kind === 'refund';

export const otherOf = (posting: Posting) => posting.counter_resource ?? posting.counter_account;

/** Whether it moves the customer's own or borrowed money, and so is neither income nor spending. */
export const isOwnMoney = (posting: Posting) => ['opening', 'closure'].includes(kindOf(posting)) || /^repayments\/|\/credit-lines\/|\/closure$/.test(otherOf(posting));

export function kindOf(posting: Posting): string {
  const isCredited = posting.side === 'credit';
  if (isPassing(posting)) return isCredited ? 'from_card' : 'to_card';
  if (posting.exact_kind === 'credit') return isCredited ? 'from_credit' : 'credit_repayment';
  // Only closing moves a balance to unclaimed money.
  if ((posting.exact_kind ?? posting.kind) === 'unclaimed' && !isCredited) return 'closure';
  return posting.exact_kind ?? (posting.kind === 'refund' ? 'refund' : (posting.repayment_kind ?? posting.kind));
}

/** The account or order that names the other side, if that has a name. */
export function payeeOf(posting: Posting): string | undefined {
  const [kind, other] = [kindOf(posting), otherOf(posting)];
  // An envelope that the customer sends has no one receiver.
  const isNamed = NAMED.includes(kind) || /^(charges|offers|service-orders)\//.test(other) || (other.startsWith('envelopes/') && posting.side === 'credit');
  return isNamed ? other : undefined;
}

/** Whether it pays somebody else, and does not give money back. */
export const isReportable = (posting: Posting) => posting.side === 'debit' && !['reversal', 'return', 'refund'].includes(kindOf(posting));

/** What the customer's own money was moved for: a credit line, or the payment that a card funds. */
export const purposeOf = (posting: Posting) => (isPassing(posting) || otherOf(posting).includes('/credit-lines/') ? otherOf(posting) : undefined);

/** Its id in a route. It starts with the time, by which the posting is found again. */
export const postingId = ({ post_time, transfer, leg, side }: Posting) => `${Date.parse(post_time)}.${idOf(transfer)}.${leg}.${side}`;
