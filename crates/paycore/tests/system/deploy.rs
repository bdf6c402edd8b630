//! Checks `deploy/` against the binary, so that flags, settings, ports, paths and metric names
//! cannot drift apart.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    clippy::print_stderr,
    reason = "a test that cannot go on has failed"
)]

mod buildability;
mod lifecycle;
mod platform;
mod runbook;
mod site;

use crate::series;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};

use crate::support::{BINARY, Cluster, until};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

fn deploy(file: &str) -> PathBuf {
    root().join("deploy").join(file)
}

fn text(file: &str) -> String {
    std::fs::read_to_string(deploy(file)).unwrap_or_else(|why| panic!("{file}: {why}"))
}

/// Every document of a YAML file.
fn yaml(file: &str) -> Vec<Value> {
    serde_saphyr::from_multiple(&text(file)).unwrap_or_else(|why| panic!("{file}: {why}"))
}

fn objects() -> Vec<Value> {
    let files = ["namespace", "cluster-config", "node-service", "gateway", "cli", "monitoring"];
    files.iter().flat_map(|file| yaml(&format!("kubernetes/{file}.yaml"))).collect()
}

fn object(kind: &str, name: &str) -> Value {
    let all = objects();
    let found = all.iter().find(|o| o["kind"] == kind && o["metadata"]["name"] == name);
    found.unwrap_or_else(|| panic!("no {kind} {name}")).clone()
}

/// The StatefulSet that `render-node` prints.
fn node_set(id: u64, option: &str) -> Value {
    let (ok, text) =
        run(deploy("kubernetes/render-node").to_str().unwrap(), &[&id.to_string(), option]);
    assert!(ok, "{text}");
    serde_saphyr::from_str(&text).unwrap()
}

/// Runs the binary with only these environment variables.
fn paycore(args: &[&str], variables: &[(&str, &str)]) -> (bool, String) {
    let home = tempfile::tempdir().unwrap();
    let mut command = Command::new(BINARY);
    command.env_clear().env("HOME", home.path()).current_dir(home.path());
    let output = command.args(args).envs(variables.iter().copied()).output().unwrap();
    let said = [output.stdout, output.stderr].concat();
    (output.status.success(), String::from_utf8(said).unwrap())
}

/// Checks that the binary has a command line's subcommand and flags.
fn check_command_line(file: &str, words: &[String]) {
    let (knows, help) = paycore(&[&words[0], "--help"], &[]);
    assert!(knows, "{file}: {help}");
    let flags: BTreeSet<&str> = help
        .split(|c: char| c.is_whitespace() || c == ',')
        .filter(|word| word.starts_with("--"))
        .collect();
    for word in words.iter().filter(|word| word.starts_with("--")) {
        assert!(flags.contains(word.as_str()), "{file}: `{}` has no {word}\n{help}", words[0]);
    }
}

fn words(of: &Value) -> Vec<String> {
    of.as_array().unwrap().iter().map(|word| word.as_str().unwrap().to_owned()).collect()
}

/// Checks that a variable names an existing setting.
fn check_variable(file: &str, name: &str, value: &str) {
    if name.starts_with("PAYCORE") {
        let (ok, said) = paycore(&["config", "show", "--origin"], &[(name, value)]);
        assert!(ok && said.contains(&format!("environment {name}")), "{file}: {name}: {said}");
    }
}

fn check_topology(file: &str, text: &str) -> toml::Table {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("cluster.toml");
    std::fs::write(&path, text).unwrap();
    let (ok, said) = paycore(&["config", "validate", path.to_str().unwrap()], &[]);
    assert!(ok, "{file}: {said}");
    text.parse().unwrap()
}

/// Checks that a process could start off loopback: it needs TLS and API keys, or the flags that
/// waive them.
fn check_listeners(file: &str, words: &[String], topology: &toml::Table) {
    let says = |flag: &str| words.iter().any(|word| word == flag);
    let has_tls = ["ca", "cert", "key"].iter().all(|name| topology["tls"].get(*name).is_some());
    assert_eq!(says("--plaintext"), !has_tls, "{file}: TLS, or --plaintext");
    assert_eq!(says("--keys") != says("--open"), words[0] == "gateway", "{file}: --keys or --open");
}

