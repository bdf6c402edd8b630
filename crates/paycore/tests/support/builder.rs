//! Describes a cluster and starts it: `Cluster::builder().nodes(3).shards(6).fast_elections().start()`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use jiff::Timestamp;

use super::{BINARY, Cluster, free};

#[must_use]
pub(crate) struct Builder {
    program: PathBuf,
    nodes: u64,
    shards: u16,
    groups: Option<u16>,
    template: Option<&'static str>,
    config: String,
    files: Vec<(String, String)>,
    environment: Vec<(String, String)>,
    gateway_flags: Vec<String>,
    tls_clients: Option<&'static str>,
}

impl Cluster {
    /// One node with one shard and a gateway, on free ports, without TLS or API keys.
    pub(crate) fn builder() -> Builder {
        Builder {
            program: std::env::var_os("PAYCORE_TEST_BINARY").map_or(BINARY.into(), PathBuf::from),
            nodes: 1,
            shards: 1,
            groups: None,
            template: None,
            config: String::new(),
            files: Vec::new(),
            environment: Vec::new(),
            gateway_flags: Vec::new(),
            tls_clients: None,
        }
    }
}

impl Builder {
    pub(crate) fn nodes(self, nodes: u64) -> Self {
        Self { nodes, ..self }
    }

    pub(crate) fn shards(self, shards: u16) -> Self {
        Self { shards, ..self }
    }

    /// How many Raft groups carry the shards at first. By default each shard is its own.
    pub(crate) fn groups(self, groups: u16) -> Self {
        Self { groups: Some(groups), ..self }
    }

    /// The file in `cluster-config/` that the topology starts from, which also names the cluster.
    /// The default is `dev-3.toml` for three nodes or more, and `dev-1.toml` for fewer.
    pub(crate) fn template(self, file: &'static str) -> Self {
        Self { template: Some(file), ..self }
    }

    /// Runs another build of paycore, for the servers and for commands.
    pub(crate) fn program(self, program: &Path) -> Self {
        Self { program: program.to_owned(), ..self }
    }

    /// Adds TOML to the end of the topology.
    pub(crate) fn config(mut self, sections: &str) -> Self {
        self.config.push('\n');
        self.config.push_str(sections);
        self
    }

    /// Replaces a dead leader in about a second.
    pub(crate) fn fast_elections(self) -> Self {
        self.config(
            "[consensus]\nheartbeat_ms = 100\nelection_min_ms = 800\nelection_max_ms = 1000\n",
        )
    }

    /// Writes a file into the cluster's directory, which is every process's working directory.
    pub(crate) fn file(mut self, name: &str, contents: &str) -> Self {
        self.files.push((name.to_owned(), contents.to_owned()));
        self
    }

    /// Writes a file that holds a valid secret.
    pub(crate) fn secret(self, name: &str) -> Self {
        self.file(name, &"0123456789abcdef".repeat(4))
    }

    /// Adds `[passwords]`, as every topology of `paycore init` has.
    pub(crate) fn password_secret(self) -> Self {
        self.secret("passwords.secret").config("[passwords]\nsecret = \"passwords.secret\"\n")
    }

    /// Enables webhooks, and allows receivers on loopback.
    pub(crate) fn webhooks(self) -> Self {
        self.secret("callbacks.secret")
            .config("[callbacks]\nsecret = \"callbacks.secret\"\nprivate = true\n")
    }

    /// Sets variables in every process's environment.
    pub(crate) fn env(mut self, variables: &[(&str, &str)]) -> Self {
        self.environment.extend(variables.iter().map(|&(name, value)| (name.into(), value.into())));
        self
    }

    pub(crate) fn plant(self, name: &str) -> Self {
        self.env(&[("PAYCORE_PLANT", name)])
    }

    pub(crate) fn gateway_flags(mut self, flags: &[&str]) -> Self {
        self.gateway_flags.extend(flags.iter().map(|&flag| flag.to_owned()));
        self
    }

    /// Requires the API keys of `keys.toml`, which the test creates in [`Self::start_after`].
    pub(crate) fn api_keys(self) -> Self {
        self.gateway_flags(&["--keys", "keys.toml"])
    }

