//! Finds missing objects from a listing alone, without reading or decrypting them.

use std::collections::BTreeMap;

use app::exit::Failure;

use super::catalog::{Base, Store, number_of, segment_name};
use super::location::failure;

/// The lengths of a store's files and segments, by name.
pub(crate) struct Inventory(pub(super) BTreeMap<String, u64>);

impl Store {
    /// Lists what is stored. Call this after reading the bases, so that no base is newer than the
    /// listing.
    pub(crate) fn inventory(&self) -> Result<Inventory, Failure> {
        let (log, files) = (
            self.objects.list("log", "").map_err(failure)?,
            self.objects.list("files", "").map_err(failure)?,
        );
        Ok(Inventory(log.into_iter().chain(files).collect()))
    }
}

impl Inventory {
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
        let lacking = needed.find(|(name, len)| self.0.get(name).is_none_or(|has| has < len));
        Ok(lacking.map(|(name, _)| name))
    }
}
