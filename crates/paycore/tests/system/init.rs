//! `paycore init` and named contexts. `manual::tutorial` and `deploy::lifecycle` start what it writes.

#![allow(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

use crate::cli::Shell;
use crate::support::BINARY;

/// The content of every file below a folder, by its relative path.
pub(crate) fn files(folder: &Path) -> BTreeMap<String, Vec<u8>> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(folder).unwrap().map(Result::unwrap) {
        let name = entry.file_name().into_string().unwrap();
        if entry.path().is_dir() {
            let below = files(&entry.path()).into_iter();
            found.extend(below.map(|(file, bytes)| (format!("{name}/{file}"), bytes)));
        } else {
            found.insert(name, fs::read(entry.path()).unwrap());
        }
    }
    found
}

#[track_caller]
fn succeeds(shell: &Shell, words: &str) -> String {
    let (code, out, err) = shell.run(words);
    assert_eq!(code, 0, "{words}: {err}");
    out
}

#[track_caller]
fn fails(shell: &Shell, words: &str, expected: (i32, &str)) {
    let (code, _, err) = shell.run(words);
    assert!(code == expected.0 && err.contains(expected.1), "{words}: {code}: {err}");
}

/// Runs the script in a host's folder, with `root` as the host's file system.
fn install(shell: &Shell, folder: &str) -> Option<i32> {
    // The group is missing here, so its option is dropped.
    let script = r#"install() { shift 3; command install -D "$@"; }; . "$0""#;
    let mut command = Command::new("sh");
    command.args(["-c", script]).arg(shell.path(folder).join("install"));
    command.env("DESTDIR", shell.path("root")).output().unwrap().status.code()
}

#[test]
fn each_host_gets_only_its_own_secrets() {
    let shell = Shell::new();
    let out = succeeds(
        &shell,
        "init a.test=x B.test=y fd00::3=z --gateways g.test,a.test --shards 64 --day-offset +08:00",
    );
    assert!(out.contains("to 64 groups on 128 nodes") && !out.contains("pk_"), "{out}");
    assert!(out.contains("enable --now paycore-node@1 paycore-gateway'"), "{out}");
    let names = |host: &str| {
        let names: Vec<_> = files(&shell.path("prod/hosts").join(host)).into_keys().collect();
        names.join(" ")
    };
    assert_eq!(
        names("b.test"),
        "certs/ca.pem certs/node-2.key certs/node-2.pem cluster.toml install secrets/callbacks.secret"
    );
    assert_eq!(
        names("g.test"),
        "certs/ca.pem certs/gateway-1.key certs/gateway-1.pem cluster.toml gateway.env install \
         keys.toml secrets/callbacks.secret secrets/passwords.secret"
    );
    for file in files(&shell.path("prod")).into_keys().chain([String::new()]) {
        let mode = shell.path("prod").join(&file).metadata().unwrap().permissions().mode() & 0o777;
        let is_executable = file.is_empty() || file.ends_with("/install");
        assert_eq!(mode, if is_executable { 0o700 } else { 0o600 }, "{file}");
    }
    let topology = fs::read_to_string(shell.path("prod/hosts/a.test/cluster.toml")).unwrap();
    for text in ["groups = 1", "a.test:7100", "a.test:7101", "[fd00::3]:7100", "zone = \"z\""] {
        assert!(topology.contains(text), "{text}: {topology}");
    }
    assert!(!topology.contains("private"), "{topology}");
    assert_eq!(topology.matches("admin = \"127.0.0.1:740").count(), 5, "{topology}");
    assert!(
        out.contains("context use prod") && !succeeds(&shell, "config show").contains("g.test")
    );
    let settings = succeeds(&shell, "config show --context prod");
    assert!(settings.contains("https://g.test:7100,https://a.test:7100"), "{settings}");
    fails(&shell, "local start prod", (64, "outside loopback"));
}

#[test]
fn three_centres_get_the_shipped_layout() {
    let shell = Shell::new();
    let hosts = "e1=east e2=east w1=west w2=west r1=remote";
    succeeds(
        &shell,
        &format!("init {hosts} --replicas 5 --leader-zones east,west --day-offset +08:00"),
    );
    let layout = |file: &std::path::Path| {
        let text = fs::read_to_string(file).unwrap();
        let keys = ["[[", "zone =", "leader_zones =", "replicas ="];
        let lines = text.lines().filter(|line| keys.iter().any(|key| line.starts_with(key)));
        lines.collect::<Vec<_>>().join("\n")
    };
    let shipped = concat!(env!("CARGO_MANIFEST_DIR"), "/../../cluster-config/three-centres.toml");
    assert_eq!(layout(&shell.path("prod/cluster.toml")), layout(shipped.as_ref()));
}

