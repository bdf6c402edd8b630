//! A payment that is resent under its key with the legs in another order.

use client::{AccountId, Error, Freshness, Operation, Subject};
use serde_json::{Value, json};

use super::{Tenant, account, assert_fails};
use crate::support::{Cluster, post};

/// A payer, a payee and an amount in fen.
type Leg = (AccountId, AccountId, u64);

struct Books {
    cluster: Cluster,
    tenant: Tenant,
    /// `ann` and `amy` share a slot, and `bo` is in the other group.
    ann: AccountId,
    amy: AccountId,
    bo: AccountId,
    shop: AccountId,
}

fn cny(minor: u64) -> Value {
    json!({"amount": minor, "currency": "CNY"})
}

fn body(legs: &[Leg]) -> Value {
    let leg = |(from, to, minor): &Leg| json!({"debit_account": from.to_string(), "credit_account": to.to_string(), "amount": cny(*minor)});
    json!({"legs": legs.iter().map(leg).collect::<Vec<_>>(), "memo": "Dinner"})
}

fn create(http: &str, key: &str, body: &Value) -> Value {
    let (_, text) = post(http, "/v1/transactions", key, &body.to_string()).unwrap();
    serde_json::from_str(&text).unwrap()
}

#[track_caller]
fn assert_replays(again: &Value, first: &Value) {
    assert!(first["transfer"].is_string(), "{first}");
    assert_eq!((&again["transfer"], &again["replayed"]), (&first["transfer"], &json!(true)));
}

impl Books {
    fn send(&self, key: &str, legs: &[Leg]) -> Value {
        create(&self.cluster.http, key, &body(legs))
    }

    fn look_up(&self, payer: AccountId, key: &str) -> Result<String, Error> {
        let Tenant { client, runtime } = &self.tenant;
        let found = client.outcome(Subject::Account(payer), Operation::Transfer, key);
        runtime.block_on(found).map(|posted| format!("transfers/{}", posted.transfer))
    }

    /// What the shop receives while `case` runs.
    fn takings(&self, case: fn(&Self)) -> i64 {
        let Tenant { client, runtime } = &self.tenant;
        let balance =
            || runtime.block_on(client.account(self.shop, Freshness::Linearizable)).unwrap().posted;
        let before = balance();
        case(self);
        balance() - before
    }

    fn other_first_payer(&self) {
        let Self { ann, amy, bo, shop, .. } = *self;
        let legs = [(bo, shop, 1), (ann, shop, 2), (amy, shop, 4), (ann, shop, 2)];
        let first = self.send("dinner", &legs);
        assert_fails(self.look_up(ann, "dinner"), "OUTCOME_NOT_FOUND");
        for order in [[1, 0, 2, 3], [2, 3, 1, 0], [0, 2, 1, 3], [0, 1, 2, 3]] {
            let legs = order.map(|index| legs[index]);
            assert_replays(&self.send("dinner", &legs), &first);
            assert_eq!(first["transfer"], self.look_up(legs[0].0, "dinner").unwrap());
        }
        let mut changed = body(&[legs[1], legs[0], legs[2], legs[3]]);
        changed["memo"] = json!("Lunch");
        assert_eq!(create(&self.cluster.http, "dinner", &changed)["code"], "KEY_REUSED");
    }

    fn one_payer(&self) {
        let Self { ann, bo, shop, .. } = *self;
        let first = self.send("tip", &[(ann, shop, 5), (ann, bo, 1)]);
        assert_replays(&self.send("tip", &[(ann, bo, 1), (ann, shop, 5)]), &first);
    }

    fn other_legs(&self) {
        let Self { ann, bo, shop, .. } = *self;
        let first = self.send("shared", &[(ann, shop, 1), (bo, shop, 2)]);
        for legs in [[(bo, shop, 4), (ann, shop, 8)], [(ann, shop, 16), (bo, shop, 2)]] {
            assert_eq!(self.send("shared", &legs)["code"], "KEY_REUSED");
        }
        assert_eq!(first["transfer"], self.look_up(ann, "shared").unwrap());
    }

    fn without_the_first_payer(&self) {
        let Self { ann, amy, bo, shop, .. } = *self;
        self.send("dropped", &[(ann, shop, 1), (bo, shop, 2)]);
        assert_eq!(self.send("dropped", &[(bo, shop, 2)])["code"], "KEY_REUSED");
        assert_eq!(self.send("dropped", &[(amy, shop, 1), (bo, shop, 2)])["code"], "KEY_REUSED");
    }

