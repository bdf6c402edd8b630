//! The audit records that no group has committed yet, as files in the node's data directory.
//!
//! An operator may be moving work off this very disk, so a disk that fails or stalls stops no action.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use ledger::{Key, Request, codec};

const FOLDER: &str = "audit-pending";

/// Longer than a sync on a healthy disk.
const WAIT_MAX: Duration = Duration::from_millis(500);

#[derive(Clone)]
pub(super) struct Pending {
    data_dir: PathBuf,
}

impl Pending {
    pub(super) fn of(data_dir: &Path) -> Self {
        Self { data_dir: data_dir.to_owned() }
    }

    /// Each record with its preferred group. Blocks.
    pub(super) fn list(&self) -> Vec<(u16, Request)> {
        let entries = self.data_dir.join(FOLDER).read_dir().into_iter().flatten().flatten();
        let whole = entries.map(|entry| entry.path()).filter(|path| path.extension().is_none());
        whole.filter_map(|path| codec::get_cold(&fs::read(path).ok()?).ok()).collect()
    }

    /// Stores a record, in place of an earlier one with its key.
    pub(super) async fn put(&self, group: u16, request: &Request) {
        let (data_dir, path, mut bytes) =
            (self.data_dir.clone(), self.path(request.key), Vec::new());
        codec::put_cold(&(group, request), &mut bytes);
        on_disk(move || {
            let (folder, new) = (data_dir.join(FOLDER), path.with_extension("new"));
            if !folder.exists() {
                fs::create_dir_all(&folder)?;
                File::open(data_dir)?.sync_all()?;
            }
            let mut file = File::create(&new)?;
            file.write_all(&bytes)?;
            file.sync_all()?;
            fs::rename(new, path)?;
            File::open(folder)?.sync_all()
        })
        .await;
    }

    /// Not synced: a record that comes back is sent again under its key.
    pub(super) async fn remove(&self, key: Key) {
        let path = self.path(key);
        on_disk(move || fs::remove_file(path)).await;
    }

    fn path(&self, key: Key) -> PathBuf {
        self.data_dir.join(FOLDER).join(format!("{key:?}"))
    }
}

async fn on_disk(work: impl FnOnce() -> io::Result<()> + Send + 'static) {
    let working = tokio::task::spawn_blocking(move || {
        if let Err(error) = work() {
            tracing::warn!(%error, "cannot update the pending audit records");
        }
    });
    let _continues = tokio::time::timeout(WAIT_MAX, working).await;
}
