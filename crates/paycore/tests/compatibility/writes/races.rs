//! Two attempts of one call that differ in their source of funds pay once, also when they are sent at the same time.

use std::sync::Barrier;

use super::entry::Entry;
use super::scene::{Client, Scene, keyed};
use super::site::{Phase, Site};
use crate::stored::release::Release;

/// Each call, and its two forms.
const CALLS: [(&str, [&str; 2]); 3] = [
    (
        "CreateOffer sender_account:'$a' amount ¥100",
        ["receiver_account:'$b'", "receiver_account:'$far' is_within_limits:true"],
    ),
    (
        "CreateRepayment payer_account:'$a' amount ¥100",
        ["card:'$card'", "card:'banks/sim/cards/any'"],
    ),
    (
        "CreateEnvelope sender_account:'$a' amount ¥100 share_count:2 split:ENVELOPE_SPLIT_EVEN",
        ["", "is_within_limits:true"],
    ),
];

const ROUNDS: usize = 4;

#[test]
fn two_sources_of_funds_at_once_pay_once() {
    let site = Site::start(Release::V0_3);
    let client = site.client();
    for (number, phase) in (1..).zip(Phase::ALL) {
        site.enter(phase);
        let mut scene = Scene::new(number);
        scene.open(&client);
        let bind = "card = BindCard account:'$a' bank:'sim' number:'6200000000000005'";
        scene.run(&client, bind).unwrap();
        for (at, (call, forms)) in CALLS.repeat(ROUNDS).into_iter().enumerate() {
            race(&site, &scene, forms.map(|form| format!("{call} {form}")), &format!("race-{at}"));
        }
        check_credit(&site, &mut scene, phase);

        // A rejected attempt leaves the key to the other form.
        let (call, forms) = CALLS[0];
        let send =
            |call: String| scene.send(&client, "tenant", Entry::Grpc, &keyed(&call, "poor"), 1);
        assert_eq!(send(format!("{call}0000 {}", forms[0])).code(), "INSUFFICIENT");
        assert_eq!(send(format!("{call} {}", forms[1])).error, None);
    }
}

/// The wallet and its lines. A product of the operator's own is published after the raise, and is in force on the next day.
fn check_credit(site: &Site, scene: &mut Scene, phase: Phase) {
    let client = site.client();
    let mut products = vec!["pay-later", "cash-loan"];
    if phase == Phase::Raised {
        let effective = site.now().as_second() + 2 * 60 * 60;
        let table = format!(
            "name:'credit.student' content:'{{}}' effective_time {{ seconds:{effective} }}"
        );
        scene.run(&client, &format!("PublishTable table {{ {table} }}")).unwrap();
    } else if phase == Phase::NextDay {
        products.push("student");
    }
    for product in &products {
        let terms = format!("product:'{product}' limit ¥100000 bill_day:1 decision_id:'1'");
        scene.run(&client, &format!("OpenCreditLine account:'$a' {terms}")).unwrap();
    }
    let line = |product: &str| format!("name:'$a/credit-lines/{product}' amount ¥100");
    let buy = |product: &str| format!("PayWithCredit {} payee:'$m'", line(product));
    let pay = |amount: u32| format!("Pay payer_account:'$a' payee:'$m' amount ¥{amount}");
    let transfer =
        |amount: u32| format!("Transfer debit_account:'$a' credit_account:'$m' amount ¥{amount}");
    let mut pairs = vec![
        [pay(100), buy("pay-later")],
        [transfer(100), buy("pay-later")],
        [transfer(100), pay(100)],
    ];
    for product in &products[1..] {
        pairs.push(["pay-later", *product].map(|it| format!("DrawCredit {}", line(it))));
    }
    if phase == Phase::NextDay {
        pairs.extend([[pay(100), buy("student")], [buy("pay-later"), buy("student")]]);
    }
    let send =
        |call: &str, key: &str| scene.send(&client, "tenant", Entry::Grpc, &keyed(call, key), 1);
    for (at, pair) in pairs.iter().enumerate() {
        race(site, scene, pair.clone(), &format!("credit-{at}"));
        for first in 0..2 {
            let key = format!("credit-{at}-{first}");
            assert_eq!(send(&pair[first], &key).error, None, "{phase:?}: {pair:?}");
            assert_eq!(send(&pair[1 - first], &key).code(), "KEY_REUSED", "{phase:?}: {pair:?}");
        }
    }
    for (too_much, key) in [(pay(1_000_000), "after-pay"), (transfer(1_000_000), "after-transfer")]
    {
        assert!(send(&too_much, key).error.is_some());
        for is_replayed in [false, true] {
            let bought = send(&buy("pay-later"), key);
            assert_eq!((bought.error, bought.is_replayed), (None, is_replayed), "{phase:?}");
        }
    }
}

/// Sends two calls at once under one key. Exactly one must pay.
fn race(site: &Site, scene: &Scene, calls: [String; 2], key: &str) {
    let send = |client: &Client, call: &str| {
        scene.send(client, "operator", Entry::Grpc, &keyed(call, key), 1)
    };
    let start = Barrier::new(2);
    let run = |call: &str| {
        let client = site.client();
        scene.balances(&client);
        start.wait();
        send(&client, call)
    };
    let [first, second] = calls;
    let answers = std::thread::scope(|scope| {
        let other = scope.spawn(|| run(&second));
        [run(&first), other.join().unwrap()]
    });
    let paid = match answers.map(|it| it.error) {
        [None, Some(_)] => &first,
        [Some(_), None] => &second,
        errors => panic!("{first} and {second}: {errors:?}"),
    };
    assert!(send(&site.client(), paid).is_replayed, "{paid}");
}
