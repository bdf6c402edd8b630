//! Histories of transactions: the external account `x` pays the wallets `w` and `z`, in dollars.

use super::Story;
use crate::history::{AccountSeen, Answer, Call, Done, Event, Leg, LineKind, Trader, TraderKind};

const TRADERS: [(&str, TraderKind, i64); 3] =
    [("x", TraderKind::External, 100), ("w", TraderKind::Wallet, 0), ("z", TraderKind::Wallet, 0)];

/// The legs of every transaction.
const LEGS: [(&str, &str, i64); 2] = [("x", "w", 30), ("x", "z", 5)];

impl Story {
    /// An acknowledged transaction without postings yet. Returns its id.
    pub(in super::super) fn transaction(&mut self, id: &str, ttl_ms: Option<u64>) -> String {
        let process = self.begin_transaction(id, ttl_ms);
        self.acknowledge(process, Answer::Transaction)
    }

    pub(in super::super) fn posted_transaction(&mut self, id: &str) {
        let name = self.transaction(id, None);
        self.post_legs(&name, LEGS.len());
    }

    pub(in super::super) fn rejected_transaction(&mut self, id: &str) {
        let process = self.begin_transaction(id, None);
        self.fail(process, true, "leg_rejected");
    }

    /// Posts the first `count` legs of a transaction.
    pub(in super::super) fn post_legs(&mut self, name: &str, count: usize) {
        LEGS.into_iter().take(count).for_each(|leg| self.post_leg(name, leg));
    }

    pub(in super::super) fn post_transaction(&mut self, id: &str, of: &str) {
        let process = self.begin(Call::PostTransaction { id: id.into(), of: of.into() });
        self.acknowledge(process, Answer::PostTransaction);
    }

    pub(in super::super) fn void_transaction(&mut self, id: &str, of: &str) {
        let process = self.begin(Call::VoidTransaction { id: id.into(), of: of.into() });
        self.acknowledge(process, Answer::VoidTransaction);
    }

    /// Reverses a part of the first leg.
    pub(in super::super) fn reverse_transaction(&mut self, id: &str, of: &str, amount: i64) {
        let legs = vec![Leg { from: "w".into(), to: "x".into(), amount }];
        let process = self.begin(Call::ReverseTransaction { id: id.into(), of: of.into(), legs });
        let name = self.acknowledge(process, Answer::ReverseTransaction);
        self.post_leg(&name, ("w", "x", amount));
    }

    /// Freezes or unfreezes the payer.
    pub(in super::super) fn set_frozen(&mut self, id: &str, is_frozen: bool) {
        let (id, account) = (id.to_owned(), "x".to_owned());
        let call =
            if is_frozen { Call::Freeze { id, account } } else { Call::Unfreeze { id, account } };
        let process = self.begin(call);
        self.acknowledge(process, if is_frozen { Answer::Freeze } else { Answer::Unfreeze });
    }

    /// Closes the last payee.
    pub(in super::super) fn close_payee(&mut self, id: &str) {
        let process = self.begin(Call::CloseAccount { id: id.into(), account: "z".into() });
        self.acknowledge(process, Answer::CloseAccount);
    }

    /// Sets the payer's held amount.
    pub(in super::super) fn prepare(&mut self, amount: i64) {
        self.held.insert("x".to_owned(), amount);
    }

    /// A `read-all` with this many dollars in transit.
    pub(in super::super) fn picture_with_dollars(&mut self, under_way: i64) {
        let mut picture = self.everything();
        picture.traded_under_way.insert("USD".to_owned(), under_way);
        self.picture_as(picture);
    }

    pub(super) fn traders(&self) -> Vec<AccountSeen> {
        let Some(Event::Meta(meta)) = self.events.first() else { return Vec::new() };
        meta.traders.keys().map(|name| self.seen(name)).collect()
    }

    pub(super) fn read_traders(&mut self) {
        for trader in self.traders() {
            self.statement(&trader.account);
            self.picture();
        }
    }

    fn begin_transaction(&mut self, id: &str, ttl_ms: Option<u64>) -> u64 {
        if let Some(Event::Meta(meta)) = self.events.first_mut() {
            let trader = |kind, limit| Trader { currency: "USD".to_owned(), kind, limit };
            meta.traders =
                TRADERS.map(|(name, kind, limit)| (name.into(), trader(kind, limit))).into();
        }
        let legs = LEGS.map(|(from, to, amount)| Leg { from: from.into(), to: to.into(), amount });
        self.begin(Call::Transaction { id: id.into(), legs: legs.into(), ttl_ms })
    }

    fn acknowledge(&mut self, process: u64, answer: fn(Done) -> Answer) -> String {
        let name = self.name();
        self.ok(process, answer(Done { transfer: name.clone(), replayed: false }));
        name
    }

    fn post_leg(&mut self, name: &str, (from, to, amount): (&str, &str, i64)) {
        for (sides, amount) in [((from, to), amount.saturating_neg()), ((to, from), amount)] {
            self.line(sides, name, amount, LineKind::Transaction);
            let lines = self.books.entry(sides.0.to_owned()).or_default();
            let leg = u32::try_from(lines.len()).unwrap_or(0);
            if let Some(line) = lines.last_mut() {
                line.leg = leg;
            }
        }
    }
}
