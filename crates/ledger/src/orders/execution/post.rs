//! Posts a step's movement as one journal, and delivers its payouts.

use super::financing::Financed;
use crate::accounts::account::Account;
use crate::accounts::isolation::OPERATOR;
use crate::accounts::protection::Debit;
use crate::accounts::transfer::Draft;
use crate::codec;
use crate::cross_shard::deliver::credited;
use crate::cross_shard::dispatch::Dispatch;
use crate::feature::Feature;
use crate::history::journal::{Journal, PostedLeg, Remote};
use crate::ledger::Ledger;
use crate::model::account_kind::{AccountKind, Side};
use crate::model::amount::{Amount, Currency};
use crate::model::id::{OrderId, TransferId};
use crate::model::posting::JournalKind;
use crate::orders::movement::{Clearing, Draw, Movement, Payout};
use crate::orders::order::Order;
use crate::orders::product::Trigger;
use crate::protocol::message::payment::{Origin, Payment};
use crate::protocol::message::{MessageKind, OrderMessage};
use crate::protocol::rejection::Rejection;

/// A journal that is not written yet, and where its payouts go.
#[derive(Default)]
struct Routed {
    legs: Vec<PostedLeg>,
    credited: Vec<Payout>,
    /// Payouts to other shards, by the number of their leg.
    away: Vec<(u8, Payout)>,
    /// Payouts that their receivers cannot accept, by the number of their leg.
    unclaimed: Vec<(u8, (Payout, Rejection))>,
    financed: Financed,
}

impl Ledger {
    /// Checks the payer, and the receivers on this shard.
    pub(super) fn check_movement(
        &mut self,
        order: &Order,
        movement: &Movement,
    ) -> Result<(), Rejection> {
        if let Some(draw) = movement.draw {
            self.touch_account(draw.payer);
            self.drawn(order, draw)?;
        }
        if movement.is_strict {
            return self.check_credits(order, movement);
        }
        let origin = self.payout_origin(order, movement);
        movement.payouts.iter().try_for_each(|payout| self.check_receiver(origin, &payout.receiver))
    }

    /// Checks that every receiver on this shard can be credited.
    pub(crate) fn check_credits(
        &self,
        order: &Order,
        movement: &Movement,
    ) -> Result<(), Rejection> {
        let draft = Draft { ledger: self, accounts: Vec::new() };
        let mut here = movement.payouts.iter().filter(|payout| self.is_here(&payout.receiver));
        here.try_for_each(|payout| match draft.receiver(order, movement, *payout) {
            Err(why) if !self.is_late_refund(movement.journal_kind(), payout.receiver, why) => {
                Err(why)
            }
            _ => Ok(()),
        })
    }

    /// The payer's account after a draw.
    pub(super) fn drawn(&self, order: &Order, draw: Draw) -> Result<Account, Rejection> {
        let payer = self.owned(&draw.payer, order.tenant)?;
        if payer.currency != order.currency {
            return Err(Rejection::CurrencyMismatch);
        }
        let after = Account { freezes: payer.freezes.against(order, &self.directory), ..payer }
            .after_debit(draw.amount)?;
        Ok(Account { freezes: payer.freezes, ..after })
    }

    /// Refunds have no origin: they reach any tenant.
    fn payout_origin(&self, order: &Order, movement: &Movement) -> Option<Origin> {
        self.origin(order.tenant, movement.agreed_at).filter(|_| !movement.is_refund)
    }

    pub(super) fn post_movement(
        &mut self,
        position: u16,
        order: &Order,
        movement: &Movement,
    ) -> Result<Option<Dispatch>, Rejection> {
        if let Some(draw) = movement.draw {
            self.touch_account(draw.payer);
        }
        let (kind, transfer) = (movement.journal_kind(), self.transfer_at(position));
        let Routed { legs, credited, away, unclaimed, financed } =
            self.route(transfer, order, movement)?;
        if let Some((Draw { payer, amount }, leg)) = movement.draw.zip(legs.first()) {
            let debit = Debit {
                requested: movement.requested(amount),
                // An order draws from a wallet without its own approval only to refund.
                is_return: true,
                ..Debit::new(order.id.payee(), amount, Some(transfer))
            };
            self.approve_debit(&leg.debit, debit, self.approval_of(order, payer))?;
        }

        if !legs.is_empty() {
            self.write(position, &Journal::new(kind, &legs));
            let is_unnamed = away.len() == legs.len()
                || financed.dispatch.is_some()
                || (movement.financed.is_some() && self.has(Feature::RiskRules));
            // There are too many envelope claims to write a record for each. The receiver's tenant
            // reads them through the receiver's account.
            if is_unnamed && order.kind() != AccountKind::Envelope {
                self.record_paying_order(transfer, order.id);
            }
        }
        for (leg, refused) in unclaimed {
            if movement.is_refund && self.return_to_closure(order, refused.0) {
                continue;
            }
            let (payout, why) = refused;
            let kept =
                self.keep_unclaimed(transfer, leg, order.id.slot(), order.currency, payout, why);
            if self.is_late_refund(kind, payout.receiver, why) {
                self.pass_to_closure(kept, order.id, payout);
            } else {
                self.schedule_return(kept, order.id, why);
                self.report_not_received(order.id, payout, why);
            }
        }
        // No key waits for these payments. A refused one comes back as unclaimed money.
        for (leg, payout) in away {
            let plain = self.remote_payout(position, order.id, order.currency, payout);
            let origin = self.payout_origin(order, movement);
            self.channels
                .pay(self.shard_of(&payout.receiver), Payment { kind, leg, origin, ..plain });
        }
        for payout in credited {
            if movement.is_refund {
                self.notify_refund(order.id, order.currency, payout);
            } else {
                self.report_received(order.id, payout);
            }
        }
        if let Some((paid, step)) = financed.paid {
            self.write_order(paid, &step);
        }
        Ok(financed.dispatch)
    }

