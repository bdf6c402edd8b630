//! The rules of feature level 3 that look beyond one line, at the [person](crate::customer::person) behind it.

use bincode::{Decode, Encode};
use ledger::{AccountId, Feature, OrderId, Present, Rejection, Time};

use super::Body;
use super::draft::Draft;
use super::withdrawal::CardCash;
use crate::customer::credit::CreditUse;
use crate::customer::wallets_of_owner;
use crate::loan::line::{Operation, Status};
use crate::score::Standing;

/// What a line keeps for these rules.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Personal {
    /// Whether the lender has cut the limit or given up debt. No score or application undoes that.
    pub(super) is_cut: bool,
    /// Whether its arrears were restructured, and the lender has not unfrozen it since. A line
    /// that keeps facts derives this instead.
    pub(super) is_restructured: bool,
    /// The time up to which autopay has been tried.
    pub(super) tried_until: Time,
    /// The last week's draws to a card.
    pub(super) card_cash: Vec<CardCash>,
}

impl Body {
    /// Whether this line blocks the person's other credit.
    pub(crate) fn is_in_arrears(&self) -> bool {
        let owes = self.line.receivables().total() > 0;
        self.line.is_in_arrears() || (self.is_restructured() && owes)
    }

    const fn is_restructured(&self) -> bool {
        self.personal.is_restructured || self.line.is_restructured()
    }

    /// Whether a lender's decision restricts the line. A new application must not bypass that.
    pub(crate) const fn is_held_back(&self) -> bool {
        self.personal.is_cut
            || self.line.given_up_on().is_some()
            || self.is_restructured()
            || self.line.is_frozen()
    }

    pub(crate) fn can_reopen(&self) -> bool {
        self.line.status() == Status::Closed && !self.is_in_arrears() && self.pending.is_empty()
    }
}

impl Draft<'_> {
    /// Checks that the person may borrow, and that a purchase does not pay the person's own wallet.
    pub(super) fn check_person(
        &self,
        usage: CreditUse,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        if !self.body.line.has(Feature::OnePerson) {
            return Ok(());
        }
        let standing = Standing::of(self.order, self.body.account, present);
        // Credit may still pay the overdue service order itself.
        let has_orders = !standing.orders.is_empty() && !matches!(usage, CreditUse::Collection);
        if has_orders || !standing.lines.is_empty() {
            return Err(Rejection::BorrowerInArrears);
        }
        if standing.is_suspended(self.now) {
            return Err(Rejection::BorrowerSanctioned);
        }
        let CreditUse::Purchase { payee, .. } = usage else { return Ok(()) };
        // A charge on this shard checks its own merchant. A charge in a bucket on another shard
        // cannot.
        let is_far_charge = OrderId::of_payee(payee).is_some() && !present.is_here(payee);
        let is_own = |wallet: &AccountId| {
            *wallet == payee
                || (is_far_charge && wallet.all_buckets().any(|it| it.slot() == payee.slot()))
        };
        if wallets_of_owner(self.order.tenant, self.body.account, present).iter().any(is_own) {
            return Err(Rejection::PurchaseFromSelf);
        }
        Ok(())
    }

    /// A restructured line lends again only when the lender unfreezes it.
    pub(super) fn hold_back_restructured(&mut self) -> Result<(), Rejection> {
        if !self.body.line.has(Feature::OnePerson) {
            return Ok(());
        }
        self.body.personal.is_restructured = !self.body.line.has(Feature::CreditFacts);
        if matches!(self.body.line.status(), Status::Closed | Status::ClosedWithDebt) {
            return Ok(());
        }
        self.perform(Operation::SetFrozen(true))
    }

    pub(super) fn set_frozen(&mut self, is_frozen: bool) -> Result<(), Rejection> {
        self.body.personal.is_restructured &= is_frozen;
        self.perform(Operation::SetFrozen(is_frozen))
    }
}
