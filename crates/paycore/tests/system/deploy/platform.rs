//! Translates a Compose service, a Kubernetes workload or a systemd unit into the process that it would run.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;

use serde_json::Value;

use super::runbook::{blocks, commands, split};
use super::{node_set, object, text, words, yaml};
use crate::support::BINARY;

/// The files that the `paycore init` of deployment.md writes.
static INIT: LazyLock<BTreeMap<String, Vec<u8>>> = LazyLock::new(|| {
    let home = tempfile::tempdir().unwrap();
    let script = blocks("deployment.md").concat();
    let words = script.lines().find_map(|line| line.strip_prefix("paycore init ")).unwrap();
    let mut shell = Command::new("bash");
    shell.env_clear().env("HOME", home.path()).current_dir(home.path());
    // The hosts share one loopback here.
    let output =
        shell.args(["-c", &format!("'{BINARY}' init {words} --open-admin")]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    crate::init::files(&home.path().join("prod"))
});

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Platform {
    Compose,
    Kubernetes,
    Systemd,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Node(u64),
    Joining(u64),
    Gateway,
    Cli,
}

/// A container or a machine, and the process that it starts.
#[derive(Clone, Debug, Default)]
pub(super) struct Host {
    pub(super) name: String,
    pub(super) args: Vec<String>,
    pub(super) environment: Vec<(String, String)>,
    /// The operator's files, and where they appear on the host.
    pub(super) files: Vec<(String, String)>,
    /// Directories that are writable and outlast the process.
    pub(super) volumes: Vec<String>,
    /// Ports that clients can reach.
    pub(super) ports: Vec<u64>,
    /// The command prefix that the docs use to run `paycore` on this host.
    pub(super) launcher: String,
}

impl Platform {
    pub(super) fn topology(self) -> String {
        match self {
            Self::Compose => text("compose/cluster.toml"),
            Self::Systemd => String::from_utf8(INIT["cluster.toml"].clone()).unwrap(),
            Self::Kubernetes => {
                let text = string(&object("ConfigMap", "paycore-cluster")["data"]["cluster.toml"]);
                let (before, bank) = text.split_once("# [[banks]]").unwrap();
                format!("{before}[[banks]]{}", bank.replace("# ", ""))
            }
        }
    }

    pub(super) fn host(self, role: Role) -> Host {
        match (self, role) {
            (Self::Compose, Role::Node(id) | Role::Joining(id)) => service(&format!("node-{id}")),
            (Self::Compose, Role::Gateway) => service("gateway"),
            (Self::Compose, Role::Cli) => service("cli"),
            (Self::Kubernetes, Role::Node(id)) => pod(&node_set(id, ""), id),
            (Self::Kubernetes, Role::Joining(id)) => pod(&node_set(id, "--join"), id),
            (Self::Kubernetes, Role::Gateway) => pod(&object("Deployment", "paycore-gateway"), 1),
            (Self::Kubernetes, Role::Cli) => pod(&object("StatefulSet", "paycore-cli"), 1),
            (Self::Systemd, Role::Node(id) | Role::Joining(id)) => machine("node@", id),
            (Self::Systemd, Role::Gateway | Role::Cli) => machine("gateway", 1),
        }
    }
}

fn string(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn copied_to(directory: &str, file: &str) -> (String, String) {
    (file.to_owned(), format!("{directory}/{}", Path::new(file).file_name().unwrap().display()))
}

pub(super) fn service(name: &str) -> Host {
    let compose = &yaml("compose.yaml")[0];
    let service = &compose["services"][name];
    let secrets = words(&service["secrets"]).into_iter().map(|secret| {
        (string(&compose["secrets"][&secret]["file"]), format!("/run/secrets/{secret}"))
    });
    let topology = ("cluster.toml".to_owned(), string(&service["configs"][0]["target"]));
    let inside = |mapping: &Value| string(mapping).rsplit_once(':').unwrap().1.to_owned();
    let environment = service["environment"].as_object().into_iter().flatten();
    Host {
        name: name.to_owned(),
        args: items(&service["command"]).map(string).collect(),
        environment: environment.map(|(name, value)| (name.clone(), string(value))).collect(),
        files: secrets.chain([topology]).collect(),
        volumes: items(&service["volumes"]).map(inside).collect(),
        ports: items(&service["ports"]).map(|port| inside(port).parse().unwrap()).collect(),
        launcher: format!("docker compose run --rm {name}"),
    }
}

fn pod(workload: &Value, node: u64) -> Host {
    let (name, spec) = (string(&workload["metadata"]["name"]), &workload["spec"]);
    let pod = &spec["template"]["spec"];
    let container = &pod["containers"][0];
    let variable = |variable: &Value| {
        let value = match variable["valueFrom"]["resourceFieldRef"]["resource"].as_str() {
            Some("requests.cpu") => &container["resources"]["requests"]["cpu"],
            _ => &variable["value"],
        };
        (string(&variable["name"]), string(value))
    };
    let mut host = Host {
        args: items(&container["args"]).map(string).collect(),
        environment: items(&container["env"]).map(variable).collect(),
        launcher: format!("kubectl exec {name}-0 -- paycore"),
        ..Host::default()
    };
    if let Some(service) = spec["serviceName"].as_str() {
        host.name = format!("{name}-0.{service}.paycore.svc.cluster.local");
    } else {
        host.name = format!("{name}.paycore.svc.cluster.local");
        let ports = &object("Service", &name)["spec"]["ports"];
        host.ports = items(ports).map(|port| port["port"].as_u64().unwrap()).collect();
    }
    let script = blocks("deployment.md").concat();
    for mount in items(&container["volumeMounts"]) {
        let path = string(&mount["mountPath"]);
        if spec["volumeClaimTemplates"][0]["metadata"]["name"] == mount["name"] {
            host.volumes.push(path);
            continue;
        }
        let volume = items(&pod["volumes"]).find(|volume| volume["name"] == mount["name"]).unwrap();
        if let Some(secret) = volume["secret"]["secretName"].as_str() {
            let create = format!("kubectl create secret generic {secret} --from-file=");
            let created = commands(&script, &create, node);
            assert_eq!(created.len(), 1, "deployment.md must create {secret}");
            host.files.extend(created[0][0].split(',').map(|file| copied_to(&path, file)));
        } else if volume["configMap"]["name"] == "paycore-cluster" {
            host.files.push(copied_to(&path, "cluster.toml"));
        }
    }
    host
}

fn machine(unit: &str, number: u64) -> Host {
    let file = text(&format!("systemd/paycore-{unit}.service")).replace("%i", &number.to_string());
    let value = |key: &str| file.lines().find_map(|line| line.strip_prefix(key));
    let role = unit.trim_end_matches('@');
    let folder = format!("hosts/{role}-1.paycore.internal/");

    // The environment file, if the docs or `init` write one for this unit, overrides the unit's default.
    let path = value("EnvironmentFile=-").unwrap();
    let echoed = commands(&blocks("cluster-operations.md").concat(), "echo ", number);
    let echoed = echoed.iter().find(|words| words.last().unwrap() == path);
    let written = INIT.get(&path.replace("/etc/paycore/", &folder));
    let written = written.map(|bytes| str::from_utf8(bytes).unwrap().trim());
    let variable = echoed.map(|words| words[0].as_str()).or(written);
    let (name, setting) = variable.or(value("Environment=")).unwrap().split_once('=').unwrap();
    let start = value("ExecStart=/usr/bin/paycore ").unwrap().replace(&format!("${name}"), setting);
    let start = start.replace("$GATEWAY_FLAGS", "--threads 1");

    // Only the names count: the site has its own files, with certificates for loopback.
    let files = INIT.keys().filter_map(|file| file.strip_prefix(&folder));
    let files = files.filter(|file| !["install", "gateway.env"].contains(file)).map(|file| {
        let file = file.replace("node-1", &format!("node-{number}"));
        (file.clone(), format!("/etc/paycore/{file}"))
    });
    let state = value("StateDirectory=").map(|state| format!("/var/lib/{state}"));
    Host {
        name: format!("{role}-{number}.paycore.internal"),
        args: split(&start),
        environment: Vec::new(),
        files: files.collect(),
        volumes: state.into_iter().chain(["/backup".to_owned()]).collect(),
        ports: vec![7100, 7200, 7400],
        launcher: "sudo -u paycore paycore".to_owned(),
    }
}
