//! The result of a reconciliation. Amounts are minor units, with the bank's sign.

use std::collections::HashSet;

use serde::Serialize;

use super::identity::CANDIDATES_MAX;
use crate::register::Target;

#[derive(Debug, Default, Serialize)]
pub struct Report {
    pub statements: usize,
    /// Statements of other accounts in the same files.
    pub skipped_statements: usize,
    /// Entries that the books had already.
    pub matched: usize,
    /// Entries that this run booked to an account.
    pub booked: usize,
    /// Notified payments that wait for their statement.
    pub waiting: usize,
    pub payouts_paid: usize,
    pub payouts_released: usize,
    pub payouts_returned: usize,
    pub closing: Option<Closing>,
    pub findings: Vec<Finding>,
    /// The id of the list of the findings that are proposals.
    pub proposals: Option<String>,
    /// The debits in the files that cancel out with a credit, so that neither has a transfer.
    pub cancelled: Vec<Cancellation>,
    /// The items for which this run has moved money.
    #[serde(skip)]
    pub(super) moved: HashSet<String>,
}

/// The last closing balance in the files, or else the last that is known, and the mirror's at that point.
#[derive(Debug, Serialize)]
pub struct Closing {
    pub date: String,
    pub bank: i128,
    pub books: i128,
    /// The part of `books` whose value dates lie on the other side of that day's end.
    pub timing_difference: i128,
}

#[derive(Debug, Serialize)]
pub struct Cancellation {
    pub debit: String,
    pub credit: String,
    pub amount: i128,
    /// The debit's file and line.
    pub source: String,
}

#[derive(Debug, Serialize)]
pub struct Finding {
    pub kind: Kind,
    /// What `bank settle` takes: the id of an entry, a transfer or a gap, or a payout's reference.
    pub id: Option<String>,
    pub date: Option<String>,
    pub amount: Option<i128>,
    /// The file and line.
    pub source: Option<String>,
    pub detail: String,
    /// What it may be: entries, transfers, payouts, orders or accounts.
    pub candidates: Vec<String>,
}

/// Why an item is not decided.
#[derive(Clone, Debug)]
pub(super) struct Doubt {
    pub(super) kind: Kind,
    pub(super) why: String,
    pub(super) candidates: Vec<String>,
}

impl Doubt {
    pub(super) fn new(kind: Kind, why: impl Into<String>) -> Self {
        Self { kind, why: why.into(), candidates: Vec::new() }
    }

    pub(super) fn among(self, candidates: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self {
            candidates: candidates.into_iter().take(CANDIDATES_MAX).map(Into::into).collect(),
            ..self
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    OnlyAtBank,
    OnlyInBooks,
    Different,
    Ambiguous,
    NotBooked,
    MissingStatement,
    UnknownPayout,
    Overdue,
    Restored,
    Proposed,
}

impl Kind {
    pub const fn name(self) -> &'static str {
        match self {
            Self::OnlyAtBank => "only at the bank",
            Self::OnlyInBooks => "only in the books",
            Self::Different => "different",
            Self::Ambiguous => "ambiguous",
            Self::NotBooked => "not booked",
            Self::MissingStatement => "missing statement",
            Self::UnknownPayout => "unknown payout",
            Self::Overdue => "overdue",
            Self::Restored => "restored",
            Self::Proposed => "proposed",
        }
    }

    pub(super) fn finding(self, detail: impl Into<String>) -> Finding {
        Finding {
            kind: self,
            id: None,
            date: None,
            amount: None,
            source: None,
            detail: detail.into(),
            candidates: Vec::new(),
        }
    }

    pub(super) fn about(self, id: &str, amount: i128, detail: impl Into<String>) -> Finding {
        Finding { id: Some(id.to_owned()), amount: Some(amount), ..self.finding(detail) }
    }
}

impl Report {
    /// Counts money that this run has moved for an item.
    pub(super) fn count(&mut self, item: &str, target: &Target, amount: i128) {
        self.moved.insert(item.to_owned());
        *match target {
            Target::Account(_) => &mut self.booked,
            _ if amount < 0 => &mut self.payouts_paid,
            _ => &mut self.payouts_returned,
        } += 1;
    }

    pub fn is_reconciled(&self) -> bool {
        self.findings.is_empty() && self.closing.as_ref().is_none_or(|it| it.bank == it.books)
    }
}
