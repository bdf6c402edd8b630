//! A `.creds` file, a client certificate and a list of servers.

use async_nats::ConnectOptions;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use nkeys::KeyPair;
use serde_json::{Value, json};

use super::fixture::Fixture;
use crate::support::{Cluster, free};

fn jwt(issuer: &KeyPair, subject: &KeyPair, mut claims: Value) -> String {
    claims["version"] = json!(2);
    let header = json!({ "typ": "JWT", "alg": "ed25519-nkey" });
    let body = json!({ "iss": issuer.public_key(), "sub": subject.public_key(), "nats": claims });
    let signed = [header, body].map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
    format!("{signed}.{}", URL_SAFE_NO_PAD.encode(issuer.sign(signed.as_bytes()).unwrap()))
}

/// The settings of a server that trusts a new operator, and a user's credentials for it.
fn new_operator() -> (String, String) {
    let (operator, user) = (KeyPair::new_operator(), KeyPair::new_user());
    let (system, account) = (KeyPair::new_account(), KeyPair::new_account());
    let limits = json!({ "subs": -1, "data": -1, "payload": -1, "conn": -1, "disk_storage": -1 });
    let config = format!(
        "operator: {0}\nsystem_account: {1}\nresolver: MEMORY\nresolver_preload {{ {1}: {2}, {3}: {4} }}\n",
        jwt(&operator, &operator, json!({ "type": "operator" })),
        system.public_key(),
        jwt(&operator, &system, json!({ "type": "account" })),
        account.public_key(),
        jwt(&operator, &account, json!({ "type": "account", "limits": limits })),
    );
    let claims = json!({ "type": "user", "subs": -1, "data": -1, "payload": -1 });
    let blocks =
        [("NATS USER JWT", jwt(&account, &user, claims)), ("USER NKEY SEED", user.seed().unwrap())];
    let creds = blocks
        .map(|(name, text)| format!("-----BEGIN {name}-----\n{text}\n------END {name}------\n"));
    (config, creds.concat())
}

#[test]
#[ignore = "needs nats-server; run by `make ignored`"]
fn the_feed_logs_in_with_creds_and_a_certificate_at_the_server_that_is_up() {
    let authority = Cluster::builder().nodes(1).build();
    authority.make_certs("certs");
    let [ca, cert, key] = ["ca.pem", "node-1.pem", "node-1.key"]
        .map(|name| authority.home.path().join("certs").join(name).display().to_string());
    let (operator, creds) = new_operator();
    let mut nats = Fixture::start(&format!(
        "{operator}tls {{ ca_file: {ca:?}, cert_file: {cert:?}, key_file: {key:?}, verify: true, timeout: 60 }}"
    ));
    std::fs::write(nats.tenant.home.path().join("feed.creds"), creds.trim()).unwrap();
    let client = format!("--nats-ca {ca} --nats-cert {cert} --nats-key {key}");
    for (flags, cause) in [
        (client.clone(), "authorization violation"),
        (format!("--nats-ca {ca} --nats-creds feed.creds"), "cannot connect to NATS"),
        (format!("{client} --nats-creds absent"), "cannot read --nats-creds absent"),
        (format!("{client} --nats-creds nats.conf"), "--nats-creds nats.conf: cannot parse"),
    ] {
        nats.assert_exits(nats.feed(&flags), cause);
    }
    let servers = format!("tls://{},tls://{}", free(), nats.address);
    let _feed = nats.feed(&format!("{client} --nats-creds feed.creds --nats-url {servers}"));
    nats.login = ConnectOptions::with_credentials(&creds)
        .unwrap()
        .add_root_certificates(ca.into())
        .add_client_certificate(cert.into(), key.into());
    nats.wait_for("PAYCORE", 1);
}
