//! I12: a final state is never left.
//!
//! - A hold ends once, is not changed after its expiry, and never posts more than it held.
//! - A transfer is reversed at most once.
//! - An offer is either accepted or returned.
//! - Autopay repays a card once a month.
//! - A payment leaves suspense once.
//! - A payment code pays once.

use super::View;

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let Some(effects) = view.effects else { return Vec::new() };
    let mut broken = Vec::new();
    for (id, hold) in &effects.holds {
        let is_late = hold.touched_at >= hold.expires_at;
        if hold.ends > 1 || is_late || hold.remaining().is_none() {
            broken.push(format!("I12: {id} was {hold:?}"));
        }
    }
    let often = effects.undone.iter().filter(|(_, count)| **count > 1);
    broken
        .extend(often.map(|(transfer, count)| format!("I12: {transfer} was undone {count} times")));
    let both = effects.offers.iter().filter(|(_, ends)| **ends == (true, true));
    broken.extend(both.map(|(offer, _)| format!("I12: {offer} was taken, and went back")));
    let often = effects.cleared.iter().filter(|(_, count)| **count > 1);
    broken.extend(often.map(|(order, count)| format!("I12: {order} has cleared {count} times")));
    let often = effects.codes.iter().filter(|(_, count)| **count > 1);
    broken.extend(often.map(|(code, count)| format!("I12: code {code:?} has paid {count} times")));
    let often = effects.by_itself.iter().filter(|(_, count)| **count > 1);
    broken
        .extend(often.map(|(payer, count)| {
            format!("I12: {payer:?} repaid a card {count} times in a month")
        }));
    broken
}
