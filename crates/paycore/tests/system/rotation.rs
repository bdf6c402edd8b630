//! Every secret is replaced in the three steps of `docs/tls.md`, and certificates are renewed before they expire.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

use std::fs;
use std::io::Write as _;
use std::process::Stdio;

use jiff::{SignedDuration, Timestamp};

use crate::support::receiver::Receiver;
use crate::support::{Cluster, free, until};

/// A section's contents at first, and after each step.
const STEPS: [&str; 4] = [
    "secret = 'old'\n",
    "secret = 'old'\nalso_accept = ['new']\n",
    "secret = 'new'\nalso_accept = ['old']\n",
    "secret = 'new'\n",
];

const PASSWORDS: &str = "[passwords]\nsecret_for_owners = 'old'";

fn cluster(section: &str) -> Cluster {
    let builder = Cluster::builder().file("old", &"a".repeat(64)).file("new", &"b".repeat(64));
    builder.config(&format!("{section}\n{}", STEPS[0])).start()
}

fn restart(cluster: &mut Cluster) {
    cluster.stop_gateway();
    cluster.stop_node(1);
    cluster.start_all();
    cluster.leader();
}

/// The error of a gateway that does not start.
fn refusal(cluster: &Cluster, topology: &str) -> String {
    let words = format!("gateway --topology {topology} --listen {} --http {}", free(), free());
    let (code, err) = cluster.refused(&words);
    assert_eq!(code, 78, "{err}");
    err
}

fn take_step(cluster: &mut Cluster, step: usize) {
    cluster.edit_topology("cluster.toml", &[(STEPS[step - 1], STEPS[step])]);
    if step == 3 {
        let err = refusal(cluster, "cluster.toml");
        assert!(err.contains("also_accept"), "{err}");
        let entry = err.split('"').find(|part| part.contains(".secret=")).unwrap();
        let accepting = format!("accept_changes = [{entry:?}]\nshards = 1");
        cluster.edit_topology("cluster.toml", &[("shards = 1", &accepting)]);
    }
    restart(cluster);
}

fn open(cluster: &Cluster) -> String {
    let opened = cluster.json("account open --currency CNY --opening 100.00");
    opened["account"].as_str().unwrap().to_owned()
}

/// Runs a command that reads standard input. Returns whether it succeeds.
fn succeeds(cluster: &Cluster, words: &str, input: &str) -> bool {
    let mut command = cluster.command(words);
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::null()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
    child.wait().unwrap().success()
}

#[test]
fn passwords_under_the_old_and_the_new_secret_work_side_by_side() {
    let mut cluster = cluster(PASSWORDS);
    let [early, late] = [(); 2].map(|()| open(&cluster));
    let check = |cluster: &Cluster, account: &str, password: &str| {
        succeeds(cluster, &format!("password check {account}"), password)
    };
    assert!(succeeds(&cluster, &format!("password set {early}"), "135790\n"));
    // An unset variable gives an empty line, which must not remove the password.
    assert!(!succeeds(&cluster, &format!("password set {early}"), "\n"));
    take_step(&mut cluster, 1);
    take_step(&mut cluster, 2);
    assert!(succeeds(&cluster, &format!("password set {late}"), "246801\n"));
    // Four wrong attempts do not lock, so each was counted once.
    assert!((0..4).all(|_| !check(&cluster, &early, "000000\n")));
    assert!(check(&cluster, &early, "135790\n") && check(&cluster, &late, "246801\n"));
    let change = format!("password set {early} --change --idempotency-key change-1");
    for _ in ["a change", "its retry, when the old password is no longer stored"] {
        assert!(succeeds(&cluster, &change, "135790\n975310\n"));
    }
    assert!(check(&cluster, &early, "975310\n"));
}

