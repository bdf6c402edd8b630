// The fields of the API's resources that the wallet reads, beyond those that it shares with the console.

import type * as shared from '../../src/api/resources';
import type { CreditActivity, CreditApplication, Money } from '../../src/api/resources';

export type {
  Account, AccountEvent as Notice, BillLink, CardBill, Clock, Closure, CreditActivity, CreditApplication, CreditCase, CreditLine, CreditMark, CreditQuote,
  DeviceKey, Envelope, Household, Incident, Money, Offer, Page, Period, Schedule, Score, ScoreChange,
} from '../../src/api/resources';

export interface Settings { sign_in_url: string | null; banks?: string[] }
export interface Credential { name: string; account: string; label: string; create_time: string; expire_time?: string; can_set_first_password?: boolean }
export interface Caller { is_demo: boolean; day_offset: string; credential?: Credential; support_url?: string }
export interface Payee { account: string; display_name: string; handle?: string }
export interface Checkout {
  charge: string; merchant: Payee; amount: Money; state: 'unpaid' | 'closed' | 'paid'; is_paid_by_caller: boolean; memo?: string;
  out_trade_no?: string; expire_time: string; return_url?: string;
}
export interface Posted {
  resource?: string; repayment?: Repayment; credit_activity?: CreditActivity; credit_application?: CreditApplication;
  service_order?: ServiceOrder; share_minor?: bigint;
}
export interface Posting extends shared.Posting { leg: number }

export interface PlanEntry { due_time: string; amount: Money; state: string }
export interface Card extends shared.Card {
  is_others: boolean; remind_days: number; reminder_accounts: string[];
  autopay?: { day: number; part: string; amount?: Money; next_time: string; last_end: string };
  plan?: { entries: PlanEntry[]; from_card?: string };
}
export interface CardFee { fee: Money; free_quota: Money; free_left: Money; payment_max: Money; others_payment_max: Money }
export interface Repayment extends shared.Repayment { from_card?: string; pay_time?: string; value_date?: string; manual_time?: string }
export interface Customer { cards: Card[]; card_verification?: { card: string; last_four: string } }

export interface CreditBill extends shared.CreditBill { bill_date?: string }
export interface CreditBillPart { kind: string; plan?: number; amount: Money }
export interface CreditPlan { name: string; state: string; schedule: shared.Schedule; unbilled_periods: shared.Period[] }

export interface ServiceOrder extends shared.ServiceOrder {
  description?: string; risk_fund_kind: string; items: { name: string; amount_minor: bigint }[]; discounts: { name: string; amount_minor: bigint }[];
  pay_later: boolean;
}

export interface ServiceAuthorization { service: string; authorized: boolean; merchant_account: string; service_title?: string; risk_cap: Money }

export interface Summary { credit?: { kind: string; amount: Money }[] }
export interface Limit { name: string; max: Money; left: Money }
export interface StandingAuthorization { name: string; scope: string; payee?: string; payment_max?: Money; day_max?: Money; credit_line?: string }
export interface RiskDecision { verdict: string; subject: string; amount?: Money; reason?: string }
export interface Security {
  password: { is_set: boolean; unlock_time?: string }; freezes: shared.Freeze[]; cards: Card[];
  protection: { standing_authorizations: StandingAuthorization[]; limits: Limit[]; device_keys?: shared.DeviceKey[]; enabled_methods?: string[] };
  service_authorizations: { service: string; authorized: boolean; day_max?: Money }[];
  credit_autopays: { line: string; autopay: string }[];
  risk_decisions: RiskDecision[];
}
