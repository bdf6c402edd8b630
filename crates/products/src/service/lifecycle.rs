//! The actions that take a service through its stages.

use bincode::{Decode, Encode};
use ledger::{AccountId, Amount, Feature, Rejection};

use super::Stage;
use super::body::Body;
use super::breaker::{Breaker, BreakerSettings};
use super::gates::{GrayRelease, SandboxRun};
use super::terms::{THRESHOLD_MAX, encode, is_text};
use crate::event::service::ServiceEvent;

/// Maximum testers: enough for a team, but too few to run a business in the sandbox stage.
pub const TESTERS_MAX: usize = 16;

/// A request to a service. Encoded: variants are only added at the end.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    StartReview,
    Approve,
    /// Rejects the application, with a note for the merchant.
    Reject(String),
    Sign {
        /// The contract's number.
        contract: String,
        /// The customers who may order in the sandbox stage.
        testers: Vec<AccountId>,
    },
    /// Replaces the result that the sandbox gate reads.
    RecordSandbox(SandboxRun),
    Configure(Settings),
    /// Passes the gate from sandbox to gray, or from gray to live.
    Promote,
    /// Skips every gate before a later stage.
    Waive {
        /// Sandbox, gray or live.
        to: Stage,
    },
    /// Stops new orders, with a note for the merchant.
    Suspend(String),
    /// Ends a suspension.
    Resume,
    /// Stops new orders permanently.
    Offboard,
}

/// New settings. Those that are `None` stay as they are.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Settings {
    /// [`super::Policy::threshold`].
    pub threshold: Option<u16>,
    /// [`super::Policy::risk_cap`].
    pub risk_cap: Option<Amount>,
    /// [`GrayRelease::one_in`].
    pub gray_one_in: Option<u32>,
    /// [`GrayRelease::users_needed`].
    pub gray_users: Option<u32>,
    /// Replaces the breaker with a closed one.
    pub breaker: Option<BreakerSettings>,
}

impl Settings {
    fn is_valid(self) -> bool {
        self.threshold.is_none_or(|threshold| threshold <= THRESHOLD_MAX)
            && [self.gray_one_in, self.gray_users]
                .iter()
                .flatten()
                .all(|it| GrayRelease::RANGE.contains(it))
            && self.breaker.is_none_or(BreakerSettings::is_valid)
    }

    fn describe(self) -> String {
        let breaker = |it: BreakerSettings| {
            format!(
                "breaker {}% of {} in {} s, open {} s, {} probes",
                it.failure_percent, it.min_calls, it.window_seconds, it.open_seconds, it.probes
            )
        };
        let changes = [
            self.threshold.map(|score| format!("threshold {score}")),
            self.risk_cap.map(|cap| format!("risk cap {} minor units", cap.minor())),
            self.gray_one_in.map(|count| format!("gray sample 1 in {count}")),
            self.gray_users.map(|count| format!("gray users {count}")),
            self.breaker.map(breaker),
        ];
        changes.into_iter().flatten().collect::<Vec<_>>().join("; ")
    }
}

impl Action {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }

    /// The detail for the action's audit record, if only an operator may send it.
    #[must_use]
    pub fn audit_detail(&self) -> Option<String> {
        Some(match self {
            Self::Sign { .. } | Self::RecordSandbox(_) | Self::Offboard => return None,
            Self::StartReview => "began the review".to_owned(),
            Self::Approve => "approved".to_owned(),
            Self::Reject(_) => "rejected".to_owned(),
            Self::Configure(settings) => format!("set {}", settings.describe()),
            Self::Promote => "promoted".to_owned(),
            Self::Waive { to } => format!("waived the gates before {to}"),
            Self::Suspend(_) => "suspended".to_owned(),
            Self::Resume => "resumed".to_owned(),
        })
    }

    fn is_valid(&self) -> bool {
        match self {
            Self::Reject(note) | Self::Suspend(note) => is_text(note),
            Self::Sign { contract, testers } => {
                !contract.is_empty() && is_text(contract) && testers.len() <= TESTERS_MAX
            }
            Self::RecordSandbox(run) => run.is_valid(),
            Self::Configure(settings) => settings.is_valid(),
            Self::Waive { to } => matches!(to, Stage::Sandbox | Stage::Gray | Stage::Live),
            Self::StartReview | Self::Approve | Self::Promote | Self::Resume | Self::Offboard => {
                true
            }
        }
    }
}

