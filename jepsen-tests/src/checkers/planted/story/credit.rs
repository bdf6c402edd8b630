//! Histories of credit: `a` has a limit of 60, and buys from `b`.

use super::Story;
use crate::history::{Answer, CREDIT_LIMIT_EXCEEDED, Call, Done, Event, LineSeen};

const LIMIT: i64 = 60;

impl Story {
    /// A purchase that is booked and acknowledged.
    pub(in super::super) fn buy(&mut self, id: &str, amount: i64) {
        let process = self.begin_buy(id, amount);
        self.end_buy(process, amount);
    }

    pub(in super::super) fn begin_buy(&mut self, id: &str, amount: i64) -> u64 {
        if let Some(Event::Meta(meta)) = self.events.first_mut() {
            meta.credit_limits.insert("a".to_owned(), LIMIT);
        }
        self.lend(0);
        self.begin(Call::Buy { id: id.into(), borrower: "a".into(), shop: "b".into(), amount })
    }

    pub(in super::super) fn end_buy(&mut self, process: u64, amount: i64) {
        self.lend(amount);
        let transfer = self.name();
        self.ok(process, Answer::Buy(Done { transfer, replayed: false }));
    }

    pub(in super::super) fn over_credit_limit(&mut self, id: &str, amount: i64) {
        let process = self.begin_buy(id, amount);
        self.fail(process, true, CREDIT_LIMIT_EXCEEDED);
    }

    /// Changes the principal without a purchase.
    pub(in super::super) fn lend(&mut self, amount: i64) {
        self.lent = Some(self.lent.unwrap_or(0).saturating_add(amount));
    }

    /// Reads the line, if there is one.
    pub(in super::super) fn read_line(&mut self, held: i64) {
        let Some(principal) = self.lent else { return };
        let process = self.begin(Call::ReadLine { borrower: "a".to_owned() });
        let available = LIMIT.saturating_sub(principal).saturating_sub(held);
        self.ok(process, Answer::ReadLine(LineSeen { principal, held, available }));
    }
}
