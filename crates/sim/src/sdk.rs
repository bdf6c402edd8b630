//! Clients that use the real SDK's sessions, over simulated connections to the gateways.

use std::time::Duration;

use client::{Dial, Error, Money, Posted};
use futures::future::join_all;
use futures::stream::BoxStream;
use ledger::{Answer, Command, Request};
use runtime::simulated;
use strum::IntoEnumIterator as _;
use tokio::sync::mpsc;
use tonic::Status;
use wire::proto::v1::SessionRequest;
use wire::{Failure, Reply};

use crate::gateways::Gateways;
use crate::lines::LineReply;
use crate::oracle::Oracle;
use crate::rng::Rng;
use crate::wires::answers;

/// The range of a session's timeout, in milliseconds. The maximum exceeds a broken connection plus
/// an election.
const TIMEOUT_MS: (u64, u64) = (200, 6_000);

/// How late the SDK may report a timeout.
const LATE_MAX: Duration = Duration::from_millis(5);

/// One client's session. Clones share it.
#[derive(Clone)]
pub(crate) struct Sdk {
    session: client::Session,
    timeout: Duration,
    oracle: Oracle,
}

impl Sdk {
    /// Opens a session through these gateways.
    pub(crate) fn new(
        mut rng: Rng,
        (gateways, oracle): (Gateways, Oracle),
        through: Vec<u64>,
    ) -> Self {
        let (least, most) = TIMEOUT_MS;
        // Whole milliseconds, as on the wire.
        let timeout = Duration::from_millis(rng.between(least, most));
        let session = client::Session::over(Switch { rng, gateways, through }, timeout);
        Self { session, timeout, oracle }
    }

    /// Sends all frames concurrently. Returns the reply to each request, in order.
    pub(crate) async fn send(&self, frames: impl Iterator<Item = Vec<&Request>>) -> Vec<Reply> {
        let results = frames.map(async |frame| {
            let requests: Vec<_> = frame.into_iter().map(wanted).collect();
            let begun = simulated::elapsed();
            let pending =
                self.session.send(&requests).await.expect("the requests fit into a frame");
            let results = pending.await;
            let took = simulated::elapsed().saturating_sub(begun);
            if took > self.timeout.saturating_add(LATE_MAX) {
                let what = format!("the SDK's timeout is {:?}, but it took {took:?}", self.timeout);
                self.oracle.report_violation(what);
            }
            results
        });
        join_all(results).await.into_iter().flatten().map(reply).collect()
    }
}

/// Connects each of a session's lines to a random gateway.
struct Switch {
    rng: Rng,
    gateways: Gateways,
    through: Vec<u64>,
}

impl Dial for Switch {
    type Answers = BoxStream<'static, LineReply>;

    async fn open(
        &mut self,
        frames: mpsc::Receiver<SessionRequest>,
    ) -> Result<Self::Answers, Status> {
        let gateway = self.rng.pick(&self.through).unwrap_or(0);
        let line = self.gateways.open_line(gateway, frames).await;
        line.map(answers).ok_or_else(|| Status::unavailable("no gateway answers"))
    }
}

/// Converts a ledger request into the SDK's type.
fn wanted(request: &Request) -> client::Request {
    let wanted = match &request.command {
        Command::Transfer { debit, credit, amount, currency } => client::Request::transfer(
            *debit,
            *credit,
            Money { amount: *amount, currency: *currency },
        ),
        Command::MultiTransfer { initiator, currency, legs } => {
            client::Request::multi_transfer(*initiator, *currency, legs)
        }
        Command::Hold { debit, hold, credit, amount, currency, timeout_ms } => {
            let (money, ttl) = (
                Money { amount: *amount, currency: *currency },
                Duration::from_millis(*timeout_ms),
            );
            client::Request::place_hold(*debit, *credit, money, ttl).with_hold(*hold)
        }
        Command::Post { hold, amount, release_rest } => {
            client::Request::post_hold(*hold, *amount, *release_rest)
        }
        Command::Void { hold } => client::Request::void_hold(*hold),
        Command::Reverse { credit, transfer } => {
            client::Request::reverse_transfer(*transfer, *credit)
        }
        Command::Act { order, action } => {
            let receiver = products::envelope::receiver(action).expect("a claim has a receiver");
            client::Request::claim_envelope((*order).into(), receiver)
        }
        _ => unreachable!("no client works with {request:?}"),
    };
    wanted.with_key(format!("{:032x}", request.key.to_u128()))
}

/// Converts the SDK's result into a shard's reply. An error that no shard would return counts as
/// `InvalidRecord`.
fn reply(result: Result<Posted, Error>) -> Reply {
    let (outcome, replayed) = match result {
        Ok(Posted { transfer, at, replayed, share, .. }) => {
            let posted = Answer { outcome: Ok(ledger::Posted { transfer, at }), replayed };
            let share = share.map_or(0, |share| u32::try_from(share.minor()).unwrap_or(u32::MAX));
            return Reply::of(posted, share);
        }
        Err(error) => match (rejection(&error), &error) {
            (
                Some(rejection),
                Error::Rejected { replayed, .. }
                | Error::KeyInUse { replayed, .. }
                | Error::PartlyPaid { replayed, .. },
            ) => (Err(rejection), *replayed),
            _ => {
                let failure = Failure::iter().find(|one| error.code() == Some(one.code()));
                return Reply::Failure(failure.unwrap_or(Failure::InvalidRecord));
            }
        },
    };
    Reply::Answer(Answer { outcome, replayed })
}

/// Like [`Error::rejection`], but includes what the ledger stores for a partly paid transfer.
fn rejection(error: &Error) -> Option<ledger::Rejection> {
    let Error::PartlyPaid { metadata, .. } = error else { return error.rejection() };
    wire::reply::rejection("RETURNED", |name| {
        metadata.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
    })
}
