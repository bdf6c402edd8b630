//! Whatever happens to the server or the stream, the feed continues or exits with the cause.

use serde_json::Value::Null;
use serde_json::json;

use super::fixture::Fixture;

#[test]
#[ignore = "needs nats-server; run by `make full`"]
fn a_new_stream_ignores_the_checkpoint_of_the_deleted_one() {
    let nats = Fixture::start("");
    let feed = nats.feed("--since 2200-01-01T00:00:00Z");
    nats.wait_for("KV_paycore_feed", 1);
    drop(feed);
    nats.call("DELETE.PAYCORE", &Null);
    let _feed = nats.feed("");
    nats.wait_for("PAYCORE", 1);
}

#[test]
#[ignore = "needs nats-server; run by `make full`"]
fn a_misspelt_type_is_refused_and_skips_nothing() {
    let nats = Fixture::start("");
    nats.assert_exits(nats.feed("--type account.opend"), "the nearest is account.opened");
    let _feed = nats.feed("--type account.opened");
    nats.wait_for("PAYCORE", 1);
}

#[test]
#[ignore = "needs nats-server; run by `make full`"]
fn a_running_feed_refills_what_nats_has_lost() {
    let mut nats = Fixture::start("");
    let feed = nats.feed("");
    nats.wait_for("PAYCORE", 1);
    nats.call("DELETE.PAYCORE", &Null);
    nats.wait_for("PAYCORE", 1);
    nats.call("DELETE.KV_paycore_feed", &Null);
    nats.add_event();
    nats.wait_for("KV_paycore_feed", 1);
    nats.replace_server("");
    nats.wait_for("PAYCORE", 2);

    // With nothing to resume from, the feed skips the duplicates and reaches the new event.
    drop(feed);
    nats.call("PURGE.PAYCORE", &Null);
    nats.call("DELETE.KV_paycore_feed", &Null);
    nats.add_event();
    let feed = nats.feed("");
    nats.wait_for("PAYCORE", 1);
    assert!(nats.log().contains("events may repeat"), "{}", nats.log());

    nats.replace_server("authorization { token: other }");
    nats.assert_exits(feed, "authorization violation");
}

#[test]
#[ignore = "needs nats-server; run by `make full`"]
fn a_stream_that_cannot_take_the_events_ends_the_feed() {
    let mut nats = Fixture::start("");
    nats.add_event();
    for (setting, value, cause) in [
        ("subjects", json!(["paycore.charge.*"]), "does not take paycore.account.opened"),
        ("max_msg_size", json!(100), "message size exceeds"),
        ("max_msgs", json!(1), "maximum messages exceeded"),
        ("no_ack", json!(true), "no_ack"),
        ("sealed", json!(true), "sealed"),
    ] {
        let mut config =
            json!({ "name": "PAYCORE", "subjects": ["*.account.*"], "discard": "new" });
        assert_eq!(nats.call("CREATE.PAYCORE", &config)["error"], Null);
        config[setting] = value;
        assert_eq!(nats.call("UPDATE.PAYCORE", &config)["error"], Null);
        nats.assert_exits(nats.feed(""), cause);
        nats.call("DELETE.PAYCORE", &Null);
    }
    let user = r#"{ user: u, password: p, permissions: { publish: { deny: "paycore.>" } } }"#;
    nats.replace_server(&format!("authorization {{ users: [{user}] }}\nno_auth_user: u"));
    nats.assert_exits(nats.feed(""), "paycore.account.opened");
}
