//! A restore raises an old backup to the floor at once, so that no deadline runs under old rules.
//!
//! That matters most for cards: the rules that spare what the lost cluster may have paid begin at the floor.

use app::Invocation;
use app::exit::Failure;
use consensus::backup::{Folder, Raise, RestoreId};
use ledger::{AccountKind, Books, Feature, Order, Shards, Time};

const RULES: Feature = Feature::RestoredSchedules;

/// The raise that a backup needs. It needs the time of the restore, so with an id that lacks one, the cluster
/// raises itself when it starts. Such an id is refused if the cluster would use cards.
pub(super) fn needed(
    folders: &[Folder],
    shards: Shards,
    id: RestoreId,
    calls_banks: bool,
    invocation: &Invocation,
) -> Result<Option<Raise>, Failure> {
    if id.made_ms().is_none() && calls_banks && has_cards(folders, shards)? {
        return Err(Failure::usage(
            "--restore-id: this id does not record the time of the restore, so the cluster would repeat card payments that the old one has made",
        )
        .with_hint("empty every node's directory, and restore the first node without --restore-id"));
    }
    if folders.iter().all(|it| RULES.is_on_at(it.level())) {
        return Ok(None);
    }
    invocation.screen.warn(format_args!(
        "the cluster will serve at feature level {}, which is above the backup's; restore and run every node and gateway with this release",
        RULES.level()
    ));
    Ok(id.made_ms().map(|made_ms| Raise { feature: RULES, at: Time(made_ms) }))
}

fn has_cards(folders: &[Folder], shards: Shards) -> Result<bool, Failure> {
    // A payment can be refunded to a card that is not bound any more.
    let has_card = |order: &Order| {
        products::customer::has_cards(order) || order.kind() == AccountKind::Repayment
    };
    for (shard, folder) in (0..shards.count()).zip(folders) {
        let ledger = folder
            .read(Books { shard, shards })
            .map_err(|why| Failure::coded("BACKUP_DAMAGED", why.to_string()))?;
        if ledger.awake_orders().any(has_card) {
            return Ok(true);
        }
    }
    Ok(false)
}
