//! What `--preset new-years-eve` adds to the [festival](super::festival) mix: who sends, with which
//! proof, and with which greeting.

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The wallets that have a password and a device key. Each costs two password hashes to set up, and
/// has a daily limit, so fewer would run out in a long run. The number is prime, so that each sends
/// envelopes of every size.
pub(super) const SENDERS: u32 = 701;

/// One of this many sends is accompanied by a forged one.
const FORGED_EVERY: u32 = 100;

/// The percentage of envelopes with a greeting.
const GREETED: u8 = 90;

const GREETING: &str = "恭喜发财，大吉大利";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::bench) struct Eve {
    /// The percentage of sends that use the password.
    pub(in crate::bench) by_password: u8,
}

/// What is wrong with a send that must be refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Forgery {
    Unsigned,
    /// One bit of the signature is changed.
    Spoiled,
    /// It is well signed, but by another wallet's device.
    OtherDevice,
}

impl Eve {
    pub(super) fn uses_password(self, envelope: u32) -> bool {
        is_among(self.by_password, envelope, 1)
    }
}

pub(super) fn greeting(envelope: u32) -> &'static str {
    if is_among(GREETED, envelope, 2) { GREETING } else { "" }
}

/// The forged send that accompanies an envelope's, if there is one.
pub(super) fn forgery(envelope: u32) -> Option<Forgery> {
    envelope.is_multiple_of(FORGED_EVERY).then_some(match envelope / FORGED_EVERY % 3 {
        0 => Forgery::Unsigned,
        1 => Forgery::Spoiled,
        _ => Forgery::OtherDevice,
    })
}

fn is_among(percent: u8, envelope: u32, salt: u64) -> bool {
    xxh3_64_with_seed(&envelope.to_le_bytes(), salt) % 100 < percent.into()
}

#[cfg(test)]
mod tests {
    use super::super::{Festival, LARGEST, Lateness, Rush};
    use super::*;
    use crate::bench::devices::LIMIT;

    #[test]
    fn no_limit_runs_out_in_twenty_minutes_of_ten_thousand_shares_a_second() {
        let festival = Festival::new(None, 20, Lateness::MINUTE, Some(Eve { by_password: 0 }));
        let rush =
            Rush { shares: LARGEST, claims: 20, views: 0, together: 1, festival: Some(festival) };
        let mut paid = [0; SENDERS as usize];
        let envelopes = rush.envelopes_for(20 * 60 * 10_000 * u64::from(festival.racing));
        // The senders and the sizes repeat together after this many envelopes.
        let period = SENDERS * 100;
        for envelope in 0..period {
            paid[rush.sender(envelope, 1_000_000) as usize] += rush.total(envelope);
        }
        let most = paid.into_iter().max().unwrap() * u64::from(envelopes.div_ceil(period));
        assert!(most <= LIMIT.unsigned_abs(), "{most}");
    }
}
