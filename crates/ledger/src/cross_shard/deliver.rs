//! Applies messages from other shards: incoming payments, and the results of outgoing ones.
//!
//! Messages are applied in channel order. A message's money, cursor and answer change in one entry
//! (A6).

use strum::IntoEnumIterator as _;

use crate::accounts::account::Account;
use crate::accounts::protection::DebitId;
use crate::accounts::transfer::Draft;
use crate::cross_shard::channels::{MessageOrdering, Pending, REFUSED_MAX};
use crate::history::cold::Incoming;
use crate::history::fetched::Fetched;
use crate::history::journal::{BlockMode, Journal, PlainLeg, PostedLeg, Remote};
use crate::ledger::Ledger;
use crate::model::account_kind::{AccountKind, Side};
use crate::model::amount::Amount;
use crate::model::id::{OrderId, TenantId, TransferId};
use crate::model::posting::JournalKind;
use crate::orders::movement::Payout;
use crate::orders::product::Trigger;
use crate::plant::Plant;
use crate::protocol::message::Message;
use crate::protocol::message::payment::Payment;
use crate::protocol::outcome::{Answer, Outcome, Posted};
use crate::protocol::rejection::Rejection;
use crate::protocol::rejection::cause::Refusal;
use crate::snapshot::cuts::Extent;
use crate::value_dates::booking::LegDates;

impl Ledger {
    /// Applies the next message of a channel. A duplicate is answered as `replayed`, and a message
    /// after a gap as [`Rejection::InvalidCommand`]. Neither takes effect.
    pub(crate) fn deliver(
        &mut self,
        position: u16,
        tenant: TenantId,
        from: u16,
        acked: u64,
        message: Option<&(u64, Message)>,
        fetched: &Fetched,
    ) -> Answer {
        let refused = Answer { outcome: Err(Rejection::InvalidCommand), replayed: false };
        if tenant != TenantId(0) || from == self.books.shard || from > self.books.shards.meta() {
            return refused;
        }
        let posted = Posted { transfer: self.transfer_at(position), at: self.now };
        let taken = Answer { outcome: Ok(posted), replayed: false };
        #[cfg(feature = "planted")]
        self.channels.peer(from).catch_up();
        let Some((number, message)) = message else {
            self.channels.peer(from).acknowledge(acked);
            return taken;
        };
        match self.channels.peer(from).turn(*number) {
            MessageOrdering::Gap if Plant::SkipGap.is_on() => {}
            MessageOrdering::Gap => return refused,
            MessageOrdering::Duplicate if Plant::ApplyTwice.is_on() => {}
            MessageOrdering::Duplicate => return Answer { replayed: true, ..taken },
            MessageOrdering::Next => {}
        }
        self.channels.note_urgency(from, message);
        match message {
            Message::Pay(payment) => {
                let refusal = self.payment_arrived(position, from, payment);
                self.output.unanswered.push((from, *number, refusal));
            }
            Message::Settled { from: first, to: last, refused: back } => {
                let Some(payments) = self.channels.peer(from).answered(*first, *last, back) else {
                    return refused;
                };
                self.channels.peer(from).settle(*last, payments.len());
                self.settle(position, from, &payments, back);
            }
            Message::Record { .. } | Message::Told(_) | Message::Heard { .. } => {
                if self.apply_directory_message(from, message).is_err() {
                    return refused;
                }
            }
            Message::Notice(notice) => {
                self.store_event(notice);
                self.output.unanswered.push((from, *number, None));
            }
            Message::Annotation(copy) => {
                self.store_annotation(copy.0, &copy.1.bytes());
                self.output.unanswered.push((from, *number, None));
            }
            Message::Order(message) => {
                self.mailbox.0.push_back((**message).clone());
                self.output.unanswered.push((from, *number, None));
            }
            Message::Privacy(message) => self.take_privacy(from, *number, message),
            Message::Treasury(message) => self.take_treasury(position, from, *number, message),
            Message::Transaction(message) => {
                self.deliver_transaction(position, from, message, fetched);
                self.output.unanswered.push((from, *number, None));
            }
            Message::Freeze(freeze) => self.take_freeze(from, freeze),
            Message::FreezeConfirmed(request) => {
                if let Some(done) = self.channels.freeze_confirmed(request, from) {
                    self.conclude(*request, &done);
                }
            }
            Message::Marker(cut) => self.receive_marker(position, *cut, Extent::Sums, from),
            Message::WholeMarker(cut) => self.receive_marker(position, *cut, Extent::Whole, from),
            Message::StateMarker { cut, .. } => {
                self.receive_marker(position, *cut, Extent::State, from);
            }
        }
        self.channels.peer(from).applied(*number);
        self.channels.peer(from).acknowledge(acked);
        taken
    }