#[test]
fn the_business_day_is_chosen_unless_the_machine_is_in_the_default_zone() {
    let shell = Shell::new();
    let init = |zone: &str| {
        let mut init = launcher::isolated_command(Path::new(BINARY), &shell.path(""));
        init.args(["init", "a=x", "b=y", "c=z", "--leader-zones", "x"]).env("TZ", zone);
        init.output().unwrap()
    };
    let refusal = String::from_utf8(init("EST5").stderr).unwrap();
    assert!(refusal.contains("--day-offset") && refusal.contains("-05:00"), "{refusal}");
    assert!(init("CST-8").status.success());
    let topology = fs::read_to_string(shell.path("prod/cluster.toml")).unwrap();
    assert_eq!(topology.matches("[[gateways]]").count(), 2, "one is outside the leader zone");

    shell.file("prod/cluster.toml", &topology.replace("day_offset =", "# day_offset ="));
    let node = "node --id 1 --data n1 --topology prod/cluster.toml";
    fails(&shell, node, (78, "`day_offset` is not set"));
}

#[test]
fn a_refused_init_changes_nothing() {
    let shell = Shell::new();
    succeeds(&shell, "init --local");
    let before = files(&shell.path(""));
    for (words, expected) in [
        ("--local", (64, "local already exists")),
        ("--local --out .", (64, "already exists")),
        ("--local --out other", (64, "the context `local` already exists")),
        ("--local --name default", (64, "the context `default` already exists")),
        ("--local --name Shop", (64, "`name` is `Shop`")),
        ("--local --name b --out no/such", (74, "no: No such file")),
        ("--local --shards 65", (64, "--shards")),
        ("--local a.test", (64, "cannot be used with")),
        ("a.test A.test", (64, "a.test is listed twice")),
        ("a.test:7100", (64, "without a scheme or a port")),
        ("../a", (64, "host name")),
        ("10.0.0.256", (64, "host name")),
        ("0.0.0.0", (64, "other hosts dial")),
        ("a.test=x b.test=x c.test=y", (64, "too few zones")),
        ("a=x b=x c=y d=y --replicas 4", (78, "zone x may hold half")),
        ("a=x b=y c=z --gateways g=x", (64, "all are in zone x")),
        ("a=x b=y c=z --leader-zones w", (64, "no node's zone; use one of x, y, z")),
        ("a=x b=y c=z --gateways g=w", (64, "gateway 1's `zone` is \"w\"")),
    ] {
        fails(&shell, &format!("init {words}"), expected);
        assert!(files(&shell.path("")) == before, "{words}");
    }
}

#[test]
fn a_hosts_script_installs_its_files_and_overwrites_none() {
    let shell = Shell::new();
    succeeds(&shell, "init a.test --day-offset +08:00");
    let install = || install(&shell, "prod/hosts/a.test");
    assert_eq!((install(), install()), (Some(0), Some(0)));
    let mut expected = files(&shell.path("prod/hosts/a.test"));
    expected.remove("install");
    assert!(files(&shell.path("root/etc/paycore")) == expected);

    let keys = shell.file("root/etc/paycore/keys.toml", "another cluster's");
    fs::remove_file(shell.path("root/etc/paycore/cluster.toml")).unwrap();
    assert_eq!(install(), Some(73));
    assert_eq!(fs::read_to_string(keys).unwrap(), "another cluster's");
    assert!(!shell.path("root/etc/paycore/cluster.toml").exists());
}

#[test]
fn a_hosts_script_installs_the_newest_certificate_and_keys() {
    let shell = Shell::new();
    succeeds(&shell, "init a.test --day-offset +08:00");
    let read = |file: &str| fs::read_to_string(shell.path(file)).unwrap();
    let copy = |to: &str| {
        let mut cp = Command::new("cp");
        cp.args(["-rpL", "prod/hosts/a.test", to]).current_dir(shell.path(""));
        assert!(cp.status().unwrap().success());
    };
    let renew = |name: &str| {
        succeeds(
            &shell,
            &format!("config cert {name} --dir prod/certs --topology prod/cluster.toml"),
        );
    };
    let is_installed =
        |file: &str| read(&format!("root/etc/paycore/{file}")) == read(&format!("prod/{file}"));
    shell.file("prod/cluster.toml", &format!("# Edited.\n{}", read("prod/cluster.toml")));
    renew("node-1");
    succeeds(&shell, "keys new --tenant 7 --scope read --name shop --file prod/keys.toml");
    copy("earlier");
    assert_eq!(install(&shell, "prod/hosts/a.test"), Some(0));
    assert!(is_installed("certs/node-1.pem"), "the old certificate was installed");
    assert!(is_installed("cluster.toml"), "the topology was installed without the edit");
    assert!(is_installed("keys.toml"), "the old key file was installed");

    let flags = "GATEWAY_NUMBER=1\nGATEWAY_FLAGS=--threads 2\n";
    shell.file("root/etc/paycore/gateway.env", flags);
    renew("gateway-1");
    assert_eq!(install(&shell, "prod/hosts/a.test"), Some(0));
    assert_eq!(install(&shell, "earlier"), Some(73), "it has the certificate from before");
    assert!(is_installed("certs/gateway-1.pem"));
    assert_eq!(read("root/etc/paycore/gateway.env"), flags);

    // The second copy lands inside the first, as with scp.
    copy("twice");
    copy("twice");
    assert_eq!(install(&shell, "twice"), Some(73));
}

