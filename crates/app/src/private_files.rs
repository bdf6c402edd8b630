//! Hides the ledger's files from other users of the machine.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use rustix::fs::Mode;

/// Makes every file and directory that this process creates from now on private to its user. The mask also covers the files
/// that sled and redb create themselves.
pub fn restrict_new() {
    rustix::process::umask(Mode::RWXG | Mode::RWXO);
}

/// Closes the log and the checkpoints of an existing data directory to everyone but their owner and group. The directory
/// itself keeps its mode, because it may be shared.
pub fn restrict_existing(data_dir: &Path) {
    const OTHERS: u32 = 0o007;
    let has_ledger_data = |name: &str| matches!(name, "log" | "meta") || name.starts_with("shard-");
    // Without this file the path may be a mistake, such as /var.
    if !data_dir.join("log/identity").is_file() {
        return;
    }
    for entry in data_dir.read_dir().into_iter().flatten().flatten() {
        let path = entry.path();
        if entry.file_name().to_str().is_some_and(has_ledger_data)
            && let Ok(mode) = path.metadata().map(|about| about.permissions().mode())
            && mode & OTHERS != 0
            && let Err(why) = fs::set_permissions(&path, Permissions::from_mode(mode & !OTHERS))
        {
            tracing::warn!(path = %path.display(), %why, "every user can read this; run chmod o= on it");
        }
    }
}
