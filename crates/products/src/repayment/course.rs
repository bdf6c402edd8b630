//! The course of a repayment: money into transit, and from there to the card's bank or back. A withdrawal goes the same way, and a top-up
//! the first half of it. A payment by a card is a top-up whose money then goes on to the payee.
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
//! Each ends once, in exactly one of them (I7). While a bank has not said for certain what it did, a repayment waits, and its money
//! stays in transit. What the card's bank pays after the money has gone back is booked apart, and never taken from the payer
//! again without his knowledge.

use bincode::{Decode, Encode};
use ledger::{Amount, Time};

use crate::bank::{BankPayment, Fate, Word};
use crate::repayment::Funding;

/// Where a repayment is in its life.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum State {
    /// The payer's bank was asked for the money.
    Funding,
    /// The payer's bank has not paid: over.
    NotFunded,
    /// The money is in transit, and the card's bank was asked to take it.
    UnderWay,
    /// The money is where it was to go: over.
    Done,
    /// The payer has his money back: over.
    Refunded,
    /// The money has come through the payer's account and is on its way to the payee.
    Paying,
}

/// Where the money of a repayment is to go.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Goal {
    /// To a card.
    Card,
    /// Into the payer's account.
    Account,
    /// Through the payer's account, to whom he pays.
    Payee,
}

impl State {
    /// Whether it never changes again.
    #[must_use]
    pub const fn is_final(self) -> bool {
        match self {
            Self::Funding | Self::UnderWay | Self::Paying => false,
            Self::NotFunded | Self::Done | Self::Refunded => true,
        }
    }
}

/// Money that moves when a repayment goes on, each a journal of its own. `a` is the amount, `f` the fee.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Move {
    /// From the wallet into transit: Dr WAL a, Cr RPT a.
    FromWallet,
    /// From the payer's bank into transit: Dr BKI a+f, Cr RPT a+f.
    FromCard,
    /// From the payer's bank into his wallet: Dr BKI a+f, Cr WAL a+f. A top-up, or money that nobody waits for any more.
    ToWallet,
    /// From transit to the card's bank: Dr RPT a+f, Cr BKO a, Cr IFE f.
    ToCard,
    /// From transit back to the payer: Dr RPT a+f, Cr WAL a+f.
    Back,
    /// The card's bank has paid after all: Dr SUS a, Cr BKO a.
    Late,
}

/// Which of a repayment's two banks has said something. Each payment has a name of its own there, which says whose it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub enum Bank {
    /// The one that the money comes from.
    Payers,
    /// The one whose card is repaid.
    Cards,
}

/// How far a repayment is, and what its banks have said.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Course {
    amount: Amount,
    fee: u64,
    goal: Goal,
    state: State,
    /// From the payer's bank, if the money comes from one.
    funding: Option<BankPayment>,
    /// To the card's bank, once it was asked.
    repaying: Option<BankPayment>,
}

impl Course {
    /// A new one, and the money that it moves at once. A bank may make its payment until so long after it was asked.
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

    /// A new top-up, or a new payment by a card: a bank is asked for money, which goes into the wallet, and perhaps on from there.
    #[must_use]
    pub const fn top_up(amount: Amount, goal: Goal, now: Time, cut_off_ms: u64) -> Self {
        let funding = Some(BankPayment::new(now, now.plus_ms(cut_off_ms)));
        Self { amount, fee: 0, goal, state: State::Funding, funding, repaying: None }
    }

    /// Its course after one of its banks has said something, and the money that moves for it. What is said of a payment that nobody
    /// has asked for changes nothing.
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
            // It was to be there, and is the payer's.
            (Bank::Payers, Fate::PaidLate) => (heard, Some(Move::ToWallet)),
            (_, Fate::Open) => (heard, None),
            (Bank::Cards, Fate::Paid) => (Self { state: State::Done, ..heard }, Some(Move::ToCard)),
            (Bank::Cards, Fate::Failed) => {
                (Self { state: State::Refunded, ..heard }, Some(Move::Back))
            }
            (Bank::Cards, Fate::PaidLate) => (heard, Some(Move::Late)),
        }
    }

    /// A payment whose money has arrived goes on to its payee, at most once.
    #[must_use]
    pub fn paying(self) -> Option<Self> {
        let has_arrived = self.goal == Goal::Payee && self.state == State::UnderWay;
        has_arrived.then_some(Self { state: State::Paying, ..self })
    }

    /// What becomes of a payment whose payee has it, or whose payer has his money back.
    #[must_use]
    pub const fn paid(self, has_it: bool) -> Self {
        let state = if has_it { State::Done } else { State::Refunded };
        Self { state, ..self }
    }

    /// The same after one of its banks was inquired at once more.
    #[must_use]
    pub fn inquired(self, bank: Bank) -> Self {
        match bank {
            Bank::Payers => Self { funding: self.funding.map(BankPayment::inquired), ..self },
            Bank::Cards => Self { repaying: self.repaying.map(BankPayment::inquired), ..self },
        }
    }

    /// The bank that is asked now, or that might still pay what it had declined.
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

    /// When it was made.
    ///
    /// # Panics
    /// Never: a bank was asked at once.
    #[must_use]
    pub fn made_at(&self) -> Time {
        let first = self.funding.or(self.repaying);
        first.expect("a bank was asked at once").asked_at()
    }

    /// Its payment at one of its banks, if that was asked.
    #[must_use]
    pub const fn payment(&self, bank: Bank) -> Option<BankPayment> {
        match bank {
            Bank::Payers => self.funding,
            Bank::Cards => self.repaying,
        }
    }

    /// Where its money is to go.
    #[must_use]
    pub const fn goal(&self) -> Goal {
        self.goal
    }

    /// Where it is in its life.
    #[must_use]
    pub const fn state(&self) -> State {
        self.state
    }

    /// What is in transit for it, in minor units (I7).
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

        /// What customers and banks have of us, less what banks have of us too much.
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
        assert_eq!(case.hear(Bank::Cards, Word::Paid, NOW).0, State::Funding, "it was not asked");
        assert_eq!(case.hear(Bank::Payers, Word::Paid, NOW).0, State::UnderWay);
        assert_eq!(case.hear(Bank::Payers, Word::Paid, NOW).0, State::UnderWay, "said twice");
        let (state, books) = case.hear(Bank::Cards, Word::Paid, NOW);
        assert_eq!((state, books.fees, books.to_bank), (State::Done, 220, 60_000));
        let mut case = Case::new(Funding::Card, 220);
        assert_eq!(case.hear(Bank::Payers, Word::Declined, NOW).0, State::NotFunded);
        let (state, books) = case.hear(Bank::Payers, Word::Paid, NOW);
        assert_eq!((state, books.wallet), (State::NotFunded, 160_220), "taken all the same: his");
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
        /// I7, whatever the banks say, how often, and in which order.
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
