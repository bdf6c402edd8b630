//! `paycore cluster check-backup` and `paycore cluster restore`. Neither needs a running cluster.

mod checklist;
mod old_cluster;
mod raise;

use std::path::{Path, PathBuf};

use consensus::NodeConfig;
use consensus::backup::{Folder, RestoreError, RestoreId, open_restored, restore_node};
use jiff::Timestamp;
use ledger::{Books, Directory, Shards};
use serde::Serialize;
use tempfile::TempDir;

use self::checklist::Checklist;
use crate::archive_check::Report;
use crate::backup::store::{Store, is_store, locate};
use crate::backup::{self, Manifest, time_text};
use app::Invocation;
use app::config::{StoreKind, Topology};
use app::exit::Failure;
use app::output::{Paint, Show};
use app::settings_file::SettingsFile;
use wire::{CLUSTER_NAME, FixedSettings};

/// Flags that choose a state of a continuous backup.
#[derive(Clone, Debug, clap::Args)]
pub(super) struct Point {
    /// Time to go back to, such as 2026-12-31T23:59:00+08:00; needs a continuous backup [default: its end]
    #[arg(long, value_name = "TIME")]
    until: Option<Timestamp>,
    /// File with the age private key of an encrypted backup
    #[arg(long, value_name = "FILE")]
    identity: Option<PathBuf>,
}

/// A backup folder: the one that was named, or one made from a store.
struct Source {
    dir: PathBuf,
    manifest: Manifest,
    /// For a store: the time that selects this state, and the time up to which it is complete.
    times: Option<(u64, u64)>,
    _temporary: Option<TempDir>,
}

impl Source {
    /// Opens a backup. A store is first replayed in a temporary directory under `scratch`, and
    /// verified.
    fn open(path: &Path, point: &Point, scratch: &Path) -> Result<Self, Failure> {
        let location = locate(path)?;
        if !is_store(&location) {
            let manifest = backup::read(path)?;
            FixedSettings::from_iter(manifest.settings.clone()).day_offset().adopt();
            if point.until.is_some() {
                return Err(Failure::usage(format!(
                    "--until: {location} is a single backup, of {}",
                    manifest.taken_at
                )));
            }
            return Ok(Self { dir: path.to_owned(), manifest, times: None, _temporary: None });
        }
        let store = Store::open(&location)?;
        let keys = store.identities(point.identity.as_deref())?;
        let until_ms = point.until.map(|until| u64::try_from(until.as_millisecond()).unwrap_or(0));
        let folder = backup::work_in(scratch)?;
        let extracted = store.extract(until_ms, &keys, folder.path())?;
        let times = Some((extracted.until_ms, extracted.complete_ms));
        Ok(Self {
            dir: folder.path().to_owned(),
            manifest: extracted.manifest,
            times,
            _temporary: Some(folder),
        })
    }
}

/// The result of `check-backup`.
#[derive(Debug, Serialize)]
struct Checked {
    folder: PathBuf,
    sound: bool,
    /// Whether a node was restored from it and audited.
    restored: bool,
    problems: Vec<Line>,
    /// Absent if the backup is damaged, or needs no archive.
    #[serde(skip_serializing_if = "Option::is_none")]
    archive: Option<Report>,
    manifest: Manifest,
}

#[derive(Debug, Serialize)]
struct Line {
    file: String,
    what: String,
}

impl Show for Checked {
    fn text(&self, paint: Paint) -> String {
        let Manifest { taken_at, cut, groups, .. } = &self.manifest;
        if self.problems.is_empty() {
            let archive = self.archive.as_ref().map(|it| format!("\n{}", it.text(paint)));
            let bytes = self.manifest.bytes();
            let groups = groups.len();
            let restored = if self.restored { " · restored and audited" } else { "" };
            return format!(
                "{} {} · taken at {taken_at} · cut {cut} · {groups} ledgers · {bytes} bytes{restored}{}",
                if self.sound { paint.good("SOUND") } else { paint.bad("INCOMPLETE") },
                self.folder.display(),
                archive.unwrap_or_default(),
            );
        }
        let lines = self.problems.iter().map(|line| format!("{}: {}", line.file, line.what));
        lines.collect::<Vec<_>>().join("\n")
    }
}

