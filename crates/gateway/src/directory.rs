//! The gateway's copy of the directory: tenants, API keys, aliases, tables and placement.
//!
//! The meta group owns the directory. A gateway polls its leader for changes every second, with a
//! linearizable read. It also polls right after a change that went through it, so that callers read
//! their own writes. While the meta group is unavailable, the last copy stays in use and payments
//! continue. A gateway with API keys then asks the other nodes for [revocations].
//!
//! Invariant: the copy is not persisted (A9). A restarted gateway reads it again.

mod aliases;
mod api;
mod revocations;
mod revoke_key;
mod tables;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ledger::directory::{Heard, Name, Record};
use ledger::{Directory, Time};
use runtime::Instant;
use tokio::sync::{Mutex, watch};
use tonic::Status;
use wire::convert::{AliasMoves, is_former_account};
use wire::proto::cluster::{DirectoryPage, Leader};
use wire::{Failure, status};

use crate::cached::Cached;
use crate::dial::Dial;
use crate::reads::Reads;

pub use api::DirectoryApi;

/// The polling interval, and so the delay until a key revoked through another gateway is refused.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// The timeout of one poll.
const LOOK_MAX: Duration = Duration::from_secs(2);

/// The timeout of the first poll, which reads every page. The gateway is not ready until it ends.
const FIRST_LOOK_MAX: Duration = Duration::from_secs(60);

/// The one copy of the directory that all of a gateway's workers read and update.
#[derive(Debug, Default)]
pub(crate) struct SharedDirectory {
    known: watch::Sender<Arc<Directory>>,
    /// Derived from `known`, and replaced before it.
    alias_moves: watch::Sender<Arc<AliasMoves>>,
    is_read: watch::Sender<bool>,
    /// Allows one read at a time, and holds the start of the last one that succeeded.
    looking: Mutex<Option<Instant>>,
    /// Whether the last periodic read failed.
    is_cut_off: AtomicBool,
    /// The copy has missed the erasure of an alias, so the next poll reads everything again.
    has_erased_alias: AtomicBool,
    /// The copy has every revocation from before this.
    confirmed: std::sync::Mutex<Option<Instant>>,
    /// Whether that is too long ago to trust its API keys.
    is_unsure: watch::Sender<bool>,
}

impl SharedDirectory {
    pub(crate) fn subscribe(&self) -> watch::Receiver<Arc<Directory>> {
        self.known.subscribe()
    }
}

/// Updates the directory over one worker's connections.
#[derive(Debug)]
pub(crate) struct Follower {
    reads: Arc<Reads>,
    nodes: Arc<dyn Dial>,
    shared: Arc<SharedDirectory>,
}

impl Follower {
    pub(crate) fn new(
        reads: Arc<Reads>,
        nodes: Arc<dyn Dial>,
        shared: Arc<SharedDirectory>,
    ) -> Self {
        Self { reads, nodes, shared }
    }

    /// Registers the nodes that other workers' polls found. Reading `copy` also keeps an idle
    /// worker from holding an old directory.
    pub(crate) async fn follow_others(self: Arc<Self>, copy: Cached<Arc<Directory>>) {
        let mut changes = self.shared.subscribe();
        changes.mark_changed();
        while changes.changed().await.is_ok() {
            self.learn_nodes(&copy.get());
        }
    }

    /// Turns true once the whole directory has been read.
    pub(crate) fn is_read(&self) -> watch::Receiver<bool> {
        self.shared.is_read.subscribe()
    }

    pub(crate) fn alias_moves(&self) -> watch::Receiver<Arc<AliasMoves>> {
        self.shared.alias_moves.subscribe()
    }

    /// True while the gateway may have missed revocations for too long.
    pub(crate) fn is_unsure(&self) -> watch::Receiver<bool> {
        self.shared.is_unsure.subscribe()
    }

    pub(crate) fn known(&self) -> Arc<Directory> {
        Arc::clone(&self.shared.known.borrow())
    }

    /// Polls until it is dropped.
    pub(crate) async fn run(self: Arc<Self>) {
        loop {
            let next = runtime::sleep(LOOK_EVERY);
            let now = Instant::now();
            let is_anew = self.shared.has_erased_alias.load(Ordering::Relaxed);
            let limit =
                if *self.shared.is_read.borrow() && !is_anew { LOOK_MAX } else { FIRST_LOOK_MAX };
            let deadline = now.checked_add(limit).unwrap_or(now);
            let looked = self.read(is_anew, deadline).await;
            self.shared.is_cut_off.store(looked.is_err(), Ordering::Relaxed);
            if let Err(why) = looked {
                tracing::debug!(%why, "cannot read the directory; keeping the last copy");
            }
            next.await;
        }
    }

    /// Updates the copy with every change committed before this call.
    pub(crate) async fn look(&self, deadline: Instant) -> Result<(), Status> {
        self.read(false, deadline).await
    }

