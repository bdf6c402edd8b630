//! Uploads a base on its own thread, one group's checkpoint at a time. Files that the store already
//! has are skipped, so a base that fails leaves less to do for the next.
//!
//! **Invariant:** no checkpoint is older than the backup's cursor when the base began, so the
//! segments from then on continue it.

use std::collections::{BTreeMap, VecDeque};
use std::io::{self, Write};
use std::panic::resume_unwind;
use std::sync::{Arc, Weak};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use app::exit::Failure;
use consensus::backup::{CheckpointHead, ShardFiles, encode_stored};
use ledger::GroupId;
use storage::store::{OfferedFile, VolumeFacts};
use tokio::runtime::Handle;
use wire::proto::cluster::ReadCheckpointRequest;

use super::super::admin_client::AdminClient;
use super::super::backup::sources;
use super::super::view::View;
use super::checkpoint::{self, Files, unreadable};
use super::nodes::Nodes;
use crate::backup::store::{Base, BaseGroup, BaseShard, Inventory, Segment, Store, file_name};

/// Files up to this size wait in memory and go up side by side. Of a larger one, the parts do.
const SMALL_FILE_BYTES: u64 = 8 << 20;
const FILES_AT_ONCE: usize = 8;

/// A replica gets a moment to catch up, because a change of source may send all history again.
const ATTEMPTS_PER_NODE: u32 = 3;
const ATTEMPT_PAUSE: Duration = Duration::from_millis(300);

/// A base upload in progress. Dropping it ends its thread at the next piece.
pub(super) struct Upload {
    thread: JoinHandle<Result<Uploaded, Unfinished>>,
    _wanted: Arc<()>,
}

/// A base whose files are stored. Its `from_ms` is set when it is published.
pub(super) struct Uploaded {
    pub(super) base: Base,
    pub(super) bytes: u64,
}

pub(super) struct Unfinished {
    pub(super) why: Box<Failure>,
    /// Earlier cursors from which a base could begin, if a leader has no room for a new checkpoint.
    pub(super) earlier: Option<BTreeMap<u32, u64>>,
}

impl From<Failure> for Unfinished {
    fn from(why: Failure) -> Self {
        Self { why: Box::new(why), earlier: None }
    }
}

struct Uploader {
    store: Arc<Store>,
    admin: AdminClient,
    runtime: Handle,
    view: View,
    before: Option<Arc<Base>>,
    /// The segment after which the base's log starts.
    last: Segment,
    wanted: Weak<()>,
    /// The names that files have or had, by digest. A lost file returns under its name, which also
    /// repairs the older bases.
    names: BTreeMap<u128, String>,
    sending: VecDeque<JoinHandle<Result<(), Failure>>>,
    bytes: u64,
}

fn join<T>(thread: JoinHandle<T>) -> T {
    thread.join().unwrap_or_else(|panic| resume_unwind(panic))
}

impl Upload {
    pub(super) fn begin(
        store: &Arc<Store>,
        nodes: &Nodes<'_>,
        before: Option<Arc<Base>>,
        last: &Segment,
    ) -> Self {
        let wanted = Arc::new(());
        let mut uploader = Uploader {
            store: Arc::clone(store),
            admin: nodes.admin.clone(),
            runtime: nodes.runtime.clone(),
            view: nodes.view.clone(),
            before,
            last: last.clone(),
            wanted: Arc::downgrade(&wanted),
            names: BTreeMap::new(),
            sending: VecDeque::new(),
            bytes: 0,
        };
        let thread = thread::spawn(move || {
            let base = uploader.base();
            let sent: Vec<_> = uploader.sending.into_iter().map(join).collect();
            sent.into_iter().collect::<Result<(), _>>()?;
            Ok(Uploaded { base: base?, bytes: uploader.bytes })
        });
        Self { thread, _wanted: wanted }
    }

    pub(super) fn has_ended(&self) -> bool {
        self.thread.is_finished()
    }

    pub(super) fn result(self) -> Result<Uploaded, Unfinished> {
        join(self.thread)
    }
}

