//! Repayments, refunds and bounces.
//!
//! A repayment pays bills, the open cycle and then written-off debt; the rest goes to the wallet.
//! It never prepays a plan, because that can carry a fee. A refund first reduces its own plan and
//! the open cycle's purchases, and then acts as a repayment. From level 3 it pays cash debt last.
//!
//! When a level-2 repayment bounces, its entries are reversed; `bounce.rs` has the later rule.
//! Ended bills and plans stay ended, and the debt returns to the open cycle. Its principal is
//! charged ordinary interest for the days between: from the repayment if it bore a daily charge
//! then, and otherwise from its due date.

use std::cmp::Reverse;

use ledger::Feature;

use super::debts::{FUTURE, Item, Kind};
use super::refusal::{require, within};
use super::{
    Account, Allocation, Funds, LIMIT_MAX, Line, LineRefusal, Mark, Missing, Outcome, Receipt,
    Record, sum,
};

/// The largest payment, which is the ledger's largest amount.
pub(super) const PAYMENT_MAX: u64 = 100 * LIMIT_MAX;

impl Line {
    /// An empty receipt, so that a repayment that went wholly to the wallet can still bounce.
    pub(crate) fn repay_nothing(&self, funds: Funds) -> Outcome {
        let mut next = Outcome::of(self);
        next.receive(funds, &[], 0);
        next.finish(self)
    }
}

impl Outcome {
    pub(super) fn repay(
        &mut self,
        funds: Funds,
        mut money: u64,
        order: Allocation,
    ) -> Result<(), LineRefusal> {
        within("amount", money, 1, PAYMENT_MAX)?;
        self.post_accrued();
        let line = &mut self.line;
        let mut items: Vec<Item> =
            line.debts.iter().map(|(item, _)| item).filter(|item| item.bill != FUTURE).collect();
        if order == Allocation::DearestFirst {
            items.sort_by_key(|item| Reverse(line.daily_ppm(*item)));
        }
        let pay = |next| line.debts.take(&mut money, |item| item == next);
        let taken: Vec<_> = items.into_iter().flat_map(pay).collect();
        self.receive(funds, &taken, money);
        Ok(())
    }

    /// Adds money that came with a repayment, and goes to the wallet whatever is owed.
    pub(crate) fn with_excess(mut self, funds: Funds, excess: u64) -> Self {
        self.post(funds.source(), Account::Wallet, excess);
        for record in &mut self.records {
            if let Record::Repaid(receipt) = record {
                receipt.excess = receipt.excess.saturating_add(excess);
            }
        }
        self
    }

    /// Posts a payment of these items plus a remainder, and writes its receipt.
    pub(super) fn receive(&mut self, funds: Funds, taken: &[(Item, u64)], rest: u64) {
        let paid = taken.iter().copied().collect();
        self.post_paid(funds.source(), paid);
        let (recovered, excess) = self.post_rest(funds.source(), rest);
        self.line.note_payment(taken, recovered);
        let line = &self.line;
        let free = taken
            .iter()
            .filter(|(item, _)| item.kind.is_principal() && !line.is_charged_daily(*item));
        let due = |item: &Item| {
            let bill = line.current_bill().filter(|bill| bill.number == item.bill);
            bill.map_or_else(|| line.due_date(line.next_bill), |bill| bill.due)
        };
        let free_until = free.clone().map(|(item, _)| due(item)).max().unwrap_or(line.today);
        let free_principal = sum(free.map(|(_, amount)| *amount));
        let date = line.today;
        let receipt = Receipt { date, funds, paid, free_principal, free_until, recovered, excess };
        self.records.push(Record::Repaid(receipt));
    }

    /// Returns how much was recovered, and how much went to the wallet.
    fn post_rest(&mut self, source: Account, rest: u64) -> (u64, u64) {
        let recovered = rest.min(self.line.written_off);
        let excess = rest.saturating_sub(recovered);
        self.line.written_off = self.line.written_off.saturating_sub(recovered);
        self.post(source, Account::Expense, recovered);
        self.post(source, Account::Wallet, excess);
        if recovered > 0 {
            self.mark(Mark::Recovered(recovered));
        }
        (recovered, excess)
    }

    pub(super) fn refund(&mut self, mut money: u64, plan: Option<u32>) -> Result<(), LineRefusal> {
        within("amount", money, 1, LIMIT_MAX)?;
        let has_existed = plan.is_none_or(|number| (1..=self.line.last_plan).contains(&number));
        require(has_existed, LineRefusal::Missing(Missing::Plan))?;
        self.post_accrued();
        let (debts, purchases) = (&mut self.line.debts, Kind::Purchase.on(self.line.cycle));
        let mut taken = debts.take(&mut money, |item| item.bill == FUTURE && item.plan == plan);
        taken.extend(debts.take(&mut money, |item| item == purchases));
        taken.extend(self.line.refund_purchases(&mut money));
        let unbilled = taken.iter().filter(|(item, _)| item.bill == FUTURE);
        let changed_plans: Vec<u32> = unbilled.filter_map(|(item, _)| item.plan).collect();
        taken.extend(self.line.debts.take(&mut money, |item| item.bill != FUTURE));
        self.post_paid(Account::Merchant, taken.into_iter().collect());
        let (_, excess) = self.post_rest(Account::Merchant, money);
        self.line.facts.payments.take(excess);
        for number in changed_plans {
            self.record_schedule(number);
        }
        Ok(())
    }

    pub(super) fn bounce(&mut self, receipt: Receipt) -> Result<(), LineRefusal> {
        let Receipt { date, funds, paid, free_principal, free_until, recovered, excess } = receipt;
        let line = &mut self.line;
        require(
            funds == Funds::Card && date <= line.today,
            LineRefusal::Missing(Missing::CardRepayment),
        )?;
        let amount = sum([paid.total(), recovered, excess]);
        let owed = line.receivables().total().saturating_add(line.written_off);
        within("amount", amount, 1, PAYMENT_MAX.saturating_sub(owed))?;
        within("free principal", free_principal, 0, paid.principal)?;

        line.facts.payments.take(amount);
        if line.has(Feature::CreditFacts) {
            line.facts.lent = line.facts.lent.saturating_add(amount);
        }
        let bearing = paid.principal.saturating_sub(free_principal);
        for (principal, since) in [(bearing, date), (free_principal, free_until)] {
            line.accrue_on(principal.saturating_mul(line.today.days_since(since).into()), 0);
        }
        let free_kind = if line.today > free_until { Kind::Revolving } else { Kind::Purchase };
        line.debts.add(free_kind.on(line.cycle), free_principal);
        line.debts.add(Kind::Revolving.on(line.cycle), bearing);
        line.debts.add(Kind::Interest.on(line.cycle), paid.interest);
        line.debts.add(Kind::Fee.on(line.cycle), paid.fees);
        line.written_off = line.written_off.saturating_add(recovered);
        let rest = [(Account::Expense, recovered), (Account::Wallet, excess)];
        for (account, part) in paid.by_account().into_iter().chain(rest) {
            self.post(account, Account::BankInbound, part);
        }
        self.post_accrued();
        self.mark(Mark::Bounced(amount));
        Ok(())
    }
}
