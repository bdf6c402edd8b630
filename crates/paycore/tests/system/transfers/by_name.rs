//! Reading and reversing a transfer by its name.

use std::time::Duration;

use client::TransferState::{Pending, Posted, Returned};
use client::{JournalKind, ListQuery, Request, TransferId};
use serde_json::{Value, json};

use super::{Tenant, account, all, assert_fails, fen, pay, pay_each};
use crate::support::{Cluster, get, post, until};

#[test]
fn a_transfer_is_read_and_reversed_by_name_on_one_shard_and_across() {
    let cluster = Cluster::builder().shards(2).start();
    let accounts @ [payer, near, other, far] =
        [account(0, 1), account(0, 2), account(0, 3), account(1, 4)];
    let tenant = Tenant::new(&cluster, 0, &accounts);
    for payee in [near, far] {
        let id = tenant.post(&pay(payer, payee).with_memo("rent").with_metadata([("flat", "4B")]));
        let read = tenant.get(id).unwrap();
        let [leg] = read.legs[..] else { panic!("{read:?}") };
        assert_eq!((leg.debit, leg.credit, leg.amount.amount), (payer, payee, fen(5)));
        assert_eq!(
            (read.kind, read.state, read.reversed_by),
            (JournalKind::Transfer, Posted, None)
        );
        assert_eq!((read.memo.as_str(), read.metadata["flat"].as_str()), ("rent", "4B"));

        let reversal = tenant.post(&Request::reverse(id).with_key("undo"));
        assert_eq!(tenant.post(&Request::reverse_transfer(id, payee).with_key("undo")), reversal);
        assert_eq!(tenant.get(id).unwrap().reversed_by, Some(reversal));
        assert_eq!(tenant.get(reversal).unwrap().reverses, Some(id));
        assert_fails(tenant.send(&Request::reverse(id)), "ALREADY_REVERSED");
        assert_fails(tenant.send(&Request::reverse(reversal)), "NOT_REVERSIBLE");
    }

    let id = tenant.post(&pay_each(payer, &[near, other]));
    let reversal = tenant.post(&Request::reverse_transfer(id, other).with_key("second payee"));
    assert_eq!(tenant.post(&Request::reverse(id).with_key("second payee")), reversal);
    let spread = tenant.post(&pay_each(payer, &[far, far]));
    assert_fails(tenant.send(&Request::reverse(spread)), "LEGS_TOO_FAR");
    let unknown = [
        TransferId { shard: 2, ..id },
        TransferId { index: u64::MAX, ..id },
        TransferId { position: u16::MAX, ..id },
    ];
    for unknown in unknown {
        assert_fails(tenant.get(unknown), "TRANSFER_NOT_FOUND");
        assert_fails(tenant.send(&Request::reverse(unknown)), "TRANSFER_NOT_FOUND");
    }
}

#[test]
fn every_interface_reverses_by_name() {
    let cluster = Cluster::builder().shards(2).start();
    let (payer, payee) = (account(0, 1), account(1, 2));
    let tenant = Tenant::new(&cluster, 0, &[payer, payee]);
    let ids = tenant.post_all((0..5).map(|_| pay(payer, payee)));

    tenant.post_all([pay(payer, payee), Request::reverse(ids[0])]);
    let frame = [Request::reverse(TransferId { shard: 7, ..ids[1] }), Request::reverse(ids[1])];
    let mut outcomes = tenant.runtime.block_on(async {
        let session = tenant.client.session();
        session.send(&frame).await.unwrap().await
    });
    assert_fails(outcomes.remove(0), "TRANSFER_NOT_FOUND");
    cluster.json(&format!("reverse {}", ids[2]));
    post(&cluster.http, &format!("/v1/transfers/{}:reverse", ids[3]), "http", "").unwrap();
    let item =
        json!({ "idempotency_key": "item", "name": ids[4].to_string(), "reverse_transfer": {} });
    post(&cluster.http, "/v1/batches", "batch", &json!({ "requests": [item] }).to_string())
        .unwrap();

    for id in ids {
        let reversal = tenant.get(id).unwrap().reversed_by.unwrap_or_else(|| panic!("{id} stands"));
        assert_eq!(
            cluster.json(&format!("get-transfer {id}"))["reversed_by"],
            reversal.to_string()
        );
        let (_, body) = get(&cluster.http, &format!("/v1/transfers/{id}")).unwrap();
        let read: Value = serde_json::from_str(&body).unwrap();
        assert_eq!(read["reversed_by"], format!("transfers/{reversal}"), "{body}");
    }
}

