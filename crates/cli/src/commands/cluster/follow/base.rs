//! Uploads a base on its own thread, one group's checkpoint at a time. Volumes that the store
//! already has are skipped.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, TryRecvError, channel};
use std::time::Duration;

use app::exit::Failure;
use bytes::Bytes;
use consensus::backup::{CheckpointHead, ShardFiles, encode_stored};
use ledger::GroupId;
use storage::store::{OfferedFile, VolumeFacts};
use tokio::runtime::Runtime;
use tonic::Streaming;
use wire::proto::cluster::{CheckpointPiece, ReadCheckpointRequest};
use xxhash_rust::xxh3::Xxh3;

use super::super::admin_client::{AdminClient, failure};
use super::super::backup::sources;
use super::nodes::{Nodes, runtime};
use crate::backup::store::{Base, BaseGroup, BaseShard, Segment, Store};

/// How long a node may take to write a checkpoint, and then for each piece of it.
const CHECKPOINT_WAIT_MAX: Duration = Duration::from_secs(300);
const PIECE_WAIT_MAX: Duration = Duration::from_secs(30);

/// A base upload in progress. Dropping it ends its thread at the next piece.
pub(super) struct Upload {
    pub(super) groups: BTreeSet<u32>,
    number: u64,
    log_bytes: u64,
    stored: Vec<BaseGroup>,
    reports: Receiver<Report>,
}

/// Events that the upload reports to the log writer.
pub(super) enum Progress {
    /// The group's log is needed after this entry.
    Opened {
        group: u32,
        index: u64,
    },
    Stored {
        bytes: u64,
    },
    Failed(Failure),
}

enum Report {
    Progress(Progress),
    Group(BaseGroup),
}

struct Uploader {
    store: Arc<Store>,
    number: u64,
    admin: AdminClient,
    runtime: Runtime,
    /// The volumes already in the store, by shard. `names` maps their digests to object names.
    volumes: Vec<Vec<VolumeFacts>>,
    names: BTreeMap<u128, String>,
    reports: Sender<Report>,
}

impl Upload {
    /// Begins a base whose log starts with the segment after `last`.
    pub(super) fn begin(
        store: &Arc<Store>,
        nodes: &Nodes,
        groups: BTreeSet<u32>,
        before: Option<&Base>,
        last: &Segment,
    ) -> Result<Self, Failure> {
        let (mut volumes, mut names) = (Vec::new(), BTreeMap::new());
        for shard in before.iter().flat_map(|base| base.shards()) {
            let offer = shard.offer()?;
            names.extend(offer.files().map(|file| file.digest).zip(shard.files.iter().cloned()));
            volumes.push(offer.checkpoint.volumes);
        }
        let source = |group: GroupId| {
            let mut earlier = before.iter().flat_map(|base| &base.groups);
            let earlier =
                earlier.find(|it| GroupId::from_bits(it.id).has(group.first())).map(|it| it.node);
            let up = sources(&nodes.view, group.first());
            let node = earlier.filter(|node| up.contains(node)).or(up.first().copied())?;
            Some((group, node, nodes.view.nodes.get(&node)?.address.clone()))
        };
        let sources =
            nodes.view.shards.values().map(|group| source(group.id)).collect::<Option<Vec<_>>>();
        let sources = sources.ok_or_else(|| {
            Failure::coded("NODE_UNREACHABLE", "a group has no replica that answers")
        })?;

        let (number, (sender, reports)) = (last.number.saturating_add(1), channel());
        let (store, admin) = (Arc::clone(store), nodes.admin.clone());
        let uploader =
            Uploader { store, number, admin, runtime: runtime()?, volumes, names, reports: sender };
        std::thread::spawn(move || {
            if let Err(why) = sources
                .iter()
                .try_for_each(|(group, node, address)| uploader.group(*group, *node, address))
            {
                let _dropped = uploader.tell(Progress::Failed(why));
            }
        });
        Ok(Self { groups, number, log_bytes: last.log_bytes, stored: Vec::new(), reports })
    }

