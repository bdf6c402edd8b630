// The fields of the API's resources that the console reads. `/openapi.json` describes them in full.

export interface Money { amount: bigint; currency: string }
export interface Page<T> { data: T[]; next_cursor: string | null; has_more: boolean }
/** The changed resource comes with the outcome, if the gateway could read it. */
export interface Posted {
  transfer: string; resource?: string; share_minor?: bigint; credit_activity?: CreditActivity; service_order?: ServiceOrder;
  repayment?: Repayment;
}
export interface Caller { tenant: number; scope: 'read' | 'lender' | 'tenant' | 'admin'; key_name: string; is_demo: boolean; day_offset: string }
export interface Clock { time: string; is_test_clock: boolean }
export interface Alias { alias: string; account: string }
interface Annotated { name: string; memo?: string; metadata?: Record<string, string> }

export interface ClusterNode {
  node_id: number; address: string; is_up: boolean; is_drained: boolean; release: string; uptime_ms?: number;
  free_bytes: number; clock_alarm: string;
}
export interface Shard {
  shard: number; group?: number; is_meta: boolean; leader?: number; term: number; committed_index: number;
  replicas: { node_id: number; is_voter: boolean; lag?: number }[];
}
export interface Traffic {
  uptime_ms: number; posted: number; rejected: number; failed: number; latency: { max_micros: number; calls: number }[];
  priorities: { priority: string; calls: number; total_micros: number; shed: number }[];
}
export interface Cluster { nodes: ClusterNode[]; shards: Shard[]; traffic: Traffic }
export interface AuditSum {
  currency_code: string; customers_minor: bigint; orders_minor: bigint; under_way_minor: bigint; suspense_minor: bigint;
  income?: { collected_minor: bigint; payable_minor: bigint };
}
export interface Audit { parts: unknown[]; sums: AuditSum[]; discrepancies: { detail: string }[] }

export type Condition = 'running' | 'stopped' | 'cut_off';
export interface Rush {
  is_running: boolean; tenant: number; posted: number; rejected: number; pending: number; checks: number; error: string;
  invariants: { name: string; holds: boolean; detail: string }[];
}
export interface Scaling { groups: number; is_running: boolean; error: string }
export interface Faults { nodes: { node_id: number; condition: Condition }[]; rush?: Rush; scaling?: Scaling }

export interface Freeze { authority: string; scope: string }
export interface Account extends Annotated {
  state: string; posted: Money; held: Money; available: Money; create_time: string; freezes: Freeze[]; is_protected?: boolean;
  overdraft_limit?: Money; wire_reference?: string;
}
export interface Closure {
  state: string; unclaimed: Money; payout?: string; pending_payouts: number; erase_time?: string;
  notice?: { cause?: string; close_time?: string; blockers?: string[]; objection?: string; review_time?: string };
}
export interface Posting {
  transfer: string; side: 'debit' | 'credit'; amount: Money; balance: Money; counter_account: string; post_time: string;
  kind: string; exact_kind?: string; counter_resource?: string; repayment_kind?: string; memo?: string;
}
export interface Summary { opening: Money; closing: Money; lines: { side: string; amount: Money }[] }
export interface Card { name: string; bank: string; brand: string; last_four: string; label: string; funding?: 'credit' | 'debit' }
export interface Customer { cards: Card[]; class: number; is_name_checked: boolean; is_face_checked: boolean; birth_date?: string }
export interface DeviceKey { name: string; public_key: string; label?: string; credential_id?: string; create_time: string; needs_confirmation?: boolean }
export interface Security {
  freeze_orders?: (Freeze & { reference: string })[];
  password: { is_set: boolean; attempts_left: number; unlock_time?: string }; protection: { is_protected: boolean; device_keys?: DeviceKey[]; enabled_methods?: string[] };
  cards: Card[]; risk_decisions: { verdict: string; decide_time: string }[];
  service_authorizations?: { service: string; day_max?: Money; expire_time?: string }[]; has_more_service_authorizations?: boolean;
  credit_autopays?: { line: string; autopay: string }[];
}

export interface Payee { display_name: string; return_url?: string; handle?: string }
export interface Credential { name: string; kind: string; label: string; create_time: string; expire_time?: string; needs_confirmation?: boolean }
export interface IssuedCredential { secret: string; wallet_url?: string }

export interface Leg { debit_account: string; credit_account: string; amount: Money; state?: string }
export interface Transfer extends Annotated {
  kind: string; exact_kind?: string; state: string; legs: Leg[]; create_time: string; reverses?: string; reversed_by?: string;
}
export interface Hold { name: string; debit_account: string; credit_account: string; remaining: Money; expire_time: string }
export interface Offer { name: string; sender_account: string; receiver_account: string; amount: Money; state: string; expire_time: string }
export interface Charge extends Annotated {
  merchant_account: string; payer_account?: string; amount: Money; refunded: Money; shared: Money; fee: Money; state: string;
  out_trade_no?: string; create_time?: string; pay_time?: string;
}
export interface Refund { name: string; amount: Money; returned_fee: Money; reason?: string; transfer: string; create_time: string }

export interface Envelope {
  name: string; sender_account: string; amount: Money; remaining: Money; share_count: number; split: string; state: string;
  shares: { account: string; amount: Money; is_luckiest: boolean }[]; expire_time: string; greeting?: string; is_unfunded?: boolean;
}

export interface HouseholdBill { charge: string; amount: Money; due_date: string; is_overdue: boolean }
export interface BillLink {
  name: string; biller_account: string; customer_number: string; bills: HouseholdBill[]; mandate?: { name: string; payment_max: Money; expire_time: string };
  is_mandate_ended?: boolean;
}
export interface Household { links: BillLink[]; billers: { biller_account: string; kind: string }[] }

