//! A restore revives nothing that was revoked after its backup, and neither the old cluster nor its gateway goes on.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test that panics has failed")]

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;

use crate::phone::Phone;
use crate::script::{Script, Step, first_word};
use crate::support::{Cluster, PATIENCE, get, until};

const BACK_UP: &str = "cluster backup backup --topology cluster.toml";
const RESTORE: &str = "cluster restore backup --topology cluster.toml --node 1 --data n1";

/// A line starts with the phone that signs it, or with `-`.
const BEFORE_THE_BACKUP: &str = r#"
- $me = accounts {"currency_code": "CNY", "opening_balance": ¥100, "is_protected": true}
- $shop = accounts {"currency_code": "CNY"}
- $me/password:set {"new_password": "834159"}
- $own/name = $me/device-keys {"password": "834159", "public_key": "$public_own"}
- $stolen/name = $me/device-keys {"password": "834159", "public_key": "$public_stolen"}
- $me/verification-methods:enable {"method": "one_time_code", "password": "834159"}
- $me/standing-authorizations {"password": "834159", "scope": "payment_code", "payment_max": ¥50, "day_max": ¥50}
- $me/standing-authorizations {"password": "834159", "scope": "account", "payee": "$shop", "payment_max": ¥1, "day_max": ¥9}
- $me/authorizations {"password": "834159", "payments": [{"payee": "$shop", "amount": ¥7}]}
- $session = $me/sessions {}
- $merchant $merchant_name/credential/name = $shop/merchant-keys {}
- $charge = as $merchant charges {"merchant_account": "$shop", "amount": ¥10}
stolen as $session $me:pay {"payee": "$charge", "amount": ¥10}"#;

const LOST: &str = r#"
- $stolen:revoke {}
stolen !DEVICE_KEY_NOT_FOUND $me:pay {"payee": "$shop", "amount": ¥50}"#;

const OLD_ACCESS_HAS_ENDED: &str = r#"
- $me ~> 9000
- as $session !UNAUTHENTICATED $me
- $session = $me/sessions {}
stolen as $session !DEVICE_KEY_NOT_FOUND $me:pay {"payee": "$shop", "amount": ¥50}
stolen as $session !DEVICE_KEY_NOT_FOUND $me/authorizations {"payments": [{"payee": "$shop", "amount": ¥50}]}
stolen as $session !PASSWORD_WRONG $me/password:check {"password": "000000"}
own as $session !DEVICE_KEY_NOT_FOUND $me:pay {"payee": "$shop", "amount": ¥2}
- as $session !AUTHORIZATION_NEEDED $me:pay {"payee": "$shop", "amount": ¥7}
- !METHOD_NOT_ENABLED $me/authorizations {"method": "one_time_code", "payments": [{"payee": "$shop", "amount": ¥50}]}
- $me/protection !> payment_code
- $me/protection /device_keys/0/needs_confirmation true
- as $session $me:pay {"payee": "$shop", "amount": ¥1}

- as $merchant $shop/balance
- as $merchant charges {"merchant_account": "$shop", "amount": ¥3}
- as $merchant !PERMISSION_DENIED $charge:refund {"units_minor": 100} -> before a restore
- as $merchant !PERMISSION_DENIED $charge:share {"shares": [{"account": "$me", "units_minor": 100}]} -> before a restore
- as $merchant !PERMISSION_DENIED $shop/payee:set {"return_url": "https://thief.example/"} -> before a restore
- as $merchant !PERMISSION_DENIED $shop/endpoint:set {"url": "https://thief.example/"} -> before a restore
- as $merchant !PERMISSION_DENIED $shop/endpoint/secret -> before a restore
- as $merchant !PERMISSION_DENIED $merchant_name:confirm {}
- $shop/credentials /credentials/0/needs_confirmation true"#;

