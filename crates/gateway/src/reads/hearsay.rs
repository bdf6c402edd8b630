//! Stale reads that any node answers, if need be by asking the shard's voters. They serve a gateway that cannot reach a leader.

use std::time::Duration;

use futures::stream::FuturesUnordered;
use runtime::timeout;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::{ReadReply, ReadRequest};
use wire::status::DecodedStatus;

use super::Reads;

/// Twice what a node waits for the voters.
const ANSWER_MAX: Duration = Duration::from_secs(1);

/// What a node says of a shard.
pub(crate) enum Hearsay {
    /// The reply of a replica that hears its leader.
    Current(ReadReply),
    /// The node finds no such replica. The reply may have no answer.
    Behind(ReadReply),
    /// The node cannot tell, as when it has no replica and its release does not forward.
    Refused,
    Silent,
}

impl Reads {
    /// Asks every known node at once.
    pub(crate) fn ask_all(
        &self,
        shard: u16,
        question: &Question,
    ) -> FuturesUnordered<impl Future<Output = (u64, Hearsay)> + use<>> {
        let ask = |node| {
            let asking = self.ask_through(node, shard, question.clone());
            async move { (node, asking.await) }
        };
        self.nodes.ids().into_iter().map(ask).collect()
    }

    pub(crate) fn ask_through(
        &self,
        node: u64,
        shard: u16,
        question: Question,
    ) -> impl Future<Output = Hearsay> + use<> {
        let request = ReadRequest {
            level: ledger::LEVEL_MAX,
            shard: shard.into(),
            stale_ok: true,
            may_forward: true,
            timeout_ms: u32::try_from(ANSWER_MAX.as_millis()).unwrap_or(u32::MAX),
            question: Some(question),
        };
        let asking = self.nodes.ask(node, request);
        async move {
            match timeout(ANSWER_MAX, asking).await {
                Ok(Ok(reply)) if reply.is_behind => Hearsay::Behind(reply),
                Ok(Ok(reply)) => Hearsay::Current(reply),
                Ok(Err(status)) if DecodedStatus::read(&status).failure().is_some() => {
                    Hearsay::Refused
                }
                Ok(Err(_)) | Err(_) => Hearsay::Silent,
            }
        }
    }
}
