//! Old history in an archive: the same answers, a store that fails, and crashes while archiving.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

mod losses;
mod reads;
mod stores;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use consensus::failpoint::Operation;
use serde_json::{Value, json};

use crate::support::bucket::{Bucket, Fault, LOCATION};
use crate::support::payments::{Payment, account_on_each};
use crate::support::{Builder, Cluster, get, post, sample, until};

const SHARDS: u16 = 2;
const STATUS: &str = "cluster status --topology cluster.toml";

pub(crate) fn steps() -> impl Iterator<Item = Operation> {
    Operation::ALL.iter().copied().filter(|step| step.name().starts_with("archive."))
}

fn with_archive(location: &str) -> Builder {
    without_test_clock(location).config("[test_clock]\nstart = '2027-03-01'\n")
}

fn without_test_clock(location: &str) -> Builder {
    let archive = format!("[archive]\nlocation = '{location}'\nafter_days = 1\n");
    Cluster::builder().shards(SHARDS).groups(1).fast_elections().config(&archive)
}

/// Payments within a shard and between shards.
struct History {
    accounts: Vec<String>,
    /// Each with its transfer's name.
    payments: Vec<(Payment, String)>,
}

impl History {
    fn new(cluster: &Cluster) -> Self {
        cluster.introduced();
        let accounts = [(); 2].map(|()| account_on_each(cluster, SHARDS)).concat();
        let mut history = Self { accounts, payments: Vec::new() };
        history.pay(cluster, 12);
        history
    }

    /// Payment `n` goes to account `n % 3 + 1`.
    fn pay(&mut self, cluster: &Cluster, count: usize) {
        for number in (self.payments.len()..).take(count) {
            let payment = Payment::new(&format!("key-{number}"), &self.accounts, 0, number % 3 + 1);
            let posted = until("a payment", || payment.try_at(&cluster.http));
            self.payments.push((payment, posted["transfer"].as_str().unwrap().to_owned()));
        }
    }

    fn statement(&self) -> String {
        format!("/v1/accounts/{}/postings?limit=5", self.accounts[0])
    }

    /// Every page of the statements and lists, with its cursor, and the first day's trial balance.
    fn pages(&self, cluster: &Cluster) -> Vec<Value> {
        let events = format!("/v1/accounts/{}/events?limit=5", self.accounts[1]);
        let lists = ["transfers?limit=5", "transfers?limit=5&oldest_first=true", "events?limit=9"];
        let mut pages = Vec::new();
        for list in
            lists.map(|it| format!("/v1/{it}")).into_iter().chain([self.statement(), events])
        {
            let mut path = list.clone();
            loop {
                let (_, body) = until(&path, || get(&cluster.http, &path).filter(|it| it.0 == 200));
                let mut page: Value = serde_json::from_str(&body).unwrap();
                for row in page["data"].as_array_mut().unwrap() {
                    row.as_object_mut().unwrap().remove("position");
                }
                pages.push(page["data"].take());
                if page["has_more"] != true {
                    break;
                }
                path = format!("{list}&cursor={}", page["next_cursor"].as_str().unwrap());
                pages.extend((list == self.statement()).then(|| page["next_cursor"].take()));
            }
        }
        let report = "/v1/trial-balance?to=2027-03-01";
        let (_, body) = until(report, || get(&cluster.http, report).filter(|it| it.0 == 200));
        pages.push(serde_json::from_str::<Value>(&body).unwrap()["currencies"].take());
        pages
    }

    fn reverse(&self, cluster: &Cluster, number: usize, key: &str) -> (u16, String) {
        let body = json!({ "credit_account": self.accounts[number % 3 + 1] }).to_string();
        post(&cluster.http, &format!("/v1/{}:reverse", self.payments[number].1), key, &body)
            .unwrap()
    }

