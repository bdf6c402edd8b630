//! Receivables follow their order through dormancy and restarts, and are funded each day.

use ledger::AccountKind::{
    self, Expense, FundingReserve, InterestIncome, InterestReceivable, LenderFunding, OwnFunds,
    PrincipalReceivable, Wallet,
};
use ledger::directory::LEVEL_2;
use ledger::{
    AMOUNT_MAX, Amount, Clearing, Command, Currency, Draw, EventRules, Input, Movement, Order,
    OrderId, Outcome, Payout, Present, Product, Products, Receivables, Rejection, Slot, Step,
    Trigger, codec,
};

use crate::world::{BOOKS, World, account, request};

/// Posts the debit, credit and amount that an action names, and sleeps at once.
#[derive(Debug)]
struct Lender;

impl EventRules for Lender {}

impl Products for Lender {
    fn product(&self, _: ledger::OrderKind) -> Option<&dyn Product> {
        Some(self)
    }
}

impl Product for Lender {
    fn decide(&self, _: &Order, trigger: Trigger<'_>, _: Present<'_>) -> Result<Step, Rejection> {
        let Trigger::Asked(action) = trigger else { return Ok(Step::wait(None)) };
        let (debit, credit, amount): (AccountKind, AccountKind, Amount) =
            codec::get_hot(action).unwrap();
        let [debit, credit] = [debit, credit].map(|kind| kind.is_system().then_some(kind));
        let movement =
            Movement::pay(credit.is_none().then_some(Payout { receiver: account(1), amount }))
                .after_clearing([Clearing { debit, credit, amount }])
                .after_drawing(debit.is_none().then_some(Draw { payer: account(1), amount }));
        Ok(Step::wait(None).post(movement))
    }

    fn level(&self, _: Input<'_>) -> u32 {
        LEVEL_2
    }

    fn may_sleep(&self, _: &Order) -> bool {
        true
    }
}

fn line(number: u128) -> OrderId {
    OrderId::new(AccountKind::Offer, number << 12, Slot::of(0))
}

struct Shard(World);

impl Shard {
    fn with_two_lines() -> Self {
        let mut shard = Self(World::with_products(BOOKS(), &Lender));
        shard.0.ledger.start_at_level(LEVEL_2).unwrap();
        let currency = Currency::CNY;
        shard
            .ask(Command::Open { account: account(1), currency, kind: Wallet, opening: None })
            .unwrap();
        for order in [line(1), line(2)] {
            shard.ask(Command::Make { order, currency, terms: Vec::new(), seed: [0; 32] }).unwrap();
        }
        shard
    }

    /// Restarts after each request. A restart runs the full audit.
    fn ask(&mut self, command: Command) -> Outcome {
        let outcome = self.0.apply(vec![request(self.0.ledger.index(), command)])[0].outcome;
        self.0.checkpoint();
        self.0.restart(0);
        outcome
    }

    fn post(
        &mut self,
        number: u128,
        debit: AccountKind,
        credit: AccountKind,
        minor: u64,
    ) -> Outcome {
        let mut action = Vec::new();
        codec::put_hot(&(debit, credit, Amount::from_minor(minor).unwrap()), &mut action);
        self.ask(Command::Act { order: line(number), action })
    }

    fn total(&self, kind: AccountKind) -> i128 {
        self.0.ledger.totals().get(&(Currency::CNY, kind)).copied().unwrap_or(0)
    }

    /// Ends the day, checks I11, and returns the lender's funding and the own funds.
    fn end_day(&mut self) -> [i128; 2] {
        self.0.at = self.0.at.plus_ms(24 * 3_600_000);
        self.0.apply(Vec::new());
        assert!(self.total(Wallet) <= self.total(FundingReserve));
        [self.total(LenderFunding), self.total(OwnFunds)]
    }
}

#[test]
fn a_dormant_line_keeps_its_debt_and_cannot_repay_that_of_another() {
    let mut shard = Shard::with_two_lines();
    shard.post(1, PrincipalReceivable, Wallet, 300).unwrap();
    shard.post(2, PrincipalReceivable, Wallet, 700).unwrap();
    shard.post(1, InterestReceivable, InterestIncome, 9).unwrap();
    assert_eq!(shard.post(1, Wallet, PrincipalReceivable, 301), Err(Rejection::InvalidCommand));
    shard.post(1, Wallet, PrincipalReceivable, 100).unwrap();

    assert_eq!(shard.0.ledger.open_orders(), (0, 2));
    let owed = Receivables { principal: 200, interest: 9, fees: 0 };
    assert_eq!(shard.0.order(&line(1)).unwrap().receivables(), owed);
    assert_eq!(shard.total(PrincipalReceivable), 900);
}

#[test]
fn the_lender_funds_the_principal_and_own_funds_cover_losses() {
    let mut shard = Shard::with_two_lines();
    shard.post(1, PrincipalReceivable, Wallet, 1_000).unwrap();
    assert_eq!(shard.total(LenderFunding), 0);
    assert_eq!(shard.end_day(), [1_000, 0]);

    shard.post(1, InterestReceivable, InterestIncome, 50).unwrap();
    shard.post(1, Wallet, InterestReceivable, 20).unwrap();
    shard.post(1, Expense, PrincipalReceivable, 400).unwrap();
    assert_eq!(shard.end_day(), [600, 380], "only collected interest covers a loss");

    shard.post(1, Wallet, Expense, 400).unwrap();
    assert_eq!(shard.end_day(), [600, 0]);

    for number in [1, 2] {
        shard.post(number, PrincipalReceivable, Wallet, AMOUNT_MAX).unwrap();
    }
    assert_eq!(shard.end_day(), [600 + 2 * i128::from(AMOUNT_MAX), 0]);
}