export interface CardBill { amount: Money; minimum: Money; due_date: string }
export interface Repayment {
  name: string; card: string; amount: Money; fee: Money; kind: string; state: string; progress: { stage: string; reach_time: string }[];
  payee?: string;
}
export interface CreditBill { number: number; state: string; due_date: string; outstanding: Money; unpaid: Money; unpaid_minimum: Money; total?: Money }
export interface CreditRates {
  annual_interest_ppm: number; daily_interest_ppm: number; daily_penalty_ppm: number; late_fee_ppm: number; late_fee_min?: Money; cost_cap_ppm: number;
  instalment_fees: { periods: number; fee_ppm: number }[];
}
export interface BorrowerRequest { reason: string; open_date: string; decide_date: string }
export interface CreditLine {
  name: string; state: string; limit: Money; available: Money; owed: Money; past_due: Money; next_bill_date?: string;
  open_bills: CreditBill[]; open_plans: number[]; autopay: string; autopay_card?: string; rates: CreditRates; date: string; days_past_due: number;
  is_autopay_blocked?: boolean; principal: Money; interest: Money; fees: Money; written_off: Money; pending: CreditActivity[]; disputed?: Money;
  disputes?: (BorrowerRequest & { purchase: string; amount: Money })[]; restructuring_request?: BorrowerRequest & { periods: number; cost_max?: Money };
}
export interface CreditDebt { line: string; kind: string; number?: number; amount: Money }
export interface CreditActivity {
  name: string; kind: string; state: string; date: string; amount: Money; payee?: string; repayment?: string; plan?: number; receipt?: { excess: Money };
}
export interface CreditCase { date: string; kind: string; amount?: Money; reason?: string; purchase?: string; daily_interest_ppm?: number; bill_day?: number }
export interface CreditMark { date: string; kind: string; amount?: Money; corrected_amount?: Money; days_past_due?: number; is_withdrawn: boolean; reason?: string }
export interface CreditQuote { price: Money; receipt?: { interest: Money; fees: Money }; schedule?: Schedule; withdrawal_fee?: Money; waived?: Money }
export interface CreditApplication {
  name: string; product: string; state: string; reasons: string[]; limit: Money; requested_limit?: Money; payments?: Money; income?: Money;
  decision_id?: string; create_time: string; due_time?: string;
}
export interface Period { number: number; due_date: string; principal: Money; interest: Money; fee: Money; payment: Money }
export interface Schedule { periods: Period[]; total_cost: Money; apr_simple_percent: string }
export interface CreditPlan { name: string; schedule: Schedule; unbilled_periods: Period[] }

export type ScoreParts = Record<'payment' | 'compliance' | 'social' | 'assets', number>;
export interface Incident {
  name: string; kind: string; time: string; source: string; amount?: Money;
  appeal?: { state: string; statement: string; review: number; due_time: string; decision_id?: string };
}
export interface Score {
  name: string; score: number; zone: string; sub_scores: ScoreParts; weights: ScoreParts; is_suspended: boolean; incidents: Incident[];
  evidence: Record<'payments' | 'on_time' | 'defaults' | 'complaints', number>;
}
export interface ScoreChange { time: string; reason: string; previous_score: number; score: number; zone: string }
export interface Service { name: string; code: string; title: string; stage: string; risk_cap: Money }
export interface ServiceOrder {
  requested_return?: Money;
  name: string; service: string; merchant_account: string; out_order_no: string; customer_account?: string; state: string;
  risk_fund: Money; total?: Money; deposit_paid: boolean; confirm_time?: string;
  collection?: { in_progress: boolean; due_time: string; attempts: number; next_attempt_time?: string; overdue_day: number };
}

export interface AccountEvent {
  id: string; type: string; subject: string; time: string;
  data: { amount?: Money; due_date?: string; reason?: string; payer_account?: string; credit?: { bill?: number; days_past_due?: number; activity?: string } };
}
export interface Event { id: string; type: string; subject: string; source: string; time: string; data: { refund?: string } }
export interface Delivery { event: string; time: string; tries: number; status: number; is_given_up: boolean; failure?: string }
export interface Endpoint {
  url: string; state: string; deliveries: Delivery[]; retries: { event: string; next_time: string }[];
  types?: string[]; without_postings?: boolean; header_name?: string; resume_time?: string; is_incomplete?: boolean;
  retry_count?: number; given_up_count?: number;
}
export interface ApiKey { name: string; tenant: number; scope: string; expire_time?: string }
export interface AuditRecord { id: string; create_time: string; action: string; subject: string; detail: string; actor: string; reason: string }

export interface WorkItem {
  name: string; account: string; product: string; amount?: Money; since_date: string; deadline_time: string; is_late: boolean; days_past_due: number; detail: string;
}

export interface RiskRule { rule: string; is_shadow: boolean }
export interface RiskRules { text: string; is_default: boolean; mode: 'flag' | 'enforce'; rules: RiskRule[] }
export interface RiskCount extends RiskRule { date: string; matched: number; stopped: number }
export interface RiskFinding {
  create_time: string; account: string; subject: string; payee?: string; amount: Money; verdict: string; shadow_verdict: string; is_stopped: boolean;
  points: number; rules: RiskRule[];
}
export interface FraudReport {
  transfer: string; state: 'requested' | 'reported'; payer_account: string; payee_account: string; amount: Money; create_time: string; expire_time: string;
}
