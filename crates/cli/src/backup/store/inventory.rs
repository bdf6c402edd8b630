//! Finds missing objects from a listing alone, without reading or decrypting them.

use std::collections::BTreeMap;

use app::exit::Failure;

use super::catalog::{Base, Store, base_name, number_of, segment_name};
use super::location::{failure, unless_damaged};

/// The lengths of a store's files and segments, by name.
pub(crate) struct Inventory(pub(super) BTreeMap<String, u64>);

impl Store {
    /// Lists what is stored. Call this after reading the bases, so that no base is newer than the
    /// listing.
    pub(crate) fn inventory(&self) -> Result<Inventory, Failure> {
        self.inventory_from(0)
    }

    /// Leaves out the segments before `first`.
    pub(crate) fn inventory_from(&self, first: u64) -> Result<Inventory, Failure> {
        let log = self
            .segment_lengths(first)?
            .into_iter()
            .map(|(number, len)| (segment_name(number), len));
        Ok(Inventory(log.chain(self.objects.list("files", "").map_err(failure)?).collect()))
    }

    /// An object that the store has lost, and that a restore from this base up to segment `end` needs.
    pub(crate) fn find_lost(&self, base: &Base, end: u64) -> Result<Option<String>, Failure> {
        self.check_identity()?;
        if unless_damaged(self.base(base.number))?.is_none() {
            return Ok(Some(base_name(base.number)));
        }
        self.inventory_from(base.number)?.lacks(base, end)
    }
}

impl Inventory {
    /// Encryption makes an object longer than its content.
    pub(crate) fn has(&self, name: &str, len: u64) -> bool {
        self.0.get(name).copied().unwrap_or(0) >= len
    }

    /// The files that unfinished uploads left after a base, by digest. No prune deletes them.
    pub(crate) fn files_after(&self, base: u64) -> impl Iterator<Item = (u128, String)> {
        let names = self.0.keys().filter(move |name| number_of(name) > Some(base));
        names.filter_map(|name| {
            Some((u128::from_str_radix(name.split('/').nth(2)?, 16).ok()?, name.clone()))
        })
    }

    pub(super) fn last_segment(&self) -> u64 {
        let segments = self.0.keys().rev().take_while(|name| name.starts_with("log"));
        segments.filter_map(|name| number_of(name)).max().unwrap_or(0)
    }

    /// The first missing or truncated object among a base's files and its log up to segment `end`.
    pub(crate) fn lacks(&self, base: &Base, end: u64) -> Result<Option<String>, Failure> {
        let mut needed = Vec::new();
        for shard in base.shards() {
            let offer = shard.offer()?;
            needed.extend(shard.files.iter().cloned().zip(offer.files().map(|file| file.len)));
        }
        let log = (base.number..=end.max(base.number)).map(|number| (segment_name(number), 1));
        let mut needed = needed.into_iter().chain(log);
        let lacking = needed.find(|(name, len)| !self.has(name, *len));
        Ok(lacking.map(|(name, _)| name))
    }
}
