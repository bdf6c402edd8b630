//! The stored state of a service.

use ledger::{AccountId, Effect, Order, Report, SubKind, Time, codec};

use super::Stage;
use super::breaker::Breaker;
use super::gates::{GrayRelease, SandboxRun};
use super::monitor::OrderCounts;
use super::terms::Terms;
use crate::event::EventKind;
use crate::event::service::ServiceEvent;
use crate::stored::Version2;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Body {
    pub(super) version: Version2,
    /// The application, with the policy that is in force.
    pub terms: Terms,
    pub created_at: Time,
    pub stage: Stage,
    /// Why it was rejected or suspended. Empty in other stages.
    pub note: String,
    /// The number of the signed contract.
    pub contract: String,
    /// The customers who are served from the sandbox stage on.
    pub testers: Vec<AccountId>,
    /// Whether an operator has waived a gate.
    pub is_waived: bool,
    pub sandbox: Option<SandboxRun>,
    /// The sample of the gray release, and its counts.
    pub gray: GrayRelease,
    /// The circuit breaker. Every live service has one.
    pub breaker: Option<Breaker>,
    pub orders: OrderCounts,
    /// Whether it was suspended in its gray release, to which it then returns.
    pub(super) resumes_gray: bool,
}

impl Body {
    /// A service that has just been applied for.
    #[must_use]
    pub fn new(terms: Terms, now: Time) -> Self {
        Self {
            version: Version2,
            terms,
            created_at: now,
            stage: Stage::Applied,
            note: String::new(),
            contract: String::new(),
            testers: Vec::new(),
            is_waived: false,
            sandbox: None,
            gray: GrayRelease::DEFAULT,
            breaker: None,
            orders: OrderCounts::default(),
            resumes_gray: false,
        }
    }

    #[must_use]
    pub fn read(order: &Order) -> Option<Self> {
        let is_service = order.id.product() == Some(SubKind::Service.into());
        codec::get_hot(&order.body).ok().filter(|_| is_service)
    }

    pub(super) fn report(&self, event: ServiceEvent) -> Effect {
        let what = EventKind::Service(event).encode();
        Effect::Report(Report { to: self.terms.merchant, copy_to: None, what })
    }
}
