//! A restored cluster has the rules for a restore from its first entry, so that no deadline runs under older ones.

use app::Invocation;
use app::config::Topology;
use app::exit::Failure;
use consensus::backup::{Raise, RestoreId};
use ledger::{Directory, Time};
use wire::FixedSettings;
use wire::convert::Refusal;

use crate::backup::Manifest;

/// Refuses what would keep the cluster from learning what its banks have paid.
pub(super) fn check_recoverable(
    id: RestoreId,
    manifest: &Manifest,
    topology: &Topology,
) -> Result<(), Failure> {
    let had_banks = FixedSettings::from_iter(manifest.settings.clone()).banks().next().is_some();
    if id.is_drill() || (topology.banks.is_empty() && !had_banks) {
        return Ok(());
    }
    if id.made_ms().is_none() {
        return Err(Failure::usage(
            "--restore-id: this id does not record the time of the restore, so the cluster would repeat card payments that the old one has made",
        )
        .with_hint("empty every node's directory, and restore the first node without --restore-id"));
    }
    Ok(())
}

/// `settings` are those of the backup and the topology together.
pub(super) fn of(id: RestoreId, settings: &FixedSettings, topology: &Topology) -> Raise {
    let is_configured = |number| topology.banks.iter().any(|bank| bank.number == number);
    let banks = settings.banks().map(|number| (number, is_configured(number))).collect();
    Raise { at: Time(id.made_ms().unwrap_or(0)), banks }
}

/// Says that the backup is raised. The questions of that raise cannot stop a restore, so they are shown with it.
pub(super) fn announce(backup: &Directory, invocation: &Invocation) {
    let (level, screen) = (Raise::RULES.level(), &invocation.screen);
    if backup.has(Raise::RULES) {
        return;
    }
    screen.warn(format_args!(
        "the cluster will serve at feature level {level}, which is above the backup's; restore and run every node and gateway with this release"
    ));
    if let Some(Err(Refusal::Unanswered(open))) = wire::raise::check(backup, level, &[], true) {
        for question in open {
            screen.warn(format_args!(
                "a question of level {level} is open, and its last choice holds until you decide: {}",
                question.description
            ));
        }
    }
}