pub(super) fn check(
    dir: &Path,
    point: &Point,
    restores: bool,
    archive: Option<&str>,
    invocation: &Invocation,
) -> Result<(), Failure> {
    app::private_files::restrict_new();
    let Source { dir: folder, manifest, times, _temporary } =
        Source::open(dir, point, &std::env::temp_dir())?;
    let backup::Proof { mut problems } =
        if times.is_some() { backup::Proof::default() } else { backup::check(dir, &manifest)? };
    let restored = restores && problems.is_empty();
    if restored {
        problems = restore_and_audit(&folder, &manifest)?.problems;
    }
    let line = |problem: backup::Problem| Line { file: problem.file, what: problem.what };
    let problems: Vec<Line> = problems.into_iter().map(line).collect();
    let first = problems.first().map(|line| format!("{}: {}", line.file, line.what));
    let archive = match first {
        None => check_archive(&folder, &manifest, archive, invocation)?,
        Some(_) => None,
    };
    let verdict = match first {
        None => archive.as_ref().map_or(Ok(()), Report::verdict),
        Some(first) => Err(Failure::coded("BACKUP_DAMAGED", first)),
    };
    let (folder, sound) = (dir.to_path_buf(), verdict.is_ok());
    invocation.screen.show(&Checked { folder, sound, restored, problems, archive, manifest })?;
    verdict
}

fn check_archive(
    dir: &Path,
    manifest: &Manifest,
    given: Option<&str>,
    invocation: &Invocation,
) -> Result<Option<Report>, Failure> {
    let mut objects = Vec::new();
    for folder in folders(dir, manifest)? {
        let needed = folder.archive_objects();
        objects.extend(needed.map_err(|why| Failure::coded("BACKUP_DAMAGED", why.to_string()))?);
    }
    if objects.is_empty() {
        return Ok(None);
    }
    // The archive may have been moved since the backup.
    let configured = || {
        let topology = Topology::load(&invocation.topology().ok()?).ok()?;
        topology.archive_location().filter(|_| topology.name == manifest.cluster)
    };
    let location =
        given.map(str::to_owned).or_else(configured).or_else(|| manifest.archive.clone());
    let report = Report::of(location, objects)?;
    if !report.is_checked() {
        invocation.screen.warn(format_args!(
            "this backup needs an archive, and does not say where it is; name it with --archive"
        ));
    }
    Ok(Some(report))
}

/// Restores a cluster of one node, which is loaded but never started.
fn restore_and_audit(dir: &Path, manifest: &Manifest) -> Result<backup::Proof, Failure> {
    let (shards, scratch) = (backup::shards_of(manifest)?, backup::work_in(&std::env::temp_dir())?);
    let peers = [(1, "unused:0".to_owned())].into();
    let config =
        NodeConfig::new(1, scratch.path().join("node"), peers, shards, &products::Business);
    let id = new_restore_id(&config, true);
    restore_node(&config, id, &folders(dir, manifest)?, None, || Ok(()))
        .map_err(|why| not_restored(&why))?;
    let standings = open_restored(&config).map_err(|why| {
        Failure::new(app::exit::IO, format!("the restored node does not open: {why}"))
    })?;
    backup::audit(dir, manifest, standings)
}

#[derive(Clone, Debug)]
pub(super) struct RestoreRequest<'a> {
    pub(super) dir: &'a Path,
    /// The node's id in the new cluster.
    pub(super) node: u64,
    pub(super) data: &'a Path,
    /// The restore id that the first node's restore printed. `None` for the first node.
    pub(super) birth: Option<RestoreId>,
    pub(super) point: &'a Point,
    pub(super) is_drill: bool,
}

/// The result of `restore`.
#[derive(Debug, Serialize)]
struct Ready {
    node: u64,
    data: PathBuf,
    birth: String,
    cut: u64,
    groups: Vec<Group>,
    drill: bool,
    /// For a continuous backup: the `--until` value for the other nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    until: Option<String>,
    /// For a continuous backup: everything acknowledged before this time is restored.
    #[serde(skip_serializing_if = "Option::is_none")]
    complete_until: Option<String>,
    /// Only for the first node.
    #[serde(skip_serializing_if = "Option::is_none")]
    repeat: Option<Checklist>,
}

#[derive(Debug, Serialize)]
struct Group {
    group: u16,
    index: u64,
    digest: String,
}

impl Show for Ready {
    fn text(&self, paint: Paint) -> String {
        let Self { node, data, birth, cut, groups, drill, until, complete_until, repeat } = self;
        let reach = complete_until
            .as_ref()
            .map_or(format!("cut {cut}"), |time| format!("complete until {time}"));
        let drill = if *drill { " · drill: banks and webhooks are not called" } else { "" };
        let until = until.as_ref().map(|until| format!(" --until {until}")).unwrap_or_default();
        let repeat = repeat.as_ref().map(|it| format!("\n{it}")).unwrap_or_default();
        format!(
            "{} node {node} in {} · {reach} · {} ledgers{drill}{repeat}\nrestore the other nodes with: --restore-id {birth}{until}",
            paint.good("restored"),
            data.display(),
            groups.len(),
        )
    }
}