    fn assert_reversed_once(&self, cluster: &Cluster, number: usize) {
        let answer = |key: String| {
            until("an outcome", || {
                Some(self.reverse(cluster, number, &key)).filter(|it| it.0 < 500)
            })
        };
        let (status, body) = answer(format!("undo-{number}"));
        assert!(status < 300, "{body}");
        assert!(answer(format!("again-{number}")).1.contains("ALREADY_REVERSED"));
    }

    fn assert_replayed(&self, cluster: &Cluster) {
        assert!(self.payments.iter().all(|(payment, _)| payment.is_replayed_by(cluster)));
    }
}

/// The names of a folder's objects, by shard and oldest first. Notes have an extension.
fn objects_in(folder: &Path) -> Vec<String> {
    let paths = |dir: &Path| dir.read_dir().into_iter().flatten().map(|it| it.unwrap().path());
    let objects = paths(folder).flat_map(|shard| paths(&shard));
    let objects = objects.filter(|path| {
        path.extension().is_none() && !path.file_name().unwrap().to_str().unwrap().starts_with('.')
    });
    let name = |path: std::path::PathBuf| path.strip_prefix(folder).unwrap().display().to_string();
    Vec::from_iter(objects.map(name).collect::<BTreeSet<_>>())
}

fn until_status_says(cluster: &Cluster, text: &str) {
    until(&format!("the status says {text:?}"), || {
        cluster.run(STATUS).1.contains(text).then_some(())
    });
}

fn until_archived(cluster: &Cluster) {
    until("all replicas have archived what is due", || {
        let is_done = cluster.ids().into_iter().all(|id| cluster.has_archived(id));
        let nodes = cluster.json(STATUS)["nodes"].take();
        let sizes = nodes.as_array()?.iter().map(|node| node["history"]["archived_bytes"].as_u64());
        (is_done && sizes.collect::<BTreeSet<_>>().len() == 1).then_some(())
    });
}

#[test]
fn archived_history_reads_the_same_on_a_new_replica_and_after_a_restore() {
    let folder = tempfile::tempdir().unwrap();
    let location = folder.path().to_str().unwrap();
    let mut cluster = with_archive(location).nodes(3).start();
    let mut history = History::new(&cluster);
    let export = |cluster: &Cluster| {
        until("an export", || {
            Some(cluster.run("audit export --to 2027-03-01")).filter(|it| it.0 == 0)
        })
        .1
    };
    cluster.json("clock advance 1d");
    let before = (history.pages(&cluster), export(&cluster));
    assert!(objects_in(folder.path()).is_empty(), "nothing is old enough");
    cluster.json("clock advance 2d");
    until_archived(&cluster);
    assert_eq!((history.pages(&cluster), export(&cluster)), before);
    assert!(cluster.run(STATUS).1.contains("ARCHIVE LAG"));

    // A second period brings a second checkpoint, after which the log cannot rebuild a replica.
    history.pay(&cluster, 3);
    let before = (history.pages(&cluster), before.1);
    cluster.json("clock advance 3d");
    for node in ["n1", "n2", "n3"] {
        let objects = || cluster.log_of(node).matches("history archived").count();
        until("two periods are archived", || (objects() >= 2 * usize::from(SHARDS)).then_some(()));
    }
    until_archived(&cluster);

    // A replica that has lost its state gets it from a peer, without the archive.
    let away = cluster.home.path().join("away");
    std::fs::rename(folder.path(), &away).unwrap();
    cluster.kill_node(3);
    cluster.json("cluster backup from-disk --data n3");
    cluster.json("cluster check-backup from-disk --restore");
    std::fs::remove_file(cluster.data(3).join("shard-00/CURRENT")).unwrap();
    cluster.start_node(3);
    until_archived(&cluster);
    cluster.json("cluster backup backup --topology cluster.toml");
    std::fs::rename(&away, folder.path()).unwrap();

    let drill = without_test_clock(location).start_drill_of(&cluster, "backup");
    assert_eq!((history.pages(&drill), export(&drill)), before);
    // Both go on with other payments, and share the archive.
    for (cluster, first) in [(&cluster, 0), (&drill, 3)] {
        history.assert_replayed(cluster);
        (first..first + 2).for_each(|number| history.assert_reversed_once(cluster, number));
        cluster.json(&format!("reverse {} --amount 0.01", history.payments[first + 2].1));
        cluster.json("audit");
    }
}

