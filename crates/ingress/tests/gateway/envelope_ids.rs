//! One key sends one envelope, also across the raise that moves new envelopes to their senders' shards.

use ledger::{Slot, TenantId};
use wire::convert::{EnvelopeShard, NewOrder, account_id, envelope_id, new_envelope};
use wire::proto::v1;

use crate::support::{Cluster, code, transfer, yuan};

fn envelope(key: &str, sender: &str) -> v1::CreateEnvelopeRequest {
    v1::CreateEnvelopeRequest {
        idempotency_key: key.to_owned(),
        sender_account: sender.to_owned(),
        amount: Some(yuan(100)),
        share_count: 2,
        split: v1::EnvelopeSplit::Lucky.into(),
        greeting: "恭喜发财".to_owned(),
        ..Default::default()
    }
}

/// The requests of a gateway before the raise.
fn earlier(asked: &v1::CreateEnvelopeRequest) -> NewOrder {
    new_envelope(asked, TenantId(0), [1; 32], EnvelopeShard::OfKey).unwrap()
}

/// The gateway cannot read the directory, so it allows for a recent raise.
async fn start() -> (Cluster, String) {
    let mut cluster = Cluster::start_leaderless(|_| ()).await;
    *cluster.shared.leaderless.lock().unwrap() = Some(1);
    cluster.elect(1);
    let sender = cluster.wallet("sender", 1_000).await;
    (cluster, sender)
}

/// The envelope's id, and whether the answer is a replay.
async fn send(
    cluster: &mut Cluster,
    asked: &v1::CreateEnvelopeRequest,
) -> Result<(u128, bool), &'static str> {
    let sent = cluster.envelopes.create_envelope(asked.clone()).await;
    let posted = sent.map_err(|why| code(&why))?.into_inner();
    Ok((envelope_id("name", &posted.resource).unwrap().order().to_u128(), posted.replayed))
}

fn open_envelopes(cluster: &Cluster) -> u64 {
    cluster.shared.ledger.lock().unwrap().open_orders().0
}

#[tokio::test]
async fn one_request_creates_and_pays_an_envelope_in_its_senders_slot() {
    let (mut cluster, sender) = start().await;
    let asked = envelope("new", &sender);
    let (id, replayed) = send(&mut cluster, &asked).await.unwrap();
    assert_eq!(Slot::of(id), account_id("name", &sender).unwrap().slot());
    assert_eq!((replayed, cluster.seen("new")), (false, 1));
    assert_eq!(send(&mut cluster, &asked).await, Ok((id, true)));
    for changed in [
        v1::CreateEnvelopeRequest { share_count: 3, ..asked.clone() },
        v1::CreateEnvelopeRequest { amount: Some(yuan(99)), ..asked.clone() },
        v1::CreateEnvelopeRequest { greeting: String::new(), ..asked.clone() },
    ] {
        assert_eq!(send(&mut cluster, &changed).await, Err("KEY_REUSED"));
    }
    let tiny = v1::CreateEnvelopeRequest { amount: Some(yuan(1)), ..envelope("tiny", &sender) };
    assert_eq!(send(&mut cluster, &tiny).await, Err("ENVELOPE_INDIVISIBLE"));
    assert_eq!((cluster.balance(&sender), open_envelopes(&cluster)), (900, 1));
}

#[tokio::test]
async fn a_retry_goes_on_with_what_was_done_before_the_raise() {
    let (mut cluster, sender) = start().await;
    for (key, is_paid) in [("unpaid", false), ("paid", true)] {
        let asked = envelope(key, &sender);
        let NewOrder { make, pay } = earlier(&asked);
        let make = make.unwrap().request;
        let id = make.command.subject();
        cluster.shared.apply(&[make, pay.request][..=usize::from(is_paid)]);
        assert_eq!(send(&mut cluster, &asked).await, Ok((id, is_paid)));
    }
    let denied = envelope("denied", &sender);
    cluster.shared.apply(&[earlier(&denied).pay.request.denied().unwrap()]);
    assert_eq!(send(&mut cluster, &denied).await, Err("RISK_DENIED"));
    assert_eq!((cluster.balance(&sender), open_envelopes(&cluster)), (800, 2));
}

#[tokio::test]
async fn a_gateway_that_raced_the_raise_pays_no_second_envelope() {
    let (mut cluster, sender) = start().await;
    let asked = envelope("raced", &sender);
    let (id, _) = send(&mut cluster, &asked).await.unwrap();
    let NewOrder { make, pay } = earlier(&asked);
    cluster.shared.apply(&[make.unwrap().request, pay.request]);
    assert_eq!(send(&mut cluster, &asked).await, Ok((id, true)));
    assert_eq!(cluster.balance(&sender), 900);
}

#[tokio::test]
async fn a_send_has_one_outcome_whatever_funds_it() {
    let (mut cluster, sender) = start().await;
    let flipped = |asked: &v1::CreateEnvelopeRequest| v1::CreateEnvelopeRequest {
        is_within_limits: !asked.is_within_limits,
        ..asked.clone()
    };
    let old = envelope("old", &sender);
    let NewOrder { make, pay } = earlier(&old);
    cluster.shared.apply(&[make.unwrap().request, pay.request]);
    let new = flipped(&envelope("new", &sender));
    send(&mut cluster, &new).await.unwrap();
    let poor = v1::CreateEnvelopeRequest { amount: Some(yuan(5_000)), ..envelope("poor", &sender) };
    assert_eq!(send(&mut cluster, &poor).await, Err("INSUFFICIENT"));
    let denied = envelope("denied", &sender);
    cluster.shared.apply(&[earlier(&denied).pay.request.denied().unwrap()]);

    for asked in [&old, &new, &poor, &denied] {
        assert_eq!(send(&mut cluster, &flipped(asked)).await, Err("KEY_REUSED"), "{asked:?}");
        let cheaper = v1::CreateEnvelopeRequest { amount: Some(yuan(50)), ..flipped(asked) };
        assert_eq!(send(&mut cluster, &cheaper).await, Err("KEY_REUSED"), "{asked:?}");
    }
    assert!(send(&mut cluster, &old).await.unwrap().1 && send(&mut cluster, &new).await.unwrap().1);
    assert_eq!(cluster.balance(&sender), 800);
}

#[tokio::test]
async fn a_transfer_under_the_same_key_does_not_block_a_send_within_limits() {
    let (mut cluster, sender) = start().await;
    let friend = cluster.wallet("friend", 0).await;
    cluster.client.transfer(transfer("both", &sender, &friend, 1)).await.unwrap();
    let asked = v1::CreateEnvelopeRequest { is_within_limits: true, ..envelope("both", &sender) };
    let (id, replayed) = send(&mut cluster, &asked).await.unwrap();
    assert_eq!((replayed, send(&mut cluster, &asked).await), (false, Ok((id, true))));
    assert_eq!(cluster.balance(&sender), 899);
}

#[tokio::test]
async fn the_retry_of_a_denied_send_creates_no_envelope() {
    let (mut cluster, sender) = start().await;
    let asked = envelope("denied", &sender);
    let local = new_envelope(&asked, TenantId(0), [1; 32], EnvelopeShard::OfSender).unwrap();
    cluster.shared.apply(&[local.pay.request.denied().unwrap()]);
    let reworded = v1::CreateEnvelopeRequest { greeting: String::new(), ..asked.clone() };
    for retry in [&reworded, &asked] {
        assert_eq!(send(&mut cluster, retry).await, Err("RISK_DENIED"));
    }
    assert_eq!(open_envelopes(&cluster), 0);
}
