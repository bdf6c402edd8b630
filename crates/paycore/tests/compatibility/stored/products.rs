//! The scenario, one module for each product.
//!
//! - `fill` leaves open and ended orders. It runs against the released binary, so it may use only
//!   that binary's API. The fixture holds its result: after a change, record the fixture again.
//! - `finish` ends the open orders by requests, and checks where the money went.
//! - `expire` checks what became of them when nobody came for more than a month.

mod cards;
mod charges;
mod customers;
mod directory;
mod endpoints;
mod envelopes;
mod holds;
mod offers;
mod suspense;
mod transfers;
mod unclaimed;

use super::deployment::Deployment;
use super::recording::Recording;
use super::round::{RoundWriter, StoredRound};

pub(crate) fn fill(round: &mut RoundWriter<'_>) {
    transfers::fill(round);
    directory::fill(round);
    holds::fill(round);
    envelopes::fill(round);
    offers::fill(round);
    unclaimed::fill(round);
    charges::fill(round);
    customers::fill(round);
    endpoints::fill(round);
    suspense::fill(round);
    cards::fill(round);
}

/// Ends the open bank orders by the operator's word that the offline bank has paid.
pub(crate) fn resolve_bank_orders(deployment: &Deployment, recording: &Recording) {
    for round in rounds(deployment, recording) {
        cards::resolve(&round);
    }
}

/// Finishes the open orders. The offline banks must be back, or their orders resolved.
pub(crate) fn finish(deployment: &Deployment, recording: &Recording) {
    for round in rounds(deployment, recording) {
        transfers::finish(&round);
        holds::finish(&round);
        envelopes::finish(&round);
        offers::finish(&round);
        unclaimed::finish(&round);
        charges::finish(&round);
        customers::finish(&round);
        endpoints::finish(&round);
        suspense::finish(&round);
        cards::finish(&round);
    }
}

/// Waits until the overdue orders have ended. The offline banks must be back.
pub(crate) fn expire(deployment: &Deployment, recording: &Recording) {
    for round in rounds(deployment, recording) {
        holds::expire(&round);
        envelopes::expire(&round);
        offers::expire(&round);
        unclaimed::expire(&round);
        charges::expire(&round);
        customers::expire(&round);
        cards::expire(&round);
        // These have no deadline, and work as on the first day.
        unclaimed::finish(&round);
        endpoints::finish(&round);
    }
}

fn rounds<'a>(
    deployment: &'a Deployment,
    recording: &'a Recording,
) -> impl Iterator<Item = StoredRound<'a>> {
    recording.rounds.iter().map(move |round| StoredRound { deployment, recording, round })
}