/// Every port of a topology's addresses.
fn ports(topology: &toml::Table) -> BTreeSet<String> {
    let members = ["nodes", "gateways"].into_iter().flat_map(|of| topology[of].as_array().unwrap());
    let addresses =
        members.flat_map(|member| ["grpc", "http", "admin"].map(|listener| member.get(listener)));
    let port =
        |address: &toml::Value| address.as_str().unwrap().rsplit_once(':').unwrap().1.to_owned();
    addresses.flatten().map(port).collect()
}

/// The metric names in a text, without the suffixes of histogram series.
fn named(text: &str) -> BTreeSet<String> {
    let buckets = [consensus::meter::BUCKETS, shard::meter::BUCKETS, gateway::meter::BUCKETS];
    let histograms: BTreeSet<&str> = buckets.into_iter().flatten().map(|(name, _)| *name).collect();
    let words = text.split(|c: char| !(c.is_ascii_alphanumeric() || c == '_'));
    let ours = words.filter(|word| word.starts_with("paycore_"));
    ours.map(|word| {
        let whole = ["_bucket", "_sum", "_count"].iter().find_map(|end| word.strip_suffix(end));
        whole.filter(|name| histograms.contains(name)).unwrap_or(word).to_owned()
    })
    .collect()
}

fn known() -> BTreeSet<String> {
    let tables =
        [consensus::meter::SERIES, shard::meter::SERIES, gateway::meter::SERIES, series::SERIES];
    tables.into_iter().flatten().map(|(name, _)| (*name).to_owned()).collect()
}

/// Runs a program that must be installed. Returns whether it succeeded, and its output.
fn run(program: &str, args: &[&str]) -> (bool, String) {
    let output = Command::new(program).args(args).output();
    let output = output.unwrap_or_else(|why| panic!("this needs {program}: {why}"));
    let said = [output.stdout, output.stderr].concat();
    (output.status.success(), String::from_utf8_lossy(&said).into_owned())
}

#[test]
fn every_file_has_its_line() {
    let readme = text("README.md");
    let mut folders = vec![deploy("")];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            // docs/deployment.md tells the operator to create these here.
            if ["secrets", "certs", "cluster.toml", "keys.toml", "keys.lock", "values.yaml"]
                .map(deploy)
                .contains(&path)
            {
                continue;
            }
            if path.is_dir() {
                folders.push(path);
                continue;
            }
            let name = path.strip_prefix(deploy("")).unwrap().display().to_string();
            assert!(name == "README.md" || readme.contains(&format!("`{name}`")), "{name}");
        }
    }
}

#[test]
fn the_image_holds_the_binary_and_is_not_root() {
    let file = text("Dockerfile");
    let lines: Vec<&str> = file.lines().filter(|line| !line.starts_with('#')).collect();
    let after = |word: &str| {
        let found = lines.iter().rev().find_map(|line| line.strip_prefix(word));
        found.unwrap_or_else(|| panic!("no {word}")).trim()
    };
    assert_eq!(lines.iter().filter(|line| line.starts_with("FROM ")).count(), 2, "two stages");
    let entry: Vec<String> = serde_json::from_str(after("ENTRYPOINT ")).unwrap();
    let copied = after("COPY --from=build ").split_whitespace().last().unwrap();
    assert_eq!(entry, [copied], "the entry point is the built binary");
    assert!(after("USER ").split(':').all(|id| id.parse::<u32>().unwrap() > 0));
    assert_eq!(after("STOPSIGNAL "), "SIGTERM");
    for pair in after("ENV ").split_whitespace() {
        let (name, value) = pair.split_once('=').unwrap();
        check_variable("Dockerfile", name, value);
    }
    let exposed: BTreeSet<String> =
        after("EXPOSE ").split_whitespace().map(str::to_owned).collect();
    let compose = check_topology("compose/cluster.toml", &text("compose/cluster.toml"));
    assert_eq!(exposed, ports(&compose), "the ports of the files here");

    let workspace: toml::Table =
        std::fs::read_to_string(root().join("Cargo.toml")).unwrap().parse().unwrap();
    let version = workspace["workspace"]["package"]["rust-version"].as_str().unwrap();
    assert!(lines[0].starts_with(&format!("FROM rust:{version}-")), "{}", lines[0]);
}

