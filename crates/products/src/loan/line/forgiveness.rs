//! Keeps forgiven debt from coming back to the borrower through a refund.
//!
//! A refund names its purchase but not its date, and history cannot be read when it arrives. So the
//! line remembers, within bounds and for as long as a purchase can be refunded:
//!
//! | What | So that |
//! | --- | --- |
//! | What the lender advanced on each upheld dispute | That purchase's refunds go to the lender first |
//! | The sum of all other forgiven principal | So do the refunds of purchases from before it was forgiven |
//! | The purchases since then, or their total price | Their refunds are the borrower's in full |
//! | The goods from before a credit that the borrower keeps | The credit stays the borrower's while they are worth as much |
//! | How much of each purchase has come back | It cannot come back again through a dispute |
//!
//! A refund that may be of a later purchase is the borrower's, up to the total price of those that are not listed. If it was of an
//! earlier one, the lender reclaims that much when the later ones come back.

use bincode::{Decode, Encode};
use ledger::Rejection;

use super::debts::{FUTURE, Kind};
use super::disputes::{Bought, DISPUTE_DAYS, Dispute};
use super::{Account, CaseKind, Line, Outcome, sum};
use crate::model::calendar::BusinessDate;
use crate::model::charge::REFUND_DAYS;

/// Maximum refunded or upheld purchases that a line remembers.
const RETURNS_MAX: usize = 32;

/// Maximum purchases that a line lists since the latest forgiveness.
const LATER_MAX: usize = 64;

#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Forgiveness {
    /// Forgiven, and not reclaimed from refunds.
    forgiven: u64,
    forgiven_on: Option<BusinessDate>,
    /// The payable purchases that were still owed after a credit. Refunds cancel these before the
    /// lender reclaims anything.
    unforgiven: u64,
    /// The refunders of purchases since `forgiven_on`, oldest first.
    later: Vec<u128>,
    /// Least recently changed first.
    returns: Vec<Return>,
    /// Purchases up to this date may have refunds that `returns` lacks.
    unknown_until: Option<BusinessDate>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
struct Return {
    refunder: u128,
    changed_on: BusinessDate,
    /// What the borrower got back, from the merchant or the lender.
    returned: u64,
    /// What the lender gave, and the merchant has not refunded.
    advanced: u64,
}

impl Forgiveness {
    /// How much of a purchase has come back, if that is known.
    pub(super) fn returned(&self, bought: Bought) -> Option<u64> {
        let found = self.returns.iter().find(|it| it.refunder == bought.refunder);
        let is_known = self.unknown_until.is_none_or(|until| bought.date > until);
        is_known.then(|| found.map_or(0, |it| it.returned))
    }

    pub(super) const fn total(&self) -> u64 {
        self.forgiven
    }

    /// Adds to what was forgiven earlier. Purchases since then stay the borrower's.
    pub(super) fn forgive_more(&mut self, amount: u64, today: BusinessDate) {
        self.forgiven = self.forgiven.saturating_add(amount);
        self.forgiven_on.get_or_insert(today);
    }

    pub(super) fn forgive(&mut self, amount: u64, unforgiven: u64, today: BusinessDate) {
        if amount > 0 {
            self.forgiven = self.forgiven.saturating_add(amount);
            (self.forgiven_on, self.unforgiven) = (Some(today), unforgiven);
            self.later.clear();
        }
    }

    pub(super) fn note_upheld(&mut self, refunder: u128, amount: u64, today: BusinessDate) {
        self.change(refunder, today, |it| {
            it.returned = it.returned.saturating_add(amount);
            it.advanced = it.advanced.saturating_add(amount);
        });
    }

    /// Returns the part of a refund that repays the lender's advance.
    fn note_refund(&mut self, refunder: u128, amount: u64, today: BusinessDate) -> u64 {
        let mut repaid = 0;
        self.change(refunder, today, |it| {
            repaid = it.advanced.min(amount);
            it.advanced = it.advanced.saturating_sub(repaid);
            it.returned = it.returned.saturating_add(amount.saturating_sub(repaid));
        });
        repaid
    }

