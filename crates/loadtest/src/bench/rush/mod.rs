//! `envelope-rush`: many red envelopes are open at once, with far more claims than shares, while
//! other callers read them.
//!
//! A claim's envelope and receiver are a function of the request number, as with transfers.
//! Envelopes are [sent](send) during the run, ahead of their claims. [Viewers](view) keep pace with
//! the shares paid. At the end, every envelope and account is [read back](judge) and compared with
//! the claims' outcomes. `spring-festival` then also tests [expiry].
//!
//! The [festival] preset has envelopes of many sizes, and claims and views that come [late].
//! [New Year's Eve](eve) is the same mix from protected wallets, whose [payers] sign each send on
//! their devices. Its calls can also come from [phones].
//!
//! In an open loop, a preset's [crowd] does not wait for a slow cluster. Sends follow the schedule
//! and retry in [turns], and a claim whose envelope has not been sent goes to an empty one.

mod crowd;
mod envelopes;
mod eve;
mod expiry;
mod festival;
mod history;
mod judge;
mod late;
mod payers;
mod phones;
mod send;
mod sends;
mod sizes;
mod turns;
mod view;

use serde::{Deserialize, Serialize};

pub(super) use crowd::Crowd;
pub(super) use envelopes::{Envelopes, Slot};
pub(super) use eve::Eve;
pub(super) use expiry::{Expiry, expire};
pub(super) use festival::{Festival, LARGEST};
pub(super) use history::{ended, grab, sent};
pub(super) use judge::{Judge, check, reported};
pub(super) use late::Lateness;
pub(super) use payers::Payers;
pub(super) use phones::Phones;
pub(super) use send::Sender;
pub(super) use sends::Sends;
pub(super) use sizes::{sizes, sizes_expected};
pub(super) use view::{View, view_by_calls, view_in_session};

/// The default number of envelopes that are claimed concurrently: enough to keep every shard busy.
pub(super) const TOGETHER: u16 = 64;

/// The step between the senders of consecutive envelopes. It is prime, so that all accounts take
/// turns.
const SENDER_STEP: u64 = 7_919;

/// The mean share, in minor units.
pub(crate) const EACH: u64 = 1_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Rush {
    /// Shares in the largest envelope: 1 to 100.
    pub shares: u16,
    /// Claims per share, at least 1.
    pub(crate) claims: u16,
    /// Envelope reads per share paid.
    pub(crate) views: u16,
    /// Envelopes that are claimed concurrently, round-robin; at least 1. With fewer, shares are
    /// paid at a more even rate.
    pub(crate) together: u16,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) festival: Option<Festival>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Claim {
    /// The envelope's number, in sending order.
    pub envelope: u32,
    pub(crate) receiver: u32,
}

impl Rush {
    /// The receivers that an envelope needs. The run must have more accounts than that.
    pub(super) fn claims_each(self) -> u32 {
        let claims = self.festival.map_or(self.claims, |festival| festival.racing);
        let numbered = u32::from(self.shares).saturating_mul(claims.into()).max(1);
        // Late claims need an account that cannot have a share.
        numbered.saturating_add(self.festival.is_some().into())
    }

    pub(crate) fn shares_of(self, envelope: u32) -> u16 {
        self.festival.map_or(self.shares, |festival| festival.shares_of(envelope))
    }

    /// An envelope's total, in minor units.
    pub(crate) fn total(self, envelope: u32) -> u64 {
        u64::from(self.shares_of(envelope)).saturating_mul(EACH)
    }

    pub(super) fn eve(self) -> Option<Eve> {
        self.festival?.eve
    }

    /// The number of accounts that send envelopes. They are the first ones.
    pub(super) fn senders(self, accounts: u32) -> u32 {
        self.eve().map_or(accounts, |_| accounts.min(eve::SENDERS))
    }

