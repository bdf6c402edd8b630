//! `paycore cluster backup --data`: a backup from the disks of stopped nodes, with a report of what it lacks.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use app::Invocation;
use app::config::Topology;
use app::exit::Failure;
use app::output::{Paint, Show};
use app::settings_file::SettingsFile;
use consensus::backup::{Recovery, ReplayError, Survivors};
use ledger::{BookedJournal, Command, Request, Shards, Time};
use serde::Serialize;

use crate::backup::{self, LEFT_OUT_NAME, Manifest, time_text};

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
    /// Entries that are included although no disk records them as committed.
    unconfirmed_entries: u64,
    left_out: u64,
    /// The journals in `left-out.csv`.
    left_out_journals: u64,
    /// The shard whose log lacks a message that precedes the omitted requests.
    left_out_because_of: Option<u16>,
    /// The first 10,000 requests that were left out.
    left_out_requests: Vec<RequestLine>,
}

#[derive(Debug, Serialize)]
struct RequestLine {
    time: String,
    tenant: u32,
    operation: String,
    /// The idempotency key as the ledger stores it: a UUID, or the hash of a text key.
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

/// A row of `left-out.csv`.
#[derive(Debug, Serialize)]
struct LegLine {
    shard: u16,
    time: String,
    transfer: String,
    kind: String,
    debit: String,
    credit: String,
    amount: u64,
    currency: String,
    counterparty: Option<String>,
    part_of: Option<String>,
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
            let ShardLine { left_out, left_out_journals: journals, .. } = *line;
            if left_out > 0 {
                let _ = write!(text, " · {left_out} requests left out");
            }
            if let Some(other) = line.left_out_because_of.filter(|_| left_out > 0) {
                let _ = write!(text, ", which follow a message that shard {other} has lost");
            }
            if journals > 0 {
                let _ = write!(text, " · {journals} journals left out, listed in {LEFT_OUT_NAME}");
            }
        }
        text + "\nLater requests may be missing. `-o json` lists those that the disks have, and the backup has not."
    }
}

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
    let (backups, disks): (Vec<_>, Vec<_>) =
        disks.iter().cloned().partition(|dir| dir.join("manifest.json").exists());
    if backups.len() > 1 {
        return Err(Failure::usage("--data: several backups are named; name only the newest"));
    }
    let earlier = backups.first().map(PathBuf::as_path);
    let recorded =
        disks.iter().find_map(|disk| consensus::recorded_shard_count(disk)).and_then(Shards::new);
    let shards = recorded.or(topology.map(Topology::shards)).ok_or_else(|| {
        Failure::usage("--data: no directory records a shard count")
            .with_hint("name a node's data directory; for one of release 0.1.0, add --topology")
    })?;
    let mut settings = std::collections::BTreeMap::new();
    for disk in &disks {
        settings.extend(SettingsFile::open(disk)?.stored().clone());
    }
    wire::FixedSettings::from_iter(settings.clone()).day_offset().adopt();

    backup::begin(dir)?;
    let work = backup::work_in(dir)?;
    let survivors = Survivors { disks: &disks, earlier, shards, products: &products::Business };
    let recovered = recover(&survivors, work.path(), dir).map_err(not_recovered)?;
    drop(work);
    let newest_ms = recovered.iter().map(|shard| shard.complete_until.0).max().unwrap_or(0);
    let cluster = topology.map_or("", |topology| &topology.name);
    let (cut_us, archive) =
        (newest_ms.saturating_mul(1_000), topology.and_then(|it| it.archive_location()));
    let manifest = backup::complete(dir, shards, cluster, cut_us, settings, archive)?;
    let shards = recovered.into_iter().map(|recovery| ShardLine::of(recovery, shards)).collect();
    invocation.screen.show(&Recovered { folder: dir.to_owned(), shards, manifest })
}

/// Also writes the journals that are left out, if there are any.
fn recover(
    survivors: &Survivors<'_>,
    work: &Path,
    dir: &Path,
) -> Result<Vec<Recovery>, ReplayError> {
    let path = work.join(LEFT_OUT_NAME);
    let mut report = csv::Writer::from_writer(std::fs::File::create(&path)?);
    let recovered = survivors.recover(work, dir, &mut |journal| {
        Ok(LegLine::of(journal).try_for_each(|line| report.serialize(line))?)
    })?;
    if recovered.iter().any(|shard| shard.left_out.journals > 0) {
        report.flush()?;
        report.get_ref().sync_all()?;
        std::fs::rename(path, dir.join(LEFT_OUT_NAME))?;
    }
    Ok(recovered)
}

fn not_recovered(why: ReplayError) -> Failure {
    let leave_out = "a disk can be left out if the others have its shards";
    match why {
ReplayError::TooFarApart(why) => Failure::config(format!("--data: the disks are intact, but too far apart: {why}"))
.with_hint("add the --data of another node, however old, or of your last single backup; left-out.csv then lists what is newer"),
ReplayError::Unusable(why) => Failure::config(format!("--data: {why}")).with_hint(leave_out),
ReplayError::Store(_) | ReplayError::Io(_) => Failure::coded("BACKUP_DAMAGED", why.to_string()).with_hint(leave_out),
}
}

impl LegLine {
    fn of(journal: &BookedJournal) -> impl Iterator<Item = Self> {
        journal.legs.iter().map(|leg| Self {
            shard: journal.id.shard,
            time: time_text(journal.at.0),
            transfer: journal.id.to_string(),
            kind: format!("{:?}", journal.kind).to_lowercase(),
            debit: leg.debit.account.to_string(),
            credit: leg.credit.account.to_string(),
            amount: leg.amount.minor(),
            currency: leg.currency.code().to_owned(),
            counterparty: leg.counterparty.map(|account| account.to_string()),
            part_of: leg.part_of.map(|transfer| transfer.to_string()),
        })
    }
}

impl ShardLine {
    fn of(
        Recovery { shard, from, complete_until, unconfirmed_entries, left_out, .. }: Recovery,
        shards: Shards,
    ) -> Self {
        Self {
            shard,
            meta: shard == shards.meta(),
            from,
            complete_until: time_text(complete_until.0),
            unconfirmed_entries,
            left_out: left_out.count,
            left_out_journals: left_out.journals,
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
