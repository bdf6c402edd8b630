//! What the parties know of their own successful calls.

use ledger::Posted;
use wire::proto::v1;

/// What a step did, as far as a promise needs to know.
pub(crate) enum Act {
    Other,
    Applied(Box<v1::CreditApplication>),
    /// Borrowed, converted or repaid, after this quote.
    Quoted(Option<Box<v1::CreditQuote>>),
    PaidFigure(Figure),
    /// Rejected a dispute, before which this much was past due. Nothing has lowered the debt since.
    Rejected {
        past_due: i64,
    },
    /// Tried to give back no more than the borrower had paid.
    CouldNotReturn,
    CouldNotPayOff,
}

#[derive(Clone, Copy)]
pub(crate) enum Figure {
    PastDue,
    Bill(u32),
    Minimum(u32),
}

pub(crate) struct Purchase {
    pub(crate) name: String,
    pub(crate) paid: Posted,
    pub(crate) charge: Option<String>,
    pub(crate) price: i64,
    pub(crate) refunded: i64,
    /// What the merchant or the lender has undone. A refund after an upheld dispute undoes nothing new.
    pub(crate) undone: i64,
    pub(crate) upheld: i64,
    pub(crate) was_disputed: bool,
}

/// The notes about one line.
#[derive(Default)]
pub(crate) struct Diary {
    pub(crate) purchases: Vec<Purchase>,
    /// Draws, and what was paid to friends.
    pub(crate) drawn: i64,
    pub(crate) imported: i64,
    pub(crate) imported_plans: Vec<u32>,
    /// The most that the lender's corrections have given away.
    pub(crate) forgiven: i64,
    pub(crate) was_corrected: bool,
    pub(crate) bounced: i64,
    /// What had bounced by the latest correction. The lender gave that up knowingly.
    pub(crate) bounced_and_corrected: i64,
    pub(crate) upheld_appeals: i64,
    /// Whether the bank took a repayment back that the lender may have returned already.
    pub(crate) was_repaid_twice: bool,
    /// Whether the borrower has switched autopay on since the last import.
    pub(crate) allows_autopay: bool,
    /// The lender's restrictions, until the lender's next decision.
    pub(crate) cut_limit: Option<i64>,
    pub(crate) raised_rate: Option<u32>,
    pub(crate) is_frozen: bool,
    pub(crate) had_interest_above_penalty: bool,
}

impl Diary {
    pub(crate) fn has_had_relief(&self) -> bool {
        self.was_corrected
            || self.upheld_appeals > 0
            || self.purchases.iter().any(|it| it.undone > 0)
    }

    /// The value of what the borrower got outside the wallets, and has kept.
    pub(crate) fn goods(&self) -> i64 {
        self.imported + self.purchases.iter().map(|it| it.price - it.undone).sum::<i64>()
    }
}
