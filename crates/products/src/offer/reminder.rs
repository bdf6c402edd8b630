//! Offer reminders: the action, event and timer of the `next_level` test build.
//!
//! They exist so that the gating of products by feature level is tested before a release needs it.

use ledger::{Next, Rejection, Step, Time};

use super::{Body, OPEN_MS, State};
use crate::event::EventKind;

/// The receiver is reminded halfway to the expiry.
const REMIND_MS: u64 = OPEN_MS / 2;

/// Sets the timer in the step that opens an offer.
pub(super) fn schedule(opened: Step, now: Time) -> Step {
    Step { next: Next::Wait(Some(now.plus_ms(REMIND_MS))), ..opened }
}

/// Reminds the receiver, and leaves the offer due at its expiry.
pub(super) fn send(body: Body) -> Step {
    let event = EventKind::OfferWaiting { amount: body.terms.amount }.to(body.terms.receiver);
    body.step().report(event)
}

/// Reminds the receiver on request, instead of by timer.
pub(super) fn ask(body: Body, now: Time) -> Result<Step, Rejection> {
    let is_open = body.state == State::Open && now < body.expires_at;
    if is_open { Ok(send(body)) } else { Err(Rejection::OfferEnded) }
}