#[test]
fn payments_and_replays_go_on_while_the_store_fails_and_reads_say_why() {
    let bucket = Bucket::start();
    let mut cluster = with_archive(LOCATION).env(&bucket.environment()).start();
    let mut history = History::new(&cluster);
    cluster.json("clock advance 3d");
    until_archived(&cluster);
    history.assert_reversed_once(&cluster, 0);

    bucket.script(|_| Some(Fault::Delay(Duration::from_secs(300))));
    cluster.kill_node(1);
    cluster.start_node(1);
    history.pay(&cluster, 1);
    history.assert_replayed(&cluster);
    assert!(history.reverse(&cluster, 0, "undo-0").1.contains("\"replayed\":true"));
    history.assert_reversed_once(&cluster, 12);
    let (status, body) = history.reverse(&cluster, 1, "undo-1");
    assert!(status == 503 && body.contains("ARCHIVE_UNAVAILABLE"), "{body}");

    let is_first = |name: &&String| name.starts_with("shard-00/");
    let name = bucket.state().objects.keys().find(is_first).unwrap().clone();
    let assert_refused = |what: &str| {
        let what = format!("archive object {name} {what}");
        until(&what, || {
            let (status, body) = get(&cluster.http, &history.statement())?;
            assert!(status >= 503, "{body}");
            (body.contains("ARCHIVE_UNAVAILABLE") && body.contains(&what)).then_some(())
        });
        until_status_says(&cluster, &what);
    };
    assert_refused("cannot be reached");
    let whole = bucket.state().objects.remove(&name).unwrap();
    bucket.script(|_| None);
    assert_refused("is missing");
    let mut damaged = whole.to_vec();
    damaged[20] ^= 1;
    bucket.state().objects.insert(name.clone(), damaged.into());
    assert_refused("is damaged");

    bucket.state().objects.insert(name.clone(), whole);
    let requests = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&requests);
    // The node's own checks read the marker, the notes, and the object's end or all of it.
    let end = format!("-{}", bucket.state().objects[&name].len() - 1);
    bucket.script(move |request| {
        let is_read = request.headers.get("range").is_some_and(|range| !range.ends_with(&end));
        counted.fetch_add(is_read.into(), Ordering::Relaxed);
        None
    });
    until("a page", || get(&cluster.http, &history.statement()).filter(|it| it.0 == 200));
    assert!((1..=5).contains(&requests.load(Ordering::Relaxed)));
    history.assert_reversed_once(&cluster, 1);
    cluster.json("audit");
}

#[test]
#[ignore = "slow; run by `make full`"]
fn a_crash_at_any_step_of_archiving_loses_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = with_archive(folder.path().to_str().unwrap()).nodes(3).start();
    let mut history = History::new(&cluster);
    for step in sample::choose(2, steps()) {
        history.pay(&cluster, 3);
        let before = history.pages(&cluster);
        std::fs::write(cluster.failpoints().join(step.name()), "").unwrap();
        // The command may lose its node while it waits for the new day's work.
        cluster.run("clock advance 3d");
        let (id, status) = until(step.name(), || cluster.ended());
        assert_eq!(status.code(), None, "{step}");
        cluster.start_node(id);
        until_archived(&cluster);
        assert_eq!(history.pages(&cluster), before, "{step}");
        history.assert_replayed(&cluster);
        history.assert_reversed_once(&cluster, history.payments.len() - 1);
        cluster.settled();
    }
    cluster.json("audit");
}