    pub(super) fn progress(&mut self) -> Option<Progress> {
        loop {
            match self.reports.try_recv() {
                Ok(Report::Progress(progress)) => return Some(progress),
                Ok(Report::Group(group)) => self.stored.push(group),
                Err(TryRecvError::Disconnected) if !self.is_stored() => {
                    return Some(Progress::Failed(Failure::internal(
                        "the upload of a base has ended",
                    )));
                }
                Err(_) => return None,
            }
        }
    }

    pub(super) fn is_stored(&self) -> bool {
        self.stored.len() == self.groups.len()
    }

    pub(super) fn into_base(self, chain: u64, from_ms: u64) -> Base {
        Base { number: self.number, chain, from_ms, log_bytes: self.log_bytes, groups: self.stored }
    }
}

impl Uploader {
    fn tell(&self, progress: Progress) -> io::Result<()> {
        self.reports
            .send(Report::Progress(progress))
            .map_err(|_| io::Error::other("the base was abandoned"))
    }

    fn group(&self, group: GroupId, node: u64, address: &str) -> Result<(), Failure> {
        let broken = |why: &dyn std::fmt::Display| {
            Failure::coded(
                "NODE_UNREACHABLE",
                format!("the checkpoint of group {group} on node {node}: {why}"),
            )
        };
        let stored = group
            .shards()
            .map(|shard| self.volumes.get(usize::from(shard)).map_or(&[][..], Vec::as_slice));
        let request = ReadCheckpointRequest {
            group_id: group.to_bits(),
            stored: encode_stored(&stored.collect::<Vec<_>>()).into(),
        };
        let mut pieces = self.runtime.block_on(async {
            let mut client = self.admin.for_backup(address).await?;
            let opened =
                tokio::time::timeout(CHECKPOINT_WAIT_MAX, client.read_checkpoint(request)).await;
            Ok::<_, Failure>(
                opened.map_err(|why| broken(&why))?.map_err(|why| failure(&why))?.into_inner(),
            )
        })?;
        let head = self
            .piece(&mut pieces)
            .and_then(|head| CheckpointHead::decode(&head))
            .map_err(|why| broken(&why))?;
        self.tell(Progress::Opened { group: group.to_bits(), index: head.index })
            .map_err(|why| broken(&why))?;

        let mut shards = Vec::new();
        for ShardFiles { offer, is_sent } in head.shards {
            let mut files = Vec::new();
            for (file, is_sent) in offer.files().zip(std::iter::once(true).chain(is_sent)) {
                files.push(match self.names.get(&file.digest).filter(|_| !is_sent) {
                    Some(name) => name.clone(),
                    None => self.store.add_file(self.number, file.digest, |out| {
                        self.copy(file, &mut pieces, out)
                    })?,
                });
            }
            shards.push(BaseShard::new(&offer, files));
        }
        self.reports
            .send(Report::Group(BaseGroup { id: group.to_bits(), node, shards }))
            .map_err(|why| broken(&why))
    }

    /// Copies one file from the node. A volume that is corrupt there must not reach the store.
    fn copy(
        &self,
        file: OfferedFile,
        pieces: &mut Streaming<CheckpointPiece>,
        out: &mut dyn io::Write,
    ) -> io::Result<()> {
        let (mut left, mut hash) = (file.len, Xxh3::new());
        while left > 0 {
            let piece = self.piece(pieces)?;
            hash.update(&piece);
            out.write_all(&piece)?;
            left = left.saturating_sub(piece.len() as u64);
            self.tell(Progress::Stored { bytes: piece.len() as u64 })?;
        }
        let is_pages = file.file.0 == 0;
        if is_pages || hash.digest128() == file.digest {
            Ok(())
        } else {
            Err(io::Error::other("the node's copy is damaged"))
        }
    }

    fn piece(&self, pieces: &mut Streaming<CheckpointPiece>) -> io::Result<Bytes> {
        let piece = self
            .runtime
            .block_on(async { tokio::time::timeout(PIECE_WAIT_MAX, pieces.message()).await })?;
        let piece = piece
            .map_err(|why| io::Error::other(format!("reading from the node: {}", why.message())))?;
        Ok(piece.ok_or_else(|| io::Error::other("the node ended its stream early"))?.content)
    }
}
