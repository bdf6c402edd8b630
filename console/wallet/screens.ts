// The screens of a signed-in customer, by the first part of their route.

import type { Component } from 'svelte';
import Bills from './screens/bills/Bills.svelte';
import PostingDetail from './screens/bills/PostingDetail.svelte';
import AddCard from './screens/cards/AddCard.svelte';
import Autopay from './screens/cards/Autopay.svelte';
import Card from './screens/cards/Card.svelte';
import CardPlan from './screens/cards/CardPlan.svelte';
import Cards from './screens/cards/Cards.svelte';
import Reminder from './screens/cards/Reminder.svelte';
import RepayCard from './screens/cards/RepayCard.svelte';
import Repayment from './screens/cards/Repayment.svelte';
import Activity from './screens/credit/Activity.svelte';
import Apply from './screens/credit/Apply.svelte';
import Borrow from './screens/credit/Borrow.svelte';
import Convert from './screens/credit/Convert.svelte';
import Credit from './screens/credit/Credit.svelte';
import CreditBill from './screens/credit/CreditBill.svelte';
import CreditRecord from './screens/credit/CreditRecord.svelte';
import Decisions from './screens/credit/Decisions.svelte';
import Dispute from './screens/credit/Dispute.svelte';
import Line from './screens/credit/Line.svelte';
import LineAutopay from './screens/credit/LineAutopay.svelte';
import Plan from './screens/credit/Plan.svelte';
import Prepay from './screens/credit/Prepay.svelte';
import Rates from './screens/credit/Rates.svelte';
import RepayLine from './screens/credit/RepayLine.svelte';
import Restructure from './screens/credit/Restructure.svelte';
import Envelope from './screens/envelopes/Envelope.svelte';
import Envelopes from './screens/envelopes/Envelopes.svelte';
import Collect from './screens/home/Collect.svelte';
import Home from './screens/home/Home.svelte';
import Notices from './screens/home/Notices.svelte';
import Offer from './screens/home/Offer.svelte';
import Pay from './screens/home/Pay.svelte';
import PaymentCode from './screens/home/PaymentCode.svelte';
import Scan from './screens/home/Scan.svelte';
import TopUp from './screens/home/TopUp.svelte';
import Transfer from './screens/home/Transfer.svelte';
import Withdraw from './screens/home/Withdraw.svelte';
import AddBillLink from './screens/household/AddBillLink.svelte';
import BillLink from './screens/household/BillLink.svelte';
import Household from './screens/household/Household.svelte';
import HouseholdBill from './screens/household/HouseholdBill.svelte';
import Appeal from './screens/score/Appeal.svelte';
import Authorize from './screens/score/Authorize.svelte';
import Order from './screens/score/Order.svelte';
import Return from './screens/score/Return.svelte';
import Score from './screens/score/Score.svelte';
import Claim from './screens/security/Claim.svelte';
import Close from './screens/security/Close.svelte';
import Closing from './screens/security/Closing.svelte';
import Freeze from './screens/security/Freeze.svelte';
import Limits from './screens/security/Limits.svelte';
import Mandates from './screens/security/Mandates.svelte';
import Me from './screens/security/Me.svelte';
import Passkeys from './screens/security/Passkeys.svelte';
import Password from './screens/security/Password.svelte';
import Sessions from './screens/security/Sessions.svelte';

const WITHOUT_ID: Record<string, Component> = {
  household: Household, 'add-bill-link': AddBillLink,
  '': Home, notices: Notices, scan: Scan, code: PaymentCode, collect: Collect, transfer: Transfer, 'top-up': TopUp, withdraw: Withdraw,
  envelopes: Envelopes, cards: Cards, 'add-card': AddCard, credit: Credit, score: Score, bills: Bills,
  me: Me, password: Password, passkeys: Passkeys, limits: Limits, mandates: Mandates, sessions: Sessions, freeze: Freeze, close: Close, closing: Closing, claim: Claim,
};

const WITH_ID: Record<string, Component<{ id: string }>> = {
  'bill-link': BillLink, 'household-bill': HouseholdBill,
  pay: Pay, offer: Offer, posting: PostingDetail, envelope: Envelope,
  card: Card, 'repay-card': RepayCard, autopay: Autopay, reminder: Reminder, 'card-plan': CardPlan, repayment: Repayment,
  apply: Apply, line: Line, 'line-autopay': LineAutopay, borrow: Borrow, 'repay-line': RepayLine, 'credit-bill': CreditBill,
  activity: Activity, dispute: Dispute, plan: Plan, prepay: Prepay, convert: Convert, restructure: Restructure, rates: Rates, decisions: Decisions, record: CreditRecord,
  order: Order, return: Return, authorize: Authorize, appeal: Appeal,
};

/** The screens that are true only of an open wallet. */
export const FOR_OPEN_WALLETS = ['household', 'add-bill-link', 'bill-link', 'mandates', 'scan', 'code', 'collect', 'transfer', 'pay', 'top-up', 'withdraw'];

export function screenOf(name: string, id: string): Component<{ id: string }> | undefined {
  const screens = id ? WITH_ID : WITHOUT_ID;
  return Object.hasOwn(screens, name) ? screens[name] : undefined;
}
