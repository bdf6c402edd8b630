//! Data that a released binary wrote opens in this one, and means the same.
//!
//! Each fixture is a data directory and a backup of one cluster, with open and ended orders of every
//! product. The scenario ran twice in it. The first round lies in checkpoints and volumes, so it
//! tests their formats. The second lies only in the log, so it tests that apply still gives the
//! same results at the release's feature level. From level 3 on, the second round has only the
//! products added since level 2, and the groups are merged and split before it. Level 4's products
//! also ran two days earlier, and that history is archived.
//!
//! Every run opens each release's data directory, replays its keys and compares its reads. The
//! rest is [sampled](sampling).

pub(crate) mod api;
mod archive;
mod backfill;
mod cursors;
pub(crate) mod deployment;
mod evidence;
pub(crate) mod fixture;
mod floor;
mod old_payrolls;
mod old_text;
mod prepared;
pub(crate) mod products;
mod questions;
mod raised;
mod record;
pub(crate) mod recording;
pub(crate) mod release;
pub(crate) mod round;
mod sampling;
mod upgraded_charges;

use std::path::{Path, PathBuf};

use jiff::{SignedDuration, Timestamp};

use self::deployment::{Deployment, ROUNDS_MAX, offline_bank};
use self::fixture::{ARCHIVE, BACKUP, DATA, Fixture, GroupLog, LIVE_BACKUP, Source};
use self::recording::{assert_replayed, assert_same_answers, compare};
use self::release::Release;
use self::round::time;
use self::sampling::is_skipped;
use crate::support::{Cluster, until};

const DAY: SignedDuration = SignedDuration::from_hours(24);

/// Days for which a cluster promises to remember an idempotency key.
const KEY_RETENTION_DAYS: i32 = 400;

/// Days after which every deadline that `products::expire` waits for has passed.
const OVERDUE_DAYS: i32 = 39;

/// How far a cluster's clock is ahead of this machine's.
const TODAY: SignedDuration = SignedDuration::ZERO;
const FIVE_YEARS: SignedDuration = SignedDuration::from_hours(5 * 365 * 24);

/// The backups that are restored on their own day.
const RESTORES: [(Release, Source); 8] = [
    (Release::V0_1, Source::Backup),
    (Release::V0_2, Source::Backup),
    (Release::V0_3, Source::Backup),
    (Release::V0_3, Source::ContinuousBackup),
    (Release::V0_4, Source::Backup),
    (Release::V0_4, Source::ContinuousBackup),
    (Release::V0_5, Source::Backup),
    (Release::V0_5, Source::ContinuousBackup),
];

/// The clusters that start after their orders' deadlines.
const LATE_STARTS: [(Release, Source, SignedDuration); 10] = [
    (Release::V0_1, Source::DataDirectory, TODAY),
    (Release::V0_1, Source::Backup, TODAY),
    (Release::V0_1, Source::DataDirectory, FIVE_YEARS),
    (Release::V0_2, Source::Backup, TODAY),
    (Release::V0_2, Source::DataDirectory, FIVE_YEARS),
    (Release::V0_3, Source::DataDirectory, FIVE_YEARS),
    (Release::V0_4, Source::Backup, TODAY),
    (Release::V0_4, Source::DataDirectory, FIVE_YEARS),
    (Release::V0_5, Source::Backup, TODAY),
    (Release::V0_5, Source::DataDirectory, FIVE_YEARS),
];

#[test]
fn the_fixtures_have_checkpoints_volumes_and_a_log_tail() {
    Release::ALL.into_iter().for_each(assert_has_every_kind_of_file);
}

fn assert_has_every_kind_of_file(release: Release) {
    assert!(release.archive().metadata().unwrap().len() < 1_100_000);
    let fixture = Fixture::unpack(release);
    let root = fixture.directory.path();
    for (group, log) in fixture.manifest.groups.iter().enumerate() {
        assert!(0 < log.purged && log.purged <= log.checkpoint, "group {group}: {log:?}");
        assert!(log.checkpoint < log.applied, "group {group} has no tail: {log:?}");
    }
    let has = |directory: PathBuf, prefix: &str| {
        let files = files_under(&directory);
        files.iter().any(|file| file.file_name().unwrap().to_str().unwrap().starts_with(prefix))
    };
    let shards = (0..release.shards).map(|shard| format!("shard-{shard:02}"));
    for group in shards.clone().chain(["meta".to_owned()]) {
        for (copy, prefix) in
            [(DATA, "CURRENT"), (DATA, "vol-"), (BACKUP, "pages"), (BACKUP, "vol-")]
        {
            assert!(has(root.join(copy).join(&group), prefix), "no {prefix} in {copy}/{group}");
        }
    }
    assert!(has(root.join(DATA), "db"), "no checkpoint in sled");
    assert!(has(root.join(DATA), "pages.redb"), "no checkpoint in redb");
    if release.level >= 4 {
        assert!(has(root.join(DATA), "PURGED"), "no erasure was purged");
        for shard in shards {
            assert!(has(root.join(DATA).join(&shard), "keys-"), "{shard} has no key index");
            assert!(root.join(ARCHIVE).join(&shard).is_dir(), "{shard} has archived nothing");
        }
    }
}

