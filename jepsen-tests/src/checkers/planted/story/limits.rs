//! Builds histories of limits. `a` pays `b`, and may pay 60 a day, 40 of them by static QR codes,
//! and 90 in total.

use super::Story;
use crate::history::{
    Answer, Call, CustomerSeen, Done, Event, LIMIT_EXCEEDED, Limits, LineKind, NoEffect,
};

const LIMITS: Limits = Limits { own_day: 60, static_code_day: 40, ever: 90 };

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// A payment: its key, its amount, and whether it uses a static QR code.
type Spend<'a> = (&'a str, i64, bool);

impl Story {
    /// A posted and acknowledged payment.
    pub(in super::super) fn spend(&mut self, spend: Spend<'_>) {
        let process = self.begin_spend(spend);
        let transfer = self.spent(spend);
        self.end_spend(process, &transfer);
    }

    /// Starts a payment, and gives `a` its limits.
    pub(in super::super) fn begin_spend(&mut self, (id, amount, is_scanned): Spend<'_>) -> u64 {
        if let Some(Event::Meta(meta)) = self.events.first_mut() {
            meta.limits.insert("a".to_owned(), LIMITS);
        }
        self.counted.get_or_insert(0);
        let (id, from, to) = (id.to_owned(), "a".to_owned(), "b".to_owned());
        self.begin(Call::Spend { id, from, to, amount, is_scanned })
    }

    /// Posts and counts a payment without a call. Returns its id.
    pub(in super::super) fn spent(&mut self, (_, amount, is_scanned): Spend<'_>) -> String {
        self.count(amount);
        if !is_scanned {
            return self.move_money("a", "b", amount);
        }
        let name = self.name();
        self.line(("a", "charges"), &name, amount.saturating_neg(), LineKind::Order);
        self.line(("b", "charges"), &name, amount, LineKind::Order);
        name
    }

    pub(in super::super) fn end_spend(&mut self, process: u64, transfer: &str) {
        self.ok(process, Answer::Spend(Done { transfer: transfer.to_owned(), replayed: false }));
    }

    /// Ends a QR code payment as debited and returned.
    pub(in super::super) fn end_returned(&mut self, process: u64, amount: i64) {
        let name = self.name();
        self.line(("a", "charges"), &name, amount.saturating_neg(), LineKind::Order);
        self.line(("a", "charges"), &name, amount, LineKind::Return);
        self.fail(process, true, "returned");
    }

    /// A payment that a limit rejects, reporting `left` as the allowance.
    pub(in super::super) fn exceeded(&mut self, spend: Spend<'_>, left: i64) {
        let process = self.begin_spend(spend);
        let (time, index) = (self.tick(), self.index());
        let value = NoEffect { rejected: true, replayed: false, left: Some(left) };
        let (f, error) = ("spend".to_owned(), LIMIT_EXCEEDED.to_owned());
        self.events.push(Event::Fail { process, time, index, f, value, error });
    }

    /// Changes the counter without a payment.
    pub(in super::super) fn count(&mut self, amount: i64) {
        self.counted = Some(self.counted.unwrap_or(0).saturating_add(amount));
    }

    pub(in super::super) fn next_day(&mut self) {
        self.log = self.log.saturating_add(DAY_MS);
    }

    /// Reads the counter of `a`, if it has limits.
    pub(in super::super) fn read_customer(&mut self) {
        let Some(paid) = self.counted else { return };
        let process = self.begin(Call::ReadCustomer { account: "a".to_owned() });
        let seen = CustomerSeen { account: "a".to_owned(), paid, at_ms: self.log };
        self.ok(process, Answer::ReadCustomer(seen));
    }
}