#[test]
fn compose_restarts_its_services_and_publishes_only_on_loopback() {
    let compose = &yaml("compose.yaml")[0];
    assert_eq!(compose["configs"]["cluster"]["file"], "compose/cluster.toml");
    for (name, service) in compose["services"].as_object().unwrap() {
        let list = |key: &str| service.get(key).map(words).unwrap_or_default();
        assert_eq!(service["read_only"], true, "{name}");
        assert_eq!(service["stop_grace_period"], "40s", "{name}");
        assert_eq!(service["restart"] == "unless-stopped", name != "cli", "{name}");
        assert!(list("ports").iter().all(|port| port.starts_with("127.0.0.1:")), "{name}");
        for volume in list("volumes") {
            let (volume, _) = volume.split_once(':').unwrap();
            assert!(compose["volumes"].get(volume).is_some(), "{name}: {volume}");
            assert!(volume == name || volume == "backup", "{name} shares {volume}");
        }
        if let Some(probe) = service["healthcheck"]["test"][3].as_str() {
            assert!(probe.contains(&format!("/dev/tcp/{name}/7400")), "{probe}");
        }
    }
}

#[test]
fn make_secrets_keeps_existing_secrets_and_refuses_a_public_directory() {
    let home = tempfile::tempdir().unwrap();
    let secrets = home.path().join("secrets");
    let make = || run(deploy("make-secrets").to_str().unwrap(), &[secrets.to_str().unwrap()]).0;
    let read = |name: &str| std::fs::read(secrets.join(name)).unwrap();
    assert!(make());
    let first = read("passwords.secret");
    assert!(make());
    assert_eq!(read("passwords.secret"), first);
    assert_ne!(read("callbacks.secret"), first);
    assert!(run("chmod", &["755", secrets.to_str().unwrap()]).0);
    assert!(!make());
}

#[test]
fn an_idle_node_pod_has_the_volumes_but_runs_no_node() {
    let (idle, mut expected) = (node_set(2, "--idle"), node_set(2, ""));
    let path = "/spec/template/spec/containers/0";
    let container = expected.pointer_mut(path).unwrap().as_object_mut().unwrap();
    for key in ["args", "startupProbe", "livenessProbe"] {
        container.remove(key).unwrap();
    }
    container["volumeMounts"]
        .as_array_mut()
        .unwrap()
        .push(json!({"name": "tmp", "mountPath": "/tmp"}));
    let command = idle.pointer(path).unwrap()["command"].clone();
    assert_eq!(container.insert("command".to_owned(), command), None);
    let volumes = expected["spec"]["template"]["spec"]["volumes"].as_array_mut().unwrap();
    volumes.push(json!({"name": "tmp", "emptyDir": {}}));
    assert_eq!(idle, expected);
}

const UNITS: [&str; 2] = ["paycore-node@.service", "paycore-gateway.service"];

#[test]
fn units_use_existing_commands_and_flags() {
    for unit in UNITS {
        let file = text(&format!("systemd/{unit}"));
        let value = |key: &str| {
            let found = file.lines().find_map(|line| line.strip_prefix(&format!("{key}=")));
            found.unwrap_or_else(|| panic!("{unit}: no {key}"))
        };
        let start: Vec<String> =
            value("ExecStart").split_whitespace().map(|word| word.replace("%i", "1")).collect();
        check_command_line(unit, &start[1..]);
        let production = root().join("cluster-config/prod-5.toml");
        let production = std::fs::read_to_string(production).unwrap().parse().unwrap();
        check_listeners(unit, &start[1..], &production);
        assert_eq!((value("Type"), value("WatchdogSec")), ("notify", "30"), "{unit}");
        assert!(value("TimeoutStopSec").parse::<u64>().unwrap() > 30, "{unit}");
        assert!(value("LimitNOFILE").parse::<u64>().unwrap() >= 65_536, "{unit}");
        if unit.starts_with("paycore-node") {
            let state = format!("/var/lib/{}", value("StateDirectory").replace("%i", "1"));
            assert!(start.contains(&state), "{unit}: it writes to its state directory: {state}");
            // A node exits with 75 when an operator restarts it.
            let never =
                value("RestartPreventExitStatus").split_whitespace().any(|code| code == "75");
            assert_eq!((value("Restart"), never), ("on-failure", false), "{unit}");
        }
    }
}

