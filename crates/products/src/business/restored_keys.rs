//! Which keys a cluster rejects that was [restored without gates](crate::model::restore).

use ledger::{Input, KEY_SKEW_MS, Key, OrderId, Present, Rejection, codec};

use super::card_requests::names_card;
use super::owner::owner;
use crate::model::ids::record_id;
use crate::model::restore::{held_until, may_be_lost};
use crate::{customer, repayment};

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
