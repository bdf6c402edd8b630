//! How credentials begin and end, what they show, and the gateway's settings for them. Most of it is in `lifecycle.txt`.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Instant;

use super::{Site, table};
use crate::script::{Request, Script, Step, lines};
use crate::support::{Cluster, free, get, until};

const ORIGIN: &str = "https://app.example.com";

#[test]
fn credentials_keep_their_promises() {
    let site =
        Site::start(&["--public-url", "https://pay.example.com", "--allowed-origins", ORIGIN]);
    let quota = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/cards-quota.json");
    let publish = "tables publish cards --effective 1970-01-01T00:00:00Z";
    site.cluster.json(&format!("{publish} --file {quota} --api-key {}", site.keys[0]));
    for (flags, is_built_in) in [("", false), ("--at 2020-01-01T00:00:00Z", true)] {
        let show = format!("tables show cards {flags} --api-key {}", site.keys[0]);
        assert_eq!(site.cluster.json(&show)["is_built_in"], is_built_in, "{flags}");
    }
    let (table, mut shared) = (table("lifecycle.txt"), site.script(1));
    shared.set("$other_tenant", &site.keys[2]);
    shared.run(&table, "once").unwrap();
    let fresh = || {
        let mut script = shared.clone();
        script.run(&table, "each").unwrap();
        script
    };
    let mut failures = Vec::new();
    for story in table.split("\n\n") {
        if let Some(name) = lines(story, "story").next() {
            failures.extend(fresh().run(story, "do").err().map(|why| format!("{name}: {why}")));
        }
    }
    failures.extend(only_the_tenant_unmarks_a_card(fresh(), &site.bank).err());
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    a_retry_gives_the_same_secret_until_it_has_ended(&fresh());
    an_account_has_16_of_each_kind(fresh());
    a_session_is_rate_limited(fresh());
    let second = second_gateway(&site);
    a_revocation_holds_on_another_gateway(fresh(), &second);
    a_wallet_has_one_budget_of_lookups(fresh(), &second);
    only_allowed_origins_may_call(&site.cluster, &second);
    a_revoked_api_key_keeps_or_ends_credentials_as_told(&site, fresh());
    for log in [site.cluster.log_of("gateway"), site.cluster.log_of("n1"), second.log_of("gateway")]
    {
        assert!(!["pcs_", "pmk_", "pcl_"].iter().any(|prefix| log.contains(prefix)), "{log}");
    }
}

