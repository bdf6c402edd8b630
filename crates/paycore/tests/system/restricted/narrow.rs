//! A session or a merchant key cannot hurt the merchant, the tenant or other customers. Most of it is in `narrow.txt`.

use std::sync::mpsc;

use super::{Site, table};
use crate::script::{Request, Script, Step, first_word, lines};

#[test]
fn a_narrow_credential_stays_narrow() {
    let site = Site::start(&[]);
    let limit = "tenants put 2 --requests-per-second 2 --burst 20";
    site.cluster.json(&format!("{limit} --api-key {}", site.keys[0]));
    let (table, mut shared) = (table("narrow.txt"), site.script(1));
    shared.run(&table, "once").unwrap();
    let cast = |mut script: Script| {
        script.run(&table, "each").unwrap();
        script
    };
    let (fresh, limited) = (|| cast(shared.clone()), || cast(site.script(2)));
    let mut results = Vec::new();
    for story in table.split("\n\n") {
        if let Some(name) = lines(story, "story").next() {
            results.push((name, tell(fresh(), story)));
        }
    }
    results.extend([
        ("Racing offers", two_forms_of_an_offer_race_for_a_rejected_key(fresh())),
        ("Audit log", only_a_change_is_audited(fresh())),
        ("Passwords", a_backlog_delays_only_its_wallet(&fresh(), fresh())),
        ("Rate", a_wallet_leaves_half_of_the_rate(&limited(), limited())),
    ]);
    let failed = |(name, result): (&str, Result<(), String>)| {
        result.err().map(|why| format!("{name}: {why}"))
    };
    let failures: Vec<_> = results.into_iter().filter_map(failed).collect();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

fn tell(mut script: Script, story: &str) -> Result<(), String> {
    let http = script.http.clone();
    for step in lines(story, "do") {
        let Some((key, step)) = step.strip_prefix("under ").map(first_word) else {
            script.step(step)?;
            continue;
        };
        let send = |request| Request { idempotency_key: key.to_owned(), ..request }.send(&http);
        script.step_with(&Step::parse(step), send)?;
    }
    Ok(())
}

/// One form goes to the spare of the session's key, and the other to the customer's scope. Each must see the other.
fn two_forms_of_an_offer_race_for_a_rejected_key(mut script: Script) -> Result<(), String> {
    script.step(r#"$me/password:set {"new_password": "$password"}"#)?;
    script
        .step(r#"$me/verification-methods:enable {"method": "face", "password": "$password"}"#)?;
    script.step(r#"$other = as $operator accounts {"currency_code": "CNY"}"#)?;
    for round in 0..6 {
        let key = format!("race-{round}");
        let payment = |to| {
            format!(r#"{{"kind": "offer", "payee": "{to}", "amount": ¥1, "order_key": "{key}"}}"#)
        };
        let payments = ["$shop", "$other"].map(payment).join(", ");
        script.step(&format!(
            r#"$me/authorizations {{"method": "face", "payments": [{payments}]}}"#
        ))?;
        let offer = |by: &str, to: &str, is_within_limits: bool| {
            let body =
                format!(r#""sender_account": "$me", "receiver_account": "{to}", "amount": ¥1"#);
            let step = format!(r#"{by}offers {{{body}, "is_within_limits": {is_within_limits}}}"#);
            Request { idempotency_key: key.clone(), ..script.request(&Step::parse(&step)) }
                .send(&script.http)
        };
        offer("as $session ", "$friend", false).err().ok_or("the session's offer was paid")?;
        let answers = std::thread::scope(|scope| {
            let plain = scope.spawn(|| offer("", "$shop", false));
            [offer("", "$other", true), plain.join().unwrap()]
        });
        if answers.iter().flatten().count() != 1 {
            return Err(format!("exactly one must pay: {answers:?}"));
        }
    }
    script.step("$me /posted ¥771")
}

fn only_a_change_is_audited(mut script: Script) -> Result<(), String> {
    let http = script.http.clone();
    for scope in ["debit", "debit", "all", "all", "all"] {
        let step = format!(r#"as $session $me:freeze {{"scope": "{scope}", "authority": "user"}}"#);
        script.step_with(&Step::parse(&step), |mut request| {
            request.headers.push(("paycore-reason", "graffiti".to_owned()));
            request.send(&http)
        })?;
    }
    let list = Step::parse("as $operator audit/records?action=freeze");
    let (records, wallet) = (script.request(&list).send(&http).unwrap(), script.fill("$me"));
    let own: Vec<_> = records["data"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|record| wallet.ends_with(record["subject"].as_str().unwrap()))
        .map(|record| (record["actor"].as_str().unwrap(), record["reason"].as_str().unwrap()))
        .collect();
    let is_plain = own.iter().all(|(by, why)| by.starts_with("credential:") && why.is_empty());
    if own.len() == 2 && is_plain { Ok(()) } else { Err(format!("it has {own:?}")) }
}

/// Compares the order of the answers and not their times, so a slow machine does not matter.
fn a_backlog_delays_only_its_wallet(noisy: &Script, mut quiet: Script) -> Result<(), String> {
    const CHANGES: usize = 48;
    let first = r#"$me/password:set {"new_password": "$password"}"#;
    noisy.clone().step(first)?;
    quiet.step(first)?;
    let change = r#"as $session $me/password:set {"old_password": "000000"}"#;
    let (answer, answers) = mpsc::channel();
    std::thread::scope(|scope| {
        for _ in 0..CHANGES {
            scope.spawn(|| {
                let mut request = noisy.request(&Step::parse(change));
                request.headers.push(("grpc-timeout", "60S".to_owned()));
                answer.send(request.send(&noisy.http)).unwrap();
            });
        }
        // By now all the others wait.
        let early = answers.iter().take(CHANGES / 4).count();
        quiet.step(r#"as $session $me/authorizations {"password": "$password", "payments": [{"payee": "$shop", "amount": ¥1}]}"#)?;
        let before = early + answers.try_iter().count();
        if before < CHANGES - 6 {
            return Ok(());
        }
        Err(format!("the payment waited for {before} of another wallet's {CHANGES} changes"))
    })
}

fn a_wallet_leaves_half_of_the_rate(noisy: &Script, mut quiet: Script) -> Result<(), String> {
    let read = noisy.request(&Step::parse("as $session $me"));
    let refusal = (0..100).find_map(|_| read.send(&noisy.http).err()).ok_or("it is not limited")?;
    for _ in 0..5 {
        quiet.step("as $session $me")?;
    }
    if refusal["metadata"]["limit"] == "wallet_rate" { Ok(()) } else { Err(refusal.to_string()) }
}