pub(super) fn restore(
    order: &RestoreRequest<'_>,
    topology: &Topology,
    invocation: &Invocation,
) -> Result<(), Failure> {
    let config = config(order, topology)?;
    check_before_replay(order, &config, topology, invocation)?;
    let source = Source::open(order.dir, order.point, &scratch(order)?)?;
    let Source { dir, manifest, times, .. } = &source;
    if config.shards.count() != manifest.shards {
        let (has, wants) = (manifest.shards, config.shards.count());
        let what = format!(
            "the backup has {has} shards but the topology has {wants}; set `shards = {has}`"
        );
        return Err(Failure::coded("BACKUP_MISMATCH", what));
    }
    let folders = folders(dir, manifest)?;
    let birth = order.birth.unwrap_or_else(|| new_restore_id(&config, order.is_drill));
    let settings = settings(manifest, topology, birth.is_drill())?;
    // Recorded before the node can start, or an interrupted drill could call banks.
    let record = || {
        let recorded = SettingsFile::open(order.data)
            .and_then(|mut file| file.record(&settings, &FixedSettings::default()));
        recorded.map(drop).map_err(|why| std::io::Error::other(why.to_string()))
    };
    let old = old_directory(&folders, config.shards)?;
    old_cluster::check_stopped(order, topology, &old)?;
    raise::check_recoverable(birth, manifest, topology)?;
    raise::announce(&old, invocation);
    let raise = raise::of(birth, &settings, topology);
    let restored = restore_node(&config, birth, &folders, Some(&raise), record)
        .map_err(|why| not_restored(&why))?;
    let groups = restored.into_iter().map(|restored| Group {
        group: restored.group,
        index: restored.index,
        digest: hex::encode(restored.digest.to_be_bytes()),
    });
    let complete_until = times.map(|(_, complete_ms)| time_text(complete_ms));
    let lost_since = complete_until.clone().unwrap_or_else(|| manifest.taken_at.clone());
    invocation.screen.show(&Ready {
        node: order.node,
        data: order.data.to_path_buf(),
        birth: hex::encode(birth.0),
        cut: manifest.cut,
        groups: groups.collect(),
        drill: settings.is_drill(),
        until: times.map(|(until_ms, _)| time_text(until_ms)),
        complete_until,
        repeat: order
            .birth
            .is_none()
            .then(|| Checklist::new(lost_since, &old, !topology.banks.is_empty())),
    })
}

/// The checks that need nothing from the backup, whose replay may take long.
fn check_before_replay(
    order: &RestoreRequest<'_>,
    config: &NodeConfig,
    topology: &Topology,
    invocation: &Invocation,
) -> Result<(), Failure> {
    if std::fs::read_dir(order.data)
        .is_ok_and(|mut entries| entries.any(|it| it.is_ok_and(|it| !backup::is_work(&it.path()))))
    {
        return Err(not_restored(&RestoreError::NotEmpty(order.data.to_owned())));
    }
    check_restore_id(order, config, invocation)?;
    if !is_store(&locate(order.dir)?) {
        return Ok(());
    }
    if order.birth.is_some() && order.point.until.is_none() {
        return Err(Failure::usage(
            "--until is missing, so this node could be restored to a different time",
        )
        .with_hint("pass both flags that the first node's restore printed"));
    }
    old_cluster::check_stopped(order, topology, &Directory::default())
}

/// The directory of the cluster that was backed up.
fn old_directory(folders: &[Folder], shards: Shards) -> Result<Directory, Failure> {
    let meta = folders.last().map(|meta| meta.read(Books { shard: shards.meta(), shards }));
    let meta = meta.transpose().map_err(|why| Failure::coded("BACKUP_DAMAGED", why.to_string()))?;
    Ok(meta.map(|meta| meta.directory().clone()).unwrap_or_default())
}

/// The directory for replaying a store. The data directory has room, and may be the only writable
/// one.
fn scratch(order: &RestoreRequest<'_>) -> Result<PathBuf, Failure> {
    if is_store(&locate(order.dir)?) {
        let failed = |why| Failure::io(order.data.display(), &why);
        std::fs::create_dir_all(order.data).map_err(failed)?;
        for left in std::fs::read_dir(order.data)
            .map_err(failed)?
            .flatten()
            .filter(|it| backup::is_work(&it.path()))
        {
            std::fs::remove_dir_all(left.path()).map_err(failed)?;
        }
    }
    Ok(order.data.to_owned())
}

