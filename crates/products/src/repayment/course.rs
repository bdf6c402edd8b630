//! The state machine of a repayment: money moves into transit, and from there to the card's bank or
//! back.
//!
//! A withdrawal takes the same path, and a top-up only its first half. A card payment is a top-up
//! whose money is then passed on to the payee.
//!
//! ```text
//! from the wallet            UNDER_WAY ──▶ DONE
//! from a card     FUNDING ──▶    │    ╰──▶ REFUNDED
//!                    ╰──▶ NOT_FUNDED
//! a top-up        FUNDING ──▶ DONE
//!                    ╰──▶ NOT_FUNDED
//! a payment       FUNDING ──▶ UNDER_WAY ──▶ PAYING ──▶ DONE
//!                    ╰──▶ NOT_FUNDED            ╰──▶ REFUNDED, to the wallet
//! ```
//!
//! Each repayment reaches exactly one final state (I7). Until a bank's result is certain, the
//! repayment waits and its money stays in transit. If the card's bank pays after the money was
//! refunded, that is booked to suspense. The payer is never debited again automatically.

use bincode::{Decode, Encode};
use ledger::{Amount, Time};

use crate::bank::{BankPayment, Fate, Word};
use crate::event::repayment::State;
use crate::tables::tariff::Funding;

/// The destination of a repayment's money.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Goal {
    Card,
    Account,
    /// Through the payer's account to a payee.
    Payee,
}

/// The journal that a state change posts, for an amount `a` and a fee `f`.
/// Each variant lists its debits and credits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Move {
    /// From the wallet into transit: Dr wallet a, Cr transit a.
    FromWallet,
    /// From the payer's bank into transit: Dr bank receivable a+f, Cr transit a+f.
    FromCard,
    /// From the payer's bank into the wallet: Dr bank receivable a+f, Cr wallet a+f. A top-up, or a
    /// card debit that arrived late.
    ToWallet,
    /// From transit to the card's bank: Dr transit a+f, Cr bank payable a, Cr fees f.
    ToCard,
    /// From transit back to the payer: Dr transit a+f, Cr wallet a+f.
    Back,
    /// The card's bank paid after the refund: Dr suspense a, Cr bank payable a.
    Late,
}

/// One of a repayment's two banks. The side is part of the payment's id at the bank.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub enum Bank {
    /// The bank that the money comes from.
    Payers,
    /// The bank whose card is repaid.
    Cards,
}

/// A repayment's state, and its payments at the banks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Course {
    amount: Amount,
    fee: u64,
    goal: Goal,
    state: State,
    /// The debit at the payer's bank, if a card funds the repayment.
    funding: Option<BankPayment>,
    /// The payment to the card's bank, once it has been requested.
    repaying: Option<BankPayment>,
}

impl Course {
    /// Starts a repayment, and returns the money that moves at once. A bank may pay until
    /// `cut_off_ms` after the request.
    #[must_use]
    pub fn new(
        funding: Funding,
        amount: Amount,
        fee: u64,
        now: Time,
        cut_off_ms: u64,
    ) -> (Self, Option<Move>) {
        let payment = Some(BankPayment::new(now, now.plus_ms(cut_off_ms)));
        match funding {
            Funding::Wallet => {
                let (goal, state) = (Goal::Card, State::UnderWay);
                let (funding, repaying) = (None, payment);
                let course = Self { amount, fee, goal, state, funding, repaying };
                (course, Some(Move::FromWallet))
            }
            Funding::Card => {
                let (goal, state) = (Goal::Card, State::Funding);
                let (funding, repaying) = (payment, None);
                (Self { amount, fee, goal, state, funding, repaying }, None)
            }
        }
    }

    /// Starts a top-up or a card payment. The card is debited into the wallet, and a payment
    /// continues from there.
    #[must_use]
    pub const fn top_up(amount: Amount, goal: Goal, now: Time, cut_off_ms: u64) -> Self {
        let funding = Some(BankPayment::new(now, now.plus_ms(cut_off_ms)));
        Self { amount, fee: 0, goal, state: State::Funding, funding, repaying: None }
    }