    /// Credits a payment, or returns why it is refused.
    #[inline]
    fn payment_arrived(&mut self, position: u16, from: u16, payment: &Payment) -> Option<Refusal> {
        self.cuts.arrived(from, payment.currency, payment.amount.minor());
        let why = self.take_payment(position, from, payment).err()?;
        if let Some(order) =
            OrderId::of_payee(payment.debit).filter(|_| payment.financing.is_none())
        {
            let payout = Payout { receiver: payment.credit, amount: payment.amount };
            self.report_not_received(order, payout, why.rejection());
        }
        Some(why)
    }

    /// Debits the due-from account and credits the payee. A reversal is credited even to a frozen
    /// account, where the money stays frozen.
    pub(super) fn take_payment(
        &mut self,
        position: u16,
        from: u16,
        payment: &Payment,
    ) -> Result<(), Refusal> {
        if self.take_plain(position, from, payment).is_some() {
            return Ok(());
        }
        let Payment { transfer, debit, credit, amount, currency, kind, reverses, .. } = *payment;
        if let Some(order) = OrderId::of_payee(credit).filter(|_| kind == JournalKind::Order) {
            return self.take_paid(position, from, order, payment).map_err(refusal);
        }
        let payee = match OrderId::refunded_lender(credit, kind) {
            Some(_) => self.system_account(AccountKind::CreditClearing, currency),
            None => self.payee(&credit).map_err(refusal)?,
        };
        self.check_visible(payment.origin, &payee).map_err(refusal)?;
        if payee.currency != currency {
            return Err(Refusal::CurrencyMismatch);
        }
        if let Some(financing) = payment.financing {
            self.check_merchant(financing.tenant(), &payee).map_err(refusal)?;
        }
        let credited = match credited(&payee, kind, amount) {
            Ok(credited) => credited,
            Err(why) => {
                return self.take_late_refund(position, from, payment, why).map_err(refusal);
            }
        };
        let due = self.system_account(AccountKind::DueFrom(from), currency);
        let due = due.moved(Side::Debit, amount).map_err(refusal)?;

        let legs = [PostedLeg {
            debit: due,
            credit: credited,
            amount,
            remote: Some(Remote { account: debit, transfer: Some(transfer) }),
        }];
        let mut journal = Journal::new(kind, &legs);
        journal.reverses = reverses;
        let dates = self.dates_of(payment);
        self.write_dated(position, &journal, dates);
        self.record_arrival(payment);
        Ok(())
    }

    /// The short path of [`Self::take_payment`], for a transfer or a payout to a customer. `None` if nothing has changed.
    #[inline(always)]
    pub(crate) fn take_plain(&mut self, position: u16, from: u16, payment: &Payment) -> Option<()> {
        let Payment { transfer, debit, credit, amount, currency, kind, origin, .. } = *payment;
        let is_plain = self.books_plain_legs()
            && matches!(kind, JournalKind::Transfer | JournalKind::Order)
            && payment.reverses.is_none()
            && payment.financing.is_none()
            && payment.value_date.is_none()
            && self.leg_dates(None, payment.sent_on) == LegDates::NONE
            && OrderId::of_payee(credit).is_none();
        if !is_plain {
            return None;
        }
        let payee = self.plain_payee(credit, origin, amount, currency)?;
        let due = self.plain_system(AccountKind::DueFrom(from), currency)?;

        let remote = Some(Remote { account: debit, transfer: Some(transfer) });
        let leg = PlainLeg { debit: due, credit: payee, amount, currency, remote };
        self.write_plain(position, kind, leg);
        self.record_arrival(payment);
        Some(())
    }

    /// Keeps what the reversal of a credited payment needs, or reports an order's payout.
    #[inline(always)]
    fn record_arrival(&mut self, payment: &Payment) {
        let Payment { transfer, debit, credit, amount, currency, kind, .. } = *payment;
        if payment.is_whole && kind.is_reversible() {
            let at = self.now;
            self.recent.keep_incoming(transfer, Incoming { debit, credit, amount, kind, at });
        } else if kind == JournalKind::Refund
            && let Some(order) = OrderId::of_payee(debit)
        {
            self.notify_refund(order, currency, Payout { receiver: credit, amount });
        } else if let Some(order) = OrderId::of_payee(debit) {
            self.report_received(order, Payout { receiver: credit, amount });
        }
    }

