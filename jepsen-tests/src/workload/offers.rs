//! Generates offers, which several callers then accept and return at the same time.

use std::collections::VecDeque;

use rand::RngExt;
use rand::rngs::StdRng;

use crate::history::{Call, End};

/// The number of accounts, `o…`.
pub(super) const OFFERING: u64 = 8;
const OFFER_MAX: i64 = 300;
/// Offers that are raced for at the same time.
const RACED_FOR: usize = 4;
/// Maximum offers that are not known to have ended. Beyond that, accepts replace new offers.
const OPEN_MAX: usize = 32;
/// One accept in this many is by a random user instead of the receiver.
const WRONG_ONE_IN: u32 = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Offer,
    Accept,
    Return,
    Read,
}

/// The open offers with their receivers, oldest first.
#[derive(Default)]
pub(super) struct Offers(VecDeque<(String, String)>);

impl Offers {
    /// The next call. `id` is the name of a new key.
    pub(super) fn next(&self, kind: Kind, id: String, rng: &mut StdRng) -> Call {
        let place = rng.random_range(0..self.0.len().clamp(1, RACED_FOR));
        let raced_for = self.0.get(place).cloned();
        let is_full = self.0.len() >= OPEN_MAX;
        let Some((offer, receiver)) = raced_for.filter(|_| kind != Kind::Offer || is_full) else {
            return new(id, rng);
        };
        match kind {
            Kind::Read => Call::ReadOffer { offer },
            Kind::Return => Call::ReturnOffer { id, offer },
            Kind::Offer | Kind::Accept => {
                let is_wrong = rng.random_ratio(1, WRONG_ONE_IN);
                let user = if is_wrong { one_of(rng) } else { receiver };
                Call::Accept { id, offer, user }
            }
        }
    }

    pub(super) fn learn(&mut self, call: &Call, end: &End) {
        if let (Call::Offer { id, to, .. }, End::Ok(_)) = (call, end) {
            self.0.push_back((id.clone(), to.clone()));
        }
        // Forget the offer. Other calls on it may still be in flight.
        if let Call::Accept { offer, .. } | Call::ReturnOffer { offer, .. } = call
            && !matches!(end, End::Fail(_, code) if code == "offer_for_another")
        {
            self.0.retain(|(known, _)| known != offer);
        }
    }
}

fn new(id: String, rng: &mut StdRng) -> Call {
    let from = one_of(rng);
    let mut to = one_of(rng);
    while to == from {
        to = one_of(rng);
    }
    Call::Offer { id, from, to, amount: rng.random_range(1..=OFFER_MAX) }
}

fn one_of(rng: &mut StdRng) -> String {
    format!("o{}", rng.random_range(0..OFFERING))
}
