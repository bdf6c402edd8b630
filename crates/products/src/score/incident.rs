//! What counts against a customer, and the appeal against it (异议申诉).
//!
//! ```text
//! Submitted ─▶ Reviewing ─▶ Upheld
//!     ▲            ├──────▶ FinallyRejected, at the third review
//!     └─ Rejected ◀┘
//! ```

use bincode::{Decode, Encode};
use ledger::{OrderId, Rejection, Time};

use crate::event::score::AppealState;

/// Maximum incidents per record. With the built-in table, far fewer reduce compliance to zero.
pub const INCIDENTS_MAX: usize = 32;

/// Maximum open appeals per customer. It is below the limit on incidents, so that a full record can
/// always drop one.
pub(super) const OPEN_APPEALS_MAX: usize = 8;

/// Maximum reviews of one incident.
pub const REVIEWS_MAX: u8 = 3;

/// A customer is promised an answer within 48 hours.
const ANSWER_MS: u64 = 48 * 60 * 60 * 1_000;

/// A default, a complaint or a blacklisting.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Incident {
    /// Its number among the customer's incidents, from 1.
    pub number: u32,
    pub at: Time,
    pub cause: Cause,
    /// The latest appeal against it.
    pub appeal: Option<Appeal>,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Cause {
    /// A debt was not paid.
    Default {
        /// The service order or credit line.
        source: OrderId,
        /// In minor units.
        amount: u64,
    },
    /// A complaint, with the tenant's case id.
    Complaint(String),
    /// A blacklisting, with the id of the human decision behind it.
    Blacklist(String),
    /// A blacklisting by the operator, which a tenant can neither pause nor lift.
    OperatorBlacklist(String),
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Appeal {
    pub state: AppealState,
    /// Which review this is, from 1 to [`REVIEWS_MAX`].
    pub review: u8,
    pub statement: String,
    /// When the answer is due.
    pub answer_by: Time,
    /// Whether that time passed without an answer.
    pub is_overdue: bool,
    /// The id of the decision. Empty while it is open.
    pub decision: String,
}

impl Appeal {
    const fn is_open(&self) -> bool {
        matches!(self.state, AppealState::Submitted | AppealState::Reviewing)
    }

    /// When it becomes overdue, if it still can.
    pub(super) fn deadline(&self) -> Option<Time> {
        (self.is_open() && !self.is_overdue).then_some(self.answer_by)
    }
}

impl Incident {
    /// Whether an appeal against it is open.
    #[must_use]
    pub fn is_contested(&self) -> bool {
        self.appeal.as_ref().is_some_and(Appeal::is_open)
    }

    /// Whether no appeal has struck it out.
    pub(super) fn stands(&self) -> bool {
        self.appeal.as_ref().is_none_or(|appeal| appeal.state != AppealState::Upheld)
    }

    pub(super) fn blacklists(&self) -> bool {
        self.stands() && matches!(self.cause, Cause::Blacklist(_) | Cause::OperatorBlacklist(_))
    }

    pub(super) const fn is_operators(&self) -> bool {
        matches!(self.cause, Cause::OperatorBlacklist(_))
    }

    /// Whether it stays in the record, however old it is.
    pub(super) fn is_pinned(&self) -> bool {
        self.is_contested() || self.blacklists()
    }

    /// Its amount, if it is a default that stands.
    pub(super) fn defaulted(&self) -> Option<u64> {
        let Cause::Default { amount, .. } = self.cause else { return None };
        self.stands().then_some(amount)
    }

    pub(super) fn submit(&mut self, statement: String, now: Time) -> Result<(), Rejection> {
        let incident = self.number.into();
        let review = match &self.appeal {
            None => 1,
            Some(last) if last.state == AppealState::Rejected => last.review.saturating_add(1),
            Some(last) if last.is_open() => return Err(Rejection::AppealOpen { incident }),
            Some(_) => return Err(Rejection::AppealFinal { incident }),
        };
        self.appeal = Some(Appeal {
            state: AppealState::Submitted,
            review,
            statement,
            answer_by: now.plus_ms(ANSWER_MS),
            is_overdue: false,
            decision: String::new(),
        });
        Ok(())
    }

    pub(super) fn review(&mut self) -> Result<(), Rejection> {
        let appeal = self.open_appeal()?;
        if appeal.state == AppealState::Reviewing {
            return Err(Rejection::AppealOpen { incident: self.number.into() });
        }
        appeal.state = AppealState::Reviewing;
        Ok(())
    }

    /// A reviewer may decide without having taken the appeal up first.
    pub(super) fn decide(&mut self, is_upheld: bool, decision: String) -> Result<(), Rejection> {
        let appeal = self.open_appeal()?;
        appeal.decision = decision;
        appeal.state = if is_upheld {
            AppealState::Upheld
        } else if appeal.review < REVIEWS_MAX {
            AppealState::Rejected
        } else {
            AppealState::FinallyRejected
        };
        Ok(())
    }

    fn open_appeal(&mut self) -> Result<&mut Appeal, Rejection> {
        let open = self.appeal.as_mut().filter(|appeal| appeal.is_open());
        open.ok_or(Rejection::AppealNotOpen { incident: self.number.into() })
    }
}
