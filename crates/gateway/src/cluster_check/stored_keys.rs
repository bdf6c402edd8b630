//! Finds the API keys of a cluster whose nodes have no record of them, as after the restore of an older backup.

use futures::future::select_ok;
use ledger::Shards;
use ledger::directory::{Name, Record};
use tokio::time::timeout;
use wire::limits::PAGE_SIZE_MAX;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::shard_client::ShardClient;
use wire::proto::cluster::{DirectoryPage, DirectoryQuestion, ReadRequest};
use wire::status::DecodedStatus;

use super::ANSWER_MAX;
use crate::nodes::Nodes;

/// Whether the directory has ever had an API key. `None` if its leader does not answer.
pub(super) async fn exist(nodes: &Nodes, shards: Shards) -> Option<bool> {
    let mut after = 0;
    loop {
        let asks =
            nodes.ids().into_iter().map(|node| Box::pin(read_page(nodes, node, shards, after)));
        let asks = Some(Vec::from_iter(asks)).filter(|asks| !asks.is_empty())?;
        let (page, _) = select_ok(asks).await.ok()?;
        for change in &page.changes {
            let (name, version, _) = ledger::codec::get_cold::<(Name, u64, Record)>(change).ok()?;
            if matches!(name, Name::ApiKey(_)) {
                return Some(true);
            }
            after = version;
        }
        if page.changes.is_empty() || after >= page.version {
            return Some(false);
        }
    }
}

/// Only the leader answers. Another node's hint is learned, because the topology may not list the leader.
async fn read_page(
    nodes: &Nodes,
    node: u64,
    shards: Shards,
    after: u64,
) -> Result<DirectoryPage, ()> {
    let request = ReadRequest {
        level: ledger::LEVEL_MAX,
        shard: shards.meta().into(),
        timeout_ms: u32::try_from(ANSWER_MAX.as_millis()).unwrap_or(u32::MAX),
        question: Some(Question::Directory(DirectoryQuestion { after, limit: PAGE_SIZE_MAX })),
        ..ReadRequest::default()
    };
    let mut client = ShardClient::new(nodes.unchecked_channel(node).ok_or(())?);
    let reply = timeout(ANSWER_MAX, client.read(request)).await.map_err(drop)?;
    let reply = reply.map_err(|status| {
        if let Some(named) = DecodedStatus::read(&status).leader() {
            nodes.learn(&named);
        }
    })?;
    if let Some(Answer::Directory(page)) = reply.into_inner().answer { Ok(page) } else { Err(()) }
}
