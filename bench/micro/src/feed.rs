//! What an event of the feed costs a leader on New Year's Eve: finding it, decrypting its greeting and encoding it.
//!
//! The read needs a replica, so this runs a node. Only the read is counted, and all history is in memory.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;

use consensus::{Node, NodeConfig, ProposeError, Replica};
use ledger::lists::{Slice, Window};
use ledger::privacy::Secret;
use ledger::{
    AccountId, AuditEntry, Batch, Command, Direction, LEVEL_MAX, Request, Sequence, Shards,
    TenantId, codec,
};
use products::Business;
use wire::lists::{EventList, List};
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::{ListRows, ReadRequest};
use wire::proto::v1::Event;

use crate::callgrind::{count, end_part};
use crate::festival::{GREETING, SHARDS, claim, sending};
use crate::work::{ACCOUNTS, NOW, TENANT, key, opening};
use crate::workloads::OPERATIONS;

/// An entry sends this many envelopes, and the next claims their shares.
const ENVELOPES_PER_ENTRY: u64 = 20;

const ENTRIES_PER_POLL: u64 = 10;

/// Each has more than five events, so they outlast the count.
const ENVELOPES: u64 = OPERATIONS / 5;

const SHARES: u16 = 3;

/// What a gateway asks of each of 16 shards.
const PAGE: u64 = 500;

pub(crate) fn read_events() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.expect("a runtime").block_on(Box::pin(run()));
    end_part("feed/leader");
}

async fn run() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let shards = Shards::new(SHARDS).expect("a few shards");
    // A lone node dials nobody, and this one does not listen.
    let peers = BTreeMap::from([(1, "127.0.0.1:1".to_owned())]);
    let mut config = NodeConfig::new(1, dir.path().join("node"), peers, shards, &Business);
    config.groups = Some(1);
    let node = Node::open(config).await.expect("a new directory");
    node.start().await.expect("it starts");
    node.initialize().await.expect("a new cluster");
    let replicas: Vec<_> = (0..SHARDS).map(|it| node.replica(it).expect("it has all")).collect();
    let first = replicas.first().expect("a shard");

    propose(first, (0..SHARDS).map(|shard| entropy(shards, shard))).await;
    for from in (0..ACCOUNTS).step_by(2_000) {
        propose(first, (from..ACCOUNTS).take(2_000).map(opening)).await;
    }
    let end = |replica: &Arc<Replica>| {
        replica.with_ledger(|it| Sequence { at: it.now(), index: it.index(), number: u32::MAX })
    };
    let mut cursors: Vec<_> = replicas.iter().map(end).collect();
    let (mut numbers, mut left, mut has_greeting) = (0..ENVELOPES, OPERATIONS, false);
    while left > 0 {
        assert!(!numbers.is_empty(), "{left} events are missing");
        for _ in 0..ENTRIES_PER_POLL {
            let sent = (0..ENVELOPES_PER_ENTRY).map_while(|_| numbers.next());
            send_and_claim(first, &sent.collect::<Vec<_>>()).await;
        }
        for (replica, cursor) in replicas.iter().zip(&mut cursors) {
            let page = read(replica, *cursor, left.min(PAGE)).await;
            *cursor = page.rows.last().map_or(*cursor, |(position, _)| *position);
            left = left.saturating_sub(page.rows.len() as u64);
            has_greeting |= page.rows.iter().any(|(_, event)| event.memo == GREETING);
        }
    }
    assert!(has_greeting);
    node.shutdown().await;
}

/// Gives a shard the seed with which it encrypts greetings.
fn entropy(shards: Shards, shard: u16) -> Request {
    let books = AccountId::in_slot(0, shards.first_slot(shard));
    let command = Command::Audit { books, entry: Box::new(AuditEntry::Entropy(Secret([7; 16]))) };
    Request { key: key(shard.into()), tenant: TenantId(0), command }
}

async fn send_and_claim(replica: &Replica, envelopes: &[u64]) {
    propose(replica, envelopes.iter().map(|it| sending(*it, SHARES, GREETING))).await;
    let claims = envelopes.iter().flat_map(|envelope| {
        (0..u64::from(SHARES))
            .map(|share| share.saturating_mul(ENVELOPES).saturating_add(*envelope))
    });
    propose(replica, claims.map(|number| claim(number, ENVELOPES))).await;
}

async fn propose(replica: &Replica, requests: impl Iterator<Item = Request>) {
    let bytes =
        Batch::new(NOW, requests.collect()).and_then(|it| it.encode()).expect("a small batch");
    let applied = loop {
        match replica.group().propose(bytes.clone().into()).await {
            Err(ProposeError::NotProposed { .. }) => tokio::task::yield_now().await,
            applied => break applied.expect("a lone node knows the outcome"),
        }
    };
    for answer in applied.decided.answers.iter().filter_map(ledger::RequestResult::now) {
        assert!(answer.outcome.is_ok() && !answer.replayed, "{answer:?}");
    }
}

async fn read(replica: &Replica, after: Sequence, limit: u64) -> Slice<Event> {
    if limit == 0 {
        return Slice::EMPTY;
    }
    let list = List::Events(EventList { tenant: TENANT, account: None, without_postings: false });
    let window = Window::new(Direction::OldestFirst, limit.try_into().expect("a small page"));
    let mut bytes = Vec::new();
    codec::put_cold(&(list, window.past(after)), &mut bytes);
    let question = Some(Question::List(bytes.into()));
    let request = ReadRequest { stale_ok: true, level: LEVEL_MAX, question, ..Default::default() };
    let mut answer = pin!(shard::answer_read((1, None), replica, request));
    // The node's own tasks run between two polls.
    let reply = poll_fn(|context| count(|| answer.as_mut().poll(context))).await;
    let Some(Answer::List(rows)) = reply.expect("the read succeeds").answer else {
        unreachable!("a list has rows")
    };
    ListRows::read(rows).expect("they decode")
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_feed_has_enough_events_and_their_greetings() {
        super::read_events();
    }
}
