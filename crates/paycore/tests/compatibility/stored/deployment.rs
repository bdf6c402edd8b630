//! A cluster with everything that its products need: API keys, banks and a webhook receiver.

use std::collections::BTreeMap;
use std::net::TcpStream;

use launcher::Process;
use serde_json::Value;

use super::api::{Api, eventually};
use super::release::Release;
use crate::support::receiver::Receiver;
use crate::support::{BINARY, Builder, Cluster, free, until};

/// The bank that makes every payment.
pub(crate) const PAYING_BANK: &str = "paying";

/// The bank that declines every payment.
pub(crate) const DECLINING_BANK: &str = "declining";

/// Rounds that one deployment can hold. Each has a bank of its own in the topology.
pub(super) const ROUNDS_MAX: u16 = 4;

/// The gateway's key file, and the file with the operator's API key.
pub(crate) const KEY_FILES: [&str; 2] = ["keys.toml", "operator.key"];

/// The bank that a round stops, so that its orders stay open.
pub(crate) fn offline_bank(round: u16) -> String {
    format!("offline-{round}")
}

/// Creates the [`KEY_FILES`] of a new cluster.
pub(crate) fn create_operator_key(cluster: &Cluster) {
    let [keys, operator] = KEY_FILES;
    let (code, key, err) =
        cluster.run(&format!("keys new --tenant 0 --scope admin --name root --file {keys}"));
    assert_eq!(code, 0, "{err}");
    std::fs::write(cluster.home.path().join(operator), key.trim()).unwrap();
}

/// The processes of one test. They are killed when it is dropped.
pub(crate) struct Deployment {
    /// Declared before the cluster, so that they end before its directory is removed.
    banks: BTreeMap<String, Process>,
    pub(crate) cluster: Cluster,
    pub(crate) shards: u16,
    /// The feature level that the cluster was created at.
    pub(crate) first_level: u64,
    /// Whether it started from a backup. It is then at the newest level, and its cards wait for their recovery.
    pub(crate) is_restored: bool,
    pub(crate) api: Api,
    pub(crate) receiver: Receiver,
    operator_key: String,
    bank_addresses: BTreeMap<String, String>,
}

impl Deployment {
    /// Starts a release's cluster, and the paying and declining banks. `prepare` runs first,
    /// and must put the [`KEY_FILES`] into the cluster's directory.
    pub(crate) fn start(
        builder: Builder,
        release: Release,
        prepare: impl FnOnce(&Cluster),
    ) -> Self {
        let mut deployment = Self::launch(builder, release, prepare);
        deployment.await_leaders();
        deployment
    }

    /// Like [`Self::start`], without waiting for leaders.
    pub(super) fn launch(
        builder: Builder,
        release: Release,
        prepare: impl FnOnce(&Cluster),
    ) -> Self {
        let names = [PAYING_BANK, DECLINING_BANK].map(str::to_owned).into_iter();
        let names = names.chain((1..=ROUNDS_MAX).map(offline_bank));
        let banks: Vec<_> = names.map(|name| (name, free())).collect();
        let [_, operator] = KEY_FILES;
        let builder = builder.template("dev-1.toml").shards(release.shards).api_keys();
        let cluster = configure(builder, &banks).start_after(prepare);
        let operator_key = std::fs::read_to_string(cluster.home.path().join(operator)).unwrap();
        let mut deployment = Self {
            api: Api::new(&cluster.http, &operator_key),
            receiver: Receiver::start(|_, _| 200),
            cluster,
            shards: release.shards,
            first_level: release.level,
            is_restored: false,
            operator_key,
            bank_addresses: banks.into_iter().collect(),
            banks: BTreeMap::new(),
        };
        deployment.start_bank(PAYING_BANK);
        deployment.start_bank(DECLINING_BANK);
        deployment
    }

    /// Another connection to the gateway, for another thread.
    pub(crate) fn connect(&self) -> Api {
        Api::new(&self.cluster.http, &self.operator_key)
    }

    pub(crate) fn start_bank(&mut self, name: &str) {
        let address = &self.bank_addresses[name];
        let decline = if name == DECLINING_BANK { 100 } else { 0 };
        let command = self.cluster.command(&format!(
            "bank-sim --listen {address} --secret bank.secret --data {name}.jsonl --files-at-once --decline {decline}"
        ));
        let bank = self.cluster.start_beside(name, command);
        assert!(self.banks.insert(name.to_owned(), bank).is_none());
        until("the bank listens", || TcpStream::connect(address).ok());
    }

    pub(crate) fn stop_bank(&mut self, name: &str) {
        self.banks.remove(name).unwrap().kill().unwrap();
    }

    /// Stops the nodes and the gateway, calls `meanwhile`, and starts them again.
    pub(crate) fn restart(&mut self, meanwhile: impl FnOnce(&Cluster)) {
        assert!(self.cluster.stop_gateway().success());
        for id in self.cluster.ids() {
            assert!(self.cluster.stop_node(id).success());
        }
        meanwhile(&self.cluster);
        for id in self.cluster.ids() {
            self.cluster.start_node(id);
        }
        self.cluster.start_gateway();
        self.await_leaders();
    }

