//! A release's stored cluster, with a tenant, a bank and a risk engine, on its way through the [`Phase`]s.

use std::collections::BTreeMap;
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::sync::{Arc, Mutex};

use jiff::{SignedDuration, Timestamp};
use launcher::Process;
use serde_json::Value;

use super::entry::Link;
use super::scene::{Client, Scene};
use crate::stored::api::eventually;
use crate::stored::release::Release;
use crate::support::mock_server::{MockServer, Reply};
use crate::support::sim::BankSim;
use crate::support::{BINARY, Builder, Cluster, free, until};

/// No stored cluster has this tenant.
pub(super) const TENANT: u32 = 77;

/// Scenes that run at once, so that they share the log's syncs.
const THREADS: usize = 8;

/// A little longer than envelopes and offers last, and than gateways look for envelopes of the older form.
const DAY: SignedDuration = SignedDuration::from_mins(24 * 60 + 5);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Phase {
    /// At the floor, or with the last release at the stored level.
    Stored,
    /// At the newest level of the binary under test.
    Raised,
    NextDay,
}

impl Phase {
    pub(super) const ALL: [Self; 3] = [Self::Stored, Self::Raised, Self::NextDay];
}

/// The risk engine's verdict for each paying account. It allows all others.
pub(super) type Verdicts = Arc<Mutex<BTreeMap<String, String>>>;

pub(super) struct Site {
    /// Declared before the cluster, so that they end before its directory is removed.
    _bank: BankSim,
    bank: String,
    screening: Option<(Process, [String; 2])>,
    cluster: Cluster,
    clock: tempfile::TempDir,
    keys: BTreeMap<String, String>,
    verdicts: Verdicts,
}

impl Site {
    pub(super) fn start(release: Release) -> Self {
        Self::start_with(release, None)
    }

    /// `program` serves until [`Self::upgrade`].
    pub(super) fn start_with(release: Release, program: Option<&Path>) -> Self {
        let (clock, bank) = (tempfile::tempdir().unwrap(), free());
        let clock_file = clock.path().join("offset");
        // Webhooks stay off, so that the stored endpoints are not called.
        let mut config = "[passwords]\nsecret = 'passwords.secret'\n".to_owned();
        for (name, number, address) in [("sim", 11, &bank), ("offline", 12, &free())] {
            config.push_str(&format!(
                "[[banks]]\nname = '{name}'\nnumber = {number}\naddress = '{address}'\nsecret = 'bank.secret'\nwindow_s = 86400\n"
            ));
        }
        let builder = Cluster::builder().shards(release.shards).api_keys().config(&config);
        let builder = program.into_iter().fold(builder, Builder::program);
        // The stored data depends on the passwords' secret.
        let builder = builder.file("passwords.secret", &"a2".repeat(32)).secret("bank.secret");
        let builder = builder.env(&[("PAYCORE_CLOCK_FILE", clock_file.to_str().unwrap())]);
        let mut keys = BTreeMap::from([("stranger".to_owned(), format!("pk_{}", "0".repeat(64)))]);
        let cluster = builder.start_after(|cluster| {
            let ended_at = unpack(release, cluster);
            set_offset(&clock_file, ended_at.duration_since(Timestamp::now()));
            let operator = std::fs::read_to_string(cluster.home.path().join("operator.key"));
            keys.insert("operator".to_owned(), operator.unwrap());
            for (name, scope) in [("tenant", "tenant"), ("reader", "read"), ("lender", "lender")] {
                let flags = format!("--tenant {TENANT} --scope {scope} --name writes-{name}");
                let (code, key, err) = cluster.run(&format!("keys new --file keys.toml {flags}"));
                assert_eq!(code, 0, "{err}");
                keys.insert(name.to_owned(), key.trim().to_owned());
            }
        });
        let (_bank, verdicts) = (BankSim::start(&cluster, &bank, ""), Verdicts::default());
        let site = Self { _bank, bank, screening: None, cluster, clock, keys, verdicts };
        site.client().open_relays();
        site
    }

    /// Restarts the cluster with the binary under test.
    pub(super) fn upgrade(&mut self) {
        assert!(self.cluster.stop_gateway().success() && self.cluster.stop_node(1).success());
        self.cluster.set_program(BINARY.as_ref());
        self.cluster.start_all();
        self.client().await_directory("acc_upgraded");
    }

