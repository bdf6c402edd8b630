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
            let send = |client: &Client, form: &str| {
                let call = keyed(&format!("{call} {form}"), &format!("race-{at}"));
                scene.send(client, "operator", Entry::Grpc, &call, 1)
            };
            let start = Barrier::new(2);
            let race = |form| {
                let client = site.client();
                scene.balances(&client);
                start.wait();
                send(&client, form)
            };
            let answers = std::thread::scope(|scope| {
                let second = scope.spawn(|| race(forms[1]));
                [race(forms[0]), second.join().unwrap()]
            });
            let paid: Vec<_> = (0..2).filter(|form| answers[*form].error.is_none()).collect();
            assert_eq!(paid.len(), 1, "{phase:?}: {call}: {:?}", answers.map(|it| it.error));
            assert!(send(&client, forms[paid[0]]).is_replayed, "{phase:?}: {call}");
        }

        // A rejected attempt leaves the key to the other form.
        let (call, forms) = CALLS[0];
        let send =
            |call: String| scene.send(&client, "tenant", Entry::Grpc, &keyed(&call, "poor"), 1);
        assert_eq!(send(format!("{call}0000 {}", forms[0])).code(), "INSUFFICIENT");
        assert_eq!(send(format!("{call} {}", forms[1])).error, None);
    }
}
