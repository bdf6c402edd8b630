//! `envelope-rush`: far more people than there are shares claim red envelopes, many envelopes at the same time, and look at who
//! got what.
//!
//! Who claims which envelope is a function of the claim's number, as with transfers. The envelopes themselves are [sent](send)
//! while the rush goes on, always some ahead of those who claim them; [viewers](view) keep pace with what was paid out. At the end
//! every envelope and every account is [read](judge) and compared with what claimers were told. New Year's Eve then ends with
//! envelopes that [expire](expiry).

mod envelopes;
mod expiry;
mod history;
mod judge;
mod send;
mod sizes;
mod view;

use serde::{Deserialize, Serialize};

pub(super) use envelopes::Envelopes;
pub(super) use expiry::{Expiry, expire};
pub(super) use history::{ended, grab, sent};
pub(super) use judge::{Judge, check, reported};
pub(super) use send::Sender;
pub(super) use sizes::{sizes, sizes_expected};
pub(super) use view::Viewer;

/// Envelopes that are claimed at the same time where nobody says otherwise: enough to keep every shard busy.
pub(super) const TOGETHER: u16 = 64;

/// The sender of the next envelope is so many accounts on: a prime, so that every account has its turn.
const SENDER_STEP: u64 = 7_919;

/// What is in an envelope for each share, in minor units, before chance divides it.
pub(crate) const EACH: u64 = 1_000;

/// How a rush goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Rush {
    /// Shares in each envelope: 1 to 100.
    pub shares: u16,
    /// People who claim each of them, at least 1; as many as there are shares get one.
    pub(crate) claims: u16,
    /// How often somebody looks at an envelope for each share that is paid out.
    pub(crate) views: u16,
    /// Envelopes that are claimed at the same time, in turn: at least 1. The fewer they are, the more evenly shares are paid out.
    pub(crate) together: u16,
}

/// One claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Claim {
    /// Of which envelope, in the order in which they are sent.
    pub envelope: u32,
    /// For whom.
    pub(crate) receiver: u32,
}

impl Rush {
    /// People who claim one envelope. There must be more accounts than that.
    pub(super) fn claims_each(self) -> u32 {
        u32::from(self.shares).saturating_mul(u32::from(self.claims)).max(1)
    }

    /// How much is in an envelope, in minor units.
    pub(crate) fn total(self) -> u64 {
        u64::from(self.shares).saturating_mul(EACH)
    }

    /// Who sends an envelope.
    pub(crate) fn sender(self, envelope: u32, accounts: u32) -> u32 {
        number(divided(u64::from(envelope).saturating_mul(SENDER_STEP), accounts).1)
    }

    /// What request `n` claims: one of the envelopes in turn, and nobody claims the same envelope twice. Each is replaced when all its
    /// claims are made, one after the other, so that shares are paid out all the time.
    pub(crate) fn claim(self, n: u64, accounts: u32) -> Claim {
        let (turns, lane) = divided(n, self.together.into());
        let (round, turn) = divided(turns.saturating_add(self.ahead(lane)), self.claims_each());
        let envelope = number(round.saturating_mul(self.together.into()).saturating_add(lane));
        let steps =
            u64::from(self.sender(envelope, accounts)).saturating_add(turn).saturating_add(1);
        Claim { envelope, receiver: number(divided(steps, accounts).1) }
    }

    /// How many claims earlier than in the first lane an envelope is replaced in this one.
    fn ahead(self, lane: u64) -> u64 {
        divided(lane.saturating_mul(self.claims_each().into()), self.together.into()).0
    }

    /// Which request claimed an envelope for somebody; `None` if none ever would.
    pub(crate) fn request(self, Claim { envelope, receiver }: Claim, accounts: u32) -> Option<u64> {
        let sender = u64::from(self.sender(envelope, accounts));
        let steps = u64::from(receiver).saturating_add(u64::from(accounts)).saturating_sub(sender);
        let turn = divided(steps, accounts).1.checked_sub(1)?;
        let each = u64::from(self.claims_each());
        let (round, lane) = divided(u64::from(envelope), self.together.into());
        let turns = round.checked_mul(each)?.checked_add(turn)?.checked_sub(self.ahead(lane))?;
        let first = turns.checked_mul(u64::from(self.together))?;
        (turn < each).then(|| first.checked_add(lane)).flatten()
    }

    /// Envelopes that must have been sent before so many claims are made: whole rounds.
    pub(super) fn envelopes_for(self, claims: u64) -> u32 {
        let a_round = u64::from(self.claims_each().saturating_mul(self.together.into()));
        let rounds = claims.div_ceil(a_round).saturating_add(1);
        number(rounds.saturating_mul(u64::from(self.together)))
    }
}

/// How often a number goes into another, and what is left.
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
    fn nobody_claims_twice_and_every_claim_is_known_again() {
        for (shares, claims, accounts) in
            [(100, 20, 10_000), (1, 1, 2), (3, 5, 16), (1, 999, 1_000)]
        {
            let rush = Rush { shares, claims, views: 0, together: TOGETHER };
            let mut seen = HashSet::new();
            for n in 0..200_000 {
                let claim = rush.claim(n, accounts);
                assert!(seen.insert((claim.envelope, claim.receiver)), "{n}: {claim:?}");
                assert_ne!(claim.receiver, rush.sender(claim.envelope, accounts));
                assert!(claim.envelope < rush.envelopes_for(n + 1));
                assert_eq!(rush.request(claim, accounts), Some(n));
            }
            let own = Claim { envelope: 5, receiver: rush.sender(5, accounts) };
            assert_eq!(rush.request(own, accounts), None, "nobody claims what he sent");
        }
    }

    #[test]
    fn many_envelopes_are_claimed_at_the_same_time() {
        let rush = Rush { shares: 10, claims: 2, views: 0, together: TOGETHER };
        let together: HashSet<_> = (0..64).map(|n| rush.claim(n, 1_000).envelope).collect();
        assert_eq!(together.len(), 64);
        assert_eq!(
            (rush.envelopes_for(0), rush.envelopes_for(1), rush.envelopes_for(1_281)),
            (64, 128, 192)
        );
    }
}