    /// Uses TLS with new certificates. A client's certificate is "optional" or "required".
    pub(crate) fn tls(self, clients: &'static str) -> Self {
        Self { tls_clients: Some(clients), ..self }
    }

    /// Starts the cluster. It returns when the gateway serves, which may be before the first election.
    pub(crate) fn start(self) -> Cluster {
        self.start_after(|_| {})
    }

    /// Starts the cluster after `prepare`, which can create keys, restore a backup or copy stored data.
    pub(crate) fn start_after(self, prepare: impl FnOnce(&Cluster)) -> Cluster {
        let mut cluster = self.build();
        prepare(&cluster);
        cluster.start_all();
        cluster
    }

    /// Starts one node from a backup in the original's directory. A restored cluster cannot have a
    /// test clock, so its wall clock is set to the original's time.
    pub(crate) fn start_drill_of(self, original: &Cluster, backup: &str) -> Cluster {
        let home = original.home.path();
        let shown = original.json("clock show");
        let now: Timestamp = shown.get("time").unwrap().as_str().unwrap().parse().unwrap();
        let (clock, offset) = (home.join("clock"), now.duration_since(Timestamp::now()));
        std::fs::write(&clock, offset.as_millis().to_string()).unwrap();
        self.env(&[("PAYCORE_CLOCK_FILE", clock.to_str().unwrap())]).start_after(|new| {
            let backup = home.join(backup);
            new.json(&format!(
                "cluster restore {} --topology cluster.toml --node 1 --data n1 --drill",
                backup.display()
            ));
        })
    }

    /// Writes the cluster's files, and starts no server.
    pub(crate) fn build(self) -> Cluster {
        let (text, mut addresses) = self.topology();
        let home = tempfile::tempdir().unwrap();
        let processes = launcher::Cluster::new(home.path());
        std::fs::write(processes.topology(), text).unwrap();
        for (name, contents) in &self.files {
            std::fs::write(home.path().join(name), contents).unwrap();
        }
        let mut cluster = Cluster {
            program: self.program,
            processes,
            demo: None,
            home,
            endpoint: addresses.remove(&7_100).unwrap(),
            http: addresses.remove(&7_200).unwrap(),
            addresses: (1..).zip(addresses.into_values()).collect(),
            joining: BTreeSet::new(),
            host: None,
            tls: None,
            flags: self.gateway_flags,
            admin: BTreeMap::new(),
            environment: self.environment,
            runtime: tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap(),
        };
        for id in (1..=self.nodes).skip(cluster.addresses.len()) {
            cluster.name_node(id);
        }
        cluster.joining.clear();
        cluster.append_config(&self.config);
        std::fs::create_dir(cluster.failpoints()).unwrap();
        if self.tls_clients.is_some() {
            cluster.make_certs("certs");
            cluster.read_certs();
        }
        cluster
    }

    /// The edited template, and the free address that replaces each of its ports.
    fn topology(&self) -> (String, BTreeMap<u16, String>) {
        let file =
            self.template.unwrap_or(if self.nodes < 3 { "dev-1.toml" } else { "dev-3.toml" });
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../cluster-config").join(file);
        let text = std::fs::read_to_string(path).unwrap();
        let mut text =
            text.replace("shards = 16\ngroups = 1\n", &format!("shards = {}\n", self.shards));
        if let Some(groups) = self.groups {
            text.insert_str(0, &format!("groups = {groups}\n"));
        }
        // Many tests look up a leader and then rely on it. Released builds do not know the key.
        if self.program == Path::new(BINARY) {
            text.insert_str(0, "spread_leaders_after_s = 0\n");
        }
        if let Some(clients) = self.tls_clients {
            let files =
                "ca = \"certs/ca.pem\"\ncert = \"certs/{id}.pem\"\nkey = \"certs/{id}.key\"";
            text = text.replace("plaintext = true", &format!("{files}\nclients = \"{clients}\""));
        }
        let mut addresses = BTreeMap::new();
        for port in (7_100..7_110).chain([7_200]) {
            let old = format!("\"127.0.0.1:{port}\"");
            if text.contains(&old) {
                let new = free();
                text = text.replace(&old, &format!("\"{new}\""));
                addresses.insert(port, new);
            }
        }
        (text, addresses)
    }
}