    /// Applies a bank's report, and returns the money that moves as a result. A report on a payment
    /// that was never requested changes nothing.
    #[must_use]
    pub fn after(self, bank: Bank, word: Word, now: Time, cut_off_ms: u64) -> (Self, Option<Move>) {
        let before = self.payment(bank);
        let after = before.map(|payment| payment.after(word, now));
        let heard = match bank {
            Bank::Payers => Self { funding: after, ..self },
            Bank::Cards => Self { repaying: after, ..self },
        };
        let fate = |payment: Option<BankPayment>| payment.map(|payment| payment.fate());
        let Some(news) = fate(after).filter(|_| fate(before) != fate(after)) else {
            return (heard, None);
        };
        match (bank, news) {
            (Bank::Payers, Fate::Paid) if self.goal == Goal::Account => {
                (Self { state: State::Done, ..heard }, Some(Move::ToWallet))
            }
            (Bank::Payers, Fate::Paid) if self.goal == Goal::Payee => {
                (Self { state: State::UnderWay, ..heard }, Some(Move::ToWallet))
            }
            (Bank::Payers, Fate::Paid) => {
                let repaying = Some(BankPayment::new(now, now.plus_ms(cut_off_ms)));
                (Self { state: State::UnderWay, repaying, ..heard }, Some(Move::FromCard))
            }
            (Bank::Payers, Fate::Failed) => (Self { state: State::NotFunded, ..heard }, None),
            // The repayment has already failed, so the money goes to the payer's wallet.
            (Bank::Payers, Fate::PaidLate) => (heard, Some(Move::ToWallet)),
            (_, Fate::Open) => (heard, None),
            (Bank::Cards, Fate::Paid) => (Self { state: State::Done, ..heard }, Some(Move::ToCard)),
            (Bank::Cards, Fate::Failed) => {
                (Self { state: State::Refunded, ..heard }, Some(Move::Back))
            }
            (Bank::Cards, Fate::PaidLate) => (heard, Some(Move::Late)),
        }
    }

    /// Passes a payment whose money has arrived on to its payee, at most once.
    #[must_use]
    pub fn paying(self) -> Option<Self> {
        let has_arrived = self.goal == Goal::Payee && self.state == State::UnderWay;
        has_arrived.then_some(Self { state: State::Paying, ..self })
    }

    /// Ends a payment: as done if the payee has the money, and otherwise as refunded.
    #[must_use]
    pub const fn paid(self, has_it: bool) -> Self {
        let state = if has_it { State::Done } else { State::Refunded };
        Self { state, ..self }
    }

    /// Takes back [`Self::paying`], so that the payee is tried again.
    pub(super) const fn unpaid(self) -> Self {
        Self { state: State::UnderWay, ..self }
    }

    #[must_use]
    pub fn inquired(self, bank: Bank) -> Self {
        match bank {
            Bank::Payers => Self { funding: self.funding.map(BankPayment::inquired), ..self },
            Bank::Cards => Self { repaying: self.repaying.map(BankPayment::inquired), ..self },
        }
    }

    /// The bank whose result is awaited, or that may still pay after declining.
    #[must_use]
    pub const fn asked(&self) -> Bank {
        match (self.goal, self.state) {
            (Goal::Account | Goal::Payee, _) | (_, State::Funding | State::NotFunded) => {
                Bank::Payers
            }
            (Goal::Card, State::UnderWay | State::Done | State::Refunded | State::Paying) => {
                Bank::Cards
            }
        }
    }

    /// When the repayment started.
    #[must_use]
    pub fn made_at(&self) -> Time {
        let first = self.funding.or(self.repaying);
        first.expect("a course starts with a bank payment").asked_at()
    }

    /// The payment at one of the banks, if it has been requested.
    #[must_use]
    pub const fn payment(&self, bank: Bank) -> Option<BankPayment> {
        match bank {
            Bank::Payers => self.funding,
            Bank::Cards => self.repaying,
        }
    }

    #[must_use]
    pub const fn goal(&self) -> Goal {
        self.goal
    }

    #[must_use]
    pub const fn state(&self) -> State {
        self.state
    }

    /// The amount in transit, in minor units (I7).
    #[must_use]
    pub fn in_transit(&self) -> u64 {
        match self.state {
            State::UnderWay if self.goal == Goal::Card => {
                self.amount.minor().saturating_add(self.fee)
            }
            State::UnderWay
            | State::Funding
            | State::NotFunded
            | State::Done
            | State::Refunded
            | State::Paying => 0,
        }
    }
}

