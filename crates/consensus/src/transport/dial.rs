//! Keeps a link's lanes up: connects, exchanges greetings, carries messages, and reconnects after a
//! failure.

use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt, stream};
use tokio::sync::watch;
use tonic::transport::Endpoint;

use super::link::Waiting;
use super::proto::peer_client::PeerClient;
use super::service::{OTHER_CERTIFICATE, OTHER_DISK};
use super::tls::PeerTls;
use super::{FRAME_BYTES, Lane, Link, PARCEL_READ_BYTES_MAX, Parcel, WINDOW_BYTES, parcels};
use crate::peers::roster::{Roster, TurnedAway};
use crate::raft::DiskId;
use crate::runtime;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// The reconnect backoff doubles from the minimum to the maximum. A restarted peer is found before
/// an election, and a dead one costs almost nothing.
const PAUSE_MIN: Duration = Duration::from_millis(25);
const PAUSE_MAX: Duration = Duration::from_millis(800);

#[derive(Debug, thiserror::Error)]
enum DialError {
    #[error("the peer's address is not known")]
    NoAddress,
    #[error(transparent)]
    Transport(#[from] tonic::transport::Error),
    #[error(transparent)]
    Status(#[from] tonic::Status),
    #[error(transparent)]
    TurnedAway(#[from] TurnedAway),
    #[error("no greeting in time")]
    Late,
    #[error("the peer ended the lane")]
    Ended,
}

/// The peers' addresses, and the TLS settings for dialling them.
#[derive(Clone, Debug)]
pub(crate) struct Way {
    pub(crate) roster: Arc<Roster>,
    /// `None` means plaintext.
    pub(crate) tls: Option<PeerTls>,
}

impl Way {
    fn endpoint(&self, peer: u64) -> Result<Endpoint, DialError> {
        let address = self.roster.address(peer).ok_or(DialError::NoAddress)?;
        Ok(match &self.tls {
            None => Endpoint::from_shared(format!("http://{address}"))?,
            Some(tls) => {
                Endpoint::from_shared(format!("https://{address}"))?.tls_config(tls.to(peer))?
            }
        })
    }
}

/// Keeps one lane up until `stop` changes or its sender is dropped.
pub(crate) async fn dial(link: Arc<Link>, lane: Lane, way: Way, mut stop: watch::Receiver<bool>) {
    let mut pause = PAUSE_MIN;
    let mut distrusts = false;
    let mut is_reported = false;
    while !*stop.borrow() {
        let outcome = tokio::select! {
            biased;
            _ = stop.changed() => break,
            outcome = run(&link, lane, &way) => outcome,
        };
        let was_up = link.is_up(lane);
        link.disconnect(lane);
        // One lane speaks for the peer, once in each outage.
        if lane == Lane::Control && (was_up || !is_reported) {
            let why = outcome.as_ref().map_or_else(told, |()| DialError::Ended.to_string());
            tracing::warn!(peer = link.peer, why, "no connection to a peer");
            is_reported = true;
        }
        match outcome {
            Ok(()) => pause = PAUSE_MIN,
            Err(error) => {
                heed(&link, &way.roster, &error);
                if has_cause(&error, ErrorKind::ConnectionRefused) {
                    link.set_refused(true);
                }
                // Log a TLS failure once, not on every attempt, until the kind of error changes.
                let is_news = !std::mem::replace(&mut distrusts, is_distrust(&error));
                if is_news && distrusts {
                    let why = told(&error);
                    tracing::warn!(
                        peer = link.peer,
                        ?lane,
                        why,
                        "the TLS handshake with a peer failed"
                    );
                }
                tracing::debug!(peer = link.peer, ?lane, %error, "lane is down");
                pause = if was_up { PAUSE_MIN } else { pause.saturating_mul(2).min(PAUSE_MAX) };
            }
        }
        // Jitter keeps peers that lost the same node from reconnecting at the same moment.
        let spread = runtime::random_between(PAUSE_MIN..=pause);
        tokio::select! {
            biased;
            _ = stop.changed() => break,
            () = runtime::sleep(spread) => {}
        }
    }
    link.disconnect(lane);
}

/// Records that the peer knows this node with another disk id. The refusal counts only if the
/// peer's own disk id is the recorded one. After a restore, the old cluster has the same node ids,
/// and its nodes must not stop the new ones.
fn heed(link: &Link, roster: &Roster, error: &DialError) {
    let DialError::Status(status) = error else { return };
    if status.code() != OTHER_DISK {
        return;
    }
    let theirs = DiskId::try_from(status.details()).ok();
    if theirs.is_some_and(|theirs| !roster.is_welcome(link.peer, theirs)) {
        tracing::debug!(peer = link.peer, "refused by a node of another cluster");
        return;
    }
    link.set_turned_away();
    roster.tell();
}

/// Runs one connection until it ends. `Ok` if it was established.
async fn run(link: &Link, lane: Lane, way: &Way) -> Result<(), DialError> {
    let roster = &way.roster;
    let channel = way
        .endpoint(link.peer)?
        .initial_stream_window_size(WINDOW_BYTES)
        .initial_connection_window_size(WINDOW_BYTES)
        .max_frame_size(FRAME_BYTES)
        .http2_keep_alive_interval(lane.probe_every(link.is_near()))
        .keep_alive_timeout(lane.probe_every(link.is_near()))
        .keep_alive_while_idle(true)
        .connect_with_connector(runtime::dns::connector(CONNECT_TIMEOUT))
        .await?;
    let mut client = PeerClient::new(channel).max_decoding_message_size(PARCEL_READ_BYTES_MAX);

    let greeting = roster.greeting(link.peer, lane.number());
    let first = Parcel { greeting: Some(greeting), messages: Vec::new() };
    // The queue is created only after the peer's greeting. Until then the lane refuses requests.
    let (start, started) = tokio::sync::oneshot::channel();
    let rest = stream::once(async move { started.await.ok() })
        .filter_map(std::future::ready)
        .flat_map(parcels);
    let outbound = stream::once(std::future::ready(first)).chain(rest);

    let greeted = async {
        let mut inbound = client.lane(outbound).await?.into_inner();
        let parcel = inbound.message().await?.ok_or(DialError::Ended)?;
        let greeting = parcel.greeting.ok_or(DialError::Ended)?;
        let found = roster.admit_listener(link.peer, &greeting);
        link.set_found(found);
        found?;
        Ok::<_, DialError>(inbound)
    };
    let mut inbound =
        runtime::timeout(CONNECT_TIMEOUT, greeted).await.map_err(|_| DialError::Late)??;

    let (queue, waiting) = link.connect(lane);
    let _gone = start.send(queue);
    tracing::debug!(peer = link.peer, ?lane, "lane is up");
    if lane == Lane::Control {
        tracing::info!(peer = link.peer, "connected to a peer");
    }
    while let Some(parcel) = inbound.message().await? {
        resolve(parcel, &waiting);
    }
    Ok(())
}

/// Whether an error is a TLS trust failure: the peer refused the certificate, or the error is
/// `InvalidData`. Network failures show as broken or refused connections instead.
fn is_distrust(error: &DialError) -> bool {
    if let DialError::Status(status) = error
        && status.code() == OTHER_CERTIFICATE
    {
        return true;
    }
    has_cause(error, ErrorKind::InvalidData)
}

fn has_cause(error: &DialError, kind: ErrorKind) -> bool {
    causes(error).any(|cause| {
        let io = cause.downcast_ref::<std::io::Error>();
        io.is_some_and(|io| io.kind() == kind)
    })
}

/// The message of an error's innermost cause.
fn told(error: &DialError) -> String {
    causes(error).last().map_or_else(String::new, ToString::to_string)
}

fn causes(error: &DialError) -> impl Iterator<Item = &(dyn std::error::Error + 'static)> {
    let first: &(dyn std::error::Error + 'static) = error;
    std::iter::successors(Some(first), |error| error.source())
}

fn resolve(parcel: Parcel, waiting: &Waiting) {
    for answer in parcel.messages {
        waiting.resolve(answer);
    }
}