#[test]
fn a_tenant_sees_only_the_legs_of_its_own_accounts() {
    let cluster = Cluster::builder().shards(2).start();
    let [payer, own, near, far, barred] =
        [(0, 1), (0, 2), (0, 3), (1, 4), (1, 5)].map(|(shard, number)| account(shard, number));
    let paying = Tenant::new(&cluster, 1, &[payer, own]);
    let (paid, stranger) =
        (Tenant::new(&cluster, 2, &[near, far]), Tenant::new(&cluster, 3, &[barred]));
    cluster.json("tenants allow 1 2");
    let request = pay_each(payer, &[own, near, barred, far])
        .with_memo("hello")
        .with_metadata([("cost", "7")]);
    assert_fails(paying.send(&request), "PARTLY_PAID");

    let whole = paying.list(&all().state(Returned)).remove(0);
    assert!(whole.legs.iter().map(|leg| leg.state).eq([Posted, Posted, Returned, Posted]));
    let part = paid.get(whole.id).unwrap();
    assert!(part.legs.iter().map(|leg| leg.credit).eq([near, far]));
    assert_eq!((part.state, part.memo.as_str(), part.metadata.len()), (Posted, "hello", 0));
    assert_eq!(paid.list(&all().account(far))[0], part);
    assert_fails(stranger.get(whole.id), "TRANSFER_NOT_FOUND");
    assert_fails(stranger.send(&Request::reverse(whole.id)), "TRANSFER_NOT_FOUND");
    for filter in [all(), all().state(Returned), all().metadata("cost", "7")] {
        assert_eq!(paid.list(&filter), []);
        assert_fails(paid.page(&filter.account(payer), &ListQuery::default()), "ACCOUNT_NOT_FOUND");
    }

    let id = paying.post(&pay(payer, far));
    assert_fails(paying.send(&Request::reverse(id)), "NOT_REVERSIBLE");
    let reversal = paid.post(&Request::reverse(id));
    assert_eq!(paying.get(id).unwrap().reversed_by, Some(reversal));
}

#[test]
fn a_transfer_is_pending_while_the_payees_shard_is_down() {
    let mut cluster = Cluster::builder().nodes(3).shards(2).start_after(|cluster| {
        cluster.edit_topology("cluster.toml", &[("shards = 2\n", "shards = 2\nreplicas = 1\n")]);
    });
    let (payer, payee) = (account(0, 1), account(1, 2));
    let tenant = Tenant::new(&cluster, 0, &[payer, payee]);
    let node = cluster.leader_of(1);
    cluster.kill_node(node);

    let (request, impatient) =
        (pay(payer, payee), tenant.client.clone().with_timeout(Duration::from_millis(200)));
    let pending = until("the payer is debited", || {
        tenant.runtime.block_on(impatient.send(&request)).unwrap_err();
        tenant.list(&all().account(payer)).into_iter().find(|row| row.kind == JournalKind::Transfer)
    });
    assert_eq!(tenant.get(pending.id).unwrap().state, Pending);
    let (_, body) =
        post(&cluster.http, &format!("/v1/transfers/{}:reverse", pending.id), "undo", "").unwrap();
    assert!(body.contains("PEER_BEHIND"), "{body}");

    cluster.start_node(node);
    assert_eq!(tenant.post(&request), pending.id);
    assert_eq!(tenant.get(pending.id).unwrap().state, Posted);
    tenant.post(&Request::reverse(pending.id).with_key("undo"));
}
