//! Customer sessions, one of them revoked, a merchant key and a display name.

use serde_json::json;

use crate::stored::api::{Request, text};
use crate::stored::round::{RoundWriter, StoredRound};

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let wallet = round.open("signed-in wallet", 3, 1_000);
    round.api().post(&format!("{wallet}/password:set"), json!({ "new_password": "141421" }));
    round.post(&format!("{wallet}:protect"), json!({}));
    for label in ["session", "revoked session"] {
        let body = json!({ "label": label, "ttl_ms": DAY_MS });
        let issued = round.post(&format!("{wallet}/sessions"), body);
        round.label(label, &text(&issued["secret"]));
        round.label(&format!("name of the {label}"), &text(&issued["credential"]["name"]));
    }
    round.post(&format!("{}:revoke", round.name("name of the revoked session")), json!({}));
    round.watch(&format!("{wallet}/credentials"));

    let shop = round.open("shop with a key", 0, 0);
    let profile =
        json!({ "display_name": "Corner Shop", "return_url": "https://shop.example/paid" });
    round.post(&format!("{shop}/payee:set"), profile);
    let issued = round.post(&format!("{shop}/merchant-keys"), json!({ "label": "Web shop" }));
    round.label("merchant key", &text(&issued["secret"]));
    round.watch(&format!("{shop}/payee"));
    round.watch(&format!("{shop}/credentials"));
}

pub(super) fn finish(round: &StoredRound<'_>) {
    if !round.deployment.is_restored {
        assert_eq!(status(round, "session", "signed-in wallet"), 200);
        assert_eq!(status(round, "session", "shop with a key"), 403);
        round.call("name of the session", ":revoke", json!({}));
    }
    expire(round);
}

/// The sessions have ended. The merchant key has no expiry.
pub(super) fn expire(round: &StoredRound<'_>) {
    for session in ["session", "revoked session"] {
        assert_eq!(status(round, session, "signed-in wallet"), 401, "{session}");
    }
    assert_eq!(status(round, "merchant key", "shop with a key"), 200);
}

/// The HTTP status of reading an account with a credential.
fn status(round: &StoredRound<'_>, credential: &str, account: &str) -> u16 {
    let api_key = Some(round.name(credential).to_owned());
    round.api().send(&Request { api_key, ..Request::get(round.name(account)) }).status
}
