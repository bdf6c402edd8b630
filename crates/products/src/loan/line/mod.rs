//! The rules of a credit line: pay-later credit 花呗 and cash loans 借款.
//!
//! A [`Line`] is a value. [`Line::advance`] moves its date, and [`Line::apply`] performs an
//! [`Operation`]. Both return an [`Outcome`] with a new line and leave the old one alone. So a
//! refusal changes nothing, and a quote or preview is an outcome that the caller discards. The
//! rules see only dates, so a quote holds to the end of its day unless the line changes.
//!
//! The line keeps only what is open: at most [`BILLS_MAX`] bills, [`PLANS_MAX`] plans and
//! [`HOLDS_MAX`] holds. History leaves it as [`Record`]s. The caller therefore checks what needs
//! history: that refunds stay within their purchase, and that a repayment bounces only once.
//!
//! Amounts are minor units. Start reading at `debts.rs`, then `clock.rs` and `standing.rs`.

mod accrual;
pub(crate) mod amendment;
mod arrears;
mod billing;
mod bounce;
mod clearing;
mod clock;
mod corrections;
mod debts;
mod disputes;
mod earlier;
mod early;
mod facts;
mod forecast;
mod forgiveness;
mod import;
mod operation;
mod options;
mod outcome;
mod parts;
mod pause;
mod payments;
mod payoff;
mod person;
mod plan;
mod quote;
mod raise;
mod record;
mod refusal;
mod repaying;
mod repricing;
mod restructuring;
mod servicing;
mod settlement;
mod spending;
mod standing;
mod stored;
mod timeline;
mod view;

use std::collections::{BTreeMap, BTreeSet};

use bincode::{Decode, Encode};

pub use accrual::Accrual;
pub use billing::BILLS_MAX;
pub use bounce::Bounced;
pub use debts::Receivables;
pub use disputes::{Bought, DISPUTE_DAYS, DISPUTES_MAX, Dispute};
pub use early::Prepayment;
pub use import::{ImportError, ImportedLoan, RunningLoan};
pub use operation::{Allocation, Autopay, Funds, Grant, Operation, Spending};
pub use options::{Due, EarlySettlement, LateCharge, Options};
pub use outcome::{Account, Entry, Event, Outcome};
pub use parts::{BillPart, PartKind};
pub use plan::{Financed, PLANS_MAX, PlanRequest, Pricing};
pub use quote::{Debt, Owed};
pub use raise::Past;
pub(crate) use raise::upgrades_lines;
pub use record::{BillEnd, Mark, PlanEnd, Receipt, Record, Statement};
pub use refusal::{LineRefusal, Missing};
pub use restructuring::RestructuringRequest;
pub use servicing::{Case, CaseKind, Decision, REASON_BYTES_MAX};
pub use spending::HOLDS_MAX;
pub use view::{OpenBill, Rates};

use crate::model::calendar::BusinessDate;

/// The largest limit. At the highest daily rate, its interest fits in 64 bits until the year 9999.
pub const LIMIT_MAX: u64 = 10_000_000_000_000;

