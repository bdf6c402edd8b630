//! After the level is raised, a release's history is archived and reads as before.

use jiff::SignedDuration;
use serde_json::{Value, json};

use super::backfill::rows;
use super::deployment::Deployment;
use super::fixture::{ARCHIVE, BACKUP, Fixture, Source, enable_archive};
use super::recording::assert_replayed;
use super::release::Release;
use super::{DAY, assert_nothing_lost};
use crate::support::{sample, until};

#[test]
fn the_history_of_earlier_levels_is_archived() {
    sample::choose(1, [Release::V0_1, Release::V0_2, Release::V0_3]).into_iter().for_each(archive);
}

fn archive(release: Release) {
    let mut fixture = Fixture::unpack(release);
    fixture.set_clock(fixture.ended_at() + SignedDuration::from_secs(30));
    let mut deployment = fixture.start(Source::DataDirectory);
    fixture.manifest.recording.await_directory(&deployment.api);
    let events = rows(&deployment.api, "events?limit=100");
    let transfers = rows(&deployment.api, "transfers?limit=100");

    deployment.restart(|cluster| {
        enable_archive(cluster);
        fixture.set_clock(fixture.now() + DAY * 3);
    });
    until("the history is archived", || {
        if deployment.operate("status").contains("cluster accept-clock") {
            deployment.operate("accept-clock --yes");
        }
        deployment.cluster.has_archived(1).then_some(())
    });

    let (api, recording) = (&deployment.api, &fixture.manifest.recording);
    recording.await_directory(api);
    assert_nothing_lost(&deployment, &fixture);
    assert_replayed(api, recording.writes());
    let now = rows(api, "events?limit=100&oldest_first=true");
    assert_eq!(events.iter().find(|(id, event)| now.get(*id) != Some(event)), None);
    let now = rows(api, "transfers?limit=100");
    assert_eq!(transfers.keys().find(|name| !now.contains_key(*name)), None);
    let old = &recording.rounds[0].names["remote transfer"];
    let reversal = api.post(&format!("{old}:reverse"), json!({}));
    assert_eq!(api.get(old)["reversed_by"], reversal["transfer"]);
}

#[test]
fn a_released_archive_is_read_checked_and_continued() {
    sample::choose(1, [Release::V0_4, Release::V0_5]).into_iter().for_each(continue_archive);
}

fn continue_archive(release: Release) {
    let mut fixture = Fixture::unpack(release);
    fixture.set_clock(fixture.ended_at() + SignedDuration::from_secs(30));
    let mut deployment = fixture.start(Source::DataDirectory);
    fixture.manifest.recording.await_directory(&deployment.api);
    let transfers = rows(&deployment.api, "transfers?limit=100");
    let objects = |deployment: &Deployment| {
        let report = deployment.operate("check-archive -o json");
        serde_json::from_str::<Value>(&report).unwrap()["objects"].as_u64().unwrap()
    };
    let released = objects(&deployment);
    assert!(released >= release.shards.into());
    let backup = fixture.directory.path().join(BACKUP);
    let check = format!("cluster check-backup {} --archive {ARCHIVE}", backup.display());
    assert_eq!(deployment.cluster.json(&check)["archive"]["objects"], released);

    deployment.restart(|_| fixture.set_clock(fixture.now() + DAY * 3));
    until("more is archived", || {
        if deployment.operate("status").contains("cluster accept-clock") {
            deployment.operate("accept-clock --yes");
        }
        (objects(&deployment) > released && deployment.cluster.has_archived(1)).then_some(())
    });
    fixture.manifest.recording.await_directory(&deployment.api);
    let now = rows(&deployment.api, "transfers?limit=100");
    assert_eq!(transfers.keys().find(|name| !now.contains_key(*name)), None);
}
