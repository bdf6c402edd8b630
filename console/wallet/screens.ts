// The screens of a signed-in customer, by the first part of their route.

import type { Component } from 'svelte';
import Bills from './screens/bills/Bills.svelte';
import AddCard from './screens/cards/AddCard.svelte';
import Autopay from './screens/cards/Autopay.svelte';
import Card from './screens/cards/Card.svelte';
import Cards from './screens/cards/Cards.svelte';
import RepayCard from './screens/cards/RepayCard.svelte';
import Repayment from './screens/cards/Repayment.svelte';
import Apply from './screens/credit/Apply.svelte';
import Borrow from './screens/credit/Borrow.svelte';
import Credit from './screens/credit/Credit.svelte';
import CreditBill from './screens/credit/CreditBill.svelte';
import Line from './screens/credit/Line.svelte';
import LineAutopay from './screens/credit/LineAutopay.svelte';
import RepayLine from './screens/credit/RepayLine.svelte';
import Envelope from './screens/envelopes/Envelope.svelte';
import Envelopes from './screens/envelopes/Envelopes.svelte';
import Collect from './screens/home/Collect.svelte';
import Home from './screens/home/Home.svelte';
import Notices from './screens/home/Notices.svelte';
import Pay from './screens/home/Pay.svelte';
import PaymentCode from './screens/home/PaymentCode.svelte';
import Scan from './screens/home/Scan.svelte';
import TopUp from './screens/home/TopUp.svelte';
import Transfer from './screens/home/Transfer.svelte';
import Withdraw from './screens/home/Withdraw.svelte';
import Appeal from './screens/score/Appeal.svelte';
import Order from './screens/score/Order.svelte';
import Score from './screens/score/Score.svelte';
import Close from './screens/security/Close.svelte';
import Freeze from './screens/security/Freeze.svelte';
import Limits from './screens/security/Limits.svelte';
import Mandates from './screens/security/Mandates.svelte';
import Me from './screens/security/Me.svelte';
import Password from './screens/security/Password.svelte';
import Sessions from './screens/security/Sessions.svelte';

const WITHOUT_ID: Record<string, Component> = {
  '': Home, notices: Notices, scan: Scan, code: PaymentCode, collect: Collect, transfer: Transfer, 'top-up': TopUp, withdraw: Withdraw,
  envelopes: Envelopes, cards: Cards, 'add-card': AddCard, credit: Credit, score: Score, bills: Bills,
  me: Me, password: Password, limits: Limits, mandates: Mandates, sessions: Sessions, freeze: Freeze, close: Close,
};

const WITH_ID: Record<string, Component<{ id: string }>> = {
  pay: Pay, envelope: Envelope, card: Card, 'repay-card': RepayCard, autopay: Autopay, repayment: Repayment,
  apply: Apply, line: Line, 'line-autopay': LineAutopay, borrow: Borrow, 'repay-line': RepayLine, 'credit-bill': CreditBill,
  order: Order, appeal: Appeal,
};

export function screenOf(name: string, id: string): Component<{ id: string }> | undefined {
  const screens = id ? WITH_ID : WITHOUT_ID;
  return Object.hasOwn(screens, name) ? screens[name] : undefined;
}
