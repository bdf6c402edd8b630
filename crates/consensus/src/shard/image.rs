//! One shard's part of a checkpoint: its ledger's image, written to its folder and read back.

use std::panic::resume_unwind;
use std::path::Path;
use std::sync::mpsc;
use std::thread;

use ledger::{Books, Image, ImagePage, LEVEL_MAX, Ledger, Restore};
use storage::store::{
    Checkpoint, Checkpoints, LogIndex, Opened, Page, Parts, Published, StoreError, Summary,
};

use crate::shard::spill;

/// Bytes on disk for a byte of a request, about: a transfer leaves one, what ends a hold more.
const DISK_BYTES_PER_REQUEST_BYTE: u64 = 2;

/// Bytes on disk for a byte of an image, about: 1.54 were measured.
const DISK_BYTES_PER_IMAGE_BYTE: u64 = 2;

/// What a checkpoint of next to nothing takes on disk: a store's file has half a mebibyte at the least.
const DISK_BYTES_MIN: u64 = 1 << 20;

/// Pages that are read before they are taken in: a dozen megabytes.
const PAGES_AHEAD: usize = 64;

/// Opens a shard's directory, and makes a ledger of the newest checkpoint that is whole.
pub(crate) fn open(
    dir: &Path,
    parts: Parts,
    books: Books,
) -> Result<(Checkpoints, Opened<Ledger>), StoreError> {
    Checkpoints::open(dir, parts, |checkpoint, pages| read(books, checkpoint, pages))
}

/// Makes a ledger of a checkpoint's pages, and checks that it is the one that was written.
///
/// What a newer release wrote is not looked at: read wrongly, it would pass for damaged.
pub(crate) fn read(
    books: Books,
    checkpoint: &Checkpoint,
    pages: impl IntoIterator<Item = Result<Page, StoreError>>,
) -> Result<Ledger, StoreError> {
    if !ledger::feature::is_known(checkpoint.level) {
        return Err(StoreError::Newer { level: checkpoint.level, level_max: LEVEL_MAX });
    }
    let ledger = take_in(Restore::with_room(books, checkpoint.records), pages)?;
    if ledger.digest() != checkpoint.digest {
        return Err(StoreError::Refused { what: "the ledger's digest is not the checkpoint's" });
    }
    Ok(ledger)
}

/// While one thread reads pages, another one puts what they have where it is found again: both take about as long.
fn take_in(
    mut restore: Restore,
    pages: impl IntoIterator<Item = Result<Page, StoreError>>,
) -> Result<Ledger, StoreError> {
    thread::scope(|scope| {
        let (sender, read) = mpsc::sync_channel::<ImagePage>(PAGES_AHEAD);
        let taking = scope.spawn(move || {
            read.into_iter().try_for_each(|page| restore.take(page))?;
            restore.finish()
        });
        for page in pages {
            let (name, value) = page?;
            let page = ImagePage::read(&name, &value).map_err(|error| refused(&error))?;
            if sender.send(page).is_err() {
                // The other one has found something wrong, and says what.
                break;
            }
        }
        drop(sender);
        let taken = taking.join().unwrap_or_else(|panic| resume_unwind(panic));
        taken.map_err(|error| refused(&error))
    })
}

fn refused(error: &ledger::Corrupt) -> StoreError {
    tracing::error!(%error, "a checkpoint's image");
    StoreError::Refused { what: "a page of the image is corrupt" }
}

/// Writes an image's history, unless that was taken out, then its pages, and names both. Blocks.
pub(crate) fn write(
    checkpoints: &Checkpoints,
    mut image: Image,
    step: LogIndex,
    meta: Vec<u8>,
) -> Result<Published, StoreError> {
    spill::write(checkpoints, image.take_history(), step, None)?;
    let mut writer = checkpoints.begin()?;
    for (name, value) in image.take_pages() {
        writer.page(name, value)?;
    }
    let (records, digest, level) = (image.records(), image.digest(), image.level());
    writer.finish(Summary { log_index: step, meta, records, digest, level })
}

/// About what a shard's checkpoint takes on disk, with an image of this size and the history of so many bytes of requests.
pub(crate) const fn disk_bytes(image_bytes: u64, request_bytes: u64) -> u64 {
    DISK_BYTES_MIN
        .saturating_add(image_bytes.saturating_mul(DISK_BYTES_PER_IMAGE_BYTE))
        .saturating_add(request_bytes.saturating_mul(DISK_BYTES_PER_REQUEST_BYTE))
}

#[cfg(test)]
#[allow(clippy::arithmetic_side_effects, reason = "tests count small things")]
mod tests;
