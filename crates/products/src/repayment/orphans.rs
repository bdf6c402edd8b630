//! A [recovered](super::recovery) payment whose wallet, credit line or payee the restore has lost too.
//!
//! Clients create those again, but only after the recovery. So the payment waits for them. It tries again from time to time, and at once
//! when its own call is replayed or its customer binds a card.
//!
//! Until it has its wallet or line, it books nothing. It waits for them as long as its key is kept, so that no replay reports money that
//! went elsewhere. It then ends in unclaimed funds or suspense, or passes through the wallet.
//!
//! For a payee it waits a day, since an order that has expired looks like one that is missing. Its money is in the wallet meanwhile,
//! which cannot pay that payee in another way, and stays there afterwards. What its lost refunds have already brought to the card is
//! kept in the payment between the tries, so that it cannot be spent again.

use ledger::{
    AccountId, Effect, FreezeScope, Movement, Order, OrderId, Present, RETENTION_MS, Rejection,
    Step, Time,
};

use super::order::{Body, DAY_MS};
use super::recovery::drawable;
use super::{liens, unnoted};
use crate::event::repayment::{Kind, State};
use crate::model::pause::{look_seldom, next_look};

/// A try at another shard's payee shows in the wallet's statement. So the delay starts at this, and doubles.
const FIRST_TRY_MS: u64 = 60 * 1_000;

/// What a recovered payment waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Awaited {
    Wallet,
    Line(OrderId),
    Payee(AccountId),
}

impl Body {
    /// What it waits for, and until when.
    #[must_use]
    pub fn awaited(&self) -> Option<(Awaited, Time)> {
        let awaited = match self.course.map(|course| course.state()) {
            None => self.terms.lender().map_or(Awaited::Wallet, Awaited::Line),
            Some(State::UnderWay | State::Paying) => Awaited::Payee(self.terms.payee?),
            Some(State::Funding | State::NotFunded | State::Done | State::Refunded) => return None,
        };
        self.recovery.is_orphan.then(|| (awaited, self.patience_ends()))
    }

    /// Until when it refuses payments like itself. One that no call has made has no key, and has yet to tell the customer record.
    pub(super) fn refuses_repeats_until(&self) -> Option<Time> {
        (self.is_unbooked() && self.receipt.is_none()).then(|| self.patience_ends())
    }

    /// Whether it waits for its wallet or its line.
    pub(super) const fn is_unbooked(&self) -> bool {
        self.recovery.is_orphan && self.course.is_none()
    }

    /// Whether it is between two tries of its payee.
    pub(super) fn awaits_payee(&self) -> bool {
        self.recovery.is_orphan && self.course.is_some_and(|course| course.paying().is_some())
    }

    const fn patience_ends(&self) -> Time {
        self.recovery.at.plus_ms(if self.course.is_some() { DAY_MS } else { RETENTION_MS })
    }

    /// Whether it may wait for what has answered with this rejection. An order that is missing gives the same as one that is closed.
    pub(super) fn may_await(&self, why: Rejection, now: Time) -> bool {
        matches!(
            why,
            Rejection::OrderNotFound | Rejection::OrderNotPayable | Rejection::AccountNotFound
        ) && self.recovery.is_lost
            && now < self.patience_ends()
    }
}

/// Whether a payment that has not begun must wait for its wallet. A debit also waits for the end of a freeze, which may be lost too.
/// A payout that has waited goes on to wait for its money: on the first day, and while a debit waits. A schedule or a
/// collection waits for the customer record, which must hear of it. A refund never waits, or the merchant's repeat could overtake it.
pub(super) fn awaits_wallet(order: &Order, body: &Body, present: Present<'_>) -> bool {
    let Body { terms, recovery, .. } = body;
    let has_money =
        |wallet| terms.whole().is_ok_and(|it| it.minor() <= drawable(Some(wallet), order));
    let is_debit = |other: Body| {
        other.is_unbooked() && other.terms.from.is_some() && other.terms.lender().is_none()
    };
    let stops = |scope| scope == FreezeScope::All || terms.kind != Kind::TopUp;
    let is_first_day = present.now < recovery.at.plus_ms(DAY_MS);
    let expects_money =
        || is_first_day || unnoted::waiting(terms.account, present).map(Body::of).any(is_debit);
    let is_ready = present.account(terms.account).is_some_and(|wallet| match terms.from {
        Some(_) => !present.freeze(terms.account, order.tenant).is_some_and(stops),
        None => !recovery.is_orphan || has_money(wallet) || !expects_money(),
    });
    let record = terms
        .customer()
        .filter(|_| body.receipt.is_none() && (is_first_day || terms.from.is_some()));
    let has_record = record.is_none_or(|(record, _)| present.open_order(record).is_some());
    !(is_ready && has_record)
        && terms.kind != Kind::Refund
        && terms.lender().is_none()
        && present.now < body.patience_ends()
}

/// The step of a payment that waits for its wallet or its line.
pub(super) fn wait(mut body: Body, now: Time) -> Step {
    body.recovery.is_orphan = true;
    body.step(look_seldom(body.recovery.at, now).min(body.patience_ends()))
}

/// The step of a payment that its payee has refused, if it may wait for that payee.
pub(super) fn await_payee(body: &Body, why: Rejection, now: Time) -> Option<Step> {
    let is_forwarding = |state| matches!(state, State::UnderWay | State::Paying);
    let course = body.course.filter(|course| is_forwarding(course.state()))?;
    if !body.may_await(why, now) {
        return None;
    }
    let mut body = Body { course: Some(course.unpaid()), ..body.clone() };
    body.recovery.is_orphan = true;
    let delay_ms = now.0.saturating_sub(body.recovery.at.0).max(FIRST_TRY_MS);
    body.recovery.next_try = now.plus_ms(delay_ms).min(body.patience_ends());
    let has_claims = !body.recovery.claims.is_empty();
    Some(body.step(if has_claims { now.plus_ms(1) } else { body.recovery.next_try }))
}

/// The step that takes the amount of its lost refunds out of the wallet until the next try, or gives it back for that.
pub(super) fn hold_claims(
    order: &Order,
    body: &Body,
    present: Present<'_>,
    is_shut: bool,
) -> Option<Step> {
    let (now, next_try) = (present.now, body.recovery.next_try);
    if !body.awaits_payee() || body.recovery.claims.is_empty() {
        return None;
    }
    if is_shut || now < next_try {
        let claimed = body.recovery.claims.iter().map(|(_, amount)| amount.minor());
        let draw = liens::top_up(order, body, claimed.fold(0, u64::saturating_add), present);
        let due = if is_shut { next_look(present.directory, now) } else { next_try };
        return Some(body.step(due).post(Movement::default().after_drawing(draw)));
    }
    // The message has the payee tried in this entry, before any request can spend that money.
    let released = || body.step(now.plus_ms(1)).post(unnoted::release(order, body));
    (order.balance > 0).then(|| released().with(Effect::Send(order.id, Vec::new())))
}
