//! Stores that are slow, that fail, that lose objects, or that are swapped.

use std::fs;
use std::time::{Duration, Instant};

use age::pq::Identity;
use age::secrecy::ExposeSecret as _;

use super::{SHARDS, back_up, caught_up, document, files, follow, lag_s, one_node, pay};
use crate::support::bucket::{Bucket, Fault, LOCATION};
use crate::support::payments::account_on_each;
use crate::support::{Cluster, sample, until};

fn with_bucket() -> (Bucket, Cluster) {
    let bucket = Bucket::start();
    let cluster = Cluster::builder().env(&bucket.environment()).start();
    cluster.json("account open --currency CNY --opening 1.00");
    (bucket, cluster)
}

fn check(cluster: &Cluster, flags: &str) -> serde_json::Value {
    cluster.json(&format!("cluster check-backup {LOCATION} {flags}"))
}

#[test]
#[ignore = "slow; run by `make full`"]
fn a_slow_or_broken_download_is_not_damage() {
    let (bucket, cluster) = with_bucket();
    back_up(&cluster, LOCATION, "");
    let slow = Fault::Throttle(Duration::from_secs(sample::size(0, 35)));
    for fault in [slow, Fault::Cut(100)] {
        bucket.script(move |request| request.is("GET", "files/").then_some(fault));
        check(&cluster, "");
    }
    bucket.script(|request| match request.headers.get("range") {
        Some(_) => Some(Fault::Refuse(403, "AccessDenied")),
        None => request.is("GET", "files/").then_some(Fault::Cut(100)),
    });
    let (code, _, err) = cluster.run(&format!("cluster check-backup {LOCATION}"));
    assert!(code == 74 && err.contains("AccessDenied"), "{err}");
}

#[test]
#[ignore = "slow; run by `make full`"]
fn a_base_completes_at_six_seconds_a_file() {
    let bucket = Bucket::start();
    let cluster = Cluster::builder().shards(16).groups(1).env(&bucket.environment()).start();
    // More than the connection buffers, so that the node is still sending during the wait.
    cluster.load(10_000, "load");
    let mut slow = std::iter::repeat_n(Fault::Delay(Duration::from_secs(6)), 8);
    bucket.script(move |request| request.is("PUT", "files/").then(|| slow.next()).flatten());
    let (code, _, err) = cluster.run(&format!("cluster backup {LOCATION} --topology cluster.toml"));
    assert!(code == 0 && !err.contains("reading from the node"), "{err}");
    assert!(bucket.state().delayed_max > 1, "files go up side by side");
}

#[test]
#[ignore = "slow; run by `make full`"]
fn a_base_outlasts_three_seconds_of_503() {
    let ((bucket, cluster), mut began) = (with_bucket(), None);
    bucket.script(move |request| {
        let is_out = request.is("PUT", "files/")
            && began.get_or_insert_with(Instant::now).elapsed().as_secs() < 3;
        is_out.then_some(Fault::Refuse(503, "SlowDown"))
    });
    assert_eq!(back_up(&cluster, LOCATION, "")["new_bases"], 1);
}

#[test]
#[ignore = "slow; run by `make full`"]
fn a_restore_fetches_the_log_side_by_side() {
    let (bucket, cluster) = with_bucket();
    (0..4).for_each(|_| drop(back_up(&cluster, LOCATION, "")));
    bucket.script(|request| {
        request.is("GET", "log/").then_some(Fault::Delay(Duration::from_millis(700)))
    });
    check(&cluster, "");
    assert!(bucket.state().delayed_max > 1);
}

#[test]
fn a_bucket_with_object_lock_takes_a_backup_that_passes_the_restore_check() {
    let (bucket, cluster) = with_bucket();
    bucket.script(|request| {
        let has_checksum = request.headers.contains_key("x-amz-checksum-sha256");
        (request.method == "PUT" && !has_checksum).then_some(Fault::Refuse(400, "InvalidRequest"))
    });
    back_up(&cluster, LOCATION, "");
    let checked = check(&cluster, "--restore");
    assert!(checked["restored"] == true && checked["sound"] == true, "{checked}");
}