    async fn read(&self, is_anew: bool, deadline: Instant) -> Result<(), Status> {
        let asked = Instant::now();
        let turn = runtime::timeout_at(deadline, self.shared.looking.lock()).await;
        let mut last = turn.map_err(|_| status::failure(Failure::NoLeader, None))?;
        // Callers that waited together share one read, so one tenant's lookups cannot queue up
        // ahead of other tenants'.
        if !is_anew && last.is_some_and(|began| began > asked) {
            return Ok(());
        }
        let began = Instant::now();
        let before = self.known();
        let mut known = if is_anew { Arc::default() } else { Arc::clone(&before) };
        loop {
            let page = self.reads.directory(known.version(), deadline).await?;
            if self.take_page(&mut known, &page)? {
                break;
            }
        }
        self.publish(&before, known);
        self.shared.confirm(began);
        if last.replace(began).is_none() {
            self.shared.is_read.send_replace(true);
        }
        Ok(())
    }

    /// Adds a page to a copy, and returns whether it was the last.
    fn take_page(&self, known: &mut Arc<Directory>, page: &DirectoryPage) -> Result<bool, Status> {
        if is_known(known, page) {
            return Ok(true);
        }
        let directory = Arc::make_mut(known);
        for change in &page.changes {
            let read = ledger::codec::get_cold::<(Name, u64, Record)>(change).ok();
            // An undecodable change comes from a newer release. Keep the current copy.
            let (name, version, record) =
                read.ok_or_else(|| status::failure(Failure::InvalidRecord, None))?;
            if let (Name::ErasedAliases(_), Record::DeletedAlias(account)) = (&name, &record) {
                directory.remove_aliases(*account);
            }
            directory.take(name, version, record);
        }
        let is_last = page.changes.is_empty() || directory.version() >= page.version;
        if is_last {
            directory.follow(Time(page.told_ms), heard(page));
            let has_more = page.aliases.is_some_and(|count| count < directory.alias_count());
            self.shared.has_erased_alias.store(has_more, Ordering::Relaxed);
        }
        Ok(is_last)
    }

    /// Replaces the copy `before`, unless another read has replaced it with a newer one meanwhile.
    fn publish(&self, before: &Arc<Directory>, known: Arc<Directory>) {
        // The directory is copied on write, so the same pointer means no change.
        if Arc::ptr_eq(&known, before) {
            return;
        }
        self.learn_nodes(&known);
        let is_move = |name: &Name| matches!(name, Name::Alias(_, it) if is_former_account(it));
        let have_moves_changed = known.alias_count() != before.alias_count()
            || known.changes(before.version()).any(|(_, name, _)| is_move(name));
        let moves = have_moves_changed
            .then(|| Arc::new(AliasMoves::of(&known, self.reads.pair_tags.trail_secret())));
        self.shared.known.send_if_modified(|shown| {
            let is_newest = Arc::ptr_eq(shown, before) || shown.version() <= known.version();
            if is_newest {
                if let Some(moves) = moves {
                    self.shared.alias_moves.send_replace(moves);
                }
                *shown = known;
            }
            is_newest
        });
    }

    fn learn_nodes(&self, directory: &Directory) {
        for (node_id, node) in directory.nodes() {
            if node.is_retired {
                self.nodes.forget(node_id);
            } else {
                self.nodes.learn(&Leader { node_id, address: node.address.clone() });
            }
        }
    }
}

/// Whether a page has nothing new. This avoids copying a large directory every second.
fn is_known(known: &Directory, page: &DirectoryPage) -> bool {
    page.changes.is_empty()
        && Time(page.told_ms) == known.told()
        && heard(page).eq(known.heard().iter().map(|(shard, heard)| (*shard, *heard)))
}

/// The last directory update that each shard has acknowledged, in shard order.
fn heard(page: &DirectoryPage) -> impl Iterator<Item = (u16, Heard)> {
    page.heard.iter().filter_map(|heard| {
        let (at, version) = (Time(heard.time_ms), heard.version);
        Some((u16::try_from(heard.shard).ok()?, Heard { at, version }))
    })
}

#[cfg(test)]
mod tests {
    use wire::proto::cluster::DirectoryHeard;

    use super::*;

    #[test]
    fn a_page_is_known_only_if_nothing_in_it_changed() {
        let mut known = Directory::default();
        known.take(Name::Level, 3, Record::Level(1));
        known.follow(Time(9), [(0, Heard { at: Time(8), version: 3 })]);
        let said = DirectoryHeard { shard: 0, time_ms: 8, version: 3 };
        let page = DirectoryPage {
            version: 3,
            changes: vec![],
            told_ms: 9,
            heard: vec![said],
            aliases: None,
        };
        assert!(is_known(&known, &page));
        let told = DirectoryPage { told_ms: 10, ..page.clone() };
        let changed = DirectoryPage { changes: vec![vec![].into()], ..page.clone() };
        let later = DirectoryHeard { version: 4, ..said };
        let heard = DirectoryPage { heard: vec![later], ..page.clone() };
        let silent = DirectoryPage { heard: vec![], ..page };
        for news in [told, changed, heard, silent] {
            assert!(!is_known(&known, &news), "{news:?}");
        }
    }
}