impl Uploader {
    fn base(&mut self) -> Result<Base, Unfinished> {
        let number = self.last.number.saturating_add(1);
        let inventory = self.store.inventory_from(number)?;
        let volumes = self.find_stored(&inventory)?;
        let mut groups = Vec::new();
        for group in self.view.shards.values().map(|group| group.id).collect::<Vec<_>>() {
            let (node, head, mut source) = self.open(group, &volumes)?;
            let mut shards = Vec::new();
            for ShardFiles { offer, is_sent } in head.shards {
                let mut names = Vec::new();
                for (file, is_sent) in offer.files().zip(std::iter::once(true).chain(is_sent)) {
                    let name = self.names.get(&file.digest).cloned();
                    let name = name.unwrap_or_else(|| file_name(number, file.digest));
                    if is_sent && inventory.has(&name, file.len.max(1)) {
                        self.copy(file, &mut source, &mut io::sink())
                            .map_err(|why| unreadable(self.address(node), why))?;
                    } else if is_sent {
                        self.send(file, name.clone(), &mut source, node)?;
                    }
                    names.push(name);
                }
                shards.push(BaseShard::new(&offer, names));
            }
            groups.push(BaseGroup { id: group.to_bits(), node, shards });
        }
        let Segment { chain, log_bytes, .. } = self.last;
        Ok(Base { number, chain, from_ms: 0, log_bytes, groups })
    }

    /// Learns the files' names, and returns the last base's volumes that are still stored, by shard.
    fn find_stored(&mut self, inventory: &Inventory) -> Result<Vec<Vec<VolumeFacts>>, Failure> {
        self.names
            .extend(inventory.files_after(self.before.as_ref().map_or(0, |base| base.number)));
        let mut volumes = Vec::new();
        for shard in self.before.iter().flat_map(|base| base.shards()) {
            let offer = shard.offer()?;
            self.names.extend(offer.files().map(|file| file.digest).zip(shard.files.clone()));
            let named = offer.checkpoint.volumes.into_iter().zip(shard.files.iter().skip(1));
            let stored = named.filter(|(volume, name)| inventory.has(name, volume.len));
            volumes.push(stored.map(|(volume, _)| volume).collect());
        }
        Ok(volumes)
    }

    /// Tries the last base's node first, and passes over replicas that are cut off or far behind.
    fn open(
        &self,
        group: GroupId,
        volumes: &[Vec<VolumeFacts>],
    ) -> Result<(u64, CheckpointHead, Files), Unfinished> {
        let stored = group
            .shards()
            .map(|shard| volumes.get(usize::from(shard)).map_or(&[][..], Vec::as_slice));
        let stored = encode_stored(&stored.collect::<Vec<_>>()).into();
        let request = ReadCheckpointRequest { group_id: group.to_bits(), stored };
        let mut earlier = self.before.iter().flat_map(|base| &base.groups);
        let earlier = earlier.find(|it| GroupId::from_bits(it.id).has(group.first()));
        let mut nodes = sources(&self.view, group.first());
        nodes.sort_by_key(|node| earlier.is_none_or(|it| it.node != *node));

        let leader = self.view.group_of(group.first()).and_then(|group| group.leader);
        let no_replica = format!("group {group} has no replica with a current checkpoint");
        let mut unfinished = Unfinished::from(Failure::coded("NODE_UNREACHABLE", no_replica));
        let attempts = nodes.into_iter().flat_map(|node| (0..ATTEMPTS_PER_NODE).map(move |_| node));
        for node in attempts.take_while(|_| self.wanted.strong_count() > 0) {
            match checkpoint::open(&self.admin, &self.runtime, self.address(node), request.clone())
            {
                Ok((head, files))
                    if Some(&head.index) >= self.last.cursors.get(&request.group_id) =>
                {
                    return Ok((node, head, files));
                }
                Ok((head, _)) if leader == Some(node) => {
                    unfinished
                        .earlier
                        .insert(self.last.cursors.clone())
                        .insert(request.group_id, head.index);
                }
                Ok(_) => {}
                Err(why) => *unfinished.why = why,
            }
            thread::sleep(ATTEMPT_PAUSE);
        }
        Err(unfinished)
    }

    fn send(
        &mut self,
        file: OfferedFile,
        name: String,
        source: &mut Files,
        node: u64,
    ) -> Result<(), Failure> {
        self.bytes = self.bytes.saturating_add(file.len);
        if file.len > SMALL_FILE_BYTES {
            return self.store.add_file(&name, |out| self.copy(file, source, out));
        }
        if self.sending.len() == FILES_AT_ONCE {
            self.sending.pop_front().map_or(Ok(()), join)?;
        }
        let (mut bytes, store) = (Vec::new(), Arc::clone(&self.store));
        self.copy(file, source, &mut bytes).map_err(|why| unreadable(self.address(node), why))?;
        self.sending
            .push_back(thread::spawn(move || store.add_file(&name, |out| out.write_all(&bytes))));
        Ok(())
    }

    fn copy(&self, file: OfferedFile, source: &mut Files, out: &mut dyn Write) -> io::Result<()> {
        source.copy(file, |piece| match self.wanted.strong_count() {
            0 => Err(io::Error::other("the base was abandoned")),
            _ => out.write_all(piece),
        })
    }

    fn address(&self, node: u64) -> &str {
        self.view.nodes.get(&node).map_or("", |seen| &seen.address)
    }
}
