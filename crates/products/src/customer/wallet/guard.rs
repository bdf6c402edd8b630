//! Approves a protected wallet's debits for the ledger, and releases those that are returned.

use bincode::{Decode, Encode};
use ledger::{
    AccountKind, Amount, ApprovedDebit, Debit, DebitId, Order, OrderId, Present, RefusedDebit,
    Rejection, Time, codec,
};

use super::Outgoing;
use crate::customer::Way;
use crate::customer::body::{Body, encode};
use crate::customer::counters::Committed;
use crate::customer::owner::Others;
use crate::message::consent::Payee;
use crate::model::calendar::BusinessDate;
use crate::risk::{Kind, Source};
use crate::tables::Payments;

/// Maximum remembered holds, and likewise cross-shard legs, per record. An older one that is
/// returned stays counted, which errs on the safe side.
const REVOCABLE_MAX: usize = 32;

/// How long a debit is remembered past its deadline, because a timer can be late.
const GRACE_MS: u64 = 60 * 60 * 1_000;

/// Room for what one debit usually adds to a record, so that its encoding is not moved while it is written.
const GROWTH_BYTES: usize = 256;

/// A counted debit that may come back.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Revocable {
    id: DebitId,
    pub(super) until: Time,
    counted: Committed,
}

pub(crate) fn approve(
    body: &mut Body,
    record: &Order,
    debit: &Debit,
    present: Present<'_>,
) -> Result<ApprovedDebit, RefusedDebit> {
    let Present { now, directory, .. } = present;
    let amount = requested(body, debit, now);
    Body::check_currency(record, present)?;
    let consent =
        body.authorize(Payee::of(debit.payee), amount, Way::Online, record.currency, present)?;
    // Room for the limits of the authorization and of cards too.
    let mut limits = Vec::with_capacity(5);
    limits.push(body.own_limit());
    limits.extend(body.class_limits(&Payments::at(directory, record.currency, now)));
    limits.extend(consent.limit);
    if OrderId::of_payee(debit.payee).and_then(OrderId::kind) == Some(AccountKind::Repayment) {
        limits.push(body.card_limit(directory, record.currency, now));
    }
    let others = Others::of(body.owner, record, present);
    let counted = body
        .count(BusinessDate::at(now), debit.amount.minor(), &limits, &others)
        .map_err(Rejection::from)?;
    let flag = body.screen(&outgoing(debit, amount, present), &consent, record, present)?;

    let counted = body.counters.commit(counted);
    if let Some((id, until)) = debit.revocable {
        let debit = Revocable { id, until: until.plus_ms(GRACE_MS), counted };
        remember(&mut body.wallet.revocable, debit);
    }
    let mut bytes = Vec::with_capacity(record.body.len().saturating_add(GROWTH_BYTES));
    codec::put_hot(&*body, &mut bytes);
    Ok(ApprovedDebit { body: bytes, event: consent.event, flag })
}

fn outgoing(debit: &Debit, requested: Amount, present: Present<'_>) -> Outgoing {
    let kind = if debit.is_return { Kind::Return } else { Kind::of_paying(debit.payee) };
    let (payee, transfer) = (Payee::of(debit.payee), debit.transfer.unwrap_or(present.transfer()));
    let outgoing = Outgoing {
        requested,
        ..Outgoing::new(payee, debit.amount, kind, Source::Balance, transfer)
    };
    match debit.revocable {
        Some((DebitId::Hold(hold), _)) => outgoing.held(hold, debit.transfer),
        Some((DebitId::Leg(..), _)) | None => outgoing,
    }
}

pub(crate) fn release(record: &Order, debit: DebitId, minor: u64) -> Option<Vec<u8>> {
    let mut body = Body::of(record);
    let revocable = &mut body.wallet.revocable;
    let place = revocable.iter().rposition(|one| one.id == debit)?;
    let Revocable { counted, .. } = revocable.remove(place);
    body.counters.give_back(&counted, minor);
    // A transaction that posts releases nothing.
    if matches!(debit, DebitId::Leg(..)) && minor > 0 {
        body.profile.retract(minor);
    }
    Some(encode(&body))
}

/// The amount that a debit's authorization must match. A merchant authorizes a whole refund, but
/// deposits only the shortfall of a charge on another shard. So a deposit matches the smallest
/// authorized refund that covers it.
fn requested(body: &Body, debit: &Debit, now: Time) -> Amount {
    if OrderId::credited_by(debit.payee).map(OrderId::deposit_payee) != Some(debit.payee) {
        return debit.requested;
    }
    let refunds = body.authorized(now).filter(|one| one.payee == Payee::of(debit.payee));
    let covering =
        refunds.map(|one| one.amount).filter(|amount| amount.minor() >= debit.amount.minor());
    covering.min_by_key(|amount| amount.minor()).unwrap_or(debit.requested)
}

fn remember(all: &mut Vec<Revocable>, debit: Revocable) {
    let is_hold = |one: &Revocable| matches!(one.id, DebitId::Hold(_));
    let is_alike = |one: &Revocable| is_hold(one) == is_hold(&debit);
    if all.iter().filter(|one| is_alike(one)).count() >= REVOCABLE_MAX
        && let Some(oldest) = all.iter().position(is_alike)
    {
        all.remove(oldest);
    }
    all.push(debit);
}
