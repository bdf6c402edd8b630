//! `paycore cluster backup --data`: a backup from the disks of stopped nodes, with a report of what it lacks.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use app::Invocation;
use app::config::Topology;
use app::exit::Failure;
use app::output::{Paint, Show};
use app::settings_file::SettingsFile;
use consensus::backup::{Recovery, ReplayError, recover};
use ledger::{Command, Request, Shards, Time};
use serde::Serialize;

use crate::backup::{self, Manifest, time_text};

#[derive(Debug, Serialize)]
struct Recovered {
    folder: PathBuf,
    shards: Vec<ShardLine>,
    manifest: Manifest,
}

#[derive(Debug, Serialize)]
struct ShardLine {
    shard: u16,
    meta: bool,
    from: PathBuf,
    /// Every request with an earlier outcome is in the backup.
    complete_until: String,
    /// Entries that are included although the disks do not say that they were committed.
    unconfirmed_entries: u64,
    left_out: u64,
    /// The shard whose log lacks a message that these requests come after.
    left_out_because_of: Option<u16>,
    /// The first 10,000 of them.
    left_out_requests: Vec<RequestLine>,
}

#[derive(Debug, Serialize)]
struct RequestLine {
    time: String,
    tenant: u32,
    operation: String,
    /// The idempotency key as the ledger has it: a UUID, or the hash of a text.
    key: String,
    subject: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    transfer: Option<TransferLine>,
}

#[derive(Debug, Serialize)]
struct TransferLine {
    debit: String,
    credit: String,
    amount: u64,
    currency: String,
}

impl Show for Recovered {
    fn text(&self, paint: Paint) -> String {
        let mut text = format!(
            "{} {} · {} bytes · verified",
            paint.good("backup"),
            self.folder.display(),
            self.manifest.bytes()
        );
        for line in &self.shards {
            let name = if line.meta { "meta".to_owned() } else { format!("shard {}", line.shard) };
            let _ = write!(
                text,
                "\n{name}: complete until {} · from {}",
                line.complete_until,
                line.from.display()
            );
            if let Some(other) = line.left_out_because_of.filter(|_| line.left_out > 0) {
                let _ = write!(
                    text,
                    " · {} requests left out, which follow a message that shard {other} has lost",
                    line.left_out
                );
            }
        }
        text + "\nLater requests may be missing. `-o json` lists those that the disks have, and the backup has not."
    }
}

/// Makes a backup in `dir` from these data directories.
pub(super) fn run(
    dir: &Path,
    disks: &[PathBuf],
    topology: Option<&Topology>,
    invocation: &Invocation,
) -> Result<(), Failure> {
    app::private_files::restrict_new();
    let absolute =
        |path: &Path| std::path::absolute(path).map_err(|why| Failure::io(path.display(), &why));
    let mut seen = std::collections::BTreeSet::new();
    for disk in disks {
        if !seen.insert(disk.canonicalize().map_err(|why| Failure::io(disk.display(), &why))?) {
            return Err(Failure::usage(format!("--data: {} is named twice", disk.display())));
        }
        if absolute(dir)?.starts_with(absolute(disk)?) {
            return Err(Failure::usage(format!(
                "{} lies inside {}, which must stay unchanged",
                dir.display(),
                disk.display()
            )));
        }
    }
    let recorded =
        disks.iter().find_map(|disk| consensus::recorded_shard_count(disk)).and_then(Shards::new);
    let shards = recorded.or(topology.map(Topology::shards)).ok_or_else(|| {
        Failure::usage("--data: no directory records a shard count")
            .with_hint("name a node's data directory; for one of release 0.1.0, add --topology")
    })?;
    let mut settings = std::collections::BTreeMap::new();
    for disk in disks {
        settings.extend(SettingsFile::open(disk)?.stored().clone());
    }

    backup::begin(dir)?;
    let work = backup::work_in(dir)?;
    let recovered = recover(disks, shards, &products::Business, work.path(), dir);
    let recovered = recovered.map_err(|why| {
        let failure = match why {
            ReplayError::Unusable(why) => Failure::config(format!("--data: {why}")),
            ReplayError::Store(_) | ReplayError::Io(_) => {
                Failure::coded("BACKUP_DAMAGED", why.to_string())
            }
        };
        failure.with_hint("a disk can be left out if the others have its shards")
    })?;
    drop(work);
    let newest_ms = recovered.iter().map(|shard| shard.complete_until.0).max().unwrap_or(0);
    let cluster = topology.map_or("", |topology| &topology.name);
    let manifest =
        backup::complete(dir, shards, cluster, newest_ms.saturating_mul(1_000), settings)?;
    let shards = recovered.into_iter().map(|recovery| ShardLine::of(recovery, shards)).collect();
    invocation.screen.show(&Recovered { folder: dir.to_owned(), shards, manifest })
}

impl ShardLine {
    fn of(
        Recovery { shard, from, complete_until, unconfirmed_entries, left_out }: Recovery,
        shards: Shards,
    ) -> Self {
        Self {
            shard,
            meta: shard == shards.meta(),
            from,
            complete_until: time_text(complete_until.0),
            unconfirmed_entries,
            left_out: left_out.count,
            left_out_because_of: left_out.waits_for,
            left_out_requests: left_out
                .requests
                .iter()
                .map(|(time, request)| RequestLine::of(*time, request))
                .collect(),
        }
    }
}

impl RequestLine {
    fn of(time: Time, request: &Request) -> Self {
        let transfer =
            if let Command::Transfer { debit, credit, amount, currency } = request.command.bare() {
                Some(TransferLine {
                    debit: debit.to_string(),
                    credit: credit.to_string(),
                    amount: amount.minor(),
                    currency: currency.code().to_owned(),
                })
            } else {
                None
            };
        Self {
            time: time_text(time.0),
            tenant: request.tenant.0,
            operation: format!("{:?}", request.command.operation()).to_lowercase(),
            key: format!("{:032x}", request.key.to_u128()),
            subject: format!("{:032x}", request.command.subject()),
            transfer,
        }
    }
}
