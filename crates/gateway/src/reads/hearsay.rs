//! Stale reads that any node answers, if need be by asking the shard's voters. They serve a gateway that cannot reach a leader.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::future::ready;
use futures::stream::FuturesUnordered;
use runtime::{Instant, timeout};
use tokio::sync::Mutex;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::{CutQuestion, ReadReply, ReadRequest};
use wire::status::DecodedStatus;

use super::Reads;
use crate::pool::PerUser;

/// Twice what a node waits for the voters.
const ANSWER_MAX: Duration = Duration::from_secs(1);

/// For this long, all streams share what was heard of a group's leader.
const SHARED_FOR: Duration = Duration::from_secs(2);

/// When each group was last asked about, and whether it had a leader. The key is its first shard.
pub(super) type Leaders = PerUser<u16, Mutex<Option<(Instant, bool)>>>;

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
    /// Whether any node finds that a shard has a leader, even one that this gateway cannot reach.
    pub(crate) async fn has_leader(&self, shard: u16) -> bool {
        let heard = self.leaders.get(self.group_link(shard).group(), Mutex::default);
        let mut heard = heard.lock().await;
        heard.take_if(|(at, _)| Instant::now().saturating_duration_since(*at) >= SHARED_FOR);
        if let Some((_, has_leader)) = *heard {
            return has_leader;
        }
        let answers = self.ask_all(shard, &Question::Cut(CutQuestion { cut: 0 }));
        let has_leader = answers.any(|(_, said)| ready(matches!(said, Hearsay::Current(_)))).await;
        *heard = Some((Instant::now(), has_leader));
        has_leader
    }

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
        let (asking, findings) = (self.nodes.ask(node, request), Arc::clone(&self.findings));
        async move {
            match timeout(ANSWER_MAX, asking).await {
                Ok(Ok(reply)) if !findings.is_same_cluster(&reply, true) => Hearsay::Silent,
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