#[test]
fn a_bucket_without_conditional_writes_takes_one_writer_at_a_time() {
    let (bucket, cluster) = with_bucket();
    bucket.state().ignores_conditions = true;
    let back_up = format!("cluster backup {LOCATION} --topology cluster.toml");
    for (name, words, done) in [
        ("backup", format!("{back_up} --incremental"), "complete until"),
        ("export", format!("export {LOCATION}"), "up to date"),
    ] {
        cluster.json(&words);
        let follow = format!("{} --follow", words.replace(" --incremental", ""));
        let first = cluster.start_beside(name, cluster.command(&follow));
        until("the first has caught up", || cluster.log_of(name).find(done));
        let (code, _, err) = cluster.run(&words);
        assert!(code != 0 && err.contains("another process is writing"), "{name}: {err}");
        drop(first);
        bucket.state().objects.clear();
    }
}

#[test]
fn what_the_store_has_lost_is_uploaded_again() {
    let (bucket, cluster) = with_bucket();
    let newest = |folder: &str| {
        bucket
            .state()
            .objects
            .clone()
            .into_iter()
            .rfind(|(name, _)| name.starts_with(folder))
            .unwrap()
    };
    let lose_file = |place: usize| {
        let base = document(&newest("bases").1);
        let name = base["groups"][0]["shards"][0]["files"][place].as_str().unwrap();
        bucket.state().objects.remove_entry(name).unwrap().0
    };
    back_up(&cluster, LOCATION, "");
    back_up(&cluster, LOCATION, "");
    let history = lose_file(1);
    cluster.json("account open --currency CNY --opening 1.00");
    back_up(&cluster, LOCATION, "--base-every 1ms");
    check(&cluster, "");
    assert!(bucket.state().objects.contains_key(&history), "the older base is whole again");

    lose_file(0);
    assert_eq!(check(&cluster, "")["manifest"]["sums"][0]["opening"], 200, "from the older base");
    let (last, _) = newest("log");
    bucket.state().objects.insert(last, "damaged".into());
    assert_eq!(back_up(&cluster, LOCATION, "")["new_bases"], 1);
    cluster.json(&format!("cluster list-backups {LOCATION}"));
    cluster.json(&format!("cluster prune-backups {LOCATION} --keep 1ms"));
    check(&cluster, "");
}

#[test]
#[ignore = "slow; run by `make full`"]
fn a_follower_without_a_base_raises_the_alert() {
    let (bucket, cluster) = with_bucket();
    bucket.script(|request| {
        request.is("PUT", "files/").then_some(Fault::Refuse(403, "AccessDenied"))
    });
    let _follower = follow(&cluster, LOCATION);
    until("the base fails", || cluster.log_of("follow").find("AccessDenied"));
    assert!(lag_s(&cluster) > Some(60.0));
}

#[test]
fn a_follower_writes_only_to_the_backup_that_it_began_with() {
    let key = Identity::generate();
    let cluster = one_node().file("key", key.to_string().expose_secret()).start();
    let accounts = account_on_each(&cluster, SHARDS);
    back_up(&cluster, "mount", &format!("--encrypt-to {}", key.to_public()));
    back_up(&cluster, "other", "");
    let _follower = follow(&cluster, "mount");
    let [mount, away, empty, other] =
        ["mount", "away", "empty", "other"].map(|name| cluster.home.path().join(name));
    fs::create_dir(&empty).unwrap();
    for (name, swapped) in [("empty", empty), ("other", other)] {
        caught_up(&cluster);
        let before = files(&swapped).len();
        fs::rename(&mount, &away).and_then(|()| fs::rename(&swapped, &mount)).unwrap();
        pay(&cluster, &accounts, name, 1);
        until("the lag grows", || {
            assert_eq!(files(&mount).len(), before, "it wrote to the {name} folder");
            lag_s(&cluster).filter(|lag| *lag > 3.5)
        });
        fs::rename(&mount, &swapped).and_then(|()| fs::rename(&away, &mount)).unwrap();
    }
    caught_up(&cluster);
    cluster.json("cluster check-backup mount --identity key");
}
