//! Which keys a restored cluster rejects, so that it uses no card twice.

use ledger::{AccountKind, Input, KEY_SKEW_MS, Key, OrderId, Present, Rejection, codec};

use super::owner::owner;
use crate::credit::order::{self as credit, Servicing};
use crate::event::repayment::Kind;
use crate::message::service_order::Source;
use crate::model::ids::{is_closure, record_id};
use crate::model::restore::{held_until, may_be_lost};
use crate::{closure, customer, repayment, service_order};

/// Rejects a request that names a card, if the lost cluster may have answered its key.
///
/// A UUIDv7 tells whether it was made after the restore. Any other key, or one from a clock that is far ahead, is rejected for
/// every customer until the lost payments can be cleared, and from then on for the customers who had one. The rejection is
/// stored, so such a key stays rejected.
pub(super) fn check_key(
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
        Input::Action(_) => owner(present.open_order(order)?)?,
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
    } else if is_closure(order) {
        codec::get_hot(action).is_ok_and(|action: closure::Action| action.payout().is_some())
    } else {
        use service_order::Action;
        service_order::is_service_order(order)
            && matches!(Action::read(action), Ok(Action::Pay(Source::Card(_))))
    }
}
