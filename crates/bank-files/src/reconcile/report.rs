//! The result of a reconciliation. Amounts are minor units, with the bank's sign.

use serde::Serialize;

#[derive(Debug, Default, Serialize)]
pub struct Report {
    pub statements: usize,
    /// Statements of other accounts in the same files.
    pub skipped_statements: usize,
    /// Entries that the books had already.
    pub matched: usize,
    /// Entries that this run booked by a rule.
    pub booked: usize,
    pub payouts_paid: usize,
    pub payouts_released: usize,
    pub payouts_returned: usize,
    pub closing: Option<Closing>,
    pub findings: Vec<Finding>,
}

/// The last closing balance in the files, and the mirror's at that point.
#[derive(Debug, Serialize)]
pub struct Closing {
    pub date: String,
    pub bank: i128,
    pub books: i128,
    /// The part of `books` whose value dates lie on the other side of that day's end.
    pub timing_difference: i128,
}

#[derive(Debug, Serialize)]
pub struct Finding {
    pub kind: Kind,
    /// The entry's id, a transfer's id, or a payout's reference.
    pub id: Option<String>,
    pub date: Option<String>,
    pub amount: Option<i128>,
    /// The file and line.
    pub source: Option<String>,
    pub detail: String,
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
        }
    }
}

impl Report {
    pub fn is_reconciled(&self) -> bool {
        self.findings.is_empty() && self.closing.as_ref().is_none_or(|it| it.bank == it.books)
    }
}
