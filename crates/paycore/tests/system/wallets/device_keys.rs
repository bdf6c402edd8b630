//! The life of a device key, and the ways in which a signature travels. `table` and `consent` sign every kind of call.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use client::{
    AccountId, Client, Error, NewEnvelope, NewTransaction, PasswordRequest, Posted, Request, Split,
    new_key,
};
use ledger::Time;
use serde_json::{Value, json};
use wire::proto::v1;

use super::{OPENING, PASSWORD, available, fen, open};
use crate::phone::Phone;
use crate::script::{Script, Step};
use crate::support::bank::Bank;
use crate::support::{Cluster, free};

fn start() -> Cluster {
    let cluster = Cluster::builder().nodes(1).shards(2).start_with_bank(&free(), 60);
    cluster.introduced();
    cluster
}

async fn wallet(client: &Client) -> (AccountId, Phone) {
    let wallet = open(client, true).await;
    client.ask_password(&PasswordRequest::set(wallet, None, Some(PASSWORD))).await.unwrap();
    (wallet, Phone::enrolled(client, wallet, PASSWORD).await)
}

fn code(result: &Result<Posted, Error>) -> &str {
    match result {
        Ok(posted) if posted.replayed => "replayed",
        Ok(_) => "posted",
        Err(error) => error.code().unwrap(),
    }
}

#[test]
fn the_message_is_that_of_the_shared_vectors() {
    let vectors = std::fs::read("../../sdks/signature-vectors.json").unwrap();
    let vectors: Vec<Value> = serde_json::from_slice(&vectors).unwrap();
    assert!(vectors.len() > 2);
    for vector in vectors {
        let text = |name: &str| vector[name].as_str().unwrap();
        let [body, expected] =
            ["body_base64", "message_base64"].map(|it| STANDARD.decode(text(it)).unwrap());
        let expires = vector["expire_ms"].as_u64().unwrap();
        let message = wire::signature::message(
            text("key"),
            expires,
            text("call"),
            text("idempotency_key"),
            &body,
        );
        assert_eq!(message, expected, "{}", text("name"));
    }
}

#[test]
fn a_signature_pays_once_while_its_key_and_its_time_last() {
    let cluster = start();
    let bank = Bank::open(&cluster.endpoint);
    let client = &bank.client;
    bank.runtime.block_on(async {
        let ((me, phone), (other, others_phone)) = (wallet(client).await, wallet(client).await);
        let (device, now) =
            (phone.device(), jiff::Timestamp::now().as_millisecond().unsigned_abs());
        let send =
            Request::from(NewEnvelope::new(me, fen(100), Split::Even(2)).with_greeting("新年好"));
        let attempt =
            async |device| code(&client.send(&send.clone().signed(&device)).await).to_owned();
        for expires in [now - 1_000, now + 360_000] {
            assert_eq!(
                attempt(device.clone().expiring_at(Time(expires))).await,
                "SIGNATURE_EXPIRED"
            );
        }
        let borrowed = Phone { name: phone.name.clone(), ..others_phone.clone() };
        assert_eq!(attempt(borrowed.device()).await, "DEVICE_KEY_NOT_FOUND");
        assert_eq!(attempt(device.clone()).await, "posted");
        assert_eq!(attempt(device.clone()).await, "replayed");
        assert_eq!(attempt(device.clone().expiring_at(Time(1))).await, "replayed");
        assert_eq!(code(&client.send(&send).await), "replayed");

        let pay = || Request::transfer(me, other, fen(1));
        assert_eq!(
            code(&client.send(&pay().signed(&others_phone.device())).await),
            "AUTHORIZATION_NEEDED"
        );
        let signing = client.with_device(&device);
        let later_payer = NewTransaction::default().leg(other, me, fen(1)).leg(me, other, fen(2));
        assert_eq!(
            code(&signing.create_transaction(&later_payer, &new_key()).await),
            "INVALID_FIELD"
        );

        let sign_in = v1::CreateCustomerSessionRequest {
            idempotency_key: new_key(),
            account: format!("accounts/{me}"),
            ..Default::default()
        };
        let session = client.create_customer_session(&sign_in).await.unwrap().secret;
        let restricted = signing.clone().with_api_key(&session).unwrap();
        assert_eq!(code(&restricted.send(&pay()).await), "PERMISSION_DENIED");
        assert_eq!(
            code(&restricted.send(&NewEnvelope::new(me, fen(10), Split::Even(1)).into()).await),
            "posted"
        );

        let second = Phone::enrolled(client, me, PASSWORD).await;
        client.revoke_device_key(&phone.name, "lost").await.unwrap();
        assert_eq!(code(&signing.send(&pay()).await), "DEVICE_KEY_NOT_FOUND");
        let signing = client.with_device(&second.device());
        assert_eq!(code(&signing.send(&pay()).await), "posted");
        client
            .ask_password(&PasswordRequest::set(me, Some(PASSWORD), Some("246810")))
            .await
            .unwrap();
        assert_eq!(code(&signing.send(&pay()).await), "DEVICE_KEY_NOT_FOUND");
        assert_eq!(available(client, me).await, OPENING - 111);

        for _ in 0..5 {
            client.ask_password(&PasswordRequest::check(other, "000000")).await.unwrap_err();
        }
        let locked = Request::transfer(other, me, fen(1)).signed(&others_phone.device());
        assert_eq!(code(&client.send(&locked).await), "PASSWORD_LOCKED");
    });
}

