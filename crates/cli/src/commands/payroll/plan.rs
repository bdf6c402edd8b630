//! Matches the rows of a file with those of the batch's earlier runs.
//!
//! An earlier row counts until the ledger has rejected it. One without an outcome counts too, because it may be in flight.

use std::collections::BTreeMap;

use import::history::Outcome;
use ledger::AccountId;

use super::journal::Row;
use crate::commands::views::units;

/// What a run does with one row of its file.
pub(super) struct Step<'a> {
    pub(super) row: &'a Row,
    /// The id used in the idempotency key: the matching earlier row's, or else the row's own.
    pub(super) id: &'a str,
    /// The outcome of that key so far.
    pub(super) outcome: Outcome,
    /// Whether an earlier run sent that id with another account or amount.
    pub(super) is_changed: bool,
}

pub(super) struct Plan<'a> {
    pub(super) steps: Vec<Step<'a>>,
    /// The rows to add to the journal.
    pub(super) new_rows: Vec<&'a Row>,
    /// The most that the batch can have paid after this run, in minor units.
    pub(super) committed: i64,
}

/// A row would pay an account again, under another id and with another amount.
pub(super) struct PaidAgain<'a> {
    pub(super) index: usize,
    pub(super) earlier: &'a Row,
}

impl<'a> Plan<'a> {
    pub(super) fn new(
        rows: &'a [Row],
        earlier: &'a [Row],
        outcomes: &BTreeMap<&str, Outcome>,
    ) -> Result<Self, PaidAgain<'a>> {
        let outcome = |id: &str| outcomes.get(id).copied().unwrap_or(Outcome::Unused);
        let counts = |row: &&Row| outcome(&row.id) != Outcome::Rejected;
        let mut unmatched: BTreeMap<AccountId, Vec<&Row>> = BTreeMap::new();
        for row in earlier.iter().filter(counts) {
            unmatched.entry(row.account).or_default().push(row);
        }
        let mut take = |row: &Row, needs_same_id: bool| {
            let others = unmatched.get_mut(&row.account)?;
            let index = others.iter().position(|other| {
                other.amount == row.amount && (other.id == row.id || !needs_same_id)
            })?;
            Some(others.remove(index))
        };
        let same: Vec<_> = rows.iter().map(|row| take(row, true)).collect();
        let matches: Vec<_> =
            rows.iter().zip(same).map(|(row, same)| same.or_else(|| take(row, false))).collect();

        let by_id: BTreeMap<&str, &Row> =
            earlier.iter().map(|row| (row.id.as_str(), row)).collect();
        let (mut steps, mut new_rows) = (Vec::new(), Vec::new());
        for (index, (row, matched)) in rows.iter().zip(matches).enumerate() {
            let id = matched.unwrap_or(row).id.as_str();
            let (outcome, recorded) = (outcome(id), by_id.get(id));
            let is_new = matched.is_none() && outcome == Outcome::Unused;
            let mut others = unmatched.get(&row.account).into_iter().flatten();
            if is_new && let Some(earlier) = others.find(|other| other.id != id) {
                return Err(PaidAgain { index, earlier });
            }
            // A row that the API or an earlier release sent has an outcome, but is not in the journal yet.
            new_rows.extend((is_new || recorded.is_none()).then_some(row));
            let is_changed =
                matched.is_none() && !is_new && recorded.is_some_and(|other| *other != row);
            steps.push(Step { row, id, outcome, is_changed });
        }
        let committed = most_paid(earlier.iter().chain(new_rows.iter().copied()).filter(counts));
        Ok(Self { steps, new_rows, committed })
    }

    /// What this run would pay, in minor units.
    pub(super) fn to_pay(&self) -> i64 {
        let unsent = self.steps.iter().filter(|step| step.outcome == Outcome::Unused);
        unsent.map(|step| units(step.row.amount)).fold(0, i64::saturating_add)
    }
}

/// Rows with one id share a key, so at most one of them is paid.
fn most_paid<'a>(rows: impl Iterator<Item = &'a Row>) -> i64 {
    let mut by_id: BTreeMap<&str, i64> = BTreeMap::new();
    for row in rows {
        let most = by_id.entry(&row.id).or_default();
        *most = units(row.amount).max(*most);
    }
    by_id.into_values().fold(0, i64::saturating_add)
}
