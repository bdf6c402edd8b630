//! The rules of a cluster that was restored below [`ledger::Feature::CardRecovery`]. Its log replays under them, and they see it
//! through their last days after a raise. A later restore has gates instead: see `repayment/recovery.rs`.
//!
//! Only the bank's daily files show such a cluster what was lost. It therefore uses a card only for what it knows to be new, and lets the rest wait for the last file.
//!
//! | What could repeat a payment | Rule |
//! | --- | --- |
//! | A request that names a card | `business/restored_keys.rs` |
//! | A card's plan or autopay | `customer/restore.rs` |
//! | A credit line's autopay | `credit/order/restore.rs` |
//! | The collection of a service order | `service_order/collection.rs`, `customer/restore.rs` |
//! | A refund to the card that had paid | `repayment/refunds.rs` |

use ledger::{Present, Time};

use super::calendar::BusinessDate;

/// By default, a bank may make a payment for an hour after the lost cluster has asked for it.
const BANK_WINDOW_MS: u64 = 60 * 60 * 1_000;

/// The file for the last day of lost payments comes on the next day, and the operator has the rest of that day.
const HELD_DAYS: u32 = 2;

/// Two bills, which is ample for clearing.
const CLEARING_DAYS: u32 = 62;

/// Whether the lost cluster may have made the payment that was due at this time.
pub(crate) fn may_have_run(due: Time, present: Present<'_>) -> bool {
    due < present.restored()
}

/// The start of a day after the last day of lost payments, if it is still ahead.
fn day_ahead(days: u32, restored: Time, now: Time) -> Option<Time> {
    let start = BusinessDate::at(restored.plus_ms(BANK_WINDOW_MS)).plus_days(days).start();
    (now < start).then_some(start)
}

/// The time until which cards wait for the bank's file, if they do.
pub(crate) fn held_until(present: Present<'_>) -> Option<Time> {
    day_ahead(HELD_DAYS, present.restored(), present.now)
}

/// Whether, at this time, the operator may not have had the bank's last file with lost payments.
pub(crate) fn awaits_bank_file(restored: Time, at: Time) -> bool {
    day_ahead(HELD_DAYS, restored, at).is_some()
}

/// Whether a bank's payment that is cleared now may be one that the restore has lost.
#[must_use]
pub fn may_be_lost(restored: Time, now: Time) -> bool {
    day_ahead(CLEARING_DAYS, restored, now).is_some()
}