#[test]
fn the_data_directory_opens_on_its_own_day() {
    continue_on_the_same_day(Release::V0_1, Source::DataDirectory);
}

#[test]
fn the_backup_restores_on_its_own_day() {
    continue_on_the_same_day(Release::V0_1, Source::Backup);
}

#[test]
fn the_data_directory_opens_today() {
    resume(Release::V0_1, Source::DataDirectory, TODAY);
}

#[test]
fn the_backup_restores_today() {
    resume(Release::V0_1, Source::Backup, TODAY);
}

/// By then the refund windows have closed and the keys' retention is over.
#[test]
fn the_data_directory_opens_in_five_years() {
    resume(Release::V0_1, Source::DataDirectory, FIVE_YEARS);
}

#[test]
fn the_level_2_data_directory_opens_on_its_own_day_and_is_merged_and_split() {
    continue_on_the_same_day(Release::V0_2, Source::DataDirectory);
}

#[test]
fn the_level_2_backup_restores_on_its_own_day() {
    continue_on_the_same_day(Release::V0_2, Source::Backup);
}

#[test]
fn the_level_2_backup_restores_today() {
    resume(Release::V0_2, Source::Backup, TODAY);
}

#[test]
fn the_level_2_data_directory_opens_in_five_years() {
    resume(Release::V0_2, Source::DataDirectory, FIVE_YEARS);
}

#[test]
fn the_level_3_data_directory_opens_on_its_own_day() {
    continue_on_the_same_day(Release::V0_3, Source::DataDirectory);
}

#[test]
fn the_level_3_backup_restores_on_its_own_day() {
    continue_on_the_same_day(Release::V0_3, Source::Backup);
}

#[test]
fn the_level_3_continuous_backup_restores_on_its_own_day() {
    continue_on_the_same_day(Release::V0_3, Source::ContinuousBackup);
}

#[test]
fn the_level_3_data_directory_opens_in_five_years() {
    resume(Release::V0_3, Source::DataDirectory, FIVE_YEARS);
}

#[test]
fn the_level_3_backup_of_the_running_cluster_is_sound() {
    assert_live_backup_is_sound(Release::V0_3);
}

#[test]
fn the_level_4_data_directory_opens_on_its_own_day() {
    continue_on_the_same_day(Release::V0_4, Source::DataDirectory);
}

#[test]
fn the_level_4_backup_restores_on_its_own_day() {
    continue_on_the_same_day(Release::V0_4, Source::Backup);
}

#[test]
fn the_level_4_continuous_backup_restores_on_its_own_day() {
    continue_on_the_same_day(Release::V0_4, Source::ContinuousBackup);
}

#[test]
fn the_level_4_backup_restores_today() {
    resume(Release::V0_4, Source::Backup, TODAY);
}

#[test]
fn the_level_4_data_directory_opens_in_five_years() {
    resume(Release::V0_4, Source::DataDirectory, FIVE_YEARS);
}

#[test]
fn the_level_4_backup_of_the_running_cluster_is_sound() {
    assert_live_backup_is_sound(Release::V0_4);
}

#[test]
fn the_level_5_data_directory_opens_on_its_own_day() {
    continue_on_the_same_day(Release::V0_5, Source::DataDirectory);
}

#[test]
fn the_level_5_backup_restores_on_its_own_day() {
    continue_on_the_same_day(Release::V0_5, Source::Backup);
}

#[test]
fn the_level_5_continuous_backup_restores_on_its_own_day() {
    continue_on_the_same_day(Release::V0_5, Source::ContinuousBackup);
}

#[test]
fn the_level_5_backup_restores_today() {
    resume(Release::V0_5, Source::Backup, TODAY);
}

#[test]
fn the_level_5_data_directory_opens_in_five_years() {
    resume(Release::V0_5, Source::DataDirectory, FIVE_YEARS);
}

#[test]
fn the_level_5_backup_of_the_running_cluster_is_sound() {
    assert_live_backup_is_sound(Release::V0_5);
}