    /// Keeps a refund that a closed wallet cannot take, for its closure. Any other payment stays refused.
    #[cold]
    fn take_late_refund(
        &mut self,
        position: u16,
        from: u16,
        payment: &Payment,
        why: Rejection,
    ) -> Result<(), Rejection> {
        let Payment { transfer, leg, debit, credit: receiver, amount, currency, kind, .. } =
            *payment;
        let is_kept = |_: &OrderId| self.is_late_refund(kind, receiver, why);
        let order = OrderId::of_payee(debit).filter(is_kept).ok_or(why)?;
        let book = |kind, side| self.system_account(kind, currency).moved(side, amount);
        let legs = [PostedLeg {
            debit: book(AccountKind::DueFrom(from), Side::Debit)?,
            credit: book(AccountKind::Unclaimed, Side::Credit)?,
            amount,
            remote: Some(Remote { account: debit, transfer: Some(transfer) }),
        }];
        let dates = self.dates_of(payment);
        self.write_dated(position, &Journal::new(kind, &legs), dates);
        let payout = Payout { receiver, amount };
        let kept = self.keep_unclaimed(transfer, leg, receiver.slot(), currency, payout, why);
        self.pass_to_closure(kept, order, payout);
        Ok(())
    }

    /// Settles outgoing payments. Refused ones return to their payers, as the legs of one journal.
    fn settle(
        &mut self,
        position: u16,
        from: u16,
        payments: &[(u64, Payment)],
        refused: &[(u64, Refusal)],
    ) {
        if let Some((_, first)) = payments.first() {
            let keys = self.channels.waiting().keys_from(&first.transfer, payments.len());
            self.channels.waiting().prefetch(&keys);
            self.recent.prefetch(&keys, false);
            self.output.finals.reserve(keys.len());
        }
        let (mut returned, mut posts) = (Vec::new(), Vec::new());
        let mut refused = refused.iter().peekable();
        for (number, payment) in payments {
            let refusal = refused.next_if(|(refused, _)| refused == number).map(|(_, why)| *why);
            if let Some(refusal) = refusal {
                self.cuts.returned(from, payment.currency, payment.amount.minor());
                self.mark_returned(payment);
                self.record_refusal(payment, refusal);
                returned.push((*payment, refusal));
            }
            if let Some(hold) = self.hold_of(payment) {
                posts.push((hold, payment, refusal.is_some()));
            }
            self.leg_settled(payment, refusal);
        }
        if !returned.is_empty() {
            self.return_payments(position, from, &returned);
        }
        // A hold's events follow the money that they report.
        for (hold, payment, is_returned) in posts {
            self.settle_post(hold, payment, is_returned);
        }
    }

    /// Debits the due-to account and credits each payer, even a frozen one. If the payer cannot be
    /// credited, the money goes to suspense. An order's payout becomes unclaimed funds of its
    /// receiver.
    fn return_payments(&mut self, position: u16, from: u16, returned: &[(Payment, Refusal)]) {
        let mut draft = Draft { ledger: self, accounts: Vec::new() };
        let mut legs = Vec::with_capacity(returned.len());
        let mut unclaimed = Vec::new();
        for (payment, refusal) in returned {
            let Payment { transfer, debit, credit, amount, currency, .. } = *payment;
            let due = draft.system(AccountKind::DueTo(from), currency);
            let due = due.moved(Side::Debit, amount).expect("a due account has no bound");
            let due = draft.put(due);
            let order = OrderId::of_payee(debit).filter(|_| payment.financing.is_none());
            unclaimed.extend(order.map(|order| (order, *payment, refusal.rejection())));
            let payer = draft.account(&debit).and_then(|payer| back_to(&payer, payment));
            let payee = payer.unwrap_or_else(|_| {
                let kind = match (order, payment.financing) {
                    (_, Some(_)) => AccountKind::CreditClearing,
                    (Some(_), None) => AccountKind::Unclaimed,
                    (None, None) if AccountKind::IncomePaid.has_system_id(debit) => {
                        AccountKind::IncomePaid
                    }
                    (None, None) => AccountKind::Suspense,
                };
                let waits = draft.system(kind, currency);
                waits.moved(Side::Credit, amount).expect("a shard's own account has no bound")
            });
            let payee = draft.put(payee);
            let remote = Some(Remote { account: credit, transfer: Some(transfer) });
            legs.push(PostedLeg { debit: due, credit: payee, amount, remote });
        }
        // A returned payment counts on its own date, so that it leaves no trace in any day's balance.
        let dates = returned.iter().map(|(payment, _)| self.dates_of(payment)).collect();
        let journal = Journal::new(JournalKind::Return, &legs);
        self.write_with(position, &journal, BlockMode::DatedLegs(dates));
        for (Payment { debit, credit, kind, transfer, leg, amount, .. }, _) in returned {
            self.release_debit(*debit, DebitId::Leg(*transfer, *leg), amount.minor());
            if let Some(order) = OrderId::of_payee(*credit).filter(|_| *kind == JournalKind::Order)
            {
                self.sent.refused(*debit, order);
            }
        }
        for (order, payment, why) in unclaimed {
            let Payment { transfer, leg, credit: receiver, amount, currency, .. } = payment;
            let payout = Payout { receiver, amount };
            self.record_paying_order(transfer, order);
            let kept = self.keep_unclaimed(transfer, leg, order.slot(), currency, payout, why);
            self.schedule_return(kept, order, why);
        }
    }

