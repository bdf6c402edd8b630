//! `paycore log`: inspects a node's Raft log on disk.

use std::path::{Path, PathBuf};

use clap::Subcommand;
use ledger::GroupId;
use serde::Serialize;
use storage::log::{Finding, RealDisk, has_log, inspect};

use app::Invocation;
use app::exit::Failure;
use app::output::{Format, Paint, Screen, Show};

/// Inspect a node's Raft log
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// List a log's contents and any damage, without changing it
    #[command(after_help = "Example:\n  paycore log inspect /var/lib/paycore")]
    Inspect {
        /// A node's data directory, or the `log` directory in it
        #[arg(value_name = "DIR")]
        directory: PathBuf,
        /// Show only segments, their ends and damage
        #[arg(long)]
        brief: bool,
    },
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let Command::Inspect { directory, brief } = &args.command;
    walk(directory, *brief, &invocation.screen)
}

#[derive(Debug, Serialize)]
struct Found {
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    damage: bool,
    found: String,
}

impl Show for Found {
    fn text(&self, paint: Paint) -> String {
        if self.damage { paint.bad(&self.found) } else { self.found.clone() }
    }
}

/// Prints each finding at once, because a log may hold millions of records. That rules out a single
/// JSON document.
fn walk(directory: &Path, brief: bool, screen: &Screen) -> Result<(), Failure> {
    if screen.format() == Format::Json {
        return Err(Failure::usage(
            "-o json is not supported, because a log is printed as a stream",
        )
        .with_hint("use -o jsonl"));
    }
    let disk = find_log(directory)?;
    let mut damages = 0_u64;
    let mut shown = Ok(());
    inspect(&disk, &mut |finding| {
        let damage = is_damage(&finding);
        damages = damages.saturating_add(u64::from(damage));
        if shown.is_ok() && (damage || !(brief && is_detail(&finding))) {
            let found = describe(&finding);
            let found = if screen.format() == Format::Jsonl {
                found.trim_start().to_owned()
            } else {
                found
            };
            shown = screen.show(&Found { damage, found });
        }
    })
    .map_err(|why| Failure::new(app::exit::IO, why.to_string()))?;
    shown?;
    if damages > 0 {
        let what =
            format!("the log is damaged in {damages} places; a node would refuse to start from it");
        return Err(Failure::new(app::exit::IO, what));
    }
    Ok(())
}

/// The log stores a group id as a number, which equals the shard number in epoch 0.
fn describe(finding: &Finding) -> String {
    if let Finding::Record { offset, what, group, index, bytes } = finding
        && let group = GroupId::from_bits(*group)
        && group.epoch() > 0
    {
        let epoch = group.epoch();
        return format!(
            "    {what} group {group} epoch {epoch} index {index}: offset {offset}, {bytes} bytes"
        );
    }
    finding.to_string()
}

fn find_log(directory: &Path) -> Result<RealDisk, Failure> {
    let inner = Some(directory.join("log")).filter(|inner| inner.is_dir());
    for path in inner.as_deref().into_iter().chain([directory]) {
        let failed = |why: std::io::Error| Failure::io(path.display(), &why);
        let disk = RealDisk::look(path).map_err(failed)?;
        if has_log(&disk).map_err(failed)? {
            return Ok(disk);
        }
    }
    Err(Failure::new(app::exit::IO, format!("{} contains no Raft log", directory.display()))
        .with_hint("give the directory that one node has as --data"))
}

/// Whether a finding would stop recovery. A torn tail would not, since any crash may leave one.
const fn is_damage(finding: &Finding) -> bool {
    match finding {
        Finding::NoIdentity | Finding::Damaged { .. } => true,
        Finding::Identity { .. }
        | Finding::Segment { .. }
        | Finding::Spare { .. }
        | Finding::Frame { .. }
        | Finding::Record { .. }
        | Finding::End { .. }
        | Finding::Torn { .. } => false,
    }
}

const fn is_detail(finding: &Finding) -> bool {
    match finding {
        Finding::Frame { .. } | Finding::Record { .. } => true,
        Finding::Identity { .. }
        | Finding::NoIdentity
        | Finding::Segment { .. }
        | Finding::Spare { .. }
        | Finding::End { .. }
        | Finding::Torn { .. }
        | Finding::Damaged { .. } => false,
    }
}
