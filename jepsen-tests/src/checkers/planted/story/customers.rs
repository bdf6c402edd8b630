//! Builds histories of the cards, payment codes and password of `a`.

use super::Story;
use crate::history::{
    Answer, BankLine, Call, Done, Event, LineKind, NoEffect, RepaymentSeen, RepaymentStage, Route,
};

/// A collection: its key and the payment code.
type Collect<'a> = (&'a str, &'a str);

/// The amount of every collection.
const COLLECTED: i64 = 5;

impl Story {
    /// Starts a card operation of 30 for `a`. The bank has not responded yet.
    pub(in super::super) fn move_by_card(&mut self, id: &str, route: Route) {
        let (repayment, payer, amount) = (id.to_owned(), "a".to_owned(), 30);
        let process =
            self.begin(Call::Move { id: repayment.clone(), account: payer.clone(), route, amount });
        let done = Done { transfer: self.name(), replayed: false };
        self.ok(process, Answer::Move(done));
        let fee = if route == Route::TopUp { 0 } else { 10 };
        let (card, stage) = (String::new(), RepaymentStage::UnderWay);
        let seen = RepaymentSeen { repayment, payer, card, amount, fee, stage };
        self.repayments.insert(id.to_owned(), seen);
    }

    /// Adds a bank payment to a card, or from it if `amount` is negative.
    pub(in super::super) fn bank_moves(&mut self, id: &str, amount: i64) {
        let (repayment, card, is_debit) = (id.to_owned(), "tok_2".to_owned(), amount < 0);
        self.bank.push(BankLine { repayment, card, amount: amount.saturating_abs(), is_debit });
    }

    /// Credits `a` from the banks.
    pub(in super::super) fn gains(&mut self, amount: i64) {
        let transfer = self.name();
        self.line(("a", "repayments"), &transfer, amount, LineKind::Order);
        self.from_cards = self.from_cards.saturating_add(amount);
    }

    /// A posted and acknowledged collection by `b`.
    pub(in super::super) fn collect(&mut self, collect: Collect<'_>) {
        let process = self.begin_collect(collect);
        let transfer = self.collected();
        self.ok(process, Answer::Collect(Done { transfer, replayed: false }));
    }

    /// Posts a collection without a call. Returns its id.
    pub(in super::super) fn collected(&mut self) -> String {
        let name = self.name();
        self.line(("a", "charges"), &name, COLLECTED.saturating_neg(), LineKind::Order);
        self.line(("b", "charges"), &name, COLLECTED, LineKind::Order);
        name
    }

    pub(in super::super) fn not_collected(&mut self, collect: Collect<'_>) {
        let process = self.begin_collect(collect);
        self.fail(process, true, "code_expired");
    }

    fn begin_collect(&mut self, (id, code): Collect<'_>) -> u64 {
        let [id, code, payer, merchant] = [id, code, "a", "b"].map(str::to_owned);
        self.begin(Call::Collect { id, code, payer, merchant, amount: COLLECTED })
    }

    /// An accepted password check.
    pub(in super::super) fn shown(&mut self, is_right: bool) {
        let process = self.begin_guess(is_right);
        let done = Done { transfer: self.name(), replayed: false };
        self.ok(process, Answer::Guess(done));
    }

    /// Sequential wrong guesses, which report these remaining tries. 0 means locked.
    pub(in super::super) fn guessed(&mut self, lefts: &[i64]) {
        for left in lefts {
            let process = self.begin_guess(false);
            let (time, index) = (self.tick(), self.index());
            let error = if *left == 0 { "password_locked" } else { "password_wrong" }.to_owned();
            let (f, left) = ("guess".to_owned(), Some(*left).filter(|left| *left > 0));
            let value = NoEffect { rejected: true, replayed: false, left };
            self.events.push(Event::Fail { process, time, index, f, value, error });
        }
    }

    pub(in super::super) fn all_locked(&mut self, processes: &[u64]) {
        for process in processes {
            self.fail(*process, true, "password_locked");
        }
    }

    /// `a` pays `b`, or is rejected with the code `refused`.
    pub(in super::super) fn pay_guarded(&mut self, id: &str, refused: Option<&str>) {
        let [id, from, to] = [id, "a", "b"].map(str::to_owned);
        let process = self.begin(Call::Spend { id, from, to, amount: 1, is_scanned: false });
        if let Some(code) = refused {
            return self.fail(process, true, code);
        }
        let transfer = self.move_money("a", "b", 1);
        self.end_spend(process, &transfer);
    }

    /// Starts a password check, and marks `a` as having a password.
    pub(in super::super) fn begin_guess(&mut self, is_right: bool) -> u64 {
        if let Some(Event::Meta(meta)) = self.events.first_mut() {
            meta.guarded.insert("a".to_owned());
        }
        self.begin(Call::Guess { account: "a".to_owned(), is_right })
    }
}
