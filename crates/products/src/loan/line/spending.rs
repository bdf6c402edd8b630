//! The limit, and what uses it.
//!
//! A draw to a card is a hold while the bank's outcome is unknown, and bears interest only once it
//! is captured. The bank may already have paid, so a capture succeeds even on a line that has since
//! been frozen or closed. Holds do not expire here: the order that made one ends it.
//!
//! A limit can always be lowered, even below the debt. Closing sets it to zero for good, and the
//! debt keeps accruing and being billed.

use ledger::{Feature, Plant};

use super::debts::{Item, Kind};
use super::refusal::{require, within};
use super::{
    Account, Funds, Grant, LIMIT_MAX, Line, LineRefusal, Mark, Missing, Outcome, Spending, Status,
};

pub const HOLDS_MAX: usize = 16;

impl Line {
    /// The limit, less principal and holds. Interest and fees do not use it.
    #[must_use]
    pub fn available(&self) -> u64 {
        self.limit.saturating_sub(self.used())
    }

    /// What counts towards the exposure cap: the limit or its use if higher, plus written-off debt.
    #[must_use]
    pub fn exposure(&self) -> u64 {
        self.limit.max(self.used()).saturating_add(self.written_off)
    }

    fn used(&self) -> u64 {
        self.held().saturating_add(self.receivables().principal)
    }

    pub(super) fn check_open(&self) -> Result<(), LineRefusal> {
        require(!self.is_closed, LineRefusal::Status(self.status()))
    }

    pub(super) fn check_active(&self) -> Result<(), LineRefusal> {
        let is_planted = Plant::LendAfterClosing.is_on() && self.is_closed;
        require(self.status() == Status::Active || is_planted, LineRefusal::Status(self.status()))
    }

    fn check_available(&self, amount: u64) -> Result<(), LineRefusal> {
        within("amount", amount, 1, LIMIT_MAX)?;
        self.check_active()?;
        require(amount <= self.available(), LineRefusal::Limit(self.available()))
    }

    pub(super) fn hold(&mut self, id: u128, amount: u64) -> Result<(), LineRefusal> {
        self.check_available(amount)?;
        require(self.holds.len() < HOLDS_MAX, LineRefusal::TooManyHolds)?;
        require(self.holds.insert(id, amount).is_none(), LineRefusal::HoldExists)
    }

    /// Holds a draw that a restore has lost. The bank has paid it, so neither the limit nor the line's status counts.
    pub(crate) fn hold_lost(&mut self, id: u128, amount: u64) {
        self.holds.insert(id, amount.min(LIMIT_MAX));
    }

    pub(super) fn release(&mut self, id: u128) -> Result<u64, LineRefusal> {
        self.holds.remove(&id).ok_or(LineRefusal::Missing(Missing::Hold))
    }
}

impl Outcome {
    pub(super) fn set_limit(&mut self, grant: Grant) -> Result<(), LineRefusal> {
        self.line.check_open()?;
        within("limit", grant.limit, 0, LIMIT_MAX)?;
        if let Some(cap) = self.line.options.exposure_cap {
            let most = cap.saturating_sub(grant.exposure_elsewhere).max(self.line.limit);
            require(grant.limit <= most, LineRefusal::Exposure(most))?;
        }
        self.line.limit = grant.limit;
        self.mark(Mark::Granted(grant));
        Ok(())
    }

    /// Checks and posts new principal. The caller adds it to the debts.
    pub(super) fn lend(
        &mut self,
        spending: Spending,
        amount: u64,
        hold: Option<u128>,
    ) -> Result<(), LineRefusal> {
        match hold {
            Some(id) => within("amount", amount, 1, self.line.release(id)?)?,
            None => self.line.check_available(amount)?,
        }
        let receiver = match spending {
            Spending::Purchase if self.line.options.allows_purchases => Account::Merchant,
            Spending::Purchase => return Err(LineRefusal::NotOffered("purchases")),
            Spending::Draw(Funds::Wallet) => Account::Wallet,
            Spending::Draw(Funds::Card) => Account::BankOutbound,
        };
        if receiver == Account::Merchant && self.line.has(Feature::KeptCredits) {
            self.line.later.goods = self.line.later.goods.saturating_add(amount);
        }
        self.post(Account::Principal, receiver, amount);
        Ok(())
    }

    pub(super) fn spend(
        &mut self,
        spending: Spending,
        amount: u64,
        hold: Option<u128>,
    ) -> Result<(), LineRefusal> {
        self.lend(spending, amount, hold)?;
        let line = &mut self.line;
        if spending == Spending::Purchase {
            line.debts.add(Kind::Purchase.on(line.cycle), amount);
        } else {
            line.debts.add(Kind::Cash.on(line.cycle), amount);
            line.drawn_today = line.drawn_today.saturating_add(amount);
        }
        Ok(())
    }

    pub(super) fn cancel_draw(&mut self, amount: u64) -> Result<(), LineRefusal> {
        let line = &mut self.line;
        let cycle = line.cycle;
        let is_cash = |item: Item| (item.bill, item.kind) == (cycle, Kind::Cash);
        let most = line.drawn_today.min(line.debts.sum(is_cash));
        require(most > 0, LineRefusal::Missing(Missing::DrawToday))?;
        within("amount", amount, 1, most)?;
        line.debts.take(&mut { amount }, is_cash);
        line.drawn_today = most.saturating_sub(amount);
        self.post(Account::Wallet, Account::Principal, amount);
        Ok(())
    }

    pub(super) fn close(&mut self) {
        if !self.line.is_closed {
            self.mark(Mark::Closed);
        }
        self.line.is_closed = true;
        if !Plant::LendAfterClosing.is_on() {
            self.line.limit = 0;
        }
    }
}