    /// Restarts a released cluster with the binary under test.
    pub(crate) fn upgrade(&mut self) {
        self.cluster.set_program(BINARY.as_ref());
        self.restart(|_| {});
    }

    /// Whether every shard and the meta group answer reads at this level or above.
    pub(crate) fn serves_at(&self, level: u32) -> bool {
        (0..=u32::from(self.shards)).all(|shard| self.cluster.level_of(1, shard) >= Some(level))
    }

    /// Waits until every shard and the meta group have a leader. Fails at once if a node exits.
    pub(super) fn await_leaders(&mut self) {
        for group in 0..=u32::from(self.shards) {
            until("every group has a leader", || {
                assert_eq!(self.cluster.ended(), None, "a node has exited");
                let leads =
                    |id: &u64| self.cluster.status_of(*id, group).is_some_and(|at| at.leads);
                self.cluster.ids().into_iter().find(leads)
            });
        }
    }

    /// Runs a command as the operator until it succeeds, and returns its JSON.
    pub(crate) fn cli(&self, words: &str) -> Value {
        let words = format!("{words} --api-key {} -o json", self.operator_key);
        eventually(&words, || match self.cluster.run(&words) {
            (0, out, _) => Ok(serde_json::from_str(&out).unwrap()),
            // A temporary failure, or an unknown outcome.
            (75 | 76, _, err) => Err(err),
            (code, out, err) => panic!("{words}: exit code {code}: {err}{out}"),
        })
    }

    /// Runs `paycore cluster ...`, which must succeed, and returns its output.
    pub(crate) fn operate(&self, words: &str) -> String {
        let (code, out, err) =
            self.cluster.run(&format!("cluster {words} --topology cluster.toml"));
        assert_eq!(code, 0, "cluster {words}: {err}{out}");
        out
    }

    /// The feature level in force on each node, and the newest that the node supports.
    pub(crate) fn levels(&self) -> Vec<(u64, u64)> {
        let status: Value = serde_json::from_str(&self.operate("status -o json")).unwrap();
        let levels =
            |node: &Value| (node["level"].as_u64().unwrap(), node["level_max"].as_u64().unwrap());
        status["nodes"].as_array().unwrap().iter().map(levels).collect()
    }

    /// The command that raises the level to the newest, with an answer to each open question. Lenders get a cap first.
    pub(crate) fn raise_command(&self) -> String {
        let raise = format!("cluster raise-level {} --topology cluster.toml", ledger::LEVEL_MAX);
        let questions = eventually("the questions", || match self.cluster.run(&raise) {
            (_, _, err) if err.contains("--yes") || err.contains("--accept") => Ok(err),
            (_, _, err) => Err(err),
        });
        let answers = questions.split("`--accept ").skip(1).filter_map(|it| it.split('`').next());
        let mut words = format!("{raise} --yes");
        for answer in answers {
            if let Some(tenant) = answer.strip_prefix("no-lending:") {
                self.cli(&format!("treasury cap {tenant} 1000000 --currency CNY --lending"));
            } else {
                words = format!("{words} --accept {answer}");
            }
        }
        words
    }

    pub(crate) fn raise_to_newest_level(&self) {
        let floor = u64::from(ledger::feature::LEVEL_FLOOR);
        assert_eq!(self.levels()[0].0, floor, "only the operator raises the level above the floor");
        let words = self.raise_command();
        // Refused until every node has reported its release, and the old gateways have been silent.
        eventually(&words, || match self.cluster.run(&words) {
            (0, ..) => Ok(()),
            (_, _, err) => Err(err),
        });
        until("the level is in force", || self.serves_at(ledger::LEVEL_MAX).then_some(()));
    }

    pub(crate) fn scale(&self, groups: u16) {
        self.operate(&format!("scale --groups {groups} --yes --timeout 2m"));
        assert_eq!(self.cluster.groups().len(), usize::from(groups));
    }

    /// Runs the audit, which fails unless the books balance, and returns its totals.
    pub(crate) fn audit(&self) -> Value {
        self.cli("audit")["sums"].take()
    }
}

/// Writes the secrets and adds the products' sections to the topology. Stored data depends on the
/// secrets and on the banks' numbers, so neither may change.
fn configure(mut builder: Builder, banks: &[(String, String)]) -> Builder {
    for (name, digits) in [("bank", "b1"), ("passwords", "a2"), ("callbacks", "c3")] {
        builder = builder.file(&format!("{name}.secret"), &digits.repeat(32));
    }
    for (number, (name, address)) in (1..).zip(banks) {
        let bank = format!("name = \"{name}\"\nnumber = {number}\naddress = \"{address}\"");
        builder = builder
            .config(&format!("[[banks]]\n{bank}\nsecret = \"bank.secret\"\nwindow_s = 86400\n"));
    }
    builder
        .config("[passwords]\nsecret = \"passwords.secret\"\n")
        .config("[callbacks]\nsecret = \"callbacks.secret\"\nprivate = true\n")
}