fn assert_live_backup_is_sound(release: Release) {
    let fixture = Fixture::unpack(release);
    let [backup, archive] = [LIVE_BACKUP, ARCHIVE].map(|name| fixture.directory.path().join(name));
    let checked =
        fixture.check_backup(&Cluster::builder().build(), backup.to_str().unwrap(), &archive);
    assert_eq!(checked["sound"], true);
}

#[test]
fn the_data_directory_refuses_another_shard_count_and_the_memory_store() {
    let mut fixture = Fixture::unpack(Release::V0_1);
    let data = fixture.directory.path().join(DATA);
    let cluster = Cluster::builder().shards(Release::V0_1.shards).build();
    for (edit, says) in [
        (("shards = 3", "shards = 2"), "created with 3"),
        (("shards = 3", "shards = 4"), "created with 3"),
        (("[tls]", "[store]\nkind = \"memory\"\n[tls]"), "checkpoints on disk"),
    ] {
        cluster.edit_topology("edited.toml", &[edit]);
        let (code, err) = cluster
            .refused(&format!("node --topology edited.toml --id 1 --data {}", data.display()));
        assert!(code == 78 && err.contains(says), "{edit:?}: {code}: {err}");
    }
    fixture.set_clock(fixture.ended_at() + SignedDuration::from_secs(30));
    assert_checkpoints_loaded(&fixture.start(Source::DataDirectory), &fixture);
}

fn continue_on_the_same_day(release: Release, source: Source) {
    if source != Source::DataDirectory && is_skipped(&(release, source), &RESTORES) {
        return;
    }
    let mut fixture = Fixture::unpack(release);
    fixture.set_clock(fixture.ended_at() + SignedDuration::from_secs(30));
    let mut deployment = fixture.start(source);
    fixture.expect_floor(&deployment.api);
    if source == Source::DataDirectory {
        assert_checkpoints_loaded(&deployment, &fixture);
    }
    if let Some(prepared) = &fixture.manifest.prepared {
        prepared.assert_completes(&deployment);
        prepared.assert_replays(&deployment);
    }
    if source == Source::DataDirectory && is_skipped(&release, &Release::ALL) {
        assert_replayed(&deployment.api, fixture.manifest.recording.writes());
        fixture.manifest.recording.assert_same_reads(&deployment.api);
        return;
    }
    if deployment.is_restored {
        fixture.manifest.recording.expect_restore();
    } else {
        assert_unchanged(&deployment, &fixture);
        deployment.raise_to_newest_level();
    }
    fixture.expect_uniform_rules(&deployment.api);
    assert_unchanged(&deployment, &fixture);
    if release.level == 2 && source == Source::DataDirectory {
        for groups in [1, 2] {
            deployment.scale(groups);
            assert_unchanged(&deployment, &fixture);
        }
    }
    assert_exported_whole(&deployment);

    // An open payment is sent to its bank again within the hour.
    start_offline_banks(&mut deployment);
    deployment.restart(|_| fixture.set_clock(fixture.now() + SignedDuration::from_hours(1)));
    fixture.manifest.recording.await_directory(&deployment.api);
    products::finish(&deployment, &fixture.manifest.recording);
    assert_nothing_lost(&deployment, &fixture);
    products::erase_wallets(&deployment, &fixture.manifest.recording);
}

/// Each account's exported postings lead from zero through all of its balances.
fn assert_exported_whole(deployment: &Deployment) {
    deployment.cli("export books --format csv");
    let mut files = files_under(&deployment.cluster.home.path().join("books/postings"));
    files.sort();
    let mut sums = std::collections::BTreeMap::<String, i64>::new();
    for text in files.iter().map(|file| std::fs::read_to_string(file).unwrap()) {
        for line in text.lines().filter(|line| line.starts_with("evt_")) {
            let fields: Vec<_> = line.split(',').collect();
            let (account, amount, balance) = (fields[6], fields[10], fields[12]);
            let sum = sums.entry(account.to_owned()).or_default();
            *sum += amount.parse::<i64>().unwrap();
            assert_eq!(sum.to_string(), balance, "{line}");
        }
    }
    assert!(sums.len() > 10, "{sums:?}");
}

