//! Keeps a restored cluster from using a card again for what the lost cluster may have paid.

use app::Invocation;
use app::exit::Failure;
use consensus::backup::{Folder, Raise, RestoreId};
use ledger::{AccountKind, Books, Feature, Order, Shards, Time};

const RULES: Feature = Feature::RestoredSchedules;

/// The raise that a backup needs, because it has cards and its level lacks the rules that spare them.
/// Those rules need the time of the restore, so an id without one is refused.
pub(super) fn spare(
    folders: &[Folder],
    shards: Shards,
    id: RestoreId,
    invocation: &Invocation,
) -> Result<Option<Raise>, Failure> {
    let has_rules = folders.iter().all(|it| RULES.is_on_at(it.level()));
    if (has_rules && id.made_ms().is_some()) || !has_cards(folders, shards)? {
        return Ok(None);
    }
    let Some(made_ms) = id.made_ms() else {
        return Err(Failure::usage(
            "--restore-id: this id does not record the time of the restore, so the cluster would repeat card payments that the old one has made",
        )
        .with_hint("empty every node's directory, and restore the first node without --restore-id"));
    };
    let level = RULES.level();
    invocation.screen.warn(format_args!(
        "the cluster will start at feature level {level}, because at the backup's level it would repeat card payments. Restore and run every node and gateway with this release, and take the upgrade steps that follow a raise"
    ));
    Ok(Some(Raise { feature: RULES, at: Time(made_ms) }))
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