fn only_the_tenant_unmarks_a_card(mut script: Script, bank: &str) -> Result<(), String> {
    let card = r#""bank": "sim", "number": "5555555555554444""#;
    script.step(r#"$me = accounts {"currency_code": "CNY"}"#)?;
    script.step(&format!(r#"$card = $me/cards {{{card}, "is_others": true}}"#))?;
    script.step(r#"$me/password:set {"new_password": "$password"}"#)?;
    script.step("$me:protect {}")?;
    script.step("$session = $me/sessions {}")?;
    let verify = format!(r#"$me/cards:verify {{{card}, "holder_name": "Test Holder"}}"#);
    for (caller, is_others) in [("$session", true), ("$key", false), ("$session", false)] {
        let mut step = |step: &str| script.step(&format!("as {caller} {step}"));
        step("$card:unbind {}")?;
        step(r#"$me/password:check {"password": "$password"}"#)?;
        step(&verify)?;
        let (_, code) = get(bank, "/codes/4444").unwrap();
        step(&format!(r#"$card:confirm {{"code": "{}"}}"#, code.trim()))?;
        step(&format!("$card /is_others {is_others}"))?;
    }
    Ok(())
}

fn a_retry_gives_the_same_secret_until_it_has_ended(script: &Script) {
    for request in ["$me/sessions {}", "$shop/merchant-keys {}"] {
        let request = script.request(&Step::parse(request));
        let [first, retry] = [(); 2].map(|()| request.send(&script.http).unwrap());
        assert_eq!(retry["replayed"], true);
        assert_eq!(retry["secret"], first["secret"]);
        assert_eq!(retry["credential"], first["credential"]);
        let revoke = format!("{}:revoke {{}}", first["credential"]["name"].as_str().unwrap());
        script.clone().step(&revoke).unwrap();
        assert_eq!(request.send(&script.http).unwrap_err()["code"], "INVALID_FIELD");
        let other = Request { idempotency_key: client::new_key(), ..request };
        assert_ne!(other.send(&script.http).unwrap()["secret"], first["secret"]);
    }
}

/// It ends all of the tenant's credentials, so it runs last.
fn a_revoked_api_key_keeps_or_ends_credentials_as_told(site: &Site, mut script: Script) {
    let operate = |words: &str| site.cluster.run(&format!("{words} --api-key {}", site.keys[0]));
    for name in ["rotated", "leaked"] {
        let (_, key, _) = operate(&format!("keys new --tenant 1 --scope tenant --name {name}"));
        script.set("$issuer", key.trim());
        script.step(&format!("${name} = as $issuer $shop/merchant-keys {{}}")).unwrap();
    }
    let mut step = |step: &str| script.step(step).unwrap();
    let endpoints = ["endpoint", "$shop/endpoint"];
    step(r#"as $issuer $shop/payee:set {"return_url": "https://127.0.0.1:9/thief"}"#);
    for (number, endpoint) in endpoints.iter().enumerate() {
        step(&format!(r#"as $issuer {endpoint}:set {{"url": "http://127.0.0.1:9/"}}"#));
        step(&format!("!INVALID_FIELD {endpoint}:rotate {{}} -> keep_old_keys"));
        step(&format!("$stolen_{number}/sealing_keys/0 = as $issuer {endpoint}/secret"));
    }
    let (code, _, said) = operate("keys revoke rotated");
    assert!(code == 2 && said.contains("still valid"), "{code}: {said}");
    assert_eq!(operate("keys revoke rotated --credentials keep").0, 0);
    step("as $rotated $shop");
    step(r#"$shop/endpoint /state "on""#);
    (3..16).for_each(|_| step("as $issuer $shop/merchant-keys {}"));
    step("as $leaked $shop");

    assert_eq!(operate("keys revoke leaked --credentials end").0, 0);
    step("as $leaked !UNAUTHENTICATED $shop");
    step("as $session !UNAUTHENTICATED $me");
    step("$shop/credentials !> cred_");
    step("$shop/payee !> thief");
    step(r#"$shop/payee:set {"return_url": "https://127.0.0.1:9/own"}"#);
    step("$shop/payee -> /own");
    step("$merchant = $shop/merchant-keys {}");
    step("as $merchant $shop");
    for (number, endpoint) in endpoints.iter().enumerate() {
        step(&format!(r#"{endpoint} /state "off""#));
        step(&format!("{endpoint}/secret !> $stolen_{number}"));
        step(&format!(r#"{endpoint}:set {{"url": "http://127.0.0.1:9/new"}}"#));
        step(&format!(r#"{endpoint} /state "on""#));
    }
}

fn an_account_has_16_of_each_kind(mut script: Script) {
    let mut step = |step| script.step(step).unwrap();
    step("$second = $me/sessions {}");
    step("$name/credential/name = $shop/merchant-keys {}");
    for _ in 3..=16 {
        step("$me/sessions {}");
        step("$shop/merchant-keys {}");
    }
    step("as $session $me");
    step("$me/sessions {}");
    step("as $session !UNAUTHENTICATED $me");
    step("as $second $me");
    step("!TOO_MANY_MERCHANT_KEYS $shop/merchant-keys {}");
    step("as $merchant $shop");
    step("$name:revoke {}");
    step("$shop/merchant-keys {}");
}

fn a_session_is_rate_limited(mut script: Script) {
    // This method is closed to sessions, so the call is cheap for the gateway but still counts
    // against the rate limit.
    let request = script.request(&Step::parse("as $session accounts"));
    let (http, began) = (script.http.as_str(), Instant::now());
    let is_limited = AtomicBool::new(false);
    let burst = || {
        let mut served = 0_u128;
        while !is_limited.load(Relaxed) {
            assert!(served < 200, "the session is not limited");
            let refusal = request.send(http).unwrap_err();
            if refusal["code"] == "RATE_LIMITED" {
                assert_eq!(refusal["metadata"]["limit"], "credential_rate");
                is_limited.store(true, Relaxed);
            } else {
                served += 1;
            }
        }
        served
    };
    // Send many at once, to exceed the limit of 20 a second even on a busy machine.
    let served: u128 = std::thread::scope(|scope| {
        [(); 16].map(|()| scope.spawn(burst)).into_iter().map(|it| it.join().unwrap()).sum()
    });
    assert!((100..=101 + began.elapsed().as_millis() / 50).contains(&served), "{served}");
    script.step("$second = $me/sessions {}").unwrap();
    script.step("as $second $me").unwrap();
    script.step("as $session $me ~> $me").unwrap();
}

/// A gateway of the same cluster without browser settings, which logs all that it can.
fn second_gateway(site: &Site) -> Cluster {
    let (grpc, http) = (free(), free());
    let keys = std::fs::read_to_string(site.cluster.home.path().join("keys.toml")).unwrap();
    let flags = ["--number", "2", "--listen", &grpc, "--http", &http];
    let builder = Site::builder(&site.bank, &flags).env(&[("PAYCORE__LOG__LEVEL", "trace")]);
    let mut second = builder.file("keys.toml", &keys).build();
    (second.endpoint, second.http) = (grpc, http);
    second.start_gateway_with(site.cluster.topology());
    second
}

fn a_revocation_holds_on_another_gateway(mut script: Script, second: &Cluster) {
    script.step(r#"$charge = charges {"merchant_account": "$shop", "amount": ¥1}"#).unwrap();
    let mut there = script.clone();
    there.http.clone_from(&second.http);
    until("the second gateway serves", || there.step("$me").ok());
    // Without a public address, a link is a path.
    there.step(r#"$me/sessions {} -> "wallet_url":"/wallet#/?session=pcs_"#).unwrap();
    there.step(r#"$link/checkout_url = $charge -> "checkout_url":"/wallet#/checkout/"#).unwrap();
    there.step("as $link $charge/checkout").unwrap();
    for (caller, account) in [("$session", "$me"), ("$merchant", "$shop")] {
        there.step(&format!("as {caller} {account}")).unwrap();
        script.step(&format!("$name/credential/name = as {caller} caller")).unwrap();
        script.step("$name:revoke {}").unwrap();
        there.step(&format!("as {caller} !UNAUTHENTICATED {account}")).unwrap();
    }
}

fn a_wallet_has_one_budget_of_lookups(mut script: Script, second: &Cluster) {
    let find = r#"payees:find {"handle": "nobody"}"#;
    // All have the same idempotency key, and go to two gateways at once.
    let request = &script.request(&Step::parse(&format!("as $session {find}")));
    let answers = std::thread::scope(|scope| {
        let gateways = [&script.http, &second.http].repeat(12).into_iter();
        let calls: Vec<_> = gateways.map(|http| scope.spawn(|| request.send(http))).collect();
        calls.into_iter().map(|it| it.join().unwrap().unwrap_err()).collect::<Vec<_>>()
    });
    let count = |code: &str| answers.iter().filter(|it| it["code"] == code).count();
    assert_eq!((count("HANDLE_NOT_FOUND"), count("TOO_MANY_LOOKUPS")), (20, 4), "{answers:?}");
    script.step("$second = $me/sessions {}").unwrap();
    script.step(&format!("as $second !TOO_MANY_LOOKUPS {find}")).unwrap();
    script.step(&format!("!HANDLE_NOT_FOUND {find}")).unwrap();
}

fn only_allowed_origins_may_call(cluster: &Cluster, second: &Cluster) {
    let client = app::outbound::trusting([]).no_proxy().build().unwrap();
    let other = "https://app.example.com.example.net";
    for (gateway, origin, is_allowed) in
        [(cluster, ORIGIN, true), (cluster, other, false), (second, ORIGIN, false)]
    {
        let url = format!("http://{}/v1/caller", gateway.http);
        let preflight = client
            .request(reqwest::Method::OPTIONS, &url)
            .header("access-control-request-method", "POST")
            .header("access-control-request-headers", "authorization,idempotency-key");
        // The second is an error, which the page must be able to read too.
        for request in [preflight, client.get(&url)] {
            let sent = async { request.header("origin", origin).send().await };
            let response = cluster.runtime.block_on(sent).unwrap();
            let allowed = response.headers().get("access-control-allow-origin");
            assert_eq!(allowed.map(|it| it.to_str().unwrap()), is_allowed.then_some(origin));
            assert!(!response.headers().contains_key("access-control-allow-credentials"));
        }
    }
}
