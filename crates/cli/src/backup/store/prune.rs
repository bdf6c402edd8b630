//! Deletes the objects that are only needed to restore times before a cutoff. Pruning can run
//! beside the writer, and can be interrupted.

use std::collections::BTreeSet;
use std::path::Path;

use app::exit::Failure;
use serde::Serialize;

use super::catalog::{Store, base_name, number_of};
use super::location::{damaged, failure};

/// What was deleted, or would be.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Pruned {
    pub(crate) bases: usize,
    pub(crate) objects: usize,
    pub(crate) bytes: u64,
}

impl Store {
    /// Keeps the newest whole base that reaches back to `keep_from_ms`, and all after it. `identity` is the file with an
    /// encrypted store's private key.
    pub(crate) fn prune(
        &self,
        keep_from_ms: u64,
        identity: Option<&Path>,
        is_dry_run: bool,
    ) -> Result<Pruned, Failure> {
        let mut old = self.base_numbers()?;
        let Some(newest) = old.last().copied() else { return Ok(Pruned::default()) };
        let inventory = self.inventory()?;
        let (mut needed, mut oldest, mut end) = (BTreeSet::new(), newest, inventory.last_segment());
        while let Some(number) = old.pop() {
            let base = self.base(number)?;
            needed.extend(base.shards().flat_map(|shard| shard.files.clone()));
            oldest = number;
            match inventory.lacks(&base, end)? {
                Some(name) if number == newest => {
                    let refused = damaged(self.location(), &name, "it is missing or cut short");
                    return Err(refused.with_hint(
"nothing was deleted, since older bases may be all that restores; `cluster backup` repairs the store",
));
                }
                None if base.from_ms <= keep_from_ms => break,
                _ => end = number,
            }
        }
        // Files with a later number belong to a base that is being written.
        let is_unused = |name: &str| match number_of(name) {
            Some(number) if name.starts_with("log") => number < oldest,
            Some(number) => number <= newest && !needed.contains(name),
            None => false,
        };
        let unused: Vec<_> = inventory.0.into_iter().filter(|(name, _)| is_unused(name)).collect();

        let bytes = unused.iter().map(|(_, len)| len).sum();
        let pruned =
            Pruned { bases: old.len(), objects: unused.len().saturating_add(old.len()), bytes };
        if !is_dry_run {
            if !old.is_empty() {
                self.verify_base(oldest, identity)?;
            }
            // The bases go first, so that none is ever listed without its files.
            self.objects.delete(old.into_iter().map(base_name).collect()).map_err(failure)?;
            self.objects
                .delete(unused.into_iter().map(|(name, _)| name).collect())
                .map_err(failure)?;
        }
        Ok(pruned)
    }

    /// Restores a base's earliest time. If that works, no older base restores a later time that this one cannot, because
    /// both need the same log.
    fn verify_base(&self, number: u64, identity: Option<&Path>) -> Result<(), Failure> {
        let (keys, from_ms) = (self.identities(identity)?, self.base(number)?.from_ms);
        let work = crate::backup::work_in(&std::env::temp_dir())?;
        let extracted = self.extract(Some(from_ms), &keys, work.path());
        extracted.map(drop).map_err(|why| {
            why.with_hint("nothing was deleted, since the oldest base that would stay was not restored; a longer --keep passes over it")
        })
    }
}