    /// The message for a payout to another shard, as a journal's first leg and without an origin.
    #[inline]
    pub(super) fn remote_payout(
        &self,
        position: u16,
        order: OrderId,
        currency: Currency,
        Payout { receiver, amount }: Payout,
    ) -> Payment {
        Payment {
            transfer: self.transfer_at(position),
            debit: order.payee(),
            credit: receiver,
            amount,
            currency,
            kind: JournalKind::Order,
            leg: 0,
            is_whole: false,
            reverses: None,
            financing: None,
            value_date: None,
            sent_on: self.sending_day(),
            origin: None,
        }
    }

    fn route(
        &self,
        transfer: TransferId,
        order: &Order,
        movement: &Movement,
    ) -> Result<Routed, Rejection> {
        let (control, currency, own) = (order.kind(), order.currency, order.id.payee());
        let remote = |account| Some(Remote { account, transfer: None });
        let mut draft = Draft { ledger: self, accounts: Vec::new() };
        let mut routed = Routed { legs: Vec::with_capacity(movement.legs()), ..Routed::default() };
        if let Some(draw @ Draw { amount, .. }) = movement.draw {
            let debit = draft.put(self.drawn(order, draw)?);
            let credit = draft.book(Side::Credit, control, amount, currency)?;
            routed.legs.push(PostedLeg { debit, credit, amount, remote: remote(own) });
        }
        for &Clearing { debit, credit, amount } in &movement.clearings {
            let debit = draft.book(Side::Debit, debit.unwrap_or(control), amount, currency)?;
            let credit = draft.book(Side::Credit, credit.unwrap_or(control), amount, currency)?;
            routed.legs.push(PostedLeg { debit, credit, amount, remote: remote(own) });
        }
        for (&payout, leg) in movement.payouts.iter().zip((0_u8..).skip(routed.legs.len())) {
            let Payout { receiver, amount } = payout;
            let debit = draft.book(Side::Debit, control, amount, currency)?;
            let here = self.is_here(&receiver).then(|| draft.receiver(order, movement, payout));
            let (credit, counter) = match here {
                Some(Ok(account)) => {
                    routed.credited.push(payout);
                    (draft.put(account), own)
                }
                Some(Err(why)) => {
                    routed.unclaimed.push((leg, (payout, why)));
                    (draft.book(Side::Credit, AccountKind::Unclaimed, amount, currency)?, own)
                }
                None => {
                    routed.away.push((leg, payout));
                    let due = AccountKind::DueTo(self.shard_of(&receiver));
                    (draft.book(Side::Credit, due, amount, currency)?, receiver)
                }
            };
            routed.legs.push(PostedLeg { debit, credit, amount, remote: remote(counter) });
        }
        if let Some(payment) = &movement.financed {
            routed.financed = draft.finance(transfer, order, payment, &mut routed.legs)?;
        }
        Ok(routed)
    }

    /// Notifies the refunded credit line, or the order that watches for this refund.
    pub(crate) fn notify_refund(
        &mut self,
        of: OrderId,
        currency: Currency,
        Payout { receiver, amount }: Payout,
    ) {
        let mut message = Vec::with_capacity(8);
        codec::put_hot(&amount, &mut message);
        if let Some(to) = OrderId::refunded_lender(receiver, JournalKind::Refund) {
            let (tenant, kind, bytes) = (OPERATOR, MessageKind::Refund, message.into());
            self.mailbox.0.push_back(OrderMessage { from: of, to, tenant, currency, kind, bytes });
        } else if let Some(watcher) = self.orders.watcher(of, receiver) {
            self.notify_order(&watcher, Trigger::Told(&message));
        }
    }
}

impl Draft<'_> {
    pub(super) fn book(
        &mut self,
        side: Side,
        kind: AccountKind,
        amount: Amount,
        currency: Currency,
    ) -> Result<Account, Rejection> {
        Ok(self.put(self.system(kind, currency).moved(side, amount)?))
    }

    /// The receiver's account after a payout.
    fn receiver(
        &self,
        order: &Order,
        movement: &Movement,
        payout: Payout,
    ) -> Result<Account, Rejection> {
        if OrderId::refunded_lender(payout.receiver, movement.journal_kind()).is_some() {
            let clearing = self.system(AccountKind::CreditClearing, order.currency);
            return clearing.moved(Side::Credit, payout.amount);
        }
        let receiver = self.account(&payout.receiver)?;
        self.ledger.check_visible(self.ledger.payout_origin(order, movement), &receiver)?;
        if receiver.currency != order.currency {
            return Err(Rejection::CurrencyMismatch);
        }
        credited(&receiver, movement.journal_kind(), payout.amount)
    }
}