#[cfg(test)]
#[allow(clippy::arithmetic_side_effects, reason = "tests count small things")]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const NOW: Time = Time(1_771_000_000_000);
    const HOUR: u64 = 3_600_000;

    /// The accounts that a repayment moves money between, in minor units.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
    struct Books {
        wallet: i64,
        transit: i64,
        to_bank: i64,
        from_bank: i64,
        fees: i64,
        late: i64,
    }

    impl Books {
        fn book(&mut self, step: Option<Move>, amount: i64, fee: i64) {
            match step {
                None => {}
                Some(Move::FromWallet) => {
                    self.wallet -= amount;
                    self.transit += amount;
                }
                Some(Move::FromCard) => {
                    self.from_bank += amount + fee;
                    self.transit += amount + fee;
                }
                Some(Move::ToWallet) => {
                    self.from_bank += amount + fee;
                    self.wallet += amount + fee;
                }
                Some(Move::ToCard) => {
                    self.transit -= amount + fee;
                    self.to_bank += amount;
                    self.fees += fee;
                }
                Some(Move::Back) => {
                    self.transit -= amount + fee;
                    self.wallet += amount + fee;
                }
                Some(Move::Late) => {
                    self.late += amount;
                    self.to_bank += amount;
                }
            }
        }

        /// Liabilities and fees, less what banks owe or paid in error. It must stay constant.
        const fn sum(&self) -> i64 {
            self.wallet + self.transit + self.to_bank + self.fees - self.from_bank - self.late
        }
    }

    struct Case {
        course: Course,
        books: Books,
    }

    impl Case {
        fn new(funding: Funding, fee: u64) -> Self {
            let amount = Amount::from_minor(60_000).unwrap();
            let (course, step) = Course::new(funding, amount, fee, NOW, HOUR);
            let mut books = Books { wallet: 100_000, ..Books::default() };
            books.book(step, 60_000, fee.cast_signed());
            Self { course, books }
        }

        fn hear(&mut self, bank: Bank, word: Word, at: Time) -> (State, Books) {
            let (course, step) = self.course.after(bank, word, at, HOUR);
            self.books.book(step, 60_000, self.course.fee.cast_signed());
            self.course = course;
            assert_eq!(self.books.sum(), 100_000);
            assert_eq!(self.books.transit, course.in_transit().cast_signed());
            (course.state(), self.books)
        }
    }

    /// The wallet pays 600 yuan, and the card's bank does not answer.
    #[test]
    fn an_unknown_outcome_waits_for_a_certain_one() {
        let next_day = NOW.plus_ms(24 * HOUR);
        let under_way = Books { wallet: 40_000, transit: 60_000, ..Books::default() };
        let mut case = Case::new(Funding::Wallet, 0);
        assert_eq!(case.hear(Bank::Cards, Word::Processing, NOW), (State::UnderWay, under_way));
        let done = Books { wallet: 40_000, to_bank: 60_000, ..Books::default() };
        assert_eq!(case.hear(Bank::Cards, Word::Paid, next_day), (State::Done, done));
        assert_eq!(case.hear(Bank::Cards, Word::Declined, next_day), (State::Done, done));

        let mut case = Case::new(Funding::Wallet, 0);
        assert_eq!(case.hear(Bank::Cards, Word::NotInFile, next_day), (State::UnderWay, under_way));
        let back = Books { wallet: 100_000, ..Books::default() };
        assert_eq!(case.hear(Bank::Cards, Word::NotFound, next_day), (State::Refunded, back));
        let late = Books { to_bank: 60_000, late: 60_000, ..back };
        assert_eq!(case.hear(Bank::Cards, Word::Paid, next_day), (State::Refunded, late));
        assert_eq!(
            case.hear(Bank::Cards, Word::Paid, next_day),
            (State::Refunded, late),
            "once only"
        );
    }

    #[test]
    fn a_card_pays_first_and_then_the_other_is_repaid() {
        let mut case = Case::new(Funding::Card, 220);
        assert_eq!(case.hear(Bank::Payers, Word::Processing, NOW).0, State::Funding);
        assert_eq!(case.hear(Bank::Cards, Word::Paid, NOW).0, State::Funding, "not yet requested");
        assert_eq!(case.hear(Bank::Payers, Word::Paid, NOW).0, State::UnderWay);
        assert_eq!(case.hear(Bank::Payers, Word::Paid, NOW).0, State::UnderWay, "said twice");
        let (state, books) = case.hear(Bank::Cards, Word::Paid, NOW);
        assert_eq!((state, books.fees, books.to_bank), (State::Done, 220, 60_000));
        let mut case = Case::new(Funding::Card, 220);
        assert_eq!(case.hear(Bank::Payers, Word::Declined, NOW).0, State::NotFunded);
        let (state, books) = case.hear(Bank::Payers, Word::Paid, NOW);
        assert_eq!(
            (state, books.wallet),
            (State::NotFunded, 160_220),
            "a late debit is the payer's"
        );
    }

    #[test]
    fn a_top_up_ends_in_the_wallet() {
        let (amount, books) = (Amount::from_minor(60_000).unwrap(), Books::default());
        let course = Course::top_up(amount, Goal::Account, NOW, HOUR);
        let mut case = Case { course, books: Books { wallet: 100_000, ..books } };
        assert_eq!(case.hear(Bank::Payers, Word::Processing, NOW).0, State::Funding);
        let (state, books) = case.hear(Bank::Payers, Word::Paid, NOW);
        assert_eq!((state, books.wallet, books.from_bank), (State::Done, 160_000, 60_000));
    }

    proptest! {
        /// I7 holds for any sequence of bank reports.
        #[test]
        fn a_repayment_ends_once(
            is_card in any::<bool>(),
            words in proptest::collection::vec((any::<bool>(), 0..5_usize, 0..72_u64), 0..40),
        ) {
            let all =
                [Word::Paid, Word::Declined, Word::Processing, Word::NotFound, Word::NotInFile];
            let (funding, fee) = if is_card { (Funding::Card, 220) } else { (Funding::Wallet, 0) };
            let mut case = Case::new(funding, fee);
            let mut ended = None;
            for (is_payers, word, hours) in words {
                let bank = if is_payers { Bank::Payers } else { Bank::Cards };
                let (state, _) = case.hear(bank, all[word], NOW.plus_ms(hours * HOUR));
                prop_assert!(ended.is_none_or(|ended| ended == state));
                ended = state.is_final().then_some(state);
            }
        }
    }
}
