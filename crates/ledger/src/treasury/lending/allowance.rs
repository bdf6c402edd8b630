//! A shard's side: lending from its allowance, and reporting to the meta group.

use super::Lending;
use crate::cross_shard::channels::UNSETTLED_MAX;
use crate::ledger::Ledger;
use crate::model::id::Time;
use crate::orders::order::Order;
use crate::protocol::rejection::Rejection;
use crate::protocol::treasury::{LendingMessage, LoanBook};

/// How long a shard gathers small changes, so that the meta group's load does not grow with the
/// number of purchases.
const REPORT_DELAY_MS: u64 = 1_000;

/// Reports are put off while the meta group is this far behind.
const REPORT_BACKLOG_MAX: u64 = UNSETTLED_MAX as u64 / 2;

impl Order {
    pub(super) const fn loan_book(&self) -> LoanBook {
        LoanBook { tenant: self.tenant, currency: self.currency }
    }
}

impl Lending {
    pub(super) fn allowance(&self, book: LoanBook) -> u64 {
        self.allowances.get(&book).copied().unwrap_or(0)
    }

    pub(crate) fn allot(&mut self, book: LoanBook, minor: u64) {
        self.allowances.insert(book, self.allowance(book).saturating_add(minor));
    }

    /// Gives up the part of an allowance above `kept`, and reports that by a given time.
    pub(crate) fn release(&mut self, book: LoanBook, kept: u64, by: Time) {
        if let excess @ 1.. = self.allowance(book).saturating_sub(kept) {
            self.allowances.insert(book, kept);
            let usage = self.unreported.entry(book).or_default();
            usage.released = usage.released.saturating_add(excess);
        }
        self.report_at = Some(self.report_at.map_or(by, |at| at.min(by)));
    }
}

impl Ledger {
    pub(crate) fn check_allowance(&self, line: &Order, requested: u64) -> Result<(), Rejection> {
        let book = line.loan_book();
        if requested > self.lending.allowance(book) && self.cap_of(book).is_some() {
            return Err(Rejection::LendingCapExceeded { requested });
        }
        Ok(())
    }

    /// A change that is large beside the allowance may decide another shard's request, so it is
    /// reported in this entry.
    pub(crate) fn count_lending(&mut self, line: &Order, change: i64) {
        let book = line.loan_book();
        let left = self.lending.allowance(book).saturating_sub(change.max(0).unsigned_abs());
        let usage = self.lending.unreported.entry(book).or_default();
        usage.change = usage.change.saturating_add(change);
        let is_urgent = usage.change.unsigned_abs() > left && self.cap_of(book).is_some();
        let by = if is_urgent { self.now } else { self.now.plus_ms(REPORT_DELAY_MS) };
        self.lending.release(book, left, by);
    }

    #[inline]
    pub(crate) fn report_due_lending(&mut self) {
        if self.lending.report_at.is_some_and(|at| at <= self.now) {
            self.report_lending();
        }
    }

    #[cold]
    pub(super) fn report_lending(&mut self) {
        let meta = self.books.shards.meta();
        if self.unsettled(meta) >= REPORT_BACKLOG_MAX {
            self.lending.report_at = Some(self.now.plus_ms(REPORT_DELAY_MS));
            return;
        }
        self.lending.report_at = None;
        for (book, usage) in std::mem::take(&mut self.lending.unreported) {
            let left = self.lending.allowance(book);
            self.send_lending(meta, book, LendingMessage::Used { usage, left });
        }
    }
}