#[test]
fn sends_and_signed_requests_keep_their_places_in_batches_and_sessions() {
    let cluster = start();
    let bank = Bank::open(&cluster.endpoint);
    let client = &bank.client;
    bank.runtime.block_on(async {
        let ((me, phone), plain) = (wallet(client).await, open(client, false).await);
        let (device, send) = (phone.device(), |from| {
            Request::from(NewEnvelope::new(from, fen(10), Split::Lucky(2)))
        });
        let round = || {
            [
                (send(me).signed(&device), "posted"),
                (Request::transfer(me, plain, fen(1)), "AUTHORIZATION_NEEDED"),
                (send(plain), "posted"),
                (send(me).signed(&device.clone().expiring_at(Time(1))), "SIGNATURE_EXPIRED"),
                (Request::transfer(me, plain, fen(1)).signed(&device), "posted"),
                (Request::close_account(me).signed(&device), "INVALID_FIELD"),
                (Request::transfer(plain, me, fen(1)), "posted"),
                (send(me), "AUTHORIZATION_NEEDED"),
            ]
        };
        let session = client.session();
        for is_batch in [true, false] {
            let (requests, codes): (Vec<_>, Vec<_>) = (0..5).flat_map(|_| round()).unzip();
            for done in ["posted", "replayed"] {
                let results = if is_batch {
                    client.send_batch(&requests).await
                } else {
                    session.send(&requests).await.unwrap().await
                };
                let expected: Vec<_> =
                    codes.iter().map(|it| if *it == "posted" { done } else { it }).collect();
                assert_eq!(results.iter().map(code).collect::<Vec<_>>(), expected);
                assert!(results[0].as_ref().unwrap().envelope.is_some());
            }
        }
        assert_eq!(available(client, me).await, OPENING - 100);
    });
}