#[test]
fn a_password_secret_is_retired_and_never_dropped() {
    let mut cluster = cluster(PASSWORDS);
    let [account, shop] = [(); 2].map(|()| open(&cluster));
    assert!(succeeds(&cluster, &format!("password set {account}"), "135790\n"));
    let payer_code = |cluster: &Cluster| {
        let shown = cluster.run(&format!("code payer {account}")).1;
        shown.split_whitespace().find(|word| word.starts_with("paycore:")).unwrap().to_owned()
    };
    let collect = |cluster: &Cluster, code: &str| {
        cluster.run(&format!("charge collect {shop} {code} 1.00 --currency CNY"))
    };
    let old_code = payer_code(&cluster);

    let dropped = (STEPS[0], STEPS[3]);
    let [old, new] =
        ["a", "b"].map(|digit| access::MacKey::read(&digit.repeat(64)).unwrap().fingerprint());
    let accepting = format!("accept_changes = ['passwords.secret=fingerprint:{new}']\nshards = 1");
    let section = format!("{PASSWORDS}\n{}", STEPS[0]);
    for (edits, says) in [
        (vec![dropped], "would be locked out"),
        (vec![dropped, ("shards = 1", accepting.as_str())], "would lock customers out"),
        (vec![(section.as_str(), "")], "put `[passwords]` back"),
        (vec![(STEPS[0], "secret = 'old'\nretired = ['old']\n")], "still accepted"),
        (vec![(STEPS[0], "secret = 'new'\nlost = ['old']\n")], "not a fingerprint"),
    ] {
        cluster.edit_topology("edited.toml", &edits);
        let err = refusal(&cluster, "edited.toml");
        assert!(err.contains(says), "{says}: {err}");
    }

    let retired = "secret = 'new'\nretired = ['old']\n";
    cluster.edit_topology("cluster.toml", &[(STEPS[0], retired)]);
    restart(&mut cluster);
    let check = format!("password check {account}");
    assert!(succeeds(&cluster, &check, "135790\n"));
    let refused = collect(&cluster, &old_code).2;
    assert!(refused.contains("INVALID_FIELD"), "{refused}");
    assert_eq!(collect(&cluster, &payer_code(&cluster)).0, 0);

    cluster.edit_topology("cluster.toml", &[(retired, STEPS[3])]);
    let err = refusal(&cluster, "cluster.toml");
    assert!(err.contains(&format!("[{old:?}]")), "{err}");
    let lost = format!("{}lost = [{old:?}]\n", STEPS[3]);
    cluster.edit_topology("cluster.toml", &[(STEPS[3], &lost)]);
    restart(&mut cluster);
    assert!(succeeds(&cluster, &format!("password set {account} --reset"), "246801\n"));
    assert!(succeeds(&cluster, &check, "246801\n"));
}

#[test]
fn an_owner_stays_one_person_through_a_rotation() {
    let mut cluster = cluster("[passwords]");
    let shop = open(&cluster);
    let pay = |cluster: &Cluster| {
        let wallet = "account open --currency CNY --opening 600.00 --owner lin --class 1";
        let wallet = cluster.json(wallet)["account"].as_str().unwrap().to_owned();
        cluster.run(&format!("pay {wallet} {shop} 600.00 --currency CNY"))
    };
    assert_eq!(pay(&cluster).0, 0);
    cluster.edit_topology("cluster.toml", &[(STEPS[0], STEPS[2])]);
    let gateway = format!("gateway --topology cluster.toml --listen {} --http {}", free(), free());
    let (code, said) = cluster.refused(&gateway);
    assert!(code == 78 && said.contains("set `passwords.secret_for_owners`"), "{said}");
    cluster.edit_topology("cluster.toml", &[("[passwords]", PASSWORDS)]);
    restart(&mut cluster);
    let (_, _, said) = pay(&cluster);
    assert!(said.contains("LIMIT_EXCEEDED"), "{said}");
}