fn resume(release: Release, source: Source, ahead: SignedDuration) {
    if is_skipped(&(release, source, ahead), &LATE_STARTS) {
        return;
    }
    let mut fixture = Fixture::unpack(release);
    // Read after unpacking, so that the cluster's clock is not behind the time in the restore id.
    let now = Timestamp::now() + ahead;
    let age = now.duration_since(fixture.ended_at());
    assert!(age > DAY * OVERDUE_DAYS, "this machine's clock is wrong: it shows {now}");
    fixture.set_clock(now);
    let mut deployment = fixture.start(source);
    fixture.expect_floor(&deployment.api);
    let recording = &fixture.manifest.recording;
    start_offline_banks(&mut deployment);
    if source == Source::DataDirectory {
        // The cluster's clock stays on the fixture's day until the operator accepts the jump.
        // Credit, wallet protection, credentials and household bills are left out: the gateway
        // shows them as of its own clock.
        let mut reads = recording.reads.clone();
        reads.retain(|read| {
            !["/credit-", "/protection", "/credentials", "/household"]
                .iter()
                .any(|it| read.request.path.contains(it))
        });
        assert_same_answers("reads have changed", &deployment.api, &reads);
        until("the status names the command", || {
            deployment.operate("status").contains("cluster accept-clock").then_some(())
        });
        deployment.operate("accept-clock --yes");
    }
    products::expire(&deployment, recording);
    if let Some(prepared) = &fixture.manifest.prepared {
        prepared.assert_completes(&deployment);
    }

    let names = &recording.rounds[0].names;
    let (payer, payee) = (&names["transfer payer"], &names["remote payee"]);
    let before = fixture.now();
    let posted = deployment.cli(&format!("transfer {payer} {payee} 1.00 --currency CNY"));
    let slack = SignedDuration::from_secs(5);
    let posted_at = time(&posted["post_time"]);
    assert!(before - slack <= posted_at && posted_at <= fixture.now() + slack, "{posted}");

    // The oldest keys are from two days before the recording ended.
    if age < DAY * (KEY_RETENTION_DAYS - 3) {
        assert_replayed(&deployment.api, recording.writes());
    }
    assert_nothing_lost(&deployment, &fixture);
}

/// The node runs on the stored checkpoints, and has applied the log behind them.
fn assert_checkpoints_loaded(deployment: &Deployment, fixture: &Fixture) {
    for (now, recorded) in GroupLog::of_all(deployment).iter().zip(&fixture.manifest.groups) {
        // Indexing the history of level 1 begins with a new checkpoint.
        let is_replaced = deployment.first_level == 1 && now.checkpoint >= recorded.applied;
        assert!(
            now.checkpoint == recorded.checkpoint || is_replaced,
            "{now:?}, recorded {recorded:?}"
        );
        assert!(now.applied >= recorded.applied, "{now:?}, recorded {recorded:?}");
    }
    let files = files_under(&deployment.cluster.data(1));
    let set_aside = |file: &&PathBuf| file.components().any(|part| part.as_os_str() == "bad");
    assert_eq!(files.iter().find(set_aside), None, "the node took a file for damaged");
}

/// Reads give the recorded answers, and so do the old keys, without moving any money.
fn assert_unchanged(deployment: &Deployment, fixture: &Fixture) {
    let recording = &fixture.manifest.recording;
    recording.assert_same_reads(&deployment.api);
    assert_replayed(&deployment.api, recording.writes());
    recording.assert_same_reads(&deployment.api);
    if let Some(evidence) = &fixture.manifest.evidence {
        evidence.assert_unchanged(deployment);
    }
    assert_eq!(compare("sums", &fixture.manifest.sums, &deployment.audit()), [""; 0]);
}

/// The recorded history is still there, and the books balance on the same opening total.
fn assert_nothing_lost(deployment: &Deployment, fixture: &Fixture) {
    fixture.manifest.recording.assert_history_kept(&deployment.api);
    if let Some(evidence) = &fixture.manifest.evidence {
        evidence.assert_books_kept(deployment);
    }
    let recorded = &fixture.manifest.sums[0]["opening"];
    assert!(recorded["amount"].is_i64(), "{recorded}");
    assert_eq!(compare("opening", recorded, &deployment.audit()[0]["opening"]), [""; 0]);
}

/// A restored cluster then asks them all, and finds nothing lost.
fn start_offline_banks(deployment: &mut Deployment) {
    (1..=ROUNDS_MAX).for_each(|round| deployment.start_bank(&offline_bank(round)));
    if deployment.is_restored {
        assert_eq!(deployment.cli("repayment recover")["waiting"], serde_json::json!([]));
    }
}

fn files_under(path: &Path) -> Vec<PathBuf> {
    if !path.is_dir() {
        return vec![path.to_owned()];
    }
    path.read_dir().unwrap().flat_map(|entry| files_under(&entry.unwrap().path())).collect()
}