fn new_restore_id(config: &NodeConfig, is_drill: bool) -> RestoreId {
    let now_ms = u64::try_from(Timestamp::now().as_millisecond()).unwrap_or(0);
    let place = config
        .peers
        .keys()
        .position(|node| *node == config.node_id)
        .and_then(|place| u16::try_from(place).ok());
    RestoreId::new(now_ms, place.unwrap_or(0), is_drill, rand::random())
}

/// Refuses a restore id that would start a second cluster.
fn check_restore_id(
    order: &RestoreRequest<'_>,
    config: &NodeConfig,
    invocation: &Invocation,
) -> Result<(), Failure> {
    let Some(id) = order.birth else { return Ok(()) };
    let first = id.first_node(config.peers.keys().copied());
    let what = if first == Some(order.node) {
        format!(
            "--restore-id: node {} has printed this id. A second cluster with it would give out the same transfer names",
            order.node
        )
    } else if first.is_none() && id.first_node(0..).is_some() {
        "--restore-id: the node that printed this id is not in this topology".to_owned()
    } else if order.is_drill && !id.is_drill() {
        "--drill: the first node of this restore was restored without it".to_owned()
    } else {
        if first.is_none() {
            invocation.screen.warn(format_args!(
                "this release did not print this restore id. Use it for one cluster only: a second one would give out the same transfer names"
            ));
        }
        return Ok(());
    };
    Err(Failure::usage(what)
        .with_hint("empty every node's directory, and restore the first node without --restore-id"))
}

/// The backup's fixed settings, provided that the topology agrees with them.
fn settings(
    manifest: &Manifest,
    topology: &Topology,
    is_drill: bool,
) -> Result<FixedSettings, Failure> {
    // A drill calls no bank, so it may have any name.
    let is_kept = |(key, _): &(String, String)| !is_drill || key != CLUSTER_NAME;
    let stored = FixedSettings::from_iter(manifest.settings.clone().into_iter().filter(is_kept))
        .with_drill(is_drill);
    let merged = stored.merged(&topology.fixed_settings(), &topology.accepted_changes());
    stored.check_day_offset(topology.day_offset()).and(merged).map_err(|changed| {
        Failure::coded("BACKUP_MISMATCH", changed.to_string()).with_hint(changed.advice())
    })
}

fn config(order: &RestoreRequest<'_>, topology: &Topology) -> Result<NodeConfig, Failure> {
    if topology.node(order.node).is_none() {
        let what =
            format!("--node: the topology has no node {}; use an id from [[nodes]]", order.node);
        return Err(Failure::config(what));
    }
    if topology.store.kind == StoreKind::Memory {
        return Err(Failure::config(
            "`store.kind` is `memory`, which cannot hold a restore; use `sled` or `redb`",
        ));
    }
    let (peers, shards) = (topology.peers(), topology.shards());
    let mut config =
        NodeConfig::new(order.node, order.data.to_path_buf(), peers, shards, &products::Business);
    config.groups = topology.groups;
    config.replicas = topology.replication();
    config.zones = topology.zones();
    config.test_clock = topology.test_clock_start();
    Ok(config)
}

/// Opens the group folders, and checks each one's index and digest against the manifest.
fn folders(dir: &Path, manifest: &Manifest) -> Result<Vec<Folder>, Failure> {
    let open = |named: &backup::Group| {
        let damaged = |what: String| Failure::coded("BACKUP_DAMAGED", what);
        let folder =
            Folder::open(&dir.join(&named.folder)).map_err(|why| damaged(why.to_string()))?;
        let digest = hex::encode(folder.digest().to_be_bytes());
        if (folder.index(), &digest) != (named.index, &named.digest) {
            return Err(damaged(format!(
                "{}: its state does not match the manifest",
                named.folder
            )));
        }
        Ok(folder)
    };
    manifest.groups.iter().map(open).collect()
}

fn not_restored(why: &RestoreError) -> Failure {
    match why {
        RestoreError::NotEmpty(_) => Failure::coded("DIRECTORY_NOT_EMPTY", why.to_string()),
        RestoreError::NotANode(_) | RestoreError::Nested(_) | RestoreError::TestClock => {
            Failure::config(why.to_string())
        }
        RestoreError::Store(_) => Failure::coded("BACKUP_DAMAGED", why.to_string()),
        RestoreError::Log(_) | RestoreError::Disk(_) => {
            Failure::new(app::exit::IO, why.to_string())
        }
    }
}

/// Parses a restore id: 32 hexadecimal digits.
pub(super) fn birth(text: &str) -> Result<RestoreId, String> {
    let number = u128::from_str_radix(text, 16).ok().filter(|_| text.len() == 32);
    number
        .map(|number| RestoreId(number.to_be_bytes()))
        .ok_or_else(|| "use the 32 hexadecimal digits that the first restore printed".to_owned())
}
