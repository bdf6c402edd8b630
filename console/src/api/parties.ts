// Who is on the other side of an order. A posting or an event names only the order.

import { get } from './http';
import type { Envelope, Hold, Household, Offer, Repayment, ServiceOrder } from './resources';

/** The ids of the ledger's own accounts, such as those of fees and of credit lines, are UUIDs of version 8. They have no payee. */
const LEDGERS_OWN = /^accounts\/acc_[0-9a-f]{12}8[0-9a-f]{3}[89ab][0-9a-f]{15}$/;

async function follow(name: string, account: string): Promise<string | undefined> {
  switch (name.split('/').at(-2)) {
    case 'accounts':
      return LEDGERS_OWN.test(name) ? undefined : name;
    case 'charges':
      return name;
    case 'envelopes':
      return (await get<Envelope>(name)).sender_account;
    case 'offers': {
      const { sender_account, receiver_account } = await get<Offer>(name);
      return sender_account === account ? receiver_account : sender_account;
    }
    case 'holds': {
      const { debit_account, credit_account } = await get<Hold>(name);
      return debit_account === account ? credit_account : debit_account;
    }
    case 'service-orders': {
      const { merchant_account, customer_account } = await get<ServiceOrder>(name);
      return merchant_account === account ? customer_account : merchant_account;
    }
    case 'repayments':
      return follow((await get<Repayment>(name)).payee ?? '', account);
    case 'bill-links':
      return name.startsWith(account) ? (await get<Household>(`${account}/household`)).links.find((link) => link.name === name)?.biller_account : name.split('/', 2).join('/');
    default:
      return undefined;
  }
}

/** An account, or a charge, which a session and an API key read in different ways. Empty if `account` dealt with nobody else. */
export async function otherSideOf(name: string, account: string): Promise<string> {
  const other = (await follow(name, account)) ?? '';
  return other === account ? '' : other;
}