#[test]
#[ignore = "needs systemd-analyze; run by `make ignored`"]
fn systemd_accepts_the_units() {
    let dir = tempfile::tempdir().unwrap();
    let backup =
        ["paycore-backup.service", "paycore-backup-check.service", "paycore-backup-check.timer"];
    for unit in UNITS.into_iter().chain(backup) {
        let here = dir.path().join(unit.replace('@', "@1"));
        let file = text(&format!("systemd/{unit}"));
        std::fs::write(&here, file.replace("/usr/bin/paycore", BINARY)).unwrap();
        let (ok, said) = run("systemd-analyze", &["verify", here.to_str().unwrap()]);
        // Ignore messages about this machine's other units.
        let ours: Vec<&str> = said.lines().filter(|line| line.contains("paycore")).collect();
        assert!(ok && ours.is_empty(), "{unit}: {said}");
    }
}

#[test]
fn kubernetes_uses_existing_commands_and_flags() {
    let config = object("ConfigMap", "paycore-cluster");
    let file = config["data"]["cluster.toml"].as_str().unwrap();
    let topology = check_topology("kubernetes/cluster-config.yaml", file);
    let (set, service) = (node_set(1, ""), object("Service", "paycore-node"));
    assert_eq!(set["spec"]["replicas"], 1);
    assert_eq!(set["spec"]["updateStrategy"]["type"], "OnDelete", "nodes never restart together");
    assert_ne!(set["spec"]["selector"], node_set(2, "")["spec"]["selector"]);
    assert_eq!(set["spec"]["serviceName"], service["metadata"]["name"]);
    assert_eq!(service["spec"]["clusterIP"], "None");
    assert_eq!(service["spec"]["publishNotReadyAddresses"], true);
    let gateways = object("Deployment", "paycore-gateway");
    for (workload, name) in [(set, "paycore-node"), (gateways, "paycore-gateway")] {
        let (service, budget) = (object("Service", name), object("PodDisruptionBudget", name));
        check_workload(&workload, &service, &topology);
        assert_eq!(
            budget["spec"]["selector"]["matchLabels"], service["spec"]["selector"],
            "{name}"
        );
    }
    assert_eq!(object("PodDisruptionBudget", "paycore-gateway")["spec"]["maxUnavailable"], 1);
    let has_admin = |name| object("Service", name)["spec"]["ports"].to_string().contains("7400");
    assert_eq!(["paycore-gateway", "paycore-gateway-admin"].map(has_admin), [false, true]);
    let nodes = topology["nodes"].as_array().unwrap();
    let ids: Vec<String> = nodes.iter().map(|node| node["id"].to_string()).collect();
    let [listed, unlisted] = ["paycore-node", "paycore-node-unlisted"]
        .map(|name| object("PodDisruptionBudget", name)["spec"].clone());
    assert_eq!(listed["minAvailable"], ids.len() - 1);
    for budget in [listed, unlisted] {
        assert_eq!(words(&budget["selector"]["matchExpressions"][0]["values"]), ids);
    }
    let cli = platform::Platform::Kubernetes.host(platform::Role::Cli).environment;
    let cli: Vec<_> = cli.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
    let (ok, said) = paycore(&["config", "show"], &cli);
    assert!(ok && said.contains(topology["gateways"][0]["grpc"].as_str().unwrap()), "{said}");
    let monitor = object("ServiceMonitor", "paycore");
    let endpoint = &monitor["spec"]["endpoints"][0];
    assert_eq!((&endpoint["port"], &endpoint["path"]), (&"admin".into(), &"/metrics".into()));
    assert!(objects().iter().all(|object| {
        object["kind"] == "Namespace" || object["metadata"]["namespace"] == "paycore"
    }));
}