/// The password confirms only the key that signs it.
const CONFIRMED: &str = r#"
- as $session $me/password:check {"password": "834159"}
own as $session !DEVICE_KEY_NOT_FOUND $me:pay {"payee": "$shop", "amount": ¥2}
own as $session $me/password:check {"password": "834159"}
own as $session $me:pay {"payee": "$shop", "amount": ¥2}
stolen as $session !DEVICE_KEY_NOT_FOUND $me:pay {"payee": "$shop", "amount": ¥50}
- $merchant_name:confirm {}
- as $merchant $charge:refund {"units_minor": 100}
- $shop/credentials !> needs_confirmation
- $me ~> 8800"#;

/// The backup of a restored cluster has confirmed keys and an unconfirmed one. A consent with the password confirms a key too.
const AFTER_A_SECOND_RESTORE: &str = r#"
- $me ~> 8800
own !DEVICE_KEY_NOT_FOUND $me:pay {"payee": "$shop", "amount": ¥2}
stolen !DEVICE_KEY_NOT_FOUND $me:pay {"payee": "$shop", "amount": ¥50}
- as $merchant !PERMISSION_DENIED $charge:refund {"units_minor": 100}
own !DEVICE_KEY_NOT_FOUND $me/funding-order {"sources": ["wallet"]}
own $me/funding-order {"sources": ["wallet"], "password": "834159"}
own $me:pay {"payee": "$shop", "amount": ¥2}"#;

