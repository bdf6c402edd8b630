//! `paycore cluster backup`: writes a consistent cut of a running cluster to a folder.
//!
//! The command starts a state cut on the first shard, and requests each group's state from one
//! replica, preferably a follower. It opens all streams at once, so that every replica retains its
//! state, and then reads them in turn at the speed of the local disk. The files are read back and
//! verified before the manifest is written. If a group's state is lost (its node died, or another
//! cut started), the backup restarts with a new cut.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use consensus::backup::{FolderWriter, Piece};
use futures::future::join_all;
use ledger::Shards;
use serde::Serialize;
use storage::store::StoreError;
use tokio::sync::mpsc;
use tonic::Streaming;
use wire::proto::cluster::{StatePiece, state_piece};

use super::drive::Operator;
use super::view::View;
use crate::backup::{self, Manifest, group_folder};
use app::exit::Failure;
use app::output::{Paint, Show};

const ATTEMPTS_MAX: u32 = 5;

/// How many attempts may find no leader without counting towards `ATTEMPTS_MAX`. They are cheap,
/// and a busy cluster can need several elections.
const LEADER_WAITS_MAX: u32 = 15;

/// The pause between attempts, long enough for an election.
const PAUSE: Duration = Duration::from_secs(2);

/// The bound on pieces queued for the disk, of 512 KiB each.
const PIECES_WAITING_MAX: usize = 4;

#[derive(Debug, Serialize)]
struct Made {
    folder: PathBuf,
    cut: u64,
    groups: usize,
    bytes: u64,
    took_ms: u64,
    manifest: Manifest,
}

impl Show for Made {
    fn text(&self, paint: Paint) -> String {
        let Self { folder, cut, groups, bytes, took_ms, .. } = self;
        format!(
            "{} {} · cut {cut} · {groups} ledgers · {bytes} bytes · verified · {took_ms} ms",
            paint.good("backup"),
            folder.display(),
        )
    }
}

impl Operator {
    pub(super) async fn backup(&self, dir: &Path, cluster: &str) -> Result<(), Failure> {
        app::private_files::restrict_new();
        let began = Instant::now();
        let (mut attempt, mut leader_waits) = (1_u32, 0_u32);
        let manifest = loop {
            backup::begin(dir)?;
            let made = tokio::time::timeout(self.left(), self.try_backup(dir, cluster)).await;
            let failure = match made.unwrap_or_else(|_late| Err(too_late())) {
                Ok(manifest) => break manifest,
                Err(failure) => failure,
            };
            if failure.code() == Some("NO_LEADER") && leader_waits < LEADER_WAITS_MAX {
                leader_waits = leader_waits.saturating_add(1);
            } else if is_transient(&failure) && attempt < ATTEMPTS_MAX {
                attempt = attempt.saturating_add(1);
            } else {
                return Err(self.explained(failure));
            }
            self.screen.say(format_args!("{failure}; restarting the backup"));
            tokio::time::sleep(PAUSE).await;
        };
        self.screen.show(&Made {
            folder: dir.to_path_buf(),
            cut: manifest.cut,
            groups: manifest.groups.len(),
            bytes: manifest.bytes(),
            took_ms: u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX),
            manifest,
        })
    }

    async fn try_backup(&self, dir: &Path, cluster: &str) -> Result<Manifest, Failure> {
        let view = self.look().await?;
        let shards = view.meta.and_then(Shards::new);
        let shards = shards.ok_or_else(|| Failure::coded("NODE_UNREACHABLE", "no node answers"))?;
        let cut = now_us();
        self.begin_state_cut(&view, shards, cut).await?;
        let asked = shards.groups().map(|group| self.ask_for_state(&view, group, cut));
        let streams = join_all(asked).await;
        for (group, stream) in shards.groups().zip(streams) {
            let folder = dir.join(group_folder(group, shards.count()));
            if group == shards.meta() {
                self.screen.say(format_args!("receiving the directory"));
            } else {
                self.screen.say(format_args!("receiving shard {group}"));
            }
            receive(stream?, folder).await?;
        }
        let (dir, cluster) = (dir.to_path_buf(), cluster.to_owned());
        let (settings, archive) = (view.fixed_settings().into_iter().collect(), view.archive());
        let proving = tokio::task::spawn_blocking(move || {
            backup::complete(&dir, shards, &cluster, cut, settings, archive)
        });
        proving.await.map_err(|why| Failure::internal(why.to_string()))?
    }

    async fn begin_state_cut(&self, view: &View, shards: Shards, cut: u64) -> Result<(), Failure> {
        let leader = view.shards.get(&0).and_then(|shard| shard.leader);
        let address = leader.and_then(|leader| view.nodes.get(&leader));
        let address =
            address.ok_or_else(|| Failure::coded("NO_LEADER", "shard 0 has no leader"))?;
        self.admin.begin_state_cut(&address.address, shards, cut).await
    }

    /// Asks the replicas of a group in turn, followers first, until one has the state.
    async fn ask_for_state(
        &self,
        view: &View,
        group: u16,
        cut: u64,
    ) -> Result<Streaming<StatePiece>, Failure> {
        let mut why = Failure::coded(
            "NO_LEADER",
            format!("no reachable node has a replica of shard {group}"),
        );
        for node in sources(view, group) {
            let Some(seen) = view.nodes.get(&node) else { continue };
            match self.admin.read_state(&seen.address, group, cut).await {
                Ok(stream) => return Ok(stream),
                Err(failure) => why = failure,
            }
        }
        Err(why)
    }
}

