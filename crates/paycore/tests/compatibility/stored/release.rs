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
    /// Commit 38957c62.
    pub(crate) const V0_3: Self = Self { level: 3, shards: 4, archive: "cluster-level-3.tar.gz" };
    /// Commit 3783fde9.
    pub(crate) const V0_4: Self = Self { level: 4, shards: 4, archive: "cluster-level-4.tar.gz" };
    /// Commit 84c29237.
    pub(crate) const V0_5: Self = Self { level: 5, shards: 4, archive: "cluster-level-5.tar.gz" };
    pub(crate) const ALL: [Self; 5] = [Self::V0_1, Self::V0_2, Self::V0_3, Self::V0_4, Self::V0_5];

    /// The release of [`released_binary`]. The first two both print the version 0.1.0, so they are
    /// told apart by their commands.
    pub(crate) fn from_environment() -> Self {
        let has = |command: &str| {
            let help = std::process::Command::new(released_binary())
                .arg("help")
                .args(command.split(' '))
                .output();
            help.unwrap().status.success()
        };
        let newest_first = [
            ("feed divide", Self::V0_5),
            ("household", Self::V0_4),
            ("transaction", Self::V0_3),
            ("credit", Self::V0_2),
        ];
        newest_first.into_iter().find(|(command, _)| has(command)).map_or(Self::V0_1, |it| it.1)
    }

    pub(crate) fn archive(self) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("tests/compatibility/released")
            .join(self.archive)
    }
}

/// The binary that `PAYCORE_RELEASED` names.
pub(crate) fn released_binary() -> PathBuf {
    let path = std::env::var_os("PAYCORE_RELEASED");
    let path = path
        .expect("set PAYCORE_RELEASED to a paycore built from a commit in the Makefile's RELEASED");
    std::fs::canonicalize(path).expect("PAYCORE_RELEASED names a file")
}
