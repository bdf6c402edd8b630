//! Fault injection for the simulated bank.

use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::SLOW;

/// Maximum delay of a late payment.
pub(super) const LATER_MS_MAX: u64 = 3_000;

/// The percentage of requests or payments that suffer each fault.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct FaultProfile {
    /// Percentage of requests that get no response; half of them are dropped before the bank acts
    #[arg(long, value_name = "PERCENT", default_value_t = 0, value_parser = clap::value_parser!(u8).range(0..=100))]
    drop: u8,
    /// Percentage of responses delayed by up to 2 seconds
    #[arg(long, value_name = "PERCENT", default_value_t = 0, value_parser = clap::value_parser!(u8).range(0..=100))]
    slow: u8,
    /// Percentage of payments completed up to 3 seconds after the request
    #[arg(long, value_name = "PERCENT", default_value_t = 0, value_parser = clap::value_parser!(u8).range(0..=100))]
    later: u8,
    /// Percentage of payments declined
    #[arg(long, value_name = "PERCENT", default_value_t = 0, value_parser = clap::value_parser!(u8).range(0..=100))]
    decline: u8,
    /// Percentage of payments declined and then paid anyway, 3 seconds later
    #[arg(long, value_name = "PERCENT", default_value_t = 0, value_parser = clap::value_parser!(u8).range(0..=100))]
    contradict: u8,
    /// Percentage of payments also reported by callback, twice: before the response, or when a delayed payment
    /// completes
    #[arg(long, value_name = "PERCENT", default_value_t = 0, value_parser = clap::value_parser!(u8).range(0..=100))]
    call_back: u8,
    /// Random seed for the faults
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
}

/// The faults injected into one request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Fault {
    /// The request is dropped before the bank acts.
    pub(super) drops_request: bool,
    /// The bank acts, and the response is dropped.
    pub(super) drops_response: bool,
    pub(super) delay: Duration,
}

/// What a bank decides about a new payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Decision {
    /// Pay after this many milliseconds.
    Pay(u64),
    Decline,
    /// Decline, but pay anyway after this many milliseconds.
    Contradict(u64),
}

#[derive(Debug)]
pub(super) struct FaultSource {
    fault_profile: FaultProfile,
    rng: StdRng,
}

impl FaultSource {
    pub(super) fn new(fault_profile: FaultProfile) -> Self {
        Self { rng: StdRng::seed_from_u64(fault_profile.seed), fault_profile }
    }

    fn happens(&mut self, percent: u8) -> bool {
        self.rng.random_range(0..100) < percent
    }

    pub(super) fn fault(&mut self) -> Fault {
        let is_dropped = self.happens(self.fault_profile.drop);
        let drops_request = is_dropped && self.happens(50);
        let slow_ms = u64::try_from(SLOW.as_millis()).unwrap_or(u64::MAX);
        let delay_ms = if self.happens(self.fault_profile.slow) {
            self.rng.random_range(1..=slow_ms)
        } else {
            0
        };
        let drops_response = is_dropped && !drops_request;
        Fault { drops_request, drops_response, delay: Duration::from_millis(delay_ms) }
    }

    pub(super) fn calls_back(&mut self) -> bool {
        self.happens(self.fault_profile.call_back)
    }

    pub(super) fn decision(&mut self) -> Decision {
        if self.happens(self.fault_profile.decline) {
            Decision::Decline
        } else if self.happens(self.fault_profile.contradict) {
            Decision::Contradict(LATER_MS_MAX)
        } else if self.happens(self.fault_profile.later) {
            Decision::Pay(self.rng.random_range(1..=LATER_MS_MAX))
        } else {
            Decision::Pay(0)
        }
    }
}
