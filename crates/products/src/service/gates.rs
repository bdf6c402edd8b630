//! The sandbox gate and the conversion gate. Both compare whole numbers, so nothing is rounded.

use std::ops::RangeInclusive;

use bincode::{Decode, Encode};
use ledger::{AccountId, OrderId, Rejection};

use super::terms::hash;

/// The number of abnormal scenarios in a sandbox run.
pub const SCENARIOS: u32 = 30;

/// Fewer than one call in this many may fail: 0.01%.
const CALLS_PER_FAILURE: u64 = 10_000;

/// The share of a gray release's users who must pay for an order.
const CONVERSION_PERCENT: u64 = 15;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SandboxRun {
    /// The scenarios that passed.
    pub passed: u32,
    /// The calls to the merchant's receiver.
    pub calls: u32,
    /// The calls that the receiver answered wrongly, or not at all.
    pub failures: u32,
}

impl SandboxRun {
    pub(super) const fn is_valid(self) -> bool {
        self.passed <= SCENARIOS && self.failures <= self.calls
    }

    /// Whether every scenario passed, and the failure rate is below 0.01%.
    #[must_use]
    pub fn meets_gate(self) -> bool {
        self.passed == SCENARIOS
            && u64::from(self.failures).saturating_mul(CALLS_PER_FAILURE) < self.calls.into()
    }

    pub(super) fn check(run: Option<Self>) -> Result<(), Rejection> {
        if run.is_some_and(Self::meets_gate) {
            return Ok(());
        }
        let (passed, failures) = run.map_or((0, 0), |run| (run.passed.into(), run.failures.into()));
        Err(Rejection::SandboxGateNotMet { passed, failures })
    }
}

/// A release to a fixed sample of the customers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct GrayRelease {
    /// One customer in this many is in the sample.
    pub one_in: u32,
    /// The users that the gate needs.
    pub users_needed: u32,
    /// The distinct customers of the sample who were admitted.
    pub users: u32,
    /// The admitted customers who have paid for an order.
    pub conversions: u32,
}

impl GrayRelease {
    /// The valid values of `one_in` and `users_needed`.
    pub const RANGE: RangeInclusive<u32> = 1..=1_000_000;

    pub(super) const DEFAULT: Self =
        Self { one_in: 10, users_needed: 50_000, users: 0, conversions: 0 };

    /// Whether a customer is in the sample. The hash includes the service, so each service has
    /// different early users.
    #[must_use]
    pub fn includes(self, service: OrderId, customer: AccountId) -> bool {
        hash(&(b"paycore/gray", customer, service)).is_multiple_of(self.one_in.into())
    }

    /// Whether there are enough users, and at least 15% of them have paid.
    #[must_use]
    pub fn meets_gate(self) -> bool {
        let needed = u64::from(self.users).saturating_mul(CONVERSION_PERCENT);
        self.users >= self.users_needed && u64::from(self.conversions).saturating_mul(100) >= needed
    }

    pub(super) fn check(self) -> Result<(), Rejection> {
        let (users, conversions) = (self.users.into(), self.conversions.into());
        if self.meets_gate() {
            Ok(())
        } else {
            Err(Rejection::GrayGateNotMet { users, conversions })
        }
    }
}