    fn greeting(self, envelope: u32) -> &'static str {
        self.eve().map_or("", |_| eve::greeting(envelope))
    }

    pub(crate) fn sender(self, envelope: u32, accounts: u32) -> u32 {
        number(divided(u64::from(envelope).saturating_mul(SENDER_STEP), self.senders(accounts)).1)
    }

    /// The claim of request `n`. Requests go round-robin over `together` lanes, each with one open
    /// envelope, and no account claims an envelope twice. The lanes replace their envelopes at
    /// staggered times, so that shares are paid continuously.
    pub(crate) fn claim(self, n: u64, accounts: u32) -> Claim {
        if let Some((envelope, turn)) = self.festival.map(|festival| festival.turn(n)) {
            return self.claim_at(envelope, turn, accounts);
        }
        let (turns, lane) = divided(n, self.together.into());
        let (round, turn) = divided(turns.saturating_add(self.ahead(lane)), self.claims_each());
        let envelope = number(round.saturating_mul(self.together.into()).saturating_add(lane));
        self.claim_at(envelope, turn, accounts)
    }

    /// A claim by an account that none of the envelope's numbered claims names.
    pub(super) fn late_claim(self, envelope: u32, random: u64, accounts: u32) -> Claim {
        let (_, further) = divided(random, accounts.saturating_sub(self.claims_each()));
        let first = self.claims_each().saturating_sub(1);
        self.claim_at(envelope, further.saturating_add(first.into()), accounts)
    }

    /// The late claims that accompany `claims` numbered ones.
    fn late_claims(self, claims: u64) -> u64 {
        let Some(Festival { racing, .. }) = self.festival else { return 0 };
        divided(claims, racing.into()).0.saturating_mul(self.claims.saturating_sub(racing).into())
    }

    /// The numbered claims among `claims` of all kinds.
    fn numbered(self, claims: u64) -> u64 {
        let Some(Festival { racing, .. }) = self.festival else { return claims };
        divided(claims.saturating_mul(racing.into()), self.claims.into()).0
    }

    fn claim_at(self, envelope: u32, turn: u64, accounts: u32) -> Claim {
        let others = accounts.saturating_sub(1);
        let distance = self.festival.map_or(0, |_| festival::distance(envelope, others));
        let steps = divided(turn.saturating_add(distance), others).1.saturating_add(1);
        let receiver = steps.saturating_add(self.sender(envelope, accounts).into());
        Claim { envelope, receiver: number(divided(receiver, accounts).1) }
    }

    /// How many claims earlier this lane replaces its envelope than the first lane does.
    fn ahead(self, lane: u64) -> u64 {
        divided(lane.saturating_mul(self.claims_each().into()), self.together.into()).0
    }

    /// The inverse of [`Self::claim`]. `None` if no request makes this claim.
    pub(crate) fn request(self, Claim { envelope, receiver }: Claim, accounts: u32) -> Option<u64> {
        let sender = u64::from(self.sender(envelope, accounts));
        let steps = u64::from(receiver).saturating_add(u64::from(accounts)).saturating_sub(sender);
        let turn = divided(steps, accounts).1.checked_sub(1)?;
        if let Some(mix) = self.festival {
            let others = accounts.saturating_sub(1);
            let back = u64::from(others).saturating_sub(festival::distance(envelope, others));
            return mix.request(envelope, divided(turn.saturating_add(back), others).1);
        }
        let each = u64::from(self.claims_each());
        let (round, lane) = divided(u64::from(envelope), self.together.into());
        let turns = round.checked_mul(each)?.checked_add(turn)?.checked_sub(self.ahead(lane))?;
        let first = turns.checked_mul(u64::from(self.together))?;
        (turn < each).then(|| first.checked_add(lane)).flatten()
    }

    /// The envelopes that must be sent before `claims` claims can be made, in whole rounds.
    pub(super) fn envelopes_for(self, claims: u64) -> u32 {
        if let Some(festival) = self.festival {
            return festival.envelopes_for(claims);
        }
        let a_round = u64::from(self.claims_each().saturating_mul(self.together.into()));
        let rounds = claims.div_ceil(a_round).saturating_add(1);
        number(rounds.saturating_mul(u64::from(self.together)))
    }
}

/// The quotient and the remainder.
fn divided(this: u64, by: u32) -> (u64, u64) {
    let by = u64::from(by);
    (this.checked_div(by).unwrap_or(0), this.checked_rem(by).unwrap_or(0))
}

fn number(small: u64) -> u32 {
    u32::try_from(small).expect("a run has fewer accounts and envelopes than four billion")
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    #[test]
    fn claims_are_unique_and_map_back_to_their_requests() {
        for (shares, claims, accounts) in
            [(100, 20, 10_000), (1, 1, 2), (3, 5, 16), (1, 999, 1_000)]
        {
            let rush = Rush { shares, claims, views: 0, together: TOGETHER, festival: None };
            let mut seen = HashSet::new();
            for n in 0..200_000 {
                let claim = rush.claim(n, accounts);
                assert!(seen.insert((claim.envelope, claim.receiver)), "{n}: {claim:?}");
                assert_ne!(claim.receiver, rush.sender(claim.envelope, accounts));
                assert!(claim.envelope < rush.envelopes_for(n + 1));
                assert_eq!(rush.request(claim, accounts), Some(n));
            }
            let own = Claim { envelope: 5, receiver: rush.sender(5, accounts) };
            assert_eq!(rush.request(own, accounts), None, "a sender never claims its own envelope");
        }
    }

    #[test]
    fn many_envelopes_are_claimed_at_the_same_time() {
        let rush = Rush { shares: 10, claims: 2, views: 0, together: TOGETHER, festival: None };
        let together: HashSet<_> = (0..64).map(|n| rush.claim(n, 1_000).envelope).collect();
        assert_eq!(together.len(), 64);
        assert_eq!(
            (rush.envelopes_for(0), rush.envelopes_for(1), rush.envelopes_for(1_281)),
            (64, 128, 192)
        );
    }
}