/// The nodes to request a group's state from: its reachable followers first, its leader last.
pub(super) fn sources(view: &View, group: u16) -> Vec<u64> {
    let Some(shard) = view.group_of(group) else { return Vec::new() };
    let mut nodes: Vec<u64> =
        shard.voters.iter().copied().filter(|node| view.is_up(*node)).collect();
    // Rotate by group, so that no single node sends everything.
    let first = usize::from(group).checked_rem(nodes.len()).unwrap_or(0);
    nodes.rotate_left(first);
    nodes.sort_by_key(|node| shard.leader == Some(*node));
    nodes
}

/// Writes a state stream to a group's folder on a blocking thread, with backpressure.
async fn receive(mut stream: Streaming<StatePiece>, folder: PathBuf) -> Result<(), Failure> {
    let (pieces, mut waiting) = mpsc::channel::<Piece>(PIECES_WAITING_MAX);
    let shown = folder.clone();
    let writing = tokio::task::spawn_blocking(move || {
        let mut writer = FolderWriter::create(&folder)?;
        while let Some(piece) = waiting.blocking_recv() {
            writer.take(&piece)?;
        }
        writer.finish()
    });
    let broken = |why: tonic::Status| super::admin_client::failure(&why);
    while let Some(piece) = stream.message().await.map_err(broken)? {
        let Some(piece) = piece.piece.map(off_the_wire) else { continue };
        if pieces.send(piece).await.is_err() {
            // The writer has failed. Its error is returned below.
            break;
        }
    }
    drop(pieces);
    let written = writing.await.map_err(|why| Failure::internal(why.to_string()))?;
    written.map_err(|error| not_written(&shown, &error))
}

/// Data that was damaged or truncated in transit is worth a retry. A disk error is not.
fn not_written(folder: &Path, error: &StoreError) -> Failure {
    let what = format!("{}: {error}", folder.display());
    match error {
        StoreError::Refused { .. } => Failure::coded("CUT_GONE", what),
        _ => Failure::new(app::exit::IO, what),
    }
}

fn off_the_wire(piece: state_piece::Piece) -> Piece {
    match piece {
        state_piece::Piece::Head(bytes) => Piece::Head(bytes.into()),
        state_piece::Piece::Volume(bytes) => Piece::Volume(bytes.into()),
        state_piece::Piece::Pages(bytes) => Piece::Pages(bytes.into()),
        state_piece::Piece::Records(bytes) => Piece::Records(bytes.into()),
        state_piece::Piece::End(bytes) => Piece::End(bytes.into()),
    }
}

fn is_transient(failure: &Failure) -> bool {
    matches!(
        failure.code(),
        Some("CUT_GONE" | "NO_LEADER" | "NODE_UNREACHABLE" | "OUTCOME_UNKNOWN" | "OVERLOADED")
    )
}

fn too_late() -> Failure {
    Failure::new(app::exit::TEMPORARY, "the backup timed out")
        .with_hint("run it again with a longer --timeout")
}

/// The current time serves as the cut's id, so that ids increase.
fn now_us() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_micros()).unwrap_or(u64::MAX)
}
