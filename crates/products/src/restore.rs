//! What the products know after their cluster was restored from a backup.
//!
//! The lost cluster may have used a card after the backup. A bank knows a payment by its reference, which comes from the
//! position in the log, so it would not recognise a repeat. Only its daily files show what was lost.
//! The restored cluster therefore uses a card only for what it knows to be new, and lets the rest wait for the last file.
//!
//! | What could repeat a payment | Rule |
//! | --- | --- |
//! | A request that names a card | [`check_key`] |
//! | A card's plan or autopay | `customer/restore.rs` |
//! | A credit line's autopay | `credit/order/restore.rs` |
//! | The collection of a service order | `service_order/collection.rs`, `customer/restore.rs` |
//! | A refund to the card that had paid | `repayment/refunds.rs` |

use ledger::{AccountKind, Input, KEY_SKEW_MS, Key, OrderId, Present, Rejection, Time, codec};

use crate::calendar::BusinessDate;
use crate::credit::order::{self as credit, Servicing};
use crate::customer::wallet::record_id;
use crate::repayment::{self, Kind};
use crate::service_order::{self, Source};
use crate::{closure, customer, privileged};

/// By default, a bank may make a payment for an hour after the lost cluster has asked for it.
const BANK_WINDOW_MS: u64 = 60 * 60 * 1_000;

/// The file for the last day of lost payments comes on the next day, and the operator has the rest of that day.
const HELD_DAYS: u32 = 2;

/// Two bills, which is ample for clearing.
const CLEARING_DAYS: u32 = 62;

/// Whether the lost cluster may have made the payment that was due at this time.
pub(crate) fn may_have_run(due: Time, present: Present<'_>) -> bool {
    due < present.restored()
}

/// The start of a day after the last day of lost payments, if it is still ahead.
fn day_ahead(days: u32, restored: Time, now: Time) -> Option<Time> {
    let start = BusinessDate::at(restored.plus_ms(BANK_WINDOW_MS)).plus_days(days).start();
    (now < start).then_some(start)
}

/// The time until which cards wait for the bank's file, if they do.
pub(crate) fn held_until(present: Present<'_>) -> Option<Time> {
    day_ahead(HELD_DAYS, present.restored(), present.now)
}

/// Whether, at this time, the operator may not have had the bank's last file with lost payments.
pub(crate) fn awaits_bank_file(restored: Time, at: Time) -> bool {
    day_ahead(HELD_DAYS, restored, at).is_some()
}

/// Whether a bank's payment that is cleared now may be one that the restore has lost.
#[must_use]
pub fn may_be_lost(restored: Time, now: Time) -> bool {
    day_ahead(CLEARING_DAYS, restored, now).is_some()
}

/// Rejects a request that names a card, if the lost cluster may have answered its key.
///
/// A UUIDv7 tells whether it was made after the restore. Any other key, or one from a clock that is far ahead, is rejected for
/// every customer until the lost payments can be cleared, and from then on for the customers who had one. The rejection is
/// stored, so such a key stays rejected.
pub(crate) fn check_key(
    order: OrderId,
    input: Input<'_>,
    key: Key,
    present: Present<'_>,
) -> Result<(), Rejection> {
    let (cut_off, now) = (present.restored(), present.now);
    let is_rejected = match key.time().filter(|made| *made <= now.plus_ms(KEY_SKEW_MS)) {
        Some(made) => made < cut_off && names_card(order, input),
        None => {
            may_be_lost(cut_off, now)
                && names_card(order, input)
                && (held_until(present).is_some()
                    || has_lost_payment(order, input, present) == Some(true))
        }
    };
    if is_rejected { Err(Rejection::KeyTooOld { cut_off }) } else { Ok(()) }
}

/// Whether a lost payment was cleared against the request's wallet. A service order leaves that to the customer record.
fn has_lost_payment(order: OrderId, input: Input<'_>, present: Present<'_>) -> Option<bool> {
    let wallet = match input {
        Input::Terms(terms) => codec::get_hot::<repayment::Terms>(terms).ok()?.account,
        Input::Action(_) => privileged::owner(present.open_order(order)?)?,
    };
    let record = present.open_order(record_id(present.account(wallet)?.tenant, wallet))?;
    Some(customer::Body::of(record).has_lost_payment(present.now))
}

/// Whether a request asks for a bank payment.
fn names_card(order: OrderId, input: Input<'_>) -> bool {
    match input {
        Input::Terms(terms) => {
            order.kind() == Some(AccountKind::Repayment)
                && matches!(
                    codec::get_hot(terms),
                    Ok(repayment::Terms { kind: Kind::Repayment, .. })
                )
        }
        Input::Action(action) => action_names_card(order, action),
    }
}

fn action_names_card(order: OrderId, action: &[u8]) -> bool {
    if order.kind() == Some(AccountKind::Customer) {
        use customer::Action::{Move, Pay, Repay};
        matches!(
            codec::get_hot(action),
            Ok(Move(_) | Repay(..) | Pay(customer::Payment { from: Some(_), .. }))
        )
    } else if credit::is_line(order) {
        use credit::Action::{Draw, Prepay, Repay, Service, Settle};
        matches!(
            credit::Action::read(action),
            Some((
                Draw { card: Some(_), .. }
                    | Repay { card: Some(_), .. }
                    | Settle { card: Some(_), .. }
                    | Prepay { card: Some(_), .. }
                    | Service(Servicing::PayOff { card: Some(_), .. }),
                _
            ))
        )
    } else if closure::is_closure(order) {
        codec::get_hot(action).is_ok_and(|action: closure::Action| action.payout().is_some())
    } else {
        use service_order::Action;
        service_order::is_service_order(order)
            && matches!(Action::read(action), Ok(Action::Pay(Source::Card(_))))
    }
}