    /// Settles one leg. The last leg gives the request its outcome.
    fn leg_settled(&mut self, payment: &Payment, refused: Option<Refusal>) {
        if let Some(done) = self.channels.leg_settled(payment, refused) {
            self.conclude(payment.transfer, &done);
        }
    }

    /// Gives a request that waited for other shards its outcome.
    #[inline]
    fn conclude(&mut self, transfer: TransferId, done: &Pending) {
        let outcome = match done.why {
            Some(why) => Err(Rejection::Returned { why, legs: done.returned }),
            None => Ok(Posted { transfer, at: self.now }),
        };
        if let (Some(reversed), Ok(_)) = (done.reverses, outcome) {
            self.recent.keep_reversal(self.now, reversed, transfer);
        }
        if let Some((order, note)) = done.spent_by.as_deref() {
            self.orders.unpin(*order);
            let refused = done.why.map(|why| why.rejection());
            self.notify_order(order, Trigger::Spent { note, refused });
        }
        self.keep_final(done, outcome);
    }

    /// Stores the outcome of a request that was pending.
    #[inline]
    pub(crate) fn keep_final(&mut self, done: &Pending, outcome: Outcome) {
        self.keep_outcome(done.scoped, done.fingerprint, outcome);
        self.output.finals.push((done.scoped, outcome));
    }

    /// Answers the payments that this batch received, in one or more ranges per channel.
    pub(crate) fn answer_peers(&mut self) {
        let unanswered = std::mem::take(&mut self.output.unanswered);
        let mut peers: Vec<u16> = unanswered.iter().map(|(peer, _, _)| *peer).collect();
        peers.sort_unstable();
        peers.dedup();
        for peer in peers {
            let mut run: Option<Run> = None;
            for (_, number, refusal) in unanswered.iter().filter(|(from, _, _)| *from == peer) {
                let open =
                    run.get_or_insert(Run { from: *number, to: *number, refused: Vec::new() });
                open.to = *number;
                let refusal = refusal.filter(|_| !Plant::LoseRefusal.is_on());
                open.refused.extend(refusal.map(|why| (*number, why)));
                if open.refused.len() >= REFUSED_MAX {
                    self.answer_run(peer, run.take());
                }
            }
            self.answer_run(peer, run);
        }
    }

    fn answer_run(&mut self, peer: u16, run: Option<Run>) {
        if let Some(Run { from, to, refused }) = run {
            self.channels.send(peer, Message::Settled { from, to, refused });
        }
    }
}

/// Payments that are answered together.
struct Run {
    from: u64,
    to: u64,
    refused: Vec<(u64, Refusal)>,
}

fn back_to(payer: &Account, payment: &Payment) -> Result<Account, Rejection> {
    credited(payer, JournalKind::Return, payment.amount)
}

/// The payee after a credit. Reversals, returns and refunds ignore freezes.
pub(crate) fn credited(
    payee: &Account,
    kind: JournalKind,
    amount: Amount,
) -> Result<Account, Rejection> {
    match kind {
        JournalKind::Reversal | JournalKind::Return | JournalKind::Refund => {
            payee.check_open()?;
            payee.moved(Side::Credit, amount)
        }
        JournalKind::Transfer
        | JournalKind::Post
        | JournalKind::Opening
        | JournalKind::Order
        | JournalKind::Transaction => payee.after_credit(amount),
    }
}

/// Converts a rejection into the reason that is sent to the payer's shard.
fn refusal(rejection: Rejection) -> Refusal {
    // Released clients know no further reason.
    if rejection == Rejection::PayeeNotMerchant {
        return Refusal::OrderNotPayable;
    }
    let mut same = Refusal::iter().filter(|refusal| refusal.rejection() == rejection);
    same.next().expect("a payee is refused for one of these reasons")
}
