//! `paycore cluster list-backups` and `prune-backups`: what a continuous backup holds.

use std::path::Path;
use std::time::Duration;

use app::Invocation;
use app::exit::Failure;
use app::output::{Paint, Show};
use serde::Serialize;

use crate::backup::store::{Pruned, Store, locate};
use crate::backup::time_text;

#[derive(Debug, Serialize)]
struct Listed {
    store: String,
    cluster: String,
    encrypted_to: Vec<String>,
    bases: Vec<BaseLine>,
}

/// A base, and the times to which it restores.
#[derive(Debug, Serialize)]
struct BaseLine {
    base: u64,
    from: String,
    until: String,
    groups: usize,
    /// The size of all its files, including those shared with other bases.
    bytes: u64,
    /// A required object that is missing or truncated.
    #[serde(skip_serializing_if = "Option::is_none")]
    lacks: Option<String>,
}

impl Show for Listed {
    fn text(&self, _: Paint) -> String {
        let encrypted = if self.encrypted_to.is_empty() { "not encrypted" } else { "encrypted" };
        let head = format!(
            "{} · cluster {} · {encrypted} · {} bases",
            self.store,
            self.cluster,
            self.bases.len()
        );
        let lines = self.bases.iter().map(|it| {
            let BaseLine { base, from, until, bytes, lacks, .. } = it;
            let lacks = lacks.as_ref().map(|name| format!(" · DAMAGED: lacks {name}"));
            format!(
                "\nbase {base}: from {from} until {until} · {bytes} bytes{}",
                lacks.unwrap_or_default()
            )
        });
        head + &lines.collect::<String>()
    }
}

pub(super) fn list(path: &Path, invocation: &Invocation) -> Result<(), Failure> {
    let store = Store::open(&locate(path)?)?;
    let numbers = store.base_numbers()?;
    let (mut bases, mut end) = (Vec::new(), store.newest()?.1.unwrap_or_default());
    let inventory = store.inventory()?;
    for number in numbers.into_iter().rev() {
        let base = store.base(number)?;
        end = store.end_of_chain(base.chain, end)?;
        let offers = base.shards().map(|shard| shard.offer()).collect::<Result<Vec<_>, _>>()?;
        let bytes = offers.iter().flat_map(|offer| offer.files()).map(|file| file.len).sum();
        let groups = base.groups.len().saturating_sub(1);
        bases.push(BaseLine {
            base: number,
            from: time_text(base.from_ms),
            until: time_text(end.at_ms),
            groups,
            bytes,
            lacks: inventory.lacks(&base, end.number)?,
        });
    }
    bases.reverse();
    let (cluster, encrypted_to) = (store.about.cluster.clone(), store.about.recipients.clone());
    invocation.screen.show(&Listed {
        store: store.location().to_string(),
        cluster,
        encrypted_to,
        bases,
    })
}

#[derive(Debug, Serialize)]
struct Deleted {
    dry_run: bool,
    #[serde(flatten)]
    pruned: Pruned,
}

impl Show for Deleted {
    fn text(&self, paint: Paint) -> String {
        let Pruned { bases, objects, bytes } = self.pruned;
        let did = if self.dry_run { "would delete" } else { "deleted" };
        format!("{} {bases} bases · {objects} objects · {bytes} bytes", paint.good(did))
    }
}

pub(super) fn prune(
    path: &Path,
    keep: Duration,
    identity: Option<&Path>,
    dry_run: bool,
    invocation: &Invocation,
) -> Result<(), Failure> {
    let store = Store::open(&locate(path)?)?;
    // Counted from the store's end and not from now, so that a backup that has stopped is not pruned away.
    let end = Duration::from_millis(store.newest()?.1.map_or(0, |last| last.at_ms));
    let keep_from_ms = u64::try_from(end.saturating_sub(keep).as_millis()).unwrap_or(0);
    invocation
        .screen
        .show(&Deleted { dry_run, pruned: store.prune(keep_from_ms, identity, dry_run)? })
}
