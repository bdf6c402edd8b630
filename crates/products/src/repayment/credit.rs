//! The bank's side of a credit line's draw to a card, or repayment from one.
//!
//! Such an order holds no money and bypasses the wallet. When the bank has paid, it posts between
//! the bank and credit clearing. Either way it notifies the line, once. A payment that the bank
//! makes after it had failed is booked as for any other order, and does not change the line.

use ledger::{AccountKind, Clearing, Effect, Movement, OrderId, Present, Step, Time, codec};

use super::course::{Bank, Course, Goal, Move};
use super::order::{Body, Terms, not_paid};
use crate::event::credit::ActivityId;
use crate::event::repayment::State;
use crate::message::credit::Message;
use crate::tables::tariff::Funding;

impl Terms {
    /// The credit line that made the order, if one did.
    #[must_use]
    pub fn lender(&self) -> Option<OrderId> {
        self.counted.as_ref().map(|(maker, _)| *maker).filter(|maker| maker.is_lender())
    }
}

/// The line has checked the wallet and its limits, so the bank is called at once.
pub(super) fn make(terms: Terms, present: Present<'_>) -> Step {
    // A request also runs the line's overdue timers, and so may create the order of an autopay.
    let activity =
        terms.counted.as_ref().and_then(|(_, note)| codec::peek_hot::<ActivityId>(note).ok());
    let receipt =
        present.receipt().filter(|it| activity == Some(ActivityId::Request(it.posted.transfer)));
    let (course, now) = (course(&terms, present.now), present.now);
    Body { receipt: receipt.map(Box::new), ..Body::new(terms, Some(course), now) }.step(now)
}

pub(super) fn course(terms: &Terms, now: Time) -> Course {
    if terms.from.is_some() {
        Course::top_up(terms.amount, Goal::Account, now, terms.window_ms(Bank::Payers))
    } else {
        Course::new(Funding::Wallet, terms.amount, 0, now, terms.window_ms(Bank::Cards)).0
    }
}

/// The step for a bank's verdict, where it differs from that of other orders.
pub(super) fn decided(body: &Body, moved: Move, now: Time) -> Option<Step> {
    let (Body { terms, course, .. }, clearing) = (body, Some(AccountKind::CreditClearing));
    terms.lender()?;
    let (debit, credit) = match (moved, course.as_ref()?.state()) {
        (Move::ToWallet, State::Done) => {
            (Some(AccountKind::BankIn(terms.from.as_ref()?.bank)), clearing)
        }
        (Move::ToCard, _) => (clearing, Some(AccountKind::BankOut(terms.to.as_ref()?.bank))),
        (Move::Back, _) => return Some(not_paid(body.clone(), now)),
        (Move::ToWallet | Move::Late | Move::FromWallet | Move::FromCard, _) => return None,
    };
    let movement = Movement::clear([Clearing { debit, credit, amount: terms.amount }]);
    Some(body.step(now).post(movement).with(tell_line(terms, true)).end())
}

pub(super) fn tell_line(terms: &Terms, has_moved: bool) -> Option<Effect> {
    let (line, (_, note)) = (terms.lender()?, terms.counted.clone()?);
    Some(Effect::Send(line, Message::Resolved { note, has_moved }.encode()))
}
