// What a customer is asked to confirm with the password or a passkey, and how that becomes requests.

import type { Money } from '../api/resources';

/** A line of the sheet. The note stands below the value. */
export type Fact = [label: string, value: string, note?: string];

/** One payment of an authorization, as the API takes it. */
export interface Authorized {
  payee?: string; amount: Money; kind?: 'top_up' | 'envelope'; order_key?: string; credit_line?: string; instalments?: { periods: number };
}

export interface Confirmation {
  title: string;
  /** Set if money moves. The request is then stored until its outcome is known, so its body must have no secret. */
  amount?: Money;
  facts: Fact[];
  path: string;
  body: object;
  /** The idempotency key, if `authorized` has to name it. */
  key?: string;
  /** The payment that the password authorizes first. */
  authorized?: Authorized;
  /** The card that a plan or an autopay will pay. The answer to a risk challenge names it. */
  laterPayee?: string;
  /** Whether the password goes into a check ahead of the request, or into the request's `password` field. `only` is a field that no signature can replace. */
  password?: 'check' | 'field' | 'only';
  /** The screen that follows. `{id}` stands for what the request has created. */
  next?: string;
  /** Whether that screen shows the result, so that the sheet need not. */
  skipsReceipt?: boolean;
}

/** A signature covers payments and consents. It cannot loosen a protection, or give a mandate. */
export const isSignable = ({ password = 'field' }: Confirmation) => password === 'field';
