//! The envelopes of `--preset festival`, and the claims that race for their shares.
//!
//! Envelopes come in cycles of [`CYCLE`], each with the same sizes. Only the racing claims are
//! numbered and stored. All others are [late](super::late).

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::eve::Eve;
use super::late::Lateness;
use super::{divided, number};

const CYCLE: u32 = 100;

/// The claimed envelopes of a cycle: how many, and the shares of each. They pay 260 shares.
const SIZES: [(u32, u16); 6] = [(50, 1), (18, 2), (13, 3), (9, 5), (4, 10), (1, LARGEST)];
pub(in crate::bench) const LARGEST: u16 = 50;

/// The shares of the cycle's other five envelopes, which nobody claims.
const UNCLAIMED_SHARES: u16 = 3;

/// Envelopes that are claimed at the same time. It divides the claims of every cycle.
const TOGETHER: u32 = 5;

/// Claims for each share that are sent without waiting for the envelope to end.
const RACING_MAX: u16 = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Festival {
    /// Overrides the size of every envelope.
    pub(in crate::bench) shares: Option<u16>,
    /// Racing claims for each share.
    pub(super) racing: u16,
    pub(in crate::bench) late: Lateness,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) eve: Option<Eve>,
}

impl Festival {
    pub(in crate::bench) fn new(
        shares: Option<u16>,
        claims: u16,
        late: Lateness,
        eve: Option<Eve>,
    ) -> Self {
        Self { shares, racing: claims.min(RACING_MAX), late, eve }
    }

    /// For each size, the number of envelopes and the racing claims of each.
    fn classes(self) -> impl Iterator<Item = (u32, u32)> {
        SIZES.into_iter().map(move |(count, shares)| {
            (count, self.shares.unwrap_or(shares).saturating_mul(self.racing).into())
        })
    }

    fn cycle_claims(self) -> u32 {
        self.classes().map(|(count, claims)| count.saturating_mul(claims)).sum()
    }

    pub(super) fn shares_of(self, envelope: u32) -> u16 {
        let mut end = 0_u32;
        let class = SIZES.into_iter().find(|(count, _)| {
            end = end.saturating_add(*count);
            envelope % CYCLE < end
        });
        self.shares.unwrap_or(class.map_or(UNCLAIMED_SHARES, |(_, shares)| shares))
    }

    /// The envelope of claim `n`, and the claim's turn among that envelope's.
    pub(super) fn turn(self, n: u64) -> (u32, u64) {
        let length = self.cycle_claims();
        let (cycle, place) = divided(n, length);
        let mut place = transposed(place, TOGETHER, length / TOGETHER);
        let mut first = number(cycle).saturating_mul(CYCLE);
        for (count, claims) in self.classes() {
            let Some(further) = place.checked_sub(count.saturating_mul(claims).into()) else {
                let (envelope, turn) = divided(place, claims);
                return (first.saturating_add(number(envelope)), turn);
            };
            (place, first) = (further, first.saturating_add(count));
        }
        (first, place)
    }

    /// The inverse of [`Self::turn`].
    pub(super) fn request(self, envelope: u32, turn: u64) -> Option<u64> {
        let (mut slot, mut before, length) = (envelope % CYCLE, 0_u32, self.cycle_claims());
        for (count, claims) in self.classes() {
            before = before.saturating_add(slot.min(count).saturating_mul(claims));
            let Some(further) = slot.checked_sub(count) else {
                let place = turn.saturating_add(before.into());
                let first = u64::from(envelope / CYCLE).saturating_mul(length.into());
                let n = first.saturating_add(transposed(place, length / TOGETHER, TOGETHER));
                return (turn < claims.into()).then_some(n);
            };
            slot = further;
        }
        None
    }

    /// The envelopes that `claims` claims need. It grows evenly, so that sends come in no bursts.
    pub(super) fn envelopes_for(self, claims: u64) -> u32 {
        let (used, _) = divided(claims.saturating_mul(CYCLE.into()), self.cycle_claims());
        number(used).saturating_add(CYCLE)
    }
}

/// How far an envelope's receivers are from its sender, so that money moves between all shards.
pub(super) fn distance(envelope: u32, others: u32) -> u64 {
    divided(xxh3_64(&envelope.to_le_bytes()), others).1
}

/// Converts a cell's number by rows into its number by columns.
fn transposed(place: u64, columns: u32, rows: u32) -> u64 {
    let (row, column) = divided(place, columns);
    column.saturating_mul(rows.into()).saturating_add(row)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::super::{Claim, Rush};
    use super::*;

    #[test]
    fn every_share_is_raced_for_except_those_of_one_envelope_in_twenty() {
        for (shares, claims, paid) in [(None, 20, 2_600), (None, 1, 2_600), (Some(7), 3, 6_650)] {
            let mix = Festival::new(shares, claims, Lateness::MINUTE, None);
            let shares = shares.unwrap_or(LARGEST);
            let rush = Rush { shares, claims, views: 0, together: 1, festival: Some(mix) };
            let accounts = rush.claims_each() + 1;
            let mut claimed: BTreeMap<u32, u16> = BTreeMap::new();
            for n in 0..paid * u64::from(mix.racing) {
                let claim = rush.claim(n, accounts);
                assert_eq!(rush.request(claim, accounts), Some(n));
                assert!(claim.envelope < rush.envelopes_for(n + 1).min(1_000));
                *claimed.entry(claim.envelope).or_default() += 1;

                let late = rush.late_claim(claim.envelope, n, accounts);
                assert_eq!(rush.request(late, accounts), None, "a late receiver has no share");
                assert_ne!(late.receiver, rush.sender(claim.envelope, accounts));
            }
            assert_eq!(claimed.len(), 950);
            assert!(claimed.iter().all(|(it, count)| *count == rush.shares_of(*it) * mix.racing));
            let unclaimed = |receiver| rush.request(Claim { envelope: 99, receiver }, accounts);
            assert_eq!((0..accounts).find_map(unclaimed), None);
        }
    }
}
