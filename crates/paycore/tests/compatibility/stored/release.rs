//! The releases whose data is kept as a fixture.

use std::path::{Path, PathBuf};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Release {
    /// The newest feature level that it supports, and the one that its new clusters start at.
    pub(crate) level: u64,
    /// The shard count of its fixture.
    pub(crate) shards: u16,
    archive: &'static str,
}

impl Release {
    /// Commit 314703a.
    pub(crate) const V0_1: Self = Self { level: 1, shards: 3, archive: "cluster.tar.gz" };
    /// Commit 05af7ef7.
    pub(crate) const V0_2: Self = Self { level: 2, shards: 4, archive: "cluster-level-2.tar.gz" };
    pub(crate) const ALL: [Self; 2] = [Self::V0_1, Self::V0_2];

    /// The release of [`released_binary`]. Both print the version 0.1.0, but only the second has
    /// the command `credit`.
    pub(crate) fn from_environment() -> Self {
        let help = std::process::Command::new(released_binary()).args(["help", "credit"]).output();
        if help.unwrap().status.success() { Self::V0_2 } else { Self::V0_1 }
    }

    pub(super) fn archive(self) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("tests/compatibility/released")
            .join(self.archive)
    }
}

/// The binary that `PAYCORE_RELEASED` names.
pub(crate) fn released_binary() -> PathBuf {
    let path = std::env::var_os("PAYCORE_RELEASED");
    let path = path.expect("set PAYCORE_RELEASED to a paycore built from 314703a or 05af7ef7");
    std::fs::canonicalize(path).expect("PAYCORE_RELEASED names a file")
}