#[test]
fn a_gateway_that_has_missed_a_step_locks_nobody_out() {
    let cluster = cluster(PASSWORDS);
    let account = open(&cluster);
    cluster.edit_topology("ahead.toml", &[(STEPS[0], STEPS[2])]);
    let address = free();
    let words = format!("gateway --topology ahead.toml --listen {address} --http {}", free());
    let mut ahead = cluster.command(&words).stderr(Stdio::null()).spawn().unwrap();
    let at_ahead = |verb: &str| {
        succeeds(&cluster, &format!("password {verb} {account} -e http://{address}"), "135790\n")
    };
    until("the password is set under the new secret", || at_ahead("set").then_some(()));
    let check = format!("password check {account}");
    assert!(!succeeds(&cluster, &check, "135790\n"));
    until("it notices", || cluster.log_of("gateway").find("a node has other settings"));
    assert!((0..5).all(|_| !succeeds(&cluster, &check, "135790\n")));
    let is_accepted = at_ahead("check");
    ahead.kill().unwrap();
    ahead.wait().unwrap();
    assert!(is_accepted);
}

#[test]
fn webhooks_are_signed_under_both_secrets_meanwhile() {
    let mut cluster = cluster("[callbacks]\nprivate = true");
    let (receiver, payer, shop) = (Receiver::start(|_, _| 200), open(&cluster), open(&cluster));
    let set = format!("webhook set {shop} {} --header X-Token:s3cret", receiver.url);
    cluster.json(&set);
    let keys = |cluster: &Cluster| -> Vec<String> {
        let text = cluster.run(&format!("webhook secret {shop}")).1;
        text.split_whitespace().filter(|word| word.starts_with("whsec_")).map(Into::into).collect()
    };
    let old = keys(&cluster).remove(0);
    take_step(&mut cluster, 1);
    let new = keys(&cluster).into_iter().find(|key| *key != old).unwrap();
    for (step, valid) in [(1, [true, true]), (2, [true, true]), (3, [false, true])] {
        if step == 2 {
            take_step(&mut cluster, step);
        } else if step == 3 {
            cluster
                .edit_topology("cluster.toml", &[("also_accept = ['old']", "retired = ['old']")]);
            restart(&mut cluster);
        }
        let before = receiver.messages().len();
        cluster.json(&format!("transfer {payer} {shop} 1.00 --currency CNY"));
        let message = until("it arrives", || receiver.messages().get(before).cloned());
        assert_eq!(message.headers["x-token"], "s3cret");
        let headers = message
            .headers
            .iter()
            .map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap()));
        let headers: http::HeaderMap = headers.collect();
        let verifies = |key: &String| {
            let webhook = standardwebhooks::Webhook::new(key).unwrap();
            webhook.verify(message.body.as_bytes(), &headers).is_ok()
        };
        assert_eq!([&old, &new].map(verifies), valid, "step {step}");
    }
}

#[test]
fn a_bank_may_sign_with_either_secret() {
    let address = free();
    let mut cluster =
        cluster(&format!("[[banks]]\nname = 'sim'\nnumber = 1\naddress = '{address}'"));
    let account = open(&cluster);
    let words = format!("bank-sim --listen {address} --secret new --also-accept old");
    let mut bank = cluster.command(&words).stderr(Stdio::null()).spawn().unwrap();
    until("the bank listens", || std::net::TcpStream::connect(&address).ok());
    let bind = format!("card bind {account} sim --timeout 2s");
    let binds = |cluster: &Cluster| succeeds(cluster, &bind, "6200000000000005\n");
    let before = binds(&cluster);
    take_step(&mut cluster, 1);
    let after = binds(&cluster);
    bank.kill().unwrap();
    bank.wait().unwrap();
    assert_eq!((before, after), (false, true));
}

