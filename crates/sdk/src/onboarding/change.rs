//! The steps that take a service through its stages.

use ledger::{AccountId, Amount};
use wire::convert::{ServiceId, account_name};
use wire::proto::v1::{self, BreakerSettings, ServiceReviewStep, ServiceStage};

use crate::call::Call;
use crate::client::Client;
use crate::{Error, Posted};

/// A change to a service. A tenant may sign, record a sandbox run and offboard; the rest is for operators.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ServiceChange {
    /// Starts the review.
    StartReview,
    /// Approves the application.
    Approve,
    /// Rejects the application, with a note for the merchant.
    Reject(String),
    /// Records the signed contract.
    Sign {
        /// The contract's number.
        contract: String,
        /// Up to 16 customers who may order from the sandbox stage on.
        testers: Vec<AccountId>,
    },
    /// Records the summary of `paycore sandbox run`.
    RecordSandboxRun {
        /// The scenarios that passed.
        passed: u32,
        /// The calls to the receiver.
        calls: u32,
        /// The calls that failed.
        failures: u32,
    },
    /// Changes settings.
    Configure(ServiceSettings),
    /// Passes the gate from sandbox to gray, or from gray to live.
    Promote,
    /// Skips every gate before sandbox, gray or live.
    Waive(ServiceStage),
    /// Stops new orders, with a note for the merchant.
    Suspend(String),
    /// Ends a suspension.
    Resume,
    /// Stops new orders permanently.
    Offboard,
}

/// New settings of a service. Those that are `None` stay as they are.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ServiceSettings {
    /// The lowest score that is served on trust.
    pub threshold: Option<u32>,
    /// The largest risk fund of one order.
    pub risk_cap: Option<Amount>,
    /// The gray release serves one customer in this many.
    pub gray_one_in: Option<u32>,
    /// The users that the conversion gate needs.
    pub gray_users: Option<u32>,
    /// Replaces the circuit breaker with a closed one.
    pub breaker: Option<BreakerSettings>,
}

impl Client {
    /// Changes a service. `key` is the idempotency key.
    ///
    /// # Errors
    /// As [`Client::send`], `SERVICE_STAGE_CONFLICT`, and the code of a gate that is not met.
    pub async fn change_service(
        &self,
        service: ServiceId,
        change: &ServiceChange,
        key: &str,
    ) -> Result<Posted, Error> {
        self.write(change.clone().call(service, key)).await
    }
}

impl ServiceChange {
    fn call(self, service: ServiceId, key: &str) -> Call {
        let (idempotency_key, name) = (key.to_owned(), service.to_string());
        match self {
            Self::StartReview => {
                let (step, note) = (ServiceReviewStep::Start.into(), String::new());
                Call::of(&v1::ReviewServiceRequest { idempotency_key, name, step, note })
            }
            Self::Approve => {
                let (step, note) = (ServiceReviewStep::Approve.into(), String::new());
                Call::of(&v1::ReviewServiceRequest { idempotency_key, name, step, note })
            }
            Self::Reject(note) => {
                let step = ServiceReviewStep::Reject.into();
                Call::of(&v1::ReviewServiceRequest { idempotency_key, name, step, note })
            }
            Self::Sign { contract, testers } => {
                let tester_accounts = testers.into_iter().map(account_name).collect();
                Call::of(&v1::SignServiceRequest {
                    idempotency_key,
                    name,
                    contract,
                    tester_accounts,
                })
            }
            Self::RecordSandboxRun { passed, calls, failures } => {
                Call::of(&v1::RecordSandboxRunRequest {
                    idempotency_key,
                    name,
                    passed,
                    calls,
                    failures,
                })
            }
            Self::Configure(settings) => Call::of(&v1::ConfigureServiceRequest {
                idempotency_key,
                name,
                threshold: settings.threshold,
                risk_cap_minor: settings.risk_cap.map(|cap| cap.minor().cast_signed()),
                gray_one_in: settings.gray_one_in,
                gray_users: settings.gray_users,
                breaker: settings.breaker,
            }),
            Self::Promote => Call::of(&v1::PromoteServiceRequest { idempotency_key, name }),
            Self::Waive(to) => {
                Call::of(&v1::WaiveServiceGatesRequest { idempotency_key, name, to: to.into() })
            }
            Self::Suspend(note) => {
                Call::of(&v1::SuspendServiceRequest { idempotency_key, name, note })
            }
            Self::Resume => Call::of(&v1::ResumeServiceRequest { idempotency_key, name }),
            Self::Offboard => Call::of(&v1::OffboardServiceRequest { idempotency_key, name }),
        }
    }
}