    fn change(&mut self, refunder: u128, today: BusinessDate, change: impl FnOnce(&mut Return)) {
        let known = self.returns.extract_if(.., |it| it.refunder == refunder).next();
        let mut entry =
            known.unwrap_or(Return { refunder, changed_on: today, returned: 0, advanced: 0 });
        change(&mut entry);
        if self.returns.len() >= RETURNS_MAX {
            let place = self.returns.iter().position(|it| it.advanced == 0);
            let dropped = self.returns.remove(place.unwrap_or(0));
            self.unknown_until = self.unknown_until.max(Some(dropped.changed_on));
            self.forgive(dropped.advanced, 0, today);
        }
        self.returns.push(Return { changed_on: today, ..entry });
    }

    /// Returns the part of a refund that was forgiven. `owed` is [`Line::payable_purchases`].
    pub(super) fn reclaim(&mut self, refunder: u128, amount: u64, owed: u64) -> u64 {
        if self.later.contains(&refunder) {
            return 0;
        }
        let cancelled = amount.min(self.unforgiven).min(owed);
        let reclaimed = amount.saturating_sub(cancelled).min(self.forgiven);
        self.unforgiven = self.unforgiven.saturating_sub(cancelled);
        self.forgiven = self.forgiven.saturating_sub(reclaimed);
        reclaimed
    }

    /// Forgets what no refund or dispute can touch any more.
    pub(super) fn expire(&mut self, today: BusinessDate, spared: &mut u64) {
        // A refund may still be in transit at the end of its last day.
        let is_refundable = |date| today.days_since(date) <= REFUND_DAYS.saturating_add(30);
        let is_disputable = |date| today.days_since(date) <= DISPUTE_DAYS;
        self.returns.retain(|it| {
            is_disputable(it.changed_on) || (it.advanced > 0 && is_refundable(it.changed_on))
        });
        self.unknown_until.take_if(|date| !is_disputable(*date));
        if sum([self.forgiven, *spared]) == 0 || !self.forgiven_on.is_some_and(is_refundable) {
            *spared = 0;
            (self.forgiven, self.forgiven_on, self.unforgiven) = (0, None, 0);
            self.later.clear();
        }
    }
}

impl Line {
    /// Records that the line may have received untracked level-2 refunds up to a date.
    pub(crate) const fn note_unknown_refunds(&mut self, until: Option<BusinessDate>) {
        self.servicing.forgiveness.unknown_until = until;
    }

    /// Whether the line knows how much of a purchase has come back.
    pub(crate) fn knows_refunds_of(&self, bought: Bought) -> bool {
        self.servicing.forgiveness.returned(bought).is_some()
    }

    /// Notes a new purchase, of which nothing has been forgiven. Without `keeps_total`, a full list drops its oldest.
    pub fn note_purchase(&mut self, refunder: u128, price: u64, keeps_total: bool) {
        if self.servicing.forgiveness.forgiven == 0 && self.later.spared == 0 {
            return;
        }
        let later = &mut self.servicing.forgiveness.later;
        if later.len() < LATER_MAX {
            self.unlisted_purchases = 0;
        } else if keeps_total {
            self.unlisted_purchases = self.unlisted_purchases.saturating_add(price);
            return;
        } else {
            later.remove(0);
        }
        later.push(refunder);
    }