#[test]
fn api_keys_outlive_a_new_mac_key() {
    let mut root = String::new();
    let cluster = Cluster::builder().api_keys().start_after(|cluster| {
        root = cluster.run("keys new --tenant 0 --scope admin --name root --file keys.toml").1;
    });
    let new_key = |name: &str| {
        let words = format!("keys new --tenant 0 --scope admin --name {name} --api-key {root}");
        cluster.json(&words)["key"].as_str().unwrap().to_owned()
    };
    let works = |key: &str| cluster.run(&format!("keys list --api-key {key}")).0 == 0;
    let early = new_key("early");
    let path = cluster.home.path().join("keys.toml");
    let text = fs::read_to_string(&path).unwrap();
    let old = text.split('"').nth(1).unwrap();
    let rewrite = |value: String| {
        let reads = || cluster.log_of("gateway").matches("keys read again").count();
        let before = reads();
        fs::write(path.with_extension("new"), text.replace(&format!("{old:?}"), &value)).unwrap();
        fs::rename(path.with_extension("new"), &path).unwrap();
        until("the gateway reads it", || (reads() > before).then_some(()));
    };
    rewrite(format!("{:?}\nalso_accept = [{old:?}]", "b".repeat(64)));
    let late = new_key("late");
    until("all three work", || [&root, &early, &late].iter().all(|key| works(key)).then_some(()));
    rewrite(format!("{:?}", "b".repeat(64)));
    assert!(works(&late) && !works(&early));
}

#[test]
fn a_gateways_certificate_keeps_a_load_balancers_name() {
    let cluster = Cluster::builder().tls("optional").start();
    cluster.leader();
    let issue = |words: &str| format!("config cert {words} --dir certs --topology cluster.toml");
    let hosts = |words: &str| cluster.json(&issue(words))["hosts"].to_string();
    let by_name =
        format!("audit -e https://{}", cluster.endpoint.replace("127.0.0.1", "localhost"));
    assert_eq!(cluster.run(&by_name).0, 78);

    let all = r#"["127.0.0.1","localhost","fd00::9"]"#;
    assert_eq!(hosts("gateway-1 --hosts localhost,fd00::9"), all);
    assert_eq!(hosts("gateway-1"), all, "a renewal keeps them");
    until("the name is accepted", || (cluster.run(&by_name).0 == 0).then_some(()));
    assert_eq!(hosts("gateway-1 --hosts 127.0.0.1"), r#"["127.0.0.1"]"#);
    for refused in ["gateway-1 --hosts node.dev-1.PAYCORE", "node-1 --hosts localhost"] {
        assert_eq!(cluster.run(&issue(refused)).0, 64, "{refused}");
    }
}

#[test]
fn a_certificate_that_expires_is_announced_and_renewed() {
    let cluster = Cluster::builder().tls("optional").start();
    cluster.leader();
    let days_left = |process: &str| {
        let name = "paycore_certificate_expiry_timestamp_seconds";
        let first = cluster.metric(process, name).into_iter().reduce(f64::min).unwrap();
        let at = Timestamp::UNIX_EPOCH + SignedDuration::from_secs_f64(first);
        at.duration_since(Timestamp::now()).as_hours() / 24
    };
    let status = || cluster.run("cluster status --topology cluster.toml").1;
    assert!(status().contains("first certificate to expire") && !status().contains("renew"));
    let key = fs::read(cluster.home.path().join("certs/node-1.key")).unwrap();

    for (days, warns) in [(3, true), (90, false)] {
        for (name, process) in [("node-1", "n1"), ("gateway-1", "gateway")] {
            cluster.json(&format!(
                "config cert {name} --dir certs --topology cluster.toml --days {days}"
            ));
            until("the metric follows", || (days_left(process) == days - 1).then_some(()));
            until("the log has warned", || cluster.log_of(process).find("expires soon"));
        }
        assert_eq!(status().contains("a certificate expires at"), warns);
        open(&cluster);
    }
    assert_eq!(fs::read(cluster.home.path().join("certs/node-1.key")).unwrap(), key);

    cluster.make_certs("other");
    fs::copy(cluster.home.path().join("other/ca.key"), cluster.home.path().join("certs/ca.key"))
        .unwrap();
    let (code, _, err) = cluster.run("config cert node-1 --dir certs --topology cluster.toml");
    assert!(code == 78 && err.contains("no certificate belongs"), "{err}");
}
