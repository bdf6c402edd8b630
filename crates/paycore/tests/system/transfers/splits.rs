//! A multi-leg transfer that is paid in part.

use client::TransferState::{Posted, Returned};
use client::{Currency, Error, Request};
use serde_json::{Value, json};

use super::{Tenant, account, pay_each};
use crate::support::{Cluster, get, post};

#[test]
fn every_interface_names_the_returned_legs_their_reasons_and_the_transfer() {
    let mut cluster = Cluster::builder().shards(2).start();
    let [payer, near, far, closed, absent] =
        [(0, 1), (0, 2), (1, 3), (1, 4), (1, 5)].map(|(shard, number)| account(shard, number));
    let tenant = Tenant::new(&cluster, 0, &[payer, near, far]);
    tenant.post(&Request::open_account(Currency::CNY).with_account(closed));
    tenant.post(&Request::close_account(closed));
    let payees = [near, far, closed, far, absent];
    let request = pay_each(payer, &payees).with_key("split");

    let error = tenant.send(&request).unwrap_err();
    assert!(matches!(error, Error::PartlyPaid { .. }), "{error}");
    let split = error.returned_split().expect("the legs are named");
    let returned = split.returned.iter().map(|leg| (leg.index, leg.reason.as_deref().unwrap()));
    assert!(returned.eq([(2, "ACCOUNT_CLOSED"), (4, "ACCOUNT_NOT_FOUND")]), "{split:?}");
    assert_eq!(split.paid, Some(vec![0, 1, 3]));
    let id = split.transfer.unwrap();
    let states = tenant.get(id).unwrap().legs.into_iter().map(|leg| leg.state);
    assert!(states.eq([Posted, Posted, Returned, Posted, Returned]));

    cluster.stop_node(1);
    cluster.start_node(1);
    let requests = [pay_each(payer, &[closed, absent]), request];
    let in_batch = tenant.runtime.block_on(tenant.client.send_batch(&requests));
    let in_session = tenant.runtime.block_on(async {
        let session = tenant.client.session();
        session.send(&requests).await.unwrap().await
    });
    for mut outcomes in [in_batch, in_session] {
        let codes = outcomes.iter().map(|it| it.as_ref().unwrap_err().code().unwrap());
        assert!(codes.eq(["RETURNED", "PARTLY_PAID"]), "{outcomes:?}");
        assert_eq!(outcomes.remove(1).unwrap_err().returned_split().unwrap(), split);
        assert_eq!(outcomes.remove(0).unwrap_err().returned_split().unwrap().paid, Some(vec![]));
    }

    let legs = payees.map(|payee| {
        json!({"debit_account": payer.to_string(), "credit_account": payee.to_string(), "units_minor": 5})
    });
    let body =
        json!({"initiator_account": payer.to_string(), "currency_code": "CNY", "legs": legs});
    let sent = post(&cluster.http, "/v1/multi-transfers", "split", &body.to_string());
    let stored = get(
        &cluster.http,
        &format!("/v1/outcomes?subject={payer}&operation=transfer&idempotency_key=split"),
    );
    assert_eq!(sent.as_ref().unwrap().0, 409);
    for (answer, pointer) in [(sent, "/metadata"), (stored, "/partly_paid/metadata")] {
        let answer: Value = serde_json::from_str(&answer.unwrap().1).unwrap();
        for (field, value) in [
            ("legs", "20"),
            ("returned_legs", "2,4"),
            ("returned_reasons", "ACCOUNT_CLOSED,ACCOUNT_NOT_FOUND"),
            ("paid_legs", "0,1,3"),
            ("transfer", format!("transfers/{id}").as_str()),
        ] {
            assert_eq!(
                answer.pointer(&format!("{pointer}/{field}")),
                Some(&json!(value)),
                "{answer}"
            );
        }
    }

    let flags = payees.map(|payee| format!("--leg {payer}:{payee}:0.05")).join(" ");
    let (exit, out, err) = cluster
        .run(&format!("multi-transfer --currency CNY {flags} --idempotency-key split -o json"));
    let printed = out + &err;
    for part in
        ["only the 3rd leg (ACCOUNT_CLOSED), the 5th", r#""paid_legs":[0,1,3]"#, &id.to_string()]
    {
        assert!(exit == 6 && printed.contains(part), "{part}: {printed}");
    }
}
