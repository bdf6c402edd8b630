//! A line's history, as child records.

use bincode::{Decode, Encode};
use ledger::{AccountId, Effect, Family, OrderId, Parent, TransferId, codec};

use crate::event::credit::{ActivityId, ActivityKind, ActivityState};
use crate::loan::line::{Receipt, Record};
use crate::model::calendar::BusinessDate;
use crate::model::card::CardId;

/// A part of a line's history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum History {
    /// Each bill as issued, and how it ended: [`Dated`].
    Bills,
    /// The schedules of the plan with this number, and how it ended: [`Dated`].
    Plan(u32),
    /// The credit record: [`Dated`].
    Marks,
    /// Every [`Activity`] that is no longer pending.
    Activities,
    /// The versions of one activity. The newest shows whether it has bounced.
    Activity(ActivityId),
    /// A copy of the marks that amend others: [`Dated`].
    Amendments,
    /// Disputes, requests and corrections: [`Dated`].
    Cases,
    /// The state of this purchase's dispute: [`crate::credit::line::CaseKind`].
    Dispute(TransferId),
    /// The parts of the bill with this number: [`Dated`].
    BillParts(u32),
}

impl History {
    #[must_use]
    pub fn parent(self, line: OrderId) -> Parent {
        let family = match self {
            Self::Bills => Family(110),
            Self::Plan(number) => return Parent::named(Family(111), &(line, number)),
            Self::Marks => Family(112),
            Self::Activities => Family(113),
            Self::Amendments => Family(119),
            Self::Activity(id) => return Parent::named(Family(114), &(line, id)),
            Self::Cases => Family(120),
            Self::Dispute(purchase) => return Parent::named(Family(121), &(line, purchase)),
            Self::BillParts(number) => return Parent::named(Family(122), &(line, number)),
        };
        Parent { family, owner: line.to_u128() }
    }

    pub(super) fn child(self, line: OrderId, record: &impl Encode) -> Effect {
        let mut value = Vec::with_capacity(64);
        codec::put_cold(record, &mut value);
        Effect::Child(self.parent(line), value)
    }
}

/// A record with its business date, which is before its log time if the line was catching up.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Dated {
    pub date: BusinessDate,
    pub record: Record,
    /// The lender's decision id if the record sets a limit, the reason if it amends a mark, or empty.
    pub decision: String,
}

impl Dated {
    #[must_use]
    pub fn read(value: &[u8]) -> Option<Self> {
        codec::get_cold(value).ok()
    }
}

/// One line of a credit statement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Activity {
    pub id: ActivityId,
    pub kind: ActivityKind,
    pub state: ActivityState,
    /// The business date on which it counts.
    pub date: BusinessDate,
    /// The amount, in minor units.
    pub amount: u64,
    /// The charge or account that was paid, or that refunds.
    pub payee: Option<AccountId>,
    pub card: Option<CardId>,
    /// That card's bank, and the order that calls the bank.
    pub bank: Option<(u16, OrderId)>,
    /// The plan that it starts or changes.
    pub plan: Option<u32>,
    /// Where a repayment went.
    pub receipt: Option<Receipt>,
}

impl Activity {
    pub(super) const fn new(
        id: ActivityId,
        kind: ActivityKind,
        date: BusinessDate,
        amount: u64,
    ) -> Self {
        let state = ActivityState::Pending;
        let (payee, card, bank, plan, receipt) = (None, None, None, None, None);
        Self { id, kind, state, date, amount, payee, card, bank, plan, receipt }
    }

    #[must_use]
    pub fn read(value: &[u8]) -> Option<Self> {
        codec::get_cold(value).ok()
    }
}
