//! A protected wallet with a device key. Its signed payment has a key from the future, and metadata that is indexed under a secret.

use jiff::Timestamp;
use serde_json::json;

use crate::phone::Phone;
use crate::stored::api::{Request, text};
use crate::stored::round::{RoundWriter, StoredRound, time, transfer};

const PASSWORD: &str = "223606";
const PRICE: i64 = 450;

fn payment(phone: &Phone, now: Timestamp, key: &str, [wallet, kiosk]: [&str; 2]) -> Request {
    let mut body = transfer(wallet, kiosk, PRICE);
    body["metadata"] = json!({ "paid_by": wallet });
    let signature = phone.header_at(now, "/v1/transfers", key, &body.to_string());
    Request { signature: Some(signature), ..Request::post("transfers", key, body) }
}

fn payments_of(wallet: &str) -> String {
    format!("transfers?metadata[paid_by]={wallet}")
}

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let wallet = round.open("signing wallet", 1, 2 * PRICE);
    let kiosk = round.open("kiosk", 0, 0);
    round.api().post(&format!("{wallet}/password:set"), json!({ "new_password": PASSWORD }));
    round.post(&format!("{wallet}:protect"), json!({}));
    let private_key = Phone::new_private_key();
    let mut phone = Phone::with_private_key(&private_key);
    let key = json!({ "password": PASSWORD, "public_key": phone.public_key(), "label": "Phone" });
    // Not recorded for replay: the key of a call with a password is kept for ten minutes.
    phone.name = text(&round.api().post(&format!("{wallet}/device-keys"), key)["name"]);
    round.label("private key", &private_key);
    round.label("device key", &phone.name);
    round.watch(&format!("{wallet}/protection"));

    let early = format!("ffffffff-ffff-7000-8000-{:012x}", round.number());
    round.send(&payment(&phone, round.now, &early, [&wallet, &kiosk])).success();
    round.watch(&payments_of(&wallet));
}

/// The key pays until it is revoked, after a restore once it is confirmed, and the list finds the old payment beside the new one.
pub(super) fn finish(round: &StoredRound<'_>) {
    let (api, accounts) = (round.api(), ["signing wallet", "kiosk"].map(|it| round.name(it)));
    let name = round.name("device key").to_owned();
    let phone = Phone { name, ..Phone::with_private_key(round.name("private key")) };
    let write = round.call("kiosk", ":set-metadata", json!({ "metadata": { "open": "yes" } }));
    let pay = |key: &str| api.send(&payment(&phone, time(&write["post_time"]), key, accounts));
    if round.deployment.is_restored {
        assert_eq!(pay("signed").answer["code"], "DEVICE_KEY_NOT_FOUND");
        let (path, body) =
            (format!("{}/password:check", accounts[0]), json!({ "password": PASSWORD }));
        let signature = phone.header_at(
            time(&write["post_time"]),
            &format!("/v1/{path}"),
            "confirm",
            &body.to_string(),
        );
        api.send(&Request { signature: Some(signature), ..Request::post(&path, "confirm", body) })
            .success();
    }
    pay("signed").success();
    round.await_gain("kiosk", PRICE);
    assert_eq!(api.get(&payments_of(accounts[0]))["data"].as_array().unwrap().len(), 2);
    round.call("device key", ":revoke", json!({}));
    assert_eq!(pay("revoked").answer["code"], "DEVICE_KEY_NOT_FOUND");
}
