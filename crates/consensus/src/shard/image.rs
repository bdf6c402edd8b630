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

/// Estimated bytes on disk per request byte. A transfer takes one, and ending a hold takes more.
const DISK_BYTES_PER_REQUEST_BYTE: u64 = 2;

/// Estimated bytes on disk per image byte. The measured value is 1.54.
const DISK_BYTES_PER_IMAGE_BYTE: u64 = 2;

/// The size of a nearly empty checkpoint. A store's file takes at least half a mebibyte.
const DISK_BYTES_MIN: u64 = 1 << 20;

/// The number of pages read ahead while loading, about 12 MB.
const PAGES_AHEAD: usize = 64;

/// Opens a shard's directory, and loads a ledger from the newest intact checkpoint.
pub(crate) fn open(
    dir: &Path,
    parts: Parts,
    books: Books,
) -> Result<(Checkpoints, Opened<Ledger>), StoreError> {
    Checkpoints::open(dir, parts, |checkpoint, pages| read(books, checkpoint, pages))
}

/// Loads a ledger from a checkpoint's pages, and verifies its digest.
///
/// A checkpoint of an unknown feature level is refused unread, because decoding it could mistake it
/// for damaged.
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

/// One thread reads and decodes pages while another inserts their records. Both take about equally
/// long.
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
                // The other thread has failed, and returns the error.
                break;
            }
        }
        drop(sender);
        let taken = taking.join().unwrap_or_else(|panic| resume_unwind(panic));
        taken.map_err(|error| refused(&error))
    })
}

fn refused(error: &ledger::Corrupt) -> StoreError {
    tracing::error!(%error, "a checkpoint's image is corrupt");
    StoreError::Refused { what: "a page of the image is corrupt" }
}

/// Writes an image's history, unless that was taken out, then its pages, and publishes both.
/// Blocks.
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

/// The estimated disk size of a checkpoint with an image of `image_bytes` and the history of
/// `request_bytes` of requests.
pub(crate) const fn disk_bytes(image_bytes: u64, request_bytes: u64) -> u64 {
    DISK_BYTES_MIN
        .saturating_add(image_bytes.saturating_mul(DISK_BYTES_PER_IMAGE_BYTE))
        .saturating_add(request_bytes.saturating_mul(DISK_BYTES_PER_REQUEST_BYTE))
}

#[cfg(test)]
#[allow(clippy::arithmetic_side_effects, reason = "tests count small things")]
mod tests;
