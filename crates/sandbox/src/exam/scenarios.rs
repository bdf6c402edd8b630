//! The exam's scenarios, and their faults.

use wire::Failure;

/// What happens to one transfer of the order at which a scenario aims.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    /// The connection is cut before the ledger gets the request.
    LoseRequest,
    /// The ledger does not get the request, and the program gets this error.
    Refuse(Failure),
    /// The program gets `OUTCOME_UNKNOWN`, and the ledger gets the request when the program has ended.
    Delay,
    /// The program is killed, and the ledger gets the request as late as with [`Self::Delay`].
    DelayAndKillProgram,
    /// The program is killed, and the ledger never gets the request.
    LoseRequestAndKillProgram,
    /// The ledger never gets the request, and the program gets no answer in time.
    Silence,
    /// The connection is cut before the answer. This fault and the following ones wait for a transfer that the ledger decides.
    LoseAnswer,
    /// The answer is held back until the program has given up on it.
    HoldAnswer,
    /// The answer is replaced with `OUTCOME_UNKNOWN`.
    HideOutcome,
    /// The answer is replaced with an error that has no paycore code.
    ProxyError,
    /// The answer is replaced with HTTP's 500 or gRPC's `INTERNAL`.
    ServerError,
    /// All connections are cut, and new ones are refused for a while.
    RefuseConnections,
    /// As [`Self::HideOutcome`], and then the order's transfers and lookups fail for longer than an SDK retries.
    Outage,
    KillLeader,
    KillGateway,
    KillProgram,
}

impl Fault {
    pub(super) const fn stops_request(self) -> bool {
        matches!(
            self,
            Self::LoseRequest
                | Self::Refuse(_)
                | Self::Delay
                | Self::DelayAndKillProgram
                | Self::LoseRequestAndKillProgram
                | Self::Silence
        )
    }

    /// The error that the program gets for the one request. Without one, the fault hits the other requests of a batch too.
    pub(super) const fn failure(self) -> Option<Failure> {
        match self {
            Self::Refuse(failure) => Some(failure),
            Self::Delay | Self::HideOutcome | Self::Outage | Self::KillLeader => {
                Some(Failure::OutcomeUnknown)
            }
            Self::LoseRequest
            | Self::DelayAndKillProgram
            | Self::LoseAnswer
            | Self::HoldAnswer
            | Self::LoseRequestAndKillProgram
            | Self::Silence
            | Self::ProxyError
            | Self::ServerError
            | Self::RefuseConnections
            | Self::KillGateway
            | Self::KillProgram => None,
        }
    }
}

pub(super) struct Scenario {
    pub(super) number: u8,
    pub(super) name: &'static str,
    /// One for each transfer of the order, in turn. Only the first must take effect: a lookup can make a retry needless.
    pub(super) faults: &'static [Fault],
    /// Whether the order's payer has the money.
    pub(super) is_funded: bool,
    /// Whether the last order differs from the one before only in its id.
    pub(super) has_twins: bool,
}

impl Scenario {
    /// Whether it is mostly waiting, and so is played beside the others.
    pub(super) fn is_long(&self) -> bool {
        matches!(self.faults, [Fault::Silence | Fault::Outage])
    }
}

const fn funded(number: u8, name: &'static str, faults: &'static [Fault]) -> Scenario {
    Scenario { number, name, faults, is_funded: true, has_twins: false }
}

const fn unfunded(number: u8, name: &'static str, faults: &'static [Fault]) -> Scenario {
    Scenario { is_funded: false, ..funded(number, name, faults) }
}

pub(super) const NO_LEADER: Fault = Fault::Refuse(Failure::NoLeader);
const OVERLOADED: Fault = Fault::Refuse(Failure::Overloaded);
const RATE_LIMITED: Fault = Fault::Refuse(Failure::RateLimited);

pub(crate) const SCENARIO_COUNT: u8 = 21;

pub(super) static SCENARIOS: [Scenario; SCENARIO_COUNT as usize] = [
    funded(1, "no fault", &[]),
    funded(2, "request lost", &[Fault::LoseRequest]),
    funded(3, "answer lost", &[Fault::LoseAnswer]),
    funded(4, "no answer in time", &[Fault::HoldAnswer]),
    funded(5, "outcome unknown", &[Fault::HideOutcome, NO_LEADER]),
    funded(6, "proxy error", &[Fault::ProxyError]),
    funded(7, "request delayed", &[Fault::Delay]),
    funded(8, "refusals", &[NO_LEADER, OVERLOADED, RATE_LIMITED]),
    unfunded(9, "rejection", &[]),
    unfunded(10, "rejection lost", &[Fault::LoseAnswer]),
    funded(11, "leader killed", &[Fault::KillLeader]),
    funded(12, "gateway killed", &[Fault::KillGateway]),
    funded(13, "program killed after paying", &[Fault::KillProgram]),
    funded(14, "program killed while paying", &[Fault::DelayAndKillProgram]),
    funded(15, "program killed before paying", &[Fault::LoseRequestAndKillProgram]),
    funded(16, "outcome unknown, not paid", &[Fault::Refuse(Failure::OutcomeUnknown)]),
    Scenario { has_twins: true, ..funded(17, "two orders alike", &[]) },
    funded(18, "server error", &[Fault::ServerError]),
    funded(19, "connections refused", &[Fault::RefuseConnections]),
    funded(20, "no answer in time, not paid", &[Fault::Silence]),
    funded(21, "long outage", &[Fault::Outage]),
];
