//! The scenario, one module for each product.
//!
//! - `fill` leaves open and ended orders. It runs against a released binary, so it may use only
//!   that binary's API. The fixture holds its result: after a change, record the fixture again.
//! - `finish` ends the open orders by requests, and checks where the money went.
//! - `expire` checks their state after more than a month without requests.

mod bookmarks;
mod cards;
mod charges;
mod closures;
mod credit;
mod customers;
mod device_keys;
mod directory;
mod disputes;
mod endpoints;
mod envelopes;
mod flexible_legs;
mod holds;
mod households;
mod late_refunds;
mod offers;
mod privacy;
mod refunds;
mod scores;
mod services;
mod sessions;
mod shared_bills;
mod suspense;
mod tenant_endpoints;
mod transactions;
mod transfers;
mod treasury;
mod unclaimed;
mod value_dates;
mod wallets;

use super::deployment::Deployment;
use super::recording::Recording;
use super::round::{RoundWriter, StoredRound};

pub(super) use self::credit::expect_level_3;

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
    if round.deployment.first_level >= 2 {
        credit::fill(round);
        credit::fill_draw(round);
        scores::fill(round);
        services::fill(round);
        closures::fill(round);
        wallets::fill(round);
        bookmarks::fill(round);
        refunds::fill(round);
        tenant_endpoints::fill(round);
    }
}

/// What level 3 added. It pays out income, so it must follow a [`fill`].
pub(super) fn fill_level_3(round: &mut RoundWriter<'_>) {
    transactions::fill(round);
    treasury::fill(round);
    value_dates::fill(round);
    sessions::fill(round);
    disputes::fill(round);
}

/// What level 4 added.
pub(super) fn fill_level_4(round: &mut RoundWriter<'_>) {
    flexible_legs::fill(round);
    households::fill(round);
    privacy::fill(round);
}

/// What level 5 added.
pub(super) fn fill_level_5(round: &mut RoundWriter<'_>) {
    device_keys::fill(round);
    shared_bills::fill(round);
    late_refunds::fill(round);
}

/// Leaves a credit line that will have a bill by the time of the other rounds.
pub(super) fn fill_earlier(round: &mut RoundWriter<'_>) {
    credit::fill(round);
}

/// Ends the open bank orders by resolving them as paid, as an operator would.
pub(crate) fn resolve_bank_orders(deployment: &Deployment, recording: &Recording) {
    for round in rounds(deployment, recording) {
        cards::resolve(&round);
        if deployment.first_level >= 2 {
            credit::resolve_draw(&round);
        }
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
        if deployment.first_level >= 2 {
            credit::finish_draw(&round);
            services::finish(&round);
            closures::finish(&round);
            wallets::finish(&round);
            refunds::finish(&round);
        }
    }
    finish_level_2(deployment, recording);
    finish_level_3(deployment, recording, [transactions::finish, sessions::finish]);
    finish_level_4(deployment, recording, [flexible_legs::finish, households::finish]);
    finish_level_5(deployment, recording, shared_bills::finish);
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
        if deployment.first_level >= 2 {
            credit::expire_draw(&round);
            services::expire(&round);
            closures::expire(&round);
            wallets::expire(&round);
        }
    }
    finish_level_2(deployment, recording);
    finish_level_3(deployment, recording, [transactions::expire, sessions::expire]);
    finish_level_4(deployment, recording, [flexible_legs::expire, households::expire]);
    finish_level_5(deployment, recording, shared_bills::expire);
}

/// Erases wallets whose text the release encrypted. Their history then differs from the recording.
pub(super) fn erase_wallets(deployment: &Deployment, recording: &Recording) {
    for round in &recording.level_4 {
        privacy::erase_named(&StoredRound { deployment, recording, round });
    }
}

/// Finishes the level-2 orders that never end by themselves.
fn finish_level_2(deployment: &Deployment, recording: &Recording) {
    if let Some(round) = &recording.earlier {
        credit::finish(&StoredRound { deployment, recording, round });
    }
    for round in rounds(deployment, recording).filter(|_| deployment.first_level >= 2) {
        credit::finish(&round);
        scores::finish(&round);
        bookmarks::finish(&round);
        tenant_endpoints::finish(&round);
    }
}

/// Runs the steps for what has a deadline, and finishes what has none.
fn finish_level_3(
    deployment: &Deployment,
    recording: &Recording,
    steps: [fn(&StoredRound<'_>); 2],
) {
    for round in &recording.level_3 {
        let round = StoredRound { deployment, recording, round };
        for step in steps {
            step(&round);
        }
        treasury::finish(&round);
        value_dates::finish(&round);
        disputes::finish(&round);
    }
}

/// The same for the rounds of level 4.
fn finish_level_4(
    deployment: &Deployment,
    recording: &Recording,
    steps: [fn(&StoredRound<'_>); 2],
) {
    for round in &recording.level_4 {
        let round = StoredRound { deployment, recording, round };
        for step in steps {
            step(&round);
        }
        privacy::finish(&round);
    }
}

/// The same for the rounds of level 5.
fn finish_level_5(deployment: &Deployment, recording: &Recording, step: fn(&StoredRound<'_>)) {
    for round in &recording.level_5 {
        let round = StoredRound { deployment, recording, round };
        step(&round);
        device_keys::finish(&round);
        late_refunds::finish(&round);
    }
}

fn rounds<'a>(
    deployment: &'a Deployment,
    recording: &'a Recording,
) -> impl Iterator<Item = StoredRound<'a>> {
    recording.rounds.iter().map(move |round| StoredRound { deployment, recording, round })
}