/// Checks a workload's flags, settings, ports and probes, and that it has minimal privileges.
fn check_workload(workload: &Value, service: &Value, topology: &toml::Table) {
    let name = workload["metadata"]["name"].as_str().unwrap();
    let template = &workload["spec"]["template"];
    let labels = template["metadata"]["labels"].as_object().unwrap();
    let selects = |selector: &Value| {
        selector.as_object().unwrap().iter().all(|(key, value)| labels.get(key) == Some(value))
    };
    assert!(selects(&service["spec"]["selector"]), "{name}: its service");
    assert!(selects(&workload["spec"]["selector"]["matchLabels"]), "{name}: its own selector");

    let pod = &template["spec"];
    let container = &pod["containers"][0];
    let args = words(&container["args"]);
    check_command_line(name, &args);
    check_listeners(name, &args, topology);
    let ports = container["ports"].as_array().unwrap();
    for exposed in service["spec"]["ports"].as_array().unwrap() {
        let port = ports.iter().find(|port| port["name"] == exposed["targetPort"]);
        assert_eq!(port.unwrap()["containerPort"], exposed["port"], "{name}");
    }
    let admin = ports.iter().find(|port| port["name"] == "admin").unwrap();
    let at = args.iter().position(|word| word == "--admin").unwrap();
    assert_eq!(args[at + 1], format!("0.0.0.0:{}", admin["containerPort"]), "{name}");
    for (probe, path) in
        [("startupProbe", "/livez"), ("livenessProbe", "/livez"), ("readinessProbe", "/readyz")]
    {
        let get = &container[probe]["httpGet"];
        assert_eq!(
            (&get["path"], &get["port"]),
            (&path.into(), &"admin".into()),
            "{name}: {probe}"
        );
        // The serving thread is given two seconds to answer.
        assert!(container[probe]["timeoutSeconds"].as_u64() > Some(2), "{name}: {probe}");
    }
    assert!(pod["terminationGracePeriodSeconds"].as_u64() > Some(30), "{name}");
    assert!(container["lifecycle"]["preStop"].is_object(), "{name}");
    for variable in container["env"].as_array().unwrap() {
        // One without a value is the number of cores.
        let value = variable["value"].as_str().unwrap_or("1");
        check_variable(name, variable["name"].as_str().unwrap(), value);
    }
    assert_eq!(pod["securityContext"]["runAsNonRoot"], true, "{name}");
    assert_eq!(pod["securityContext"]["seccompProfile"]["type"], "RuntimeDefault", "{name}");
    let rights = &container["securityContext"];
    assert_eq!(rights["readOnlyRootFilesystem"], true, "{name}");
    assert_eq!(rights["allowPrivilegeEscalation"], false, "{name}");
    assert_eq!(rights["capabilities"]["drop"][0], "ALL", "{name}");
    assert!(pod["affinity"]["podAntiAffinity"].is_object(), "{name}");
    assert!(pod["topologySpreadConstraints"].is_array(), "{name}");
    let mounts = container["volumeMounts"].as_array().unwrap();
    let is_mounted = |path: &str| {
        mounts.iter().any(|mount| path.starts_with(mount["mountPath"].as_str().unwrap()))
    };
    let files = topology["tls"].as_table().unwrap().values().filter_map(toml::Value::as_str);
    let named = args.iter().map(String::as_str).chain(files);
    for path in named.filter(|word| word.starts_with('/')) {
        assert!(is_mounted(path), "{name}: {path} is on no volume");
    }
}

