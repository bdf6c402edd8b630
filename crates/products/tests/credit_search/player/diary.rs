//! What the parties know of their own successful calls.

use std::collections::BTreeMap;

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
    /// A dispute took this much off the bills, or kept it from one. Its rejection the next morning put that much on bills.
    Stalled {
        withheld: i64,
        billed: i64,
    },
    /// The shop refunded this much, of a purchase that was not disputed.
    Refunded(i64),
    /// The bank took back a repayment from before a write-off for fraud.
    BouncedAfterFraud,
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

/// The credits that a lender has given as apologies.
#[derive(Default)]
pub(crate) struct Credits {
    pub(crate) sum: i64,
    /// The part of that from before the latest correction. The lender has given up debt in spite of it.
    pub(crate) earlier: i64,
    /// The most that they have forgiven of charges. A case that undoes those charges may return some of them again.
    pub(crate) charges: i64,
    /// How many purchases came before the first.
    pub(crate) purchases: usize,
    /// Whether the lender has given up debt in another way too.
    pub(crate) has_others: bool,
}

/// The notes about one line.
#[derive(Default)]
pub(crate) struct Diary {
    pub(crate) purchases: Vec<Purchase>,
    /// Draws, and what was paid to friends.
    pub(crate) drawn: i64,
    pub(crate) imported: i64,
    pub(crate) imported_plans: Vec<u32>,
    /// The annual rates of those that have one, and are not tiny.
    pub(crate) imported_ppm: BTreeMap<u32, u32>,
    /// The most that the lender's corrections have given away.
    pub(crate) forgiven: i64,
    /// Whether the latest restructuring has waived anything.
    pub(crate) was_last_waived: bool,
    pub(crate) was_corrected: bool,
    pub(crate) bounced: i64,
    /// What had bounced by the latest correction. The lender gave that up knowingly.
    pub(crate) bounced_and_corrected: i64,
    pub(crate) credits: Credits,
    /// The repayments from before the latest write-off for fraud.
    pub(crate) repaid_before_fraud: Vec<String>,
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