    fn up_to(&self) {
        let Self { ann, bo, shop, .. } = *self;
        let send = |legs: [Leg; 2]| {
            let mut body = body(&legs);
            (0..2).for_each(|index| body["legs"][index]["up_to"] = json!(true));
            create(&self.cluster.http, "up to", &body)
        };
        let first = send([(ann, shop, 1), (bo, shop, 2)]);
        assert_replays(&send([(bo, shop, 2), (ann, shop, 1)]), &first);
    }

    fn two_callers(&self) {
        let Self { ann, bo, shop, .. } = *self;
        let http = self.cluster.http.as_str();
        let bodies = [[(ann, shop, 1), (bo, shop, 2)], [(bo, shop, 2), (ann, shop, 1)]];
        for round in 0..10 {
            let key = &format!("race {round}");
            let [one, other] = std::thread::scope(|scope| {
                let callers =
                    bodies.map(|legs| scope.spawn(move || create(http, key, &body(&legs))));
                callers.map(|caller| caller.join().unwrap())
            });
            assert!(one["transfer"].is_string(), "{one}");
            assert_eq!(one["transfer"], other["transfer"], "{other}");
        }
    }

    /// Only the second order could be paid, because `bo` spends what the other leg brings.
    fn rejected(&self) {
        let Self { ann, bo, shop, .. } = *self;
        let Tenant { client, runtime } = &self.tenant;
        let has = runtime.block_on(client.account(bo, Freshness::Linearizable)).unwrap().posted;
        let (spends, brings) = ((bo, shop, has.unsigned_abs() + 1), (ann, bo, 1));
        for legs in [[spends, brings], [brings, spends]] {
            assert_eq!(self.send("poor", &legs)["code"], "LEG_REJECTED");
        }
    }

    /// A split leaves no record of its order, and neither did release 0.3.0.
    fn unrecorded(&self) {
        let Self { ann, bo, shop, .. } = *self;
        let mut with_split = body(&[(ann, shop, 1)]);
        let shares = json!([{"credit_account": shop.to_string(), "percent": "100"}]);
        with_split["split"] =
            json!({"debit_account": bo.to_string(), "amount": cny(2), "shares": shares});
        let first = create(&self.cluster.http, "old", &with_split);
        assert_replays(&self.send("old", &[(bo, shop, 2), (ann, shop, 1)]), &first);
        assert_replays(&self.send("old", &[(ann, shop, 1), (bo, shop, 2)]), &first);
    }

    fn multi_transfer(&self) {
        let Self { ann, amy, shop, .. } = *self;
        let words = |one, other| {
            let legs = format!("--leg {one}:{shop}:0.01 --leg {other}:{shop}:0.01");
            format!("multi-transfer --currency CNY --idempotency-key both {legs}")
        };
        self.cluster.json(&words(amy, ann));
        let (_, out, err) = self.cluster.run(&words(ann, amy));
        assert!(err.contains("KEY_REUSED"), "{out}{err}");
        self.cluster.json(&words(amy, ann));
        self.look_up(amy, "both").unwrap();
        let alone = format!("transfer {ann} {shop} 0.01 --currency CNY --idempotency-key both");
        let (_, out, err) = self.cluster.run(&alone);
        assert!(err.contains("KEY_REUSED"), "{out}{err}");
    }
}

#[test]
fn the_same_legs_in_any_order_pay_once() {
    let cluster = Cluster::builder().shards(2).groups(2).start();
    let [ann, amy, bo, shop] =
        [(0, 1), (0, 2), (1, 3), (1, 4)].map(|(shard, number)| account(shard, number));
    let tenant = Tenant::new(&cluster, 0, &[ann, amy, bo, shop]);
    let books = Books { cluster, tenant, ann, amy, bo, shop };
    assert_eq!(books.takings(Books::other_first_payer), 9);
    assert_eq!(books.takings(Books::one_payer), 5);
    assert_eq!(books.takings(Books::other_legs), 3);
    assert_eq!(books.takings(Books::without_the_first_payer), 3);
    assert_eq!(books.takings(Books::up_to), 3);
    assert_eq!(books.takings(Books::two_callers), 30);
    assert_eq!(books.takings(Books::rejected), 0);
    assert_eq!(books.takings(Books::unrecorded), 3);
    assert_eq!(books.takings(Books::multi_transfer), 2);
    books.cluster.json("audit");
}