/// One borrower's credit under one product.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    options: Options,
    /// The last date whose start has been processed.
    today: BusinessDate,
    bill_day: u8,
    next_bill: BusinessDate,
    /// The number that the open cycle's bill will have.
    cycle: u32,
    limit: u64,
    is_frozen: bool,
    is_closed: bool,
    autopay: Autopay,
    holds: BTreeMap<u128, u64>,
    drawn_today: u64,
    debts: debts::Debts,
    /// Oldest first. All but the last are overdue.
    bills: Vec<billing::Bill>,
    plans: BTreeMap<u32, plan::Plan>,
    last_plan: u32,
    interest: Accrual,
    penalty: Accrual,
    /// The cost since the line was last free of debt.
    cost: accrual::Cost,
    written_off: u64,
    /// Whether [`Self::upgrade`] has run. Until then the fields below are not stored.
    /// A rule calls [`Self::has`] instead of reading this flag.
    pub(crate) is_upgraded: bool,
    /// Whether the line has had debt or holds without a break since level 2.
    has_earlier_debt: bool,
    /// The open holds of level 2. A plan that captures one was quoted under those rules.
    earlier_holds: BTreeSet<u128>,
    /// The number of the last plan of level 2.
    last_earlier_plan: u32,
    /// Keyed by the number of each open plan.
    plan_details: BTreeMap<u32, plan::Details>,
    rest: billing::Rest,
    /// The plans that were converted from earlier purchases. Any refund may be for one of those.
    converted: Vec<u32>,
    servicing: servicing::Servicing,
    pub(crate) facts: facts::Facts,
    pub(crate) later: facts::LaterFacts,
    /// The price of the purchases since a forgiveness that its full list could not take, less the refunds set against it.
    pub(crate) unlisted_purchases: u64,
}

/// What a line allows. Only an active line lends; every line accepts repayments and refunds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Status {
    /// In good standing.
    Active,
    /// A bill is overdue, or a dispute withholds debt that was.
    Suspended,
    /// Stopped by the lender.
    Frozen,
    /// Closed, with receivables or holds left.
    ClosedWithDebt,
    /// Closed for good. Only a bounced repayment can bring debt back.
    Closed,
}

impl Line {
    /// Opens a line, which keeps these options for life.
    ///
    /// # Errors
    /// When an option, the billing day or the limit is out of range.
    pub fn open(
        options: Options,
        bill_day: u8,
        grant: Grant,
        today: BusinessDate,
    ) -> Result<Outcome, LineRefusal> {
        options.check(bill_day)?;
        let line = Self {
            options,
            today,
            bill_day,
            next_bill: clock::day_after(today, bill_day),
            cycle: 1,
            limit: 0,
            is_frozen: false,
            is_closed: false,
            autopay: Autopay::Off,
            holds: BTreeMap::new(),
            drawn_today: 0,
            debts: debts::Debts::default(),
            bills: Vec::new(),
            plans: BTreeMap::new(),
            last_plan: 0,
            interest: Accrual::default(),
            penalty: Accrual::default(),
            cost: accrual::Cost::default(),
            written_off: 0,
            is_upgraded: false,
            has_earlier_debt: false,
            earlier_holds: BTreeSet::new(),
            last_earlier_plan: 0,
            plan_details: BTreeMap::new(),
            rest: billing::Rest::default(),
            converted: Vec::new(),
            servicing: servicing::Servicing::default(),
            facts: facts::Facts::default(),
            later: facts::LaterFacts::default(),
            unlisted_purchases: 0,
        };
        line.apply(today, Operation::SetLimit(grant))
    }

    /// The date that the line has reached.
    #[must_use]
    pub const fn today(&self) -> BusinessDate {
        self.today
    }

    /// The balances of its receivable accounts.
    #[must_use]
    pub fn receivables(&self) -> Receivables {
        self.debts.iter().collect()
    }

    /// What was written off and not recovered.
    #[must_use]
    pub const fn written_off(&self) -> u64 {
        self.written_off
    }

    /// The accumulators of daily interest and of the daily penalty.
    #[must_use]
    pub const fn accruals(&self) -> [Accrual; 2] {
        [self.interest, self.penalty]
    }
}

fn sum(amounts: impl IntoIterator<Item = u64>) -> u64 {
    amounts.into_iter().fold(0, u64::saturating_add)
}

/// `amount × part / whole`, rounded down. Zero if `whole` is zero.
fn share(amount: impl Into<u128>, part: impl Into<u128>, whole: impl Into<u128>) -> u64 {
    let exact = amount.into().saturating_mul(part.into()).checked_div(whole.into());
    u64::try_from(exact.unwrap_or(0)).unwrap_or(u64::MAX)
}