struct Story {
    script: Script,
    phones: [(&'static str, Phone); 2],
}

impl Story {
    fn new(cluster: &Cluster) -> Self {
        let (mut script, phones) =
            (Script::new(&cluster.http), ["own", "stolen"].map(|name| (name, Phone::new())));
        for (name, phone) in &phones {
            script.set(&format!("$public_{name}"), &phone.public_key());
        }
        Self { script, phones }
    }

    fn run(&mut self, steps: &str) {
        let http = self.script.http.clone();
        for (signer, step) in steps.lines().filter(|line| !line.is_empty()).map(first_word) {
            let Some((_, phone)) = self.phones.iter().find(|(name, _)| *name == signer) else {
                self.script.step(step).unwrap();
                continue;
            };
            let phone = Phone { name: self.script.fill(&format!("${signer}")), ..phone.clone() };
            let signed = |request: crate::script::Request| request.signed(&phone).send(&http);
            self.script.step_with(&Step::parse(step), signed).unwrap();
        }
    }
}

/// Replaces the only node with a restored one, and returns what the restore printed.
fn restore_in_place(cluster: &mut Cluster) -> String {
    cluster.kill_node(1);
    std::fs::remove_dir_all(cluster.data(1)).unwrap();
    let (code, out, err) = cluster.run(RESTORE);
    assert_eq!(code, 0, "{err}");
    std::fs::remove_dir_all(cluster.home.path().join("backup")).unwrap();
    cluster.start_node(1);
    out
}

#[test]
fn old_sessions_end_and_old_keys_wait_for_their_owners() {
    let builder = Cluster::builder().shards(2).secret("passwords.secret");
    let mut cluster = builder.config("[passwords]\nsecret = \"passwords.secret\"\n").start();
    cluster.introduced();
    let restore = |cluster: &mut Cluster| {
        cluster.kill_gateway();
        restore_in_place(cluster);
        cluster.start_gateway();
        cluster.json("audit");
    };
    let mut story = Story::new(&cluster);
    story.run(BEFORE_THE_BACKUP);
    cluster.json(BACK_UP);
    story.run(LOST);

    restore(&mut cluster);
    story.run(OLD_ACCESS_HAS_ENDED);
    story.run(CONFIRMED);

    cluster.json(BACK_UP);
    restore(&mut cluster);
    story.run(AFTER_A_SECOND_RESTORE);
}

#[test]
fn a_restore_names_the_api_keys_that_work_again() {
    let mut root = String::new();
    let mut cluster = Cluster::builder().api_keys().start_after(|cluster| {
        let made = cluster.json("keys new --tenant 0 --scope admin --name root --file keys.toml");
        made["key"].as_str().unwrap().clone_into(&mut root);
    });
    until("it serves", || (cluster.run(&format!("audit --api-key {root}")).0 == 0).then_some(()));
    let as_root = |words: &str| cluster.json(&format!("{words} --api-key {root}"));
    for name in ["retired", "leaked"] {
        as_root(&format!("keys new --tenant 7 --scope read --name {name}"));
    }
    as_root("keys revoke retired");
    cluster.json(BACK_UP);
    as_root("keys revoke leaked");
    let out = restore_in_place(&mut cluster);
    assert!(out.contains("these work: leaked\n") && out.contains("payment passwords"), "{out}");
}

#[test]
fn a_restore_is_refused_while_an_old_node_answers() {
    let mut old = Cluster::builder().tls("required").start();
    old.introduced();
    old.json(BACK_UP);
    let backup = old.home.path().join("backup").display().to_string();
    let restore = format!("cluster restore {backup} --topology cluster.toml --node 1 --data new");
    let address = old.address(1);
    let assert_refused = |cluster: &Cluster, who: &str| {
        let (code, _, err) = cluster.run(&restore);
        let named = format!("{who} at {address}");
        assert!(code == 3 && err.contains("NODE_ALIVE") && err.contains(&named), "{code}: {err}");
        assert!(!cluster.home.path().join("new").exists());
    };
    assert_refused(&old, "node 1");

    // Only the backup tells this one where the old node is.
    let elsewhere = Cluster::builder().tls("required").build();
    assert_refused(&elsewhere, "a server with other certificates");
    for file in ["ca.pem", "node-1.pem", "node-1.key"] {
        let path = |cluster: &Cluster| cluster.home.path().join("certs").join(file);
        std::fs::copy(path(&old), path(&elsewhere)).unwrap();
    }
    assert_refused(&elsewhere, "node 1");

    old.json(&format!("{restore} --drill"));

    // A restored cluster at the old address has disks that the backup does not know.
    old.kill_node(1);
    std::fs::remove_dir_all(old.data(1)).unwrap();
    old.json(RESTORE);
    old.start_node(1);
    old.leader();
    assert_refused(&elsewhere, "node 1");
    old.kill_node(1);
    elsewhere.json(&restore);
}

#[test]
fn a_gateway_that_outlives_a_restore_exits_and_its_reader_learns_what_was_lost() {
    let mut cluster = Cluster::builder().start();
    cluster.introduced();
    let open = "account open --currency CNY";
    cluster.json(open);
    cluster.json(BACK_UP);
    let lost = cluster.json(open)["account"].as_str().unwrap().to_owned();

    let mut socket = TcpStream::connect(&cluster.http).unwrap();
    socket.set_read_timeout(Some(PATIENCE)).unwrap();
    write!(socket, "GET /v1/feed HTTP/1.0\r\nHost: localhost\r\n\r\n").unwrap();
    let (mut stream, mut read) = (BufReader::new(socket), String::new());
    while !(read.contains(&lost) && read.ends_with("\n\n")) {
        assert!(stream.read_line(&mut read).unwrap() > 0, "{read}");
    }
    let cursor = read.lines().rev().find_map(|line| line.strip_prefix("id: ")).unwrap();

    restore_in_place(&mut cluster);
    assert_eq!(cluster.end_of_gateway().code(), Some(75));
    let mut rest = String::new();
    drop(stream.read_to_string(&mut rest));
    assert!(!rest.contains("account."), "{rest}");

    cluster.start_gateway();
    cluster.json(open);
    let (status, body) = get(&cluster.http, &format!("/v1/feed?cursor={cursor}")).unwrap();
    assert!(status == 400 && body.contains("CURSOR_LOST"), "{body}");
}
