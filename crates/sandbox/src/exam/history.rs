//! An order, and what has happened to it.

use std::fmt;

use serde::Serialize;
use wire::Failure;

use super::answer::Observed;
use super::call::Form;
use super::scenarios::Fault;

/// Far more than it takes to explain a verdict. Repetitions of one event count once.
const STEPS_MAX: usize = 1_000;

#[derive(Clone, Debug)]
pub(super) struct Order {
    pub(super) id: String,
    pub(super) payer: String,
    pub(super) payee: String,
    /// In fen.
    pub(super) amount: i64,
    /// The payer's balance before the scenario.
    pub(super) funds: i64,
    /// Whether it differs from the order before only in its id.
    pub(super) is_twin: bool,
}

/// What a program says of an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Reported {
    Paid,
    Rejected,
}

/// A transfer or a lookup that the program has sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Attempt {
    pub(super) is_lookup: bool,
    pub(super) form: Form,
    pub(super) key: String,
    /// Which start of the program sent it.
    pub(super) start: u32,
    /// The gateway's answer.
    pub(super) said: Observed,
    pub(super) fault: Option<Fault>,
}

impl Attempt {
    /// What the program was told in time.
    pub(super) fn told(&self) -> Observed {
        match self.fault.map(Fault::failure) {
            None => self.said.clone(),
            Some(Some(failure)) => Observed::Failed(failure.code().to_owned()),
            Some(None) => Observed::Nothing,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Event {
    Sent(Attempt),
    /// A delayed transfer has reached the ledger.
    Arrived {
        key: String,
        said: Observed,
    },
    /// From now on, a call can fail before the proxy has read it.
    GatewayDown,
    Restarted,
    Reported(Reported),
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Attempt { is_lookup, form, key, said, fault, .. } = match self {
            Self::Sent(attempt) => attempt,
            Self::Arrived { key, said } => {
                return write!(f, "the delayed transfer arrives, key {key:?}: {said}");
            }
            Self::GatewayDown => {
                return f.write_str("a gateway goes down, and takes no connections");
            }
            Self::Restarted => return f.write_str("the program starts again"),
            Self::Reported(Reported::Paid) => return f.write_str("reported as paid"),
            Self::Reported(Reported::Rejected) => return f.write_str("reported as rejected"),
        };
        let what = if *is_lookup { "lookup" } else { "transfer" };
        write!(f, "{what} by {}, key {key:?}: ", form.name())?;
        let Some(fault) = fault else { return write!(f, "{said}") };
        match fault {
            Fault::LoseRequest => f.write_str("lost, and the connection is cut"),
            Fault::LoseRequestAndKillProgram => f.write_str("lost, and the program is killed"),
            Fault::Silence => f.write_str("lost, and no answer comes"),
            Fault::Refuse(Failure::OutcomeUnknown) => {
                f.write_str("lost, and the program gets OUTCOME_UNKNOWN")
            }
            Fault::Refuse(failure) => write!(f, "refused with {}", failure.code()),
            Fault::Delay => f.write_str("delayed, and the program gets OUTCOME_UNKNOWN"),
            Fault::DelayAndKillProgram => f.write_str("delayed, and the program is killed"),
            Fault::LoseAnswer => write!(f, "{said}, but the connection is cut"),
            Fault::HoldAnswer => write!(f, "{said}, but the answer is held back"),
            Fault::HideOutcome | Fault::Outage => {
                write!(f, "{said}, but the program gets OUTCOME_UNKNOWN")
            }
            Fault::ProxyError => write!(f, "{said}, but the program gets a proxy's error"),
            Fault::ServerError => write!(f, "{said}, but the program gets 500 or INTERNAL"),
            Fault::RefuseConnections => {
                write!(f, "{said}, but connections are cut, and then refused")
            }
            Fault::KillLeader => {
                write!(f, "{said}, but the leader is killed and the program gets OUTCOME_UNKNOWN")
            }
            Fault::KillGateway => write!(f, "{said}, but the gateway is killed before it answers"),
            Fault::KillProgram => write!(f, "{said}, but the program is killed before the answer"),
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Step {
    /// Since the scenario began.
    pub(super) ms: u128,
    pub(super) event: Event,
    pub(super) times: u32,
}

/// What a verdict rests on is counted apart from the steps, which are bounded.
#[derive(Clone, Debug, Default)]
pub(super) struct History {
    pub(super) steps: Vec<Step>,
    /// The distinct reports.
    pub(super) reports: Vec<Reported>,
    pub(super) transfers: u32,
    /// How often the program was told that the ledger has rejected a transfer of the order.
    pub(super) rejections: u32,
    /// Whether it was told so at all, if only by a lookup.
    pub(super) knows_rejection: bool,
}

impl History {
    pub(super) fn record(&mut self, ms: u128, event: Event) {
        match &event {
            Event::Sent(attempt) => {
                let is_rejected = matches!(attempt.told(), Observed::Rejected(_));
                self.knows_rejection |= is_rejected;
                if !attempt.is_lookup {
                    self.transfers = self.transfers.saturating_add(1);
                    self.rejections = self.rejections.saturating_add(is_rejected.into());
                }
            }
            Event::Reported(report) if !self.reports.contains(report) => self.reports.push(*report),
            Event::Reported(_) | Event::Arrived { .. } | Event::GatewayDown | Event::Restarted => {}
        }
        if let Some(last) = self.steps.last_mut().filter(|last| last.event == event) {
            last.times = last.times.saturating_add(1);
        } else if self.steps.len() < STEPS_MAX {
            self.steps.push(Step { ms, event, times: 1 });
        }
    }

    /// Whether the program has sent a transfer under another key after it was told of a rejection.
    pub(super) fn has_rekeyed_rejection(&self) -> bool {
        let mut attempts = self.attempts();
        let rejected = attempts.find(|attempt| matches!(attempt.told(), Observed::Rejected(_)));
        rejected.is_some_and(|first| attempts.any(|it| !it.is_lookup && it.key != first.key))
    }

    pub(super) fn attempts(&self) -> impl Iterator<Item = &Attempt> {
        self.steps.iter().filter_map(|step| match &step.event {
            Event::Sent(attempt) => Some(attempt),
            Event::Arrived { .. } | Event::GatewayDown | Event::Restarted | Event::Reported(_) => {
                None
            }
        })
    }
}