impl Body {
    /// Performs an action, and returns its event. A rejection changes nothing.
    pub fn perform(&mut self, action: Action, level: u32) -> Result<ServiceEvent, Rejection> {
        if !action.is_valid() {
            return Err(Rejection::InvalidCommand);
        }
        Ok(match (self.stage, action) {
            (Stage::Applied, Action::StartReview) => self.enter(Stage::Auditing),
            (Stage::Auditing, Action::Approve) if self.terms.licence.trim().is_empty() => {
                return Err(Rejection::LicenceMissing);
            }
            (Stage::Auditing, Action::Approve) => self.enter(Stage::ToBeSigned),
            (Stage::Auditing, Action::Reject(note)) => self.enter_with_note(Stage::Rejected, note),
            (Stage::ToBeSigned, Action::Sign { contract, testers }) => {
                (self.contract, self.testers) = (contract, testers);
                self.enter(Stage::Sandbox)
            }
            (Stage::Sandbox, Action::RecordSandbox(run)) => {
                self.sandbox = Some(run);
                ServiceEvent::SandboxRecorded
            }
            (Stage::Sandbox, Action::Promote) => {
                SandboxRun::check(self.sandbox)?;
                self.enter(Stage::Gray)
            }
            (Stage::Gray, Action::Promote) => {
                self.gray.check()?;
                self.breaker.as_ref().ok_or(Rejection::BreakerNotConfigured)?;
                self.enter(Stage::Live)
            }
            (stage, Action::Waive { to }) if stage < to => {
                if to == Stage::Live {
                    self.breaker.get_or_insert(Breaker::new(BreakerSettings::DEFAULT));
                }
                self.is_waived = true;
                self.enter(to)
            }
            (Stage::Live, Action::Suspend(note)) => self.enter_with_note(Stage::Suspended, note),
            (Stage::Gray, Action::Suspend(note)) if Feature::GraySuspension.is_on_at(level) => {
                self.resumes_gray = true;
                self.enter_with_note(Stage::Suspended, note)
            }
            (Stage::Suspended, Action::Resume) => {
                let was_gray = std::mem::take(&mut self.resumes_gray);
                self.enter(if was_gray { Stage::Gray } else { Stage::Live })
            }
            (stage, Action::Configure(settings)) if !stage.is_final() => self.configure(settings),
            (stage, Action::Offboard) if !stage.is_final() => self.enter(Stage::Offboarded),
            (stage, _) => return Err(Rejection::ServiceStageConflict { stage }),
        })
    }

    fn enter(&mut self, stage: Stage) -> ServiceEvent {
        self.enter_with_note(stage, String::new())
    }

    fn enter_with_note(&mut self, stage: Stage, note: String) -> ServiceEvent {
        (self.stage, self.note) = (stage, note);
        ServiceEvent::Entered(stage)
    }

    fn configure(&mut self, settings: Settings) -> ServiceEvent {
        let (policy, gray) = (&mut self.terms.policy, &mut self.gray);
        policy.threshold = settings.threshold.unwrap_or(policy.threshold);
        policy.risk_cap = settings.risk_cap.unwrap_or(policy.risk_cap);
        gray.one_in = settings.gray_one_in.unwrap_or(gray.one_in);
        gray.users_needed = settings.gray_users.unwrap_or(gray.users_needed);
        if let Some(breaker) = settings.breaker {
            self.breaker = Some(Breaker::new(breaker));
        }
        ServiceEvent::Configured
    }
}