#[test]
fn what_is_probed_and_scraped_is_served() {
    let cluster = Cluster::builder().start();
    until("n1 is ready", || cluster.ask("n1", "/readyz").filter(|(status, _)| *status == 200));
    let (_, paths) = cluster.ask("n1", "/").unwrap();
    let served: BTreeSet<&str> = paths.lines().skip(1).collect();
    let files = ["compose.yaml", "kubernetes/node.yaml.in", "kubernetes/gateway.yaml"];
    let all: String = files.iter().map(|file| text(file)).collect();
    let monitor = text("kubernetes/monitoring.yaml");
    for (path, used) in [("/livez", &all), ("/readyz", &all), ("/metrics", &monitor)] {
        assert!(served.contains(path) && used.contains(path), "{path}");
    }
    assert_eq!(served.len(), 3, "{served:?}");
}

#[test]
fn alerts_and_dashboards_name_existing_series() {
    let known = known();
    for file in [
        "prometheus/alerts.yaml",
        "prometheus/alerts_test.yaml",
        "prometheus/alerts_days_test.yaml",
        "grafana/cluster.json",
        "grafana/ledger.json",
    ] {
        let strange: Vec<_> = named(&text(file)).difference(&known).cloned().collect();
        assert!(strange.is_empty(), "{file}: {strange:?}");
    }
    let rules = &yaml("prometheus/alerts.yaml")[0];
    let groups = rules["groups"].as_array().unwrap();
    assert_eq!(
        groups[0]["rules"][0]["alert"], "PaycoreLedgerImbalance",
        "the most severe comes first"
    );
    let tests = text("prometheus/alerts_test.yaml") + &text("prometheus/alerts_days_test.yaml");
    for rule in groups.iter().flat_map(|group| group["rules"].as_array().unwrap()) {
        let Some(name) = rule["alert"].as_str() else { continue };
        assert!(rule["labels"]["severity"].is_string(), "{name}");
        assert!(rule["annotations"]["summary"].is_string(), "{name}");
        assert!(rule["annotations"]["action"].is_string(), "{name}: no action");
        assert!(
            tests.contains(&format!("\"{name}\"")) || tests.contains(&format!(" {name}\n")),
            "{name}: untested"
        );
    }
}

#[test]
#[ignore = "needs promtool; run by `make ignored`"]
fn prometheus_accepts_the_alerts_and_the_dashboard_queries() {
    let alerts = deploy("prometheus/alerts.yaml");
    let (ok, said) = run("promtool", &["check", "rules", alerts.to_str().unwrap()]);
    assert!(ok, "{said}");
    for tests in ["prometheus/alerts_test.yaml", "prometheus/alerts_days_test.yaml"].map(deploy) {
        let (ok, said) = run("promtool", &["test", "rules", tests.to_str().unwrap()]);
        assert!(ok, "{said}");
    }

    // promtool cannot read dashboards, so turn each query into a recording rule.
    let mut rules = Vec::new();
    for file in ["grafana/cluster.json", "grafana/ledger.json"] {
        let dashboard: Value = serde_json::from_str(&text(file)).unwrap();
        let panels = dashboard["panels"].as_array().unwrap();
        let ids: BTreeSet<u64> = panels.iter().map(|panel| panel["id"].as_u64().unwrap()).collect();
        assert_eq!(ids.len(), panels.len(), "{file}: ids");
        for target in panels.iter().flat_map(|panel| panel["targets"].as_array().unwrap()) {
            let asked = target["expr"].as_str().unwrap();
            let asked = asked.replace("$__rate_interval", "1m").replace("$job", ".*");
            assert!(!asked.contains('$'), "{file}: {asked}");
            rules.push(json!({"record": format!("r:{}", rules.len()), "expr": asked}));
        }
    }
    assert!(rules.len() > 40, "{}", rules.len());
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("questions.yaml");
    // JSON is YAML.
    let groups = json!({"groups": [{"name": "dashboards", "rules": rules}]});
    std::fs::write(&file, groups.to_string()).unwrap();
    let (ok, said) = run("promtool", &["check", "rules", file.to_str().unwrap()]);
    assert!(ok, "{said}");
}
