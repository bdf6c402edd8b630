//! What the festival's crowd costs a leader. The network and the volumes' filters are not counted.

use std::hint::black_box;
use std::time::Instant;

use ledger::batch::put_record;
use ledger::{Annotated, Answer, ChildScan, GroupId, Ledger, Rejection, codec};
use shard::{Effect, FrameIn, LeaderState, SessionId};
use wire::Reply;

use crate::callgrind::{count, end_part};
use crate::cluster::Cluster;
use crate::festival::{claim, envelope_id, send};
use crate::work::{NOW, TRANSFERS_PER_BATCH, key};
use crate::workloads::{BATCHES, OPERATIONS};

const ENVELOPES: u64 = 200;
const SHARES: u64 = 3 * ENVELOPES;

#[allow(clippy::default_trait_access, reason = "naming the lane would add a dependency")]
pub(crate) fn answer_crowd() {
    let mut cluster = Cluster::new(1);
    send(&mut cluster, ENVELOPES, 3);
    cluster.submit((0..SHARES).map(|number| claim(number, ENVELOPES)));
    let mut ledger = cluster.groups.swap_remove(0);
    first_views(&ledger);

    let mut leader = LeaderState::open(1, ledger.books().shards, GroupId::single(0));
    leader.cache_envelopes(1 << 20);
    late_claims(&mut leader, &ledger);
    end_part("late-claim/leader");
    let history = ledger.freeze_history();
    ledger.evict(history.number());
    late_claims(&mut leader, &ledger);
    end_part("late-claim-spilled/leader");
}

/// The ledger's part of a read. Later views of an ended envelope do not reach a node.
fn first_views(ledger: &Ledger) {
    for id in (0..OPERATIONS).map(|number| envelope_id(number % ENVELOPES)) {
        black_box(count(|| {
            let mut bytes = Vec::with_capacity(1_024);
            codec::put_hot(ledger.order(&id).expect("it is in memory"), &mut bytes);
            (bytes, ledger.recent_children(&ChildScan::newest(Annotated::Order(id).parent())))
        }));
    }
    end_part("first-view/ledger");
}

fn late_claims(leader: &mut LeaderState, ledger: &Ledger) {
    let mut records = Vec::new();
    for number in SHARES..SHARES + TRANSFERS_PER_BATCH {
        let request = ledger::Request { key: key(!number), ..claim(number, ENVELOPES) };
        put_record(&request, &mut records).expect("a short record");
    }
    let frame = FrameIn {
        session: SessionId(1),
        id: 1,
        count: TRANSFERS_PER_BATCH.try_into().expect("a small number"),
        records: records.into(),
        deadline_ms: 1,
        arrived: Instant::now(),
        in_parts: true,
        lane: Default::default(),
        refusal: None,
    };
    let empty = Reply::Answer(Answer { outcome: Err(Rejection::EnvelopeEmpty), replayed: false });
    let replies = wire::reply::encode((0..frame.count).map(|_| &empty));
    for _ in 0..BATCHES {
        let effects = count(|| leader.take(&frame, NOW, ledger));
        assert!(matches!(&*effects, [Effect::Answer(all)] if all.replies == replies));
    }
}
