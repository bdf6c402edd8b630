//! Matches the rows of a call with those of the batch's earlier calls.
//!
//! An earlier row counts until the ledger has rejected it. One without an outcome counts too, because it may be in flight.

use std::collections::BTreeMap;

use ledger::{AccountId, Key, Posted};
use wire::Reply;
use wire::convert::PayrollRow;

/// The keys that have an outcome, or will have one soon.
pub(super) type Replies = BTreeMap<Key, Reply>;

pub(super) fn posted(reply: &Reply) -> Option<Posted> {
    reply.answer()?.outcome.ok()
}

/// What a call does with one of its rows.
pub(super) struct Step {
    /// The matching earlier row's key, or else the row's own.
    pub(super) key: Key,
    /// The outcome of that key so far.
    pub(super) reply: Option<Reply>,
    /// Whether an earlier call used that key with another account or amount.
    pub(super) is_changed: bool,
}

#[derive(Default)]
pub(super) struct Plan {
    pub(super) steps: Vec<Step>,
    /// The places of the rows to add to the journal.
    pub(super) new_rows: Vec<usize>,
    /// What this call would pay, in minor units.
    pub(super) to_pay: u64,
    /// The most that the batch can have paid after this call, in minor units.
    pub(super) committed: u64,
}

/// A row may pay an account again, because the call lacks an earlier row for that account.
#[derive(Clone, Copy, Debug)]
pub(super) struct PaidAgain {
    pub(super) index: usize,
    pub(super) earlier: PayrollRow,
}

impl Plan {
    /// A new id may be an earlier row or a second payment, so it matches nothing. In a whole batch, a rejected row matches its replacement.
    pub(super) fn new(
        rows: &[PayrollRow],
        earlier: &[PayrollRow],
        replies: &Replies,
        is_whole: bool,
    ) -> Result<Self, PaidAgain> {
        let counts = |row: &&PayrollRow| {
            replies.get(&row.key).and_then(Reply::answer).is_none_or(|it| it.outcome.is_ok())
        };
        let mut unmatched: BTreeMap<AccountId, Vec<PayrollRow>> = BTreeMap::new();
        for row in earlier.iter().filter(counts) {
            unmatched.entry(row.account).or_default().push(*row);
        }
        let mut take = |row: &PayrollRow, takes_any_key: bool| {
            let others = unmatched.get_mut(&row.account)?;
            let index = others.iter().position(|other| {
                other.amount == row.amount && (other.key == row.key || takes_any_key)
            })?;
            Some(others.remove(index).key)
        };
        let same: Vec<_> = rows.iter().map(|row| take(row, false)).collect();
        let mut replaced = |row: &PayrollRow| take(row, is_whole && replies.contains_key(&row.key));
        let matches: Vec<_> =
            rows.iter().zip(same).map(|(row, same)| same.or_else(|| replaced(row))).collect();

        let by_key: BTreeMap<Key, &PayrollRow> = earlier.iter().map(|row| (row.key, row)).collect();
        let mut plan = Self::default();
        for (index, (row, matched)) in rows.iter().zip(matches).enumerate() {
            let key = matched.unwrap_or(row.key);
            let (reply, recorded) = (replies.get(&key).copied(), by_key.get(&key));
            let is_new = matched.is_none() && reply.is_none();
            // A row with a new id could as well be an equal one that is still unpaid.
            let is_twin = |other: &PayrollRow| {
                key != row.key && other.amount == row.amount && !replies.contains_key(&other.key)
            };
            let mut others = unmatched.get(&row.account).into_iter().flatten().copied();
            if let Some(earlier) = others.find(|it| is_new && it.key != key || is_twin(it)) {
                return Err(PaidAgain { index, earlier });
            }
            // A row from before its batch had a journal has an outcome, but is not recorded yet.
            plan.new_rows.extend((is_new || recorded.is_none()).then_some(index));
            if reply.is_none() {
                plan.to_pay = plan.to_pay.saturating_add(row.amount.minor());
            }
            let is_changed =
                matched.is_none() && !is_new && recorded.is_some_and(|other| *other != row);
            plan.steps.push(Step { key, reply, is_changed });
        }
        let new_rows = plan.new_rows.iter().filter_map(|index| rows.get(*index));
        plan.committed = most_paid(earlier.iter().chain(new_rows).filter(counts));
        Ok(plan)
    }
}

/// Of the rows with one key, at most one is paid.
fn most_paid<'a>(rows: impl Iterator<Item = &'a PayrollRow>) -> u64 {
    let mut by_key: BTreeMap<Key, u64> = BTreeMap::new();
    for row in rows {
        let most = by_key.entry(row.key).or_default();
        *most = row.amount.minor().max(*most);
    }
    by_key.into_values().fold(0, u64::saturating_add)
}