#[test]
fn a_phone_enrols_and_pays_over_http_with_its_session() {
    let cluster = start();
    let (mut script, mut phone) = (Script::new(&cluster.http), Phone::new());
    script.set("$public", &phone.public_key());
    script.set("$off_curve", &format!("BA{}", "A".repeat(85)));
    let steps = r#"
first $me = accounts {"currency_code": "CNY", "opening_balance": ¥100, "is_protected": true}
first $shop = accounts {"currency_code": "CNY"}
first aliases {"alias": "acc_shop", "account": "$shop"}
first !PASSWORD_NOT_SET $me/device-keys {"password": "834159", "public_key": "$public"}
first $me/password:set {"new_password": "834159"}
first $session = $me/sessions {}
first as $session !PASSWORD_WRONG $me/device-keys {"password": "000000", "public_key": "$public"}
first as $session !INVALID_FIELD $me/device-keys {"password": "834159", "public_key": "$off_curve"}
first $phone/name = as $session $me/device-keys {"password": "834159", "public_key": "$public", "label": "Phone"}
first as $session $me/security /protection/device_keys/0/name "$phone"
signed as $session $me:pay {"payee": "$shop", "amount": ¥1}
signed as $session envelopes {"sender_account": "$me", "amount": ¥2, "share_count": 1, "split": "even"}
signed as $session !PERMISSION_DENIED transfers {"debit_account": "$me", "credit_account": "$shop", "amount": ¥3}
signed transfers {"debit_account": "$me", "credit_account": "$shop", "amount": ¥3}
signed !INVALID_FIELD transfers {"debit_account": "$me", "credit_account": "acc_shop", "amount": ¥3} -> alias
signed as $session $me/authorizations {"payments": [{"payee": "$shop", "amount": ¥4}]} -> device_key
signed !INVALID_FIELD $me/standing-authorizations {"scope": "payment_code", "payment_max": ¥5, "day_max": ¥5}
signed !INVALID_FIELD $me/device-keys {"public_key": "$public"}
signed !INVALID_FIELD batches {"requests": []}
last !INVALID_FIELD $me/authorizations {"method": "device_key", "payments": [{"payee": "$shop", "amount": ¥4}]}
last $me/personal-data -> $public
last as $session $phone:revoke {}
last !AUTHORIZATION_NEEDED $me:pay {"payee": "$shop", "amount": ¥4}
last $me /available/amount 8800
last $me/events?limit=200 -> device_key.created
last $me/events?limit=200 -> device_key.revoked
last $me/events?limit=200 -> "method":"device_key"
last audit/records ~> device key"#;
    script.run(steps, "first").unwrap();
    phone.name = script.fill("$phone");
    for step in crate::script::lines(steps, "signed") {
        script
            .step_with(&Step::parse(step), |request| request.signed(&phone).send(&cluster.http))
            .unwrap();
    }

    // A changed request must not take the key for an offer of its own.
    let offer = r#"offers {"sender_account": "$me", "receiver_account": "$shop", "amount": ¥1}"#;
    let offer = script.request(&Step::parse(offer)).signed(&phone);
    let changed = crate::script::Request {
        body: offer.body.as_ref().map(|it| it.replace(": 100,", ": 900,")),
        ..offer.clone()
    };
    assert_eq!(changed.send(&cluster.http).unwrap_err()["code"], "SIGNATURE_INVALID");
    offer.send(&cluster.http).unwrap();

    // Each kind of caller could get a spare key of its own for an authorization.
    let mut taken = script
        .request(&Step::parse(r#"as $session $me/customer:set-limit {"day_max_minor": 100000}"#));
    let authorize = script.request(&Step::parse(
        r#"$me/authorizations {"payments": [{"payee": "$shop", "amount": ¥9}]}"#,
    ));
    taken.idempotency_key.clone_from(&authorize.idempotency_key);
    taken.send(&cluster.http).unwrap();
    assert_eq!(authorize.signed(&phone).send(&cluster.http).unwrap_err()["code"], "KEY_REUSED");

    let send = script.request(&Step::parse(
        r#"envelopes {"sender_account": "$me", "amount": ¥5, "share_count": 1, "split": "even"}"#,
    ));
    let mut both = send.clone().signed(&phone);
    both.idempotency_key.clone_from(&send.idempotency_key);
    assert_eq!(both.send(&cluster.http).unwrap_err()["code"], "INVALID_FIELD");
    let body = send.body.as_deref().unwrap();
    let signed = |key| json!({"signed": {"path": send.path, "body": body, "signature": phone.header(&send.path, key, body)}});
    let mut spoiled = signed("spoiled");
    spoiled["signed"]["body"] = json!(body.replace("500", "600"));
    let plain = json!({"idempotency_key": "plain", "create_envelope": serde_json::from_str::<Value>(body).unwrap()});
    let close =
        json!({"idempotency_key": "close", "name": script.fill("$shop"), "close_account": {}});
    let batch = json!({"requests": [spoiled, close, signed("once"), plain]});
    let answer =
        script.request(&Step::parse(&format!("batches {batch}"))).send(&cluster.http).unwrap();
    for (place, text) in
        ["SIGNATURE_INVALID", "ACCOUNT_IN_USE", "envelopes/env_", "AUTHORIZATION_NEEDED"]
            .iter()
            .enumerate()
    {
        assert!(answer["outcomes"][place].to_string().contains(text), "{place}: {answer}");
    }
    script.run(steps, "last").unwrap();
}