    /// Adds a gateway with a risk engine. The first has none, because that takes other paths.
    pub(super) fn with_risk_engine(mut self) -> Self {
        let verdicts = Arc::clone(&self.verdicts);
        let engine = MockServer::start(None, move |request, _| {
            let asked: Value = serde_json::from_str(&request.body).unwrap();
            let verdicts = verdicts.lock().unwrap();
            let payments = asked["payments"].as_array().unwrap().iter();
            let payers = payments.map(|payment| payment["payer"].as_str().unwrap());
            let given = payers.map(|payer| verdicts.get(payer).map_or("allow", String::as_str));
            Reply::Json(format!(r#"{{"verdicts":{:?}}}"#, Vec::from_iter(given)).leak())
        });
        let risk = format!("[risk]\nurl = 'http://{}'\ntimeout_ms = 5000\n[tls]", engine.address);
        let (cluster, [grpc, http]) = (&self.cluster, [free(), free()]);
        let edits = [(&*cluster.endpoint, &*grpc), (&*cluster.http, &*http), ("[tls]", &*risk)];
        cluster.edit_topology("risk.toml", &edits);
        let mut command = cluster.process();
        command.args(["gateway", "--topology", "risk.toml", "--keys", "keys.toml", "--admin"]);
        command.arg(free());
        let gateway = cluster.start_beside("screening", command);
        until("the gateway listens", || {
            TcpStream::connect(&grpc).and(TcpStream::connect(&http)).ok()
        });
        self.screening = Some((gateway, [grpc, http]));
        self
    }

    pub(super) fn client(&self) -> Client {
        Client {
            plain: Link::new(&self.cluster.endpoint, &self.cluster.http),
            screening: self.screening.as_ref().map(|(_, [grpc, http])| Link::new(grpc, http)),
            bank: self.bank.clone(),
            keys: self.keys.clone(),
            verdicts: Arc::clone(&self.verdicts),
        }
    }

    /// Does `work` for every item, on several threads.
    pub(super) fn each<T: Send>(&self, items: &mut [T], work: impl Fn(&mut T, &Client) + Sync) {
        let queue = Mutex::new(items.iter_mut());
        let next = || queue.lock().unwrap().next();
        std::thread::scope(|scope| {
            for client in std::iter::repeat_with(|| self.client()).take(THREADS) {
                let (next, work) = (&next, &work);
                scope.spawn(move || std::iter::from_fn(next).for_each(|item| work(item, &client)));
            }
        });
    }

    /// Returns when the shards and the gateways are all in the phase. The phases come in order.
    pub(super) fn enter(&self, phase: Phase) {
        let client = self.client();
        match phase {
            Phase::Stored => {}
            Phase::Raised => self.raise(),
            Phase::NextDay => self.pass_a_day(&client),
        }
        // Lending needs a cap from the level that has caps.
        let cap = "currency_code:'CNY' lending_cap_minor:100000000000";
        let mut scene = Scene::relay(0);
        let key = format!("idempotency_key:'{phase:?}'");
        if let Err(why) =
            scene.run(&client, &format!("SetOverdraftCap tenant:{TENANT} {cap} {key}"))
        {
            assert!(phase == Phase::Stored && why.contains("LEVEL_TOO_LOW"), "{why}");
        }
        client.await_directory(&format!("acc_{phase:?}").to_lowercase());
        client.flush();
    }

    /// The cluster's wall clock.
    pub(super) fn now(&self) -> Timestamp {
        let offset = std::fs::read_to_string(self.clock.path().join("offset")).unwrap();
        Timestamp::now() + SignedDuration::from_millis(offset.parse().unwrap())
    }

    fn operate(&self, words: &str) -> Result<String, String> {
        match self.cluster.run(&format!("cluster {words} --topology cluster.toml")) {
            (0, out, _) => Ok(out),
            (_, _, err) => Err(err),
        }
    }

    fn raise(&self) {
        let levels = || {
            let status = eventually("the status", || self.operate("status -o json"));
            let status: Value = serde_json::from_str(&status).unwrap();
            ["level", "level_max"].map(|field| status["nodes"][0][field].as_u64().unwrap())
        };
        let [level, newest] = levels();
        if level < newest {
            let mut raise = format!("raise-level {newest} --yes");
            eventually("the raise", || {
                self.operate(&raise).inspect_err(|questions| {
                    for answer in questions.split("`--accept ").skip(1) {
                        raise = format!("{raise} --accept {}", answer.split('`').next().unwrap());
                    }
                })
            });
            until("the level is in force", || (levels()[0] == newest).then_some(()));
        }
    }

    /// A shard runs its timers in order, so all that were due have run when its newest envelope has expired.
    fn pass_a_day(&self, client: &Client) {
        let send =
            "CreateEnvelope sender_account:'$a' amount ¥1 share_count:1 split:ENVELOPE_SPLIT_EVEN";
        let mut relays = [0, 1, 2, 3].map(Scene::relay);
        let before = relays.each_ref().map(|relay| relay.balances(client));
        for relay in &mut relays {
            relay.run(client, &format!("{send} idempotency_key:'last'")).unwrap();
        }
        let file = self.clock.path().join("offset");
        let offset = std::fs::read_to_string(&file).unwrap().parse().unwrap();
        set_offset(&file, SignedDuration::from_millis(offset) + DAY);
        until("the envelopes have expired", || {
            // Refused until the node has seen the jump.
            drop(self.operate("accept-clock --yes"));
            (relays.each_ref().map(|relay| relay.balances(client)) == before).then_some(())
        });
    }
}

/// Puts the release's data into the cluster's directory, and returns the time at which it ends.
fn unpack(release: Release, cluster: &Cluster) -> Timestamp {
    let (home, mut tar) = (cluster.home.path(), Command::new("tar"));
    tar.arg("-xzf").arg(release.archive()).arg("-C").arg(home);
    assert!(tar.args(["--exclude", "*backup"]).status().unwrap().success());
    if home.join("archive").exists() {
        cluster.append_config("[archive]\nlocation = 'archive'\nafter_days = 1\n");
    }
    let manifest = std::fs::read(home.join("recorded.json")).unwrap();
    let manifest: Value = serde_json::from_slice(&manifest).unwrap();
    Timestamp::from_millisecond(manifest["ended_at_ms"].as_i64().unwrap()).unwrap()
}

/// Sets the processes' wall clock. The file is renamed into place, so that none reads it empty.
fn set_offset(file: &Path, offset: SignedDuration) {
    let new = file.with_extension("new");
    std::fs::write(&new, offset.as_millis().to_string()).unwrap();
    std::fs::rename(new, file).unwrap();
}