#[test]
fn a_context_is_selected_by_flag_variable_or_choice() {
    let shell = Shell::new();
    let uses = |flags: &str, port: &str| {
        let settings = succeeds(&shell, &format!("config show {flags}"));
        assert!(settings.contains(&format!("127.0.0.1:{port}\n")), "{flags}: {settings}");
    };
    succeeds(&shell, "init --local --base-port 1000");
    let second = succeeds(&shell, "init --local --name two --base-port 2000");
    assert!(second.contains("paycore context use two"), "{second}");
    uses("", "1000");
    uses("--context two", "2000");
    uses("--context default", "7100");
    let mut by_file = shell.paycore("config show");
    let by_file = by_file.env("PAYCORE_CONTEXT", "two/context.toml").output().unwrap().stdout;
    assert!(String::from_utf8(by_file).unwrap().contains("/two/certs/ca.pem"));

    let add = "context add three -e https://127.0.0.1:3000 --ca two/certs/ca.pem --api-key pk_x";
    succeeds(&shell, add);
    fails(&shell, add, (64, "already exists"));
    let listed = succeeds(&shell, "context use three");
    assert!(listed.contains("* three") && !listed.contains("pk_"), "{listed}");
    uses("", "3000");
    let as_a_cron_job = |words: &str| {
        let mut job = std::process::Command::new("setsid");
        job.env_clear().env("HOME", shell.path("")).args(["-w", crate::support::BINARY]);
        job.args(words.split(' ')).output().unwrap().status.code()
    };
    assert_eq!(as_a_cron_job("config show"), Some(64), "it follows no switch by hand");
    assert_eq!(as_a_cron_job("config show --context two"), Some(0));
    fails(&shell, "cluster status", (78, "`three` has no topology"));
    // 0.0.0.0 is no loopback address, but reaches this listener.
    let stranger = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("https://0.0.0.0:{}", stranger.local_addr().unwrap().port());
    fails(&shell, &format!("audit -e {url} --ca local/certs/ca.pem"), (78, "is not sent to"));
    let mut leftover = shell.paycore("audit --context three");
    let leftover = leftover.env("PAYCORE__CLIENT__ENDPOINT", url).output().unwrap();
    assert!(String::from_utf8(leftover.stderr).unwrap().contains("unset the variable"));
    succeeds(&shell, &format!("context add four -e http://{}", stranger.local_addr().unwrap()));
    for (key, words, cause) in [
        ("pk_y", "audit --context three", "has its own API key"),
        ("pk_y", "context use two", "has its own API key"),
        ("pk_x", "audit --context four", "has the key of the context `three`"),
    ] {
        let said = shell.paycore(words).env("PAYCORE_API_KEY", key).output().unwrap().stderr;
        assert!(String::from_utf8(said).unwrap().contains(cause), "{words}");
    }
    succeeds(&shell, "context remove four");
    fails(&shell, "config show --context tree", (78, "no context `tree`"));
    fails(&shell, "context use ../two", (64, "not a valid context name"));
    succeeds(&shell, "context remove three");
    uses("", "7100");

    succeeds(&shell, "context use local");
    fs::remove_dir_all(shell.path("local")).unwrap();
    fails(&shell, "config show", (78, "is gone"));
    succeeds(&shell, "init --local --base-port 4000");
    uses("", "4000");
    succeeds(&shell, "context remove local");
    assert!(shell.path("local/context.toml").exists());
}

#[test]
fn init_does_not_redirect_a_configured_cli() {
    for (file, text) in [("config", "[client]\nendpoint"), ("context", "endpoint")] {
        let shell = Shell::new();
        shell.file(
            &format!(".config/paycore/{file}.toml"),
            &format!("{text} = 'http://127.0.0.1:1'"),
        );
        assert!(succeeds(&shell, "init --local").contains("paycore context use local"));
        assert!(succeeds(&shell, "config show").contains("http://127.0.0.1:1\n"));
    }
}
