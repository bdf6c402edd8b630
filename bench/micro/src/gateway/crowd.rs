//! A gateway's decoding and encoding for the festival. Queues, the cache's lookup and the network are
//! not counted.

use std::hint::black_box;

use ledger::batch::put_record;
use ledger::{
    AccountKind, Annotation, Answer, Currency, Order, OrderId, Posted, Rejection, Slot, TransferId,
    codec,
};
use products::envelope::{Division, Envelope, Share};
use prost::Message;
use wire::convert::{self, account_name, envelope_name};
use wire::proto::v1;
use wire::session::{Frame, Outcomes, ReadResult};
use wire::strict::Incoming;
use wire::{EnvelopeView, Reply};

use super::{answer, read, uuid_text};
use crate::callgrind::{count, end_part};
use crate::work::{NOW, TENANT, TRANSFERS_PER_BATCH, account_id, amount, uuid_v7};
use crate::workloads::{BATCHES, OPERATIONS};

const SHARES: u64 = 3;

pub(super) fn count_all() {
    sends();
    late_claims("late-claim/gateway", uuid_v7);
    late_claims("late-claim-uuid4/gateway", |number| uuid_v7(number) & !(0b11 << 76));
    cached_views(&first_views());
}

fn sends() {
    let request = v1::CreateEnvelopeRequest {
        idempotency_key: uuid_text(uuid_v7(1)),
        sender_account: account_name(account_id(1)),
        amount: Some(v1::Money { currency_code: "CNY".into(), units_minor: 888 }),
        share_count: 3,
        split: v1::EnvelopeSplit::Lucky.into(),
        ..Default::default()
    };
    let (request, mut records) = (request.encode_to_vec(), Vec::new());
    let posted =
        Posted { transfer: TransferId { shard: 3, index: 1_000_000, position: 7 }, at: NOW };
    for _ in 0..OPERATIONS {
        records.clear();
        black_box(count(|| {
            let asked =
                v1::CreateEnvelopeRequest::decode(&*request).expect("it was encoded just now");
            let new =
                convert::new_envelope(&asked, TENANT, [7; 32], convert::EnvelopeShard::OfSender);
            let mut new = new.expect("a sound request");
            new.pay.request.create_first(&new.make.expect("it is new").request.command);
            put_record(&new.pay.request, &mut records).expect("a short record");
            convert::posted(&posted, false, new.pay.made).encode_to_vec()
        }));
    }
    end_part("send/gateway");
}

fn late_claims(part: &str, key: fn(u64) -> u128) {
    let claim = |number| {
        v1::request::Command::ClaimEnvelope(v1::ClaimEnvelopeRequest {
            idempotency_key: uuid_text(key(number)),
            name: envelope_name(envelope_id(number).into()),
            receiver_account: account_name(account_id(number)),
        })
    };
    let requests = (0..TRANSFERS_PER_BATCH).map(|it| v1::Request { command: Some(claim(it)) });
    let frame = v1::SessionRequest { requests: requests.collect(), ..Default::default() };
    let empty = Reply::Answer(Answer { outcome: Err(Rejection::EnvelopeEmpty), replayed: false });
    let replies = wire::reply::encode(frame.requests.iter().map(|_| &empty));
    let frame = frame.encode_to_vec();
    for _ in 0..BATCHES {
        black_box(count(|| (read(&frame), answer(&replies))));
    }
    end_part(part);
}

/// Turns a node's answer into a view.
fn first_views() -> EnvelopeView {
    let mut stored = Vec::new();
    codec::put_hot(&emptied(), &mut stored);
    let view = || {
        let order = codec::get_hot(&stored).expect("it was encoded just now");
        EnvelopeView::new(&order, &Annotation::default(), NOW, convert::position(1_000_000, NOW))
    };
    for _ in 0..OPERATIONS {
        assert!(count(view).is_final);
    }
    end_part("first-view/gateway");
    view()
}

fn cached_views(view: &EnvelopeView) {
    let reads = (0..TRANSFERS_PER_BATCH).map(|number| {
        let asked = v1::GetEnvelopeRequest {
            name: envelope_name(envelope_id(number).into()),
            stale_ok: true,
        };
        v1::Read { query: Some(v1::read::Query::GetEnvelope(asked)) }
    });
    let frame = v1::SessionRequest { reads: reads.collect(), ..Default::default() }.encode_to_vec();
    for _ in 0..BATCHES {
        black_box(count(|| {
            let frame = Frame::read(&frame).expect("it was encoded just now");
            let results = frame.reads.iter().map(|read| {
                black_box(read.to_query(TENANT.into()).expect("a sound read"));
                ReadResult::View(view.clone())
            });
            let mut outcomes = Outcomes::new(7, 0);
            outcomes.push_results(&results.collect::<Vec<_>>());
            outcomes.encode_to_vec()
        }));
    }
    end_part("view/gateway");
}

fn envelope_id(number: u64) -> OrderId {
    OrderId::new(AccountKind::Envelope, uuid_v7(number), Slot::of(number.into()))
}

fn emptied() -> Order {
    let mut envelope = Envelope::new(amount(888), 3, Division::Even, NOW).expect("it is divisible");
    for receiver in (0..SHARES).map(account_id) {
        envelope.keep(Share { receiver, amount: amount(888 / SHARES) });
    }
    let (sender, is_paid, mut body) = (account_id(9), true, Vec::new());
    codec::put_hot(&(sender, is_paid, envelope), &mut body);
    Order {
        id: envelope_id(1),
        tenant: TENANT,
        currency: Currency::CNY,
        balance: 0,
        due: None,
        ended_at: Some(NOW),
        body: body.into(),
        debt: None,
    }
}
