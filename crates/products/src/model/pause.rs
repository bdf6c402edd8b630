//! What waits while a restored cluster does not know what its banks have paid.
//!
//! A card's payments and schedules wait for its own bank's [gate](CardGate). Debts wait for every gate, because any card may have
//! paid them, also one that was bound after the backup. They get the rest of the day on which the last gate opens.

use ledger::directory::{CardGate, GateState};
use ledger::{Directory, Time};

use super::calendar::BusinessDate;

/// An order that waits looks at the gates again after an eighth of the time since the restore, within these bounds. So a gate that
/// stays shut for two days costs each such order about 100 steps.
const LOOK_MS_MIN: u64 = 2 * 1_000;
const LOOK_MS_MAX: u64 = 60 * 60 * 1_000;

/// When an order that waits for a gate looks again.
pub(crate) fn next_look(directory: &Directory, now: Time) -> Time {
    let restored = directory.card_gates().map(|(_, gate)| gate.restored_at).max().unwrap_or(now);
    look_after(restored, now)
}

/// When an order that has waited since a time looks again.
pub(crate) fn look_after(since: Time, now: Time) -> Time {
    now.plus_ms((now.0.saturating_sub(since.0) / 8).clamp(LOOK_MS_MIN, LOOK_MS_MAX))
}

/// The same without an upper bound, for an order that may wait for months and is woken by what it expects.
pub(crate) fn look_seldom(since: Time, now: Time) -> Time {
    now.plus_ms((now.0.saturating_sub(since.0) / 8).max(LOOK_MS_MIN))
}

/// The time for which debts stand still.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DebtPause {
    /// The last date that a debt may reach.
    pub(crate) date: BusinessDate,
    /// The date on which a repayment counts.
    pub(crate) restored_on: BusinessDate,
    /// When to look again.
    pub(crate) until: Time,
    /// Whether a gate is still shut, so that nothing is collected.
    pub(crate) is_shut: bool,
}

impl DebtPause {
    pub(crate) fn of(directory: &Directory, now: Time) -> Option<Self> {
        let gates = || directory.card_gates().map(|(_, gate)| gate);
        let shut = gates().filter(|gate| gate.state == GateState::Shut);
        if let Some(CardGate { loss, restored_at, .. }) = shut.min_by_key(|gate| gate.loss.since) {
            let (date, restored_on) = (BusinessDate::at(loss.since), BusinessDate::at(restored_at));
            return Some(Self {
                date,
                restored_on,
                until: next_look(directory, now),
                is_shut: true,
            });
        }
        let opened = gates().filter_map(|gate| Some((gate.opened_at()?, gate.restored_at)));
        let (opened_at, restored_at) = opened.max()?;
        let (date, until) =
            (BusinessDate::at(restored_at), BusinessDate::at(opened_at).plus_days(1).start());
        (now < until).then_some(Self { date, restored_on: date, until, is_shut: false })
    }

    /// When to look again, if nothing may be collected now.
    pub(crate) fn shut_until(directory: &Directory, now: Time) -> Option<Time> {
        Self::of(directory, now).filter(|pause| pause.is_shut).map(|pause| pause.until)
    }
}

/// What a reader of a credit line must know about the cluster's last restore. The default is that there was none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LastRestore {
    /// See [`Directory::restored_by_clock`].
    pub(crate) by_clock: Time,
    pub(crate) pause: Option<DebtPause>,
}

impl LastRestore {
    /// `index` is that of the line's shard.
    #[must_use]
    pub fn of(directory: &Directory, index: u64, now: Time) -> Self {
        Self {
            by_clock: directory.restored_by_clock(index, now),
            pause: DebtPause::of(directory, now),
        }
    }
}
