//! Reads that a gateway sends together to one group below feature level 6. They share one confirmation of the leader.

use std::sync::Arc;

use consensus::Replica;
use futures::{StreamExt, TryStreamExt, stream};
use wire::Failure;
use wire::limits::BATCH_READS_MAX;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::{Leader, ReadReplies, ReadReply, ReadRequest};

use super::{answer, failure};

/// How many reads of a batch may wait for the disk at once.
const WAITING_MAX: usize = 32;

/// Answers a single read or a batch. `find` returns this node's replica of a shard.
///
/// # Errors
/// If any read fails, or is for another group than `replica`'s.
pub async fn answer_any(
    node_id: u64,
    leader: Option<Leader>,
    replica: &Replica,
    find: impl Fn(u32) -> Option<Arc<Replica>>,
    request: ReadRequest,
) -> Result<ReadReply, Failure> {
    // These two tell what an old replica knows of the cluster.
    let takes_any_age =
        matches!(request.question, Some(Question::Status(_) | Question::Directory(_)));
    if request.stale_ok && !takes_any_age && replica.group().is_too_old() {
        return Err(Failure::NoLeader);
    }
    let Some(Question::Batch(batch)) = request.question else {
        return answer((node_id, leader), replica, request).await;
    };
    if batch.reads.len() > BATCH_READS_MAX {
        return Err(Failure::InvalidRecord);
    }
    let mut reads = Vec::with_capacity(batch.reads.len());
    for read in batch.reads {
        let is_small = matches!(
            read.question,
            Some(Question::Account(_) | Question::Order(_) | Question::Credentials(_))
        );
        let own =
            find(read.shard).filter(|own| is_small && own.group().id() == replica.group().id());
        reads.push((own.ok_or(Failure::InvalidRecord)?, read));
    }
    if !request.stale_ok {
        replica.group().read_index().await.map_err(failure)?;
    }
    let replies = stream::iter(reads).map(|(own, read)| async move {
        answer((node_id, None), &own, ReadRequest { stale_ok: true, ..read }).await
    });
    let replies = replies.buffered(WAITING_MAX).try_collect().await?;
    Ok(ReadReply { answer: Some(Answer::Batch(ReadReplies { replies })), ..ReadReply::default() })
}