    /// Notes that goods have come back, and returns what the lender reclaims of that `amount`. `rest` is its part beyond the
    /// purchase's own plan.
    ///
    /// A credit is spared while the borrower keeps undisputed goods that are worth as much. It is reclaimed when those come back too.
    fn reclaim(&mut self, refunder: u128, amount: u64, rest: u64) -> u64 {
        let owed = self.payable_purchases();
        let others = self.disputes().iter().filter(|it| it.refunder != refunder);
        let disputed = sum(others.map(|it| it.amount));
        let (later, forgiveness) = (&mut self.later, &mut self.servicing.forgiveness);
        later.goods = later.goods.saturating_sub(amount);
        if forgiveness.later.contains(&refunder) {
            return 0;
        }
        let is_full = forgiveness.later.len() >= LATER_MAX;
        let unlisted = if is_full { amount.min(self.unlisted_purchases) } else { 0 };
        self.unlisted_purchases = self.unlisted_purchases.saturating_sub(unlisted);
        let (amount, rest) = (amount.saturating_sub(unlisted), rest.saturating_sub(unlisted));
        later.credited_goods = later.credited_goods.saturating_sub(amount);
        let credits = later.credits.min(forgiveness.forgiven);
        let reclaimed = forgiveness.reclaim(refunder, rest, owed);
        later.credits = credits.min(forgiveness.forgiven);
        let of_credits = credits.saturating_sub(later.credits);
        let (others, spared) =
            (reclaimed.saturating_sub(of_credits), sum([later.spared, of_credits]));
        let uncovered = spared
            .saturating_sub(later.credited_goods.saturating_sub(sum([later.credits, disputed])));
        let taken = uncovered.min(amount.saturating_sub(others));
        later.spared = spared.saturating_sub(taken);
        sum([others, taken])
    }

    /// Takes a merchant's refund on the line's date, with the purchase's plan if it has one.
    ///
    /// # Errors
    /// As [`super::Operation::Refund`].
    pub fn take_refund(
        &self,
        refunder: u128,
        amount: u64,
        plan: Option<u32>,
    ) -> Result<Outcome, Rejection> {
        let mut next = Outcome::of(self);
        let repaid = next.line.servicing.forgiveness.note_refund(refunder, amount, self.today);
        next.post(Account::Merchant, Account::Expense, repaid);
        let rest = amount.saturating_sub(repaid);
        let dispute = next.line.lower_dispute(refunder, rest);
        let reclaimed =
            next.return_purchase(refunder, rest, plan, dispute.as_ref())?.saturating_add(repaid);
        if let Some(ended) = dispute.filter(|it| it.amount <= rest) {
            next.note_case(CaseKind::Refunded(ended.purchase), ended.amount, "");
        }
        if reclaimed > 0 {
            next.note_case(CaseKind::Reclaimed, reclaimed, "");
        }
        Ok(next.finish(self))
    }
}

impl Outcome {
    /// Refunds an amount, less what was forgiven of it. Returns that part.
    ///
    /// The lender comes before the dispute, which may withhold other purchases in place of this one.
    pub(super) fn return_purchase(
        &mut self,
        refunder: u128,
        amount: u64,
        plan: Option<u32>,
        dispute: Option<&Dispute>,
    ) -> Result<u64, Rejection> {
        if let Some(ended) = dispute.filter(|it| it.amount <= amount) {
            self.clear_purchase(ended);
        }
        // What is left of the purchase's own plan was not forgiven.
        let own = self.line.debts.sum(|item| item.bill == FUTURE && item.plan == plan);
        let rest = amount.saturating_sub(own);
        let reclaimed = self.line.reclaim(refunder, amount, rest);
        self.post(Account::Merchant, Account::Expense, reclaimed.min(rest));
        let mut spare = rest.saturating_sub(reclaimed);
        if let Some(dispute) = dispute {
            self.cancel_withheld(dispute, &mut spare);
            if dispute.amount <= amount {
                self.close_in_borrowers_favour(dispute);
            }
        }
        let left = spare.saturating_add(own.min(amount));
        if left > 0 {
            self.refund(left, plan)?;
        }
        if let Some(ended) = dispute.filter(|it| it.amount <= amount) {
            self.clear_rest(ended.amount);
        }
        // The refund has all gone to its plan, so the rest of a credit that was spared becomes debt.
        let owed = reclaimed.saturating_sub(rest);
        self.post(Account::Principal, Account::Expense, owed);
        self.line.debts.add(Kind::Purchase.on(self.line.cycle), owed);
        Ok(reclaimed)
    }
}
