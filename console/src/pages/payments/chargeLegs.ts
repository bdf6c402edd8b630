// The postings of a charge. The API has no index by charge, so they are picked from the statements of its two parties.

import { get, getOptional, withQuery } from '../../api/http';
import type { Charge, Leg, Page, Refund, Transfer } from '../../api/resources';

/** How many transfers of each party are read, from the payment on, and how many refunds. */
const TRANSFERS_MAX = 200;
const REFUNDS_MAX = 20;

export async function chargeLegs(charge: Charge): Promise<{ legs: Leg[]; isPartial: boolean }> {
  if (!charge.payer_account) return { legs: [], isPartial: false };
  const since = charge.pay_time && new Date(Date.parse(charge.pay_time) - 1000).toISOString();
  const statement = (account: string) =>
    getOptional<Page<Transfer>>(withQuery('transfers', { account, since, oldest_first: true, limit: TRANSFERS_MAX }));
  const [refunds, ...pages] = await Promise.all([
    get<Page<Refund>>(withQuery('refunds', { charge: charge.name, oldest_first: true, limit: REFUNDS_MAX })),
    statement(charge.payer_account),
    statement(charge.merchant_account),
  ]);
  const refunded = await Promise.all(refunds.data.map((refund) => getOptional<Transfer>(refund.transfer)));
  const transfers = [...pages.flatMap((page) => page?.data ?? []), ...refunded].filter((transfer) => transfer !== undefined);
  const distinct = [...new Map(transfers.map((transfer) => [transfer.name, transfer])).values()];
  distinct.sort((one, other) => Date.parse(one.create_time) - Date.parse(other.create_time));
  const legs = distinct.flatMap((transfer) => transfer.legs).filter((leg) => [leg.debit_account, leg.credit_account].includes(charge.name));
  return { legs, isPartial: [refunds, ...pages].some((page) => page?.has_more) };
}
