//! Downloads a base into a replay's working directory.

use std::io::{self, Read};
use std::path::Path;
use std::thread;

use app::exit::{Failure, IO};
use consensus::backup::{ReplayError, install};
use ledger::{Books, GroupId, Shards};
use objects::Download;
use storage::store::{OfferedFile, StoreError};
use xxhash_rust::xxh3::Xxh3;

use super::catalog::{Base, BaseShard, Store};
use super::encryption::Identities;
use super::location::{damaged, failure};
use super::prefetch::prefetch;

/// Enough to keep the link busy while other shards are verified.
const SHARDS_AT_ONCE: usize = 4;

/// A shard's files are read one by one, but requested ahead. A connection that is closed while it
/// waits is resumed.
const FILES_AHEAD: usize = 4;

impl Store {
    pub(super) fn download(
        &self,
        base: &Base,
        shards: Shards,
        keys: &Identities,
        work: &Path,
    ) -> Result<(), Failure> {
        let stored = base.groups.iter().flat_map(|group| {
            let id = GroupId::from_bits(group.id);
            id.shards().zip(&group.shards).map(move |(shard, stored)| ((id, shard, stored), 0))
        });
        let fetch = |(group, shard, stored)| {
            self.download_shard(group, Books { shard, shards }, stored, keys, work)
        };
        thread::scope(|scope| prefetch(scope, SHARDS_AT_ONCE, stored, fetch).collect())
    }

    /// A failure names the object that caused it.
    fn download_shard(
        &self,
        group: GroupId,
        books: Books,
        stored: &BaseShard,
        keys: &Identities,
        work: &Path,
    ) -> Result<(), Failure> {
        let offer = stored.offer()?;
        let pages = stored.files.first().map_or("", String::as_str);
        let mut current = pages;
        let installed = thread::scope(|scope| {
            let names = stored.files.iter().map(|name| (name, 0));
            let objects =
                prefetch(scope, FILES_AHEAD, names, |name| (name, self.objects.read(name)));
            let mut files = objects.zip(offer.files()).enumerate();
            install(work, group, books, offer.clone(), |wanted| {
                let found = files.find(|(place, _)| *place == wanted);
                let (_, ((name, object), file)) = found.ok_or(io::ErrorKind::InvalidData)?;
                current = name;
                let (download, _) = object
                    .map_err(io::Error::other)?
                    .ok_or_else(|| io::Error::other("it is missing"))?;
                content(download, file, keys)
            })
        });
        installed.map_err(|why| match why {
            ReplayError::Io(why) => {
                why.downcast().map_or_else(|why| damaged(self.location(), current, why), failure)
            }
            ReplayError::Store(why @ StoreError::Io { .. }) => Failure::new(IO, why.to_string()),
            why => damaged(self.location(), pages, why),
        })
    }
}

/// The store's own errors pass through unchanged, so that they are not mistaken for damage.
fn content(download: Download, file: OfferedFile, keys: &Identities) -> io::Result<Box<dyn Read>> {
    let input = keys.decrypt(download).map_err(|why| match why {
        age::DecryptError::Io(why) => why,
        why => io::Error::other(why),
    })?;
    // The pages' digest is over their content, and is checked at the end.
    Ok(if file.file.0 == 0 {
        input
    } else {
        Box::new(Checked { input, left: file.len, digest: file.digest, hash: Xxh3::new() })
    })
}

/// A reader that fails at the end of the file if the digest does not match.
struct Checked {
    input: Box<dyn Read>,
    left: u64,
    digest: u128,
    hash: Xxh3,
}

impl Read for Checked {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let len = self.input.read(into)?;
        self.hash.update(into.get(..len).unwrap_or_default());
        self.left = self.left.saturating_sub(len as u64);
        if len == 0 && self.left > 0 {
            return Err(io::Error::other("it ends too early"));
        }
        if self.left == 0 && self.hash.digest128() != self.digest {
            return Err(io::Error::other("its checksum differs"));
        }
        Ok(len)
    }
}
