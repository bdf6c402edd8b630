//! The raise to level 6 waits for the operator's answers, and an upgraded tenant has the safe rules.

use jiff::SignedDuration;
use serde_json::json;

use super::api::{Request, text};
use super::deployment::Deployment;
use super::fixture::{Fixture, Source};
use super::release::Release;
use super::round::{cny, transfer};
use crate::support::until;

fn start_at_level_5(release: Release) -> (Fixture, Deployment) {
    let mut fixture = Fixture::unpack(release);
    fixture.set_clock(fixture.ended_at() + SignedDuration::from_secs(30));
    let deployment = fixture.start(Source::DataDirectory);
    fixture.manifest.recording.await_directory(&deployment.api);
    (fixture, deployment)
}

/// Tries a raise to level 6, and returns the answers that its refusal asks for.
fn missing_answers(deployment: &Deployment, raise: &str, accept: &[String]) -> Vec<String> {
    let flags = accept.iter().map(|answer| format!(" --accept {answer}"));
    let words: String = [raise.to_owned()].into_iter().chain(flags).collect();
    let (code, err) = until("the questions are known", || match deployment.cluster.run(&words) {
        (75, ..) => None,
        (code, _, err) => Some((code, err)),
    });
    assert!(code != 0 && err.contains("these questions are open"), "{words}: {code}: {err}");
    assert_eq!(deployment.levels()[0].0, 5);
    let answers = err.split("`--accept ").skip(1);
    answers.map(|rest| rest.split('`').next().unwrap().to_owned()).collect()
}

#[test]
fn the_raise_waits_for_each_answer() {
    let (_fixture, deployment) = start_at_level_5(Release::V0_1);
    let by_api = format!("directory raise-level 6 --api-key {}", deployment.api.operator_key());
    let raises = [
        "cluster raise-level 6 --topology cluster.toml --yes",
        "cluster upgrade 6 --topology cluster.toml --yes",
        &by_api,
    ];
    let all = missing_answers(&deployment, raises[0], &[]);
    for answer in ["no-lending:7", "open-tenants", "bound-consent:0", "bound-consent:7"] {
        assert!(all.iter().any(|it| it == answer), "{answer} is not in {all:?}");
    }
    for raise in raises {
        assert_eq!(missing_answers(&deployment, raise, &[]), all, "{raise}");
    }
    for (withheld, raise) in (0..all.len()).zip(raises.iter().cycle()) {
        let mut others = all.clone();
        let answer = others.remove(withheld);
        assert_eq!(missing_answers(&deployment, raise, &others), [answer], "{raise}");
    }

    deployment.cli("treasury cap 7 100 --currency CNY --lending");
    deployment.cli("tenants isolate");
    let mut left = all;
    left.retain(|answer| answer != "no-lending:7" && answer != "open-tenants");
    assert_eq!(missing_answers(&deployment, raises[0], &[]), left);
    deployment.cli(&format!("directory raise-level 6 --accept {}", left.join(",")));
    until("the level is in force", || (deployment.levels()[0].0 == 6).then_some(()));
}

#[test]
fn earlier_wallets_keep_their_methods_if_the_operator_says_so() {
    for is_by_api in [false, true] {
        let (_fixture, deployment) = start_at_level_5(Release::V0_5);
        let api = &deployment.api;
        let open = || {
            let wallet = text(&api.post("accounts", json!({ "currency_code": "CNY" }))["resource"]);
            api.post(&format!("{wallet}/password:set"), json!({ "new_password": "834159" }));
            wallet
        };
        let has_face = |wallet: &str| {
            let shown = deployment.cli(&format!("wallet show {wallet}"));
            shown.to_string().contains("face")
        };
        let earlier = open();
        let raise = deployment.raise_command().replace("end-methods:0", "keep-methods:0");
        if is_by_api {
            let (_, answers) = raise.split_once("--yes").unwrap();
            deployment.cli(&format!("directory raise-level 6{answers}"));
        } else {
            assert_eq!(deployment.cluster.run(&raise).0, 0, "{raise}");
        }
        until("only the earlier wallet has it", || (!has_face(&open())).then_some(()));
        until("the answer is recorded", || has_face(&earlier).then_some(()));
    }
}

#[test]
fn an_earlier_tenant_chooses_its_mode_before_it_publishes_a_denial() {
    let (_fixture, deployment) = start_at_level_5(Release::V0_5);
    deployment.raise_to_newest_level();
    let (api, path) = (&deployment.api, "risk/rules:publish");
    let rules = |verdict: &str| json!({ "text": format!("rule night: {verdict} if hour = 3") });
    api.post(path, rules("flag"));
    let refused = api.send(&Request::post(path, "denial", rules("deny")));
    assert!(refused.answer.to_string().contains("first choose a mode"), "{refused:?}");
    api.post("risk/mode:set", json!({ "mode": "flag" }));
    api.post(path, rules("deny"));
}

#[test]
fn a_transaction_from_before_level_5_needs_the_accounts_of_its_legs() {
    let (mut fixture, mut deployment) = start_at_level_5(Release::V0_4);
    let (api, names) = (&deployment.api, &fixture.manifest.recording.level_3[0].names);
    let [old, buyer, seller, courier] =
        ["posted transaction", "buyer", "seller", "courier"].map(|label| names[label].clone());
    let bare = json!({ "legs": [{ "leg": 0, "amount": cny(1) }] });
    let path = format!("{old}:reverse");
    let assert_refused = || {
        let refused = api.send(&Request::post(&path, "bare-index", bare.clone()));
        assert!(refused.answer.to_string().contains("is ambiguous"), "{refused:?}");
    };
    assert_refused();
    deployment.raise_to_newest_level();
    assert_refused();
    let mut named = bare.clone();
    named["legs"][0]["debit_account"] = json!(buyer);
    named["legs"][0]["credit_account"] = json!(seller);
    api.post(&path, named);

    deployment.restart(|_| fixture.set_clock(fixture.now() + SignedDuration::from_mins(11)));
    let api = &deployment.api;
    fixture.manifest.recording.await_directory(api);
    let legs = [transfer(&buyer, &courier, 2)];
    let new = text(&api.post("transactions", json!({ "legs": legs }))["resource"]);
    api.post(&format!("{new}:reverse"), bare);
}
