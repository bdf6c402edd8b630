//! A store like Aliyun OSS, which refuses path-style addresses and conditional writes, and a bucket that expires objects.

use super::{History, until_archived, until_status_says, with_archive};
use crate::support::Cluster;
use crate::support::bucket::{Bucket, Fault, LOCATION};

fn start() -> Bucket {
    let bucket = Bucket::start();
    bucket.script(|request| {
        if !request.is_virtual_hosted {
            return Some(Fault::Refuse(403, "SecondLevelDomainForbidden"));
        }
        request
            .headers
            .contains_key("if-none-match")
            .then_some(Fault::Refuse(400, "NotImplemented"))
    });
    bucket
}

/// The mock is the proxy too, so the endpoint's name is never looked up.
fn environment(bucket: &Bucket) -> Vec<(&str, &str)> {
    let by_name = [
        ("AWS_ENDPOINT", "http://store.localhost"),
        ("AWS_PROXY_URL", &bucket.endpoint),
        ("AWS_VIRTUAL_HOSTED_STYLE_REQUEST", "true"),
    ];
    bucket.environment().into_iter().skip(1).chain(by_name).collect()
}

#[test]
fn it_takes_an_archive_once_nothing_expires_and_a_check_has_its_own_variables() {
    let bucket = start();
    bucket.state().expiring = Some("");
    bucket.state().objects.insert("store".to_owned(), "a backup's".into());
    let cluster = with_archive(LOCATION).env(&environment(&bucket)).start();
    until_status_says(&cluster, "check `archive.location`");
    bucket.state().objects.clear();
    let history = History::new(&cluster);
    cluster.json("clock advance 1d");
    let before = history.pages(&cluster);
    cluster.json("clock advance 2d");
    until_status_says(&cluster, "a lifecycle rule will delete");
    assert!(!bucket.state().objects.keys().any(|name| name.starts_with("shard-")));
    bucket.state().expiring = None;
    until_archived(&cluster);
    assert_eq!(history.pages(&cluster), before);

    cluster.json("cluster backup backup --topology cluster.toml");
    let mut check = cluster.command("cluster check-backup backup");
    check.env("AWS_VIRTUAL_HOSTED_STYLE_REQUEST", "false");
    assert_eq!(check.output().unwrap().status.code(), Some(75));
    check.envs(environment(&bucket).iter().map(|(name, value)| (format!("ARCHIVE_{name}"), value)));
    assert!(String::from_utf8(check.output().unwrap().stdout).unwrap().contains("SOUND archive"));
}

#[test]
fn it_takes_backups_and_exports() {
    let bucket = start();
    let cluster = Cluster::builder().shards(2).env(&environment(&bucket)).start();
    History::new(&cluster);
    cluster.json(&format!("cluster backup {LOCATION} --topology cluster.toml"));
    cluster.json(&format!("cluster check-backup {LOCATION}"));
    bucket.state().objects.clear();
    cluster.json(&format!("export {LOCATION}"));
    assert!(bucket.state().objects.keys().any(|name| name.ends_with(".parquet")));
}
