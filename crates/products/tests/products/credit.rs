//! Credit lines on the ledger. `lines` tests their arithmetic.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic fails the test"
)]

mod cards;
mod cases;
mod import;
mod inputs;
mod lender;
mod level_5;
mod messages;
mod purchases;
mod rules;
mod score;
mod servicing;
mod timers;
mod wallets;

use ledger::directory::{LEVEL_2, Name, Record};
use ledger::{
    AccountId, AccountKind, ChildScan, Command, Currency, Direction, EventPlace, OrderId, Outcome,
    Time,
};
use products::credit::line::{Allocation, Line, Pricing};
use products::credit::order::{
    Action, Activity, Body, CreditEvent, Dated, History, Instalments, Purchase, Terms, line_id,
};
use products::customer::{CardId, Way};
use products::tables::PAY_LATER;
use products::{BusinessDate, EventKind, merchant};

use crate::operations as op;
use crate::scene::{Layout, OPENING, Party, Scene, minor};

const LIMIT: u64 = 500_000;
const THREE_PERIODS: Instalments = Instalments { periods: 3, pricing: Pricing::Listed };

/// The scene's payer with a line. It is 1 January 2026; bills come on the 1st, and are due on the 9th.
struct Borrower {
    scene: Scene,
    line: OrderId,
}

/// The start of a day of 2026, or of a whole date.
fn midnight(day: &str) -> Time {
    let date = day.parse::<BusinessDate>().or_else(|_| format!("2026-{day}").parse());
    date.unwrap().start()
}

fn purchase(payee: AccountId, units: u64) -> Purchase {
    let amount = minor(units);
    Purchase { payee, amount, plan: None, way: Way::Online, is_confirmed: false, until: None }
}

fn draw(units: u64, card: Option<CardId>) -> Action {
    Action::Draw { amount: minor(units), card, plan: None }
}

fn loan(units: u64, plan: Instalments) -> Action {
    Action::Draw { amount: minor(units), card: None, plan: Some(plan) }
}

fn repay(units: u64, card: Option<CardId>) -> Action {
    Action::Repay { amount: minor(units), card, allocation: Allocation::OldestFirst }
}

impl Borrower {
    fn new(layout: Layout) -> Self {
        Self::of(Scene::new(LEVEL_2, layout, 1))
    }

    fn of(scene: Scene) -> Self {
        let payer = scene.payer;
        let mut borrower = Self { scene, line: line_id(payer.tenant, payer.account, PAY_LATER) };
        borrower.apply_for(payer, PAY_LATER, LIMIT).unwrap();
        borrower
    }

    fn with_cards() -> Self {
        let mut borrower = Self::new(Layout::CrossShard);
        let payer = borrower.scene.payer;
        op::customer(&mut borrower.scene, payer);
        borrower
    }

    fn apply_for(
        &mut self,
        Party { account, tenant }: Party,
        product: &str,
        limit: u64,
    ) -> Outcome {
        let order = line_id(tenant, account, product);
        let (product, decision) = (product.to_owned(), "D-1".to_owned());
        let terms = Terms { account, product, bill_day: 1, decision, limit }.encode();
        self.scene
            .ask(tenant, Command::Make { order, currency: Currency::CNY, terms, seed: [0; 32] })
    }

    fn publish(&mut self, product: &str, from: &str, table: &str) {
        let name = format!("credit.{product}");
        products::tables::check(&name, table).unwrap();
        self.scene.direct(Name::Table(name, midnight(from)), Record::Table(table.into())).unwrap();
    }

    fn command(&self, action: &Action) -> Command {
        Command::Act { order: self.line, action: action.encode() }
    }

    fn ask(&mut self, action: &Action) -> Outcome {
        self.scene.ask(self.scene.payer.tenant, self.command(action))
    }

    /// The code of a rejection, which must have changed nothing.
    fn refused(&mut self, action: &Action) -> &'static str {
        let before = (self.body(), self.gained());
        let code = self.ask(action).unwrap_err().code();
        assert_eq!((self.body(), self.gained()), before);
        code
    }

    fn buy(&mut self, units: u64) {
        self.ask(&Action::Pay(purchase(self.scene.payee.account, units))).unwrap();
    }

    fn charge(&mut self, units: u64) -> OrderId {
        let payee = self.scene.payee;
        op::charge(&mut self.scene, payee, units)
    }

    fn merchant(&mut self, order: OrderId, action: &merchant::Action) -> Outcome {
        self.scene.ask(self.scene.payee.tenant, Command::Act { order, action: action.encode() })
    }

    /// Sets the clocks, and runs no timer.
    fn jump(&mut self, to: Time) {
        self.scene.groups.iter_mut().for_each(|world| world.at = to);
    }

    /// Sets the clocks, and runs the timers of the line's shard until none is late.
    fn reach(&mut self, day: &str) {
        self.jump(midnight(day));
        self.run_timers();
    }

    fn run_timers(&mut self) {
        self.scene.pass(1);
        while let world = &self.scene.groups[0]
            && world.ledger.next_timer().is_some_and(|due| due <= world.at.plus_ms(1))
        {
            self.scene.pass(1);
        }
    }

    /// The line, reconciled with the ledger's receivables.
    fn body(&self) -> Body {
        let order = self.scene.groups[0].order(&self.line).unwrap();
        let body = Body::read(&order).unwrap();
        let (own, kept) = (body.line.receivables(), order.receivables());
        assert_eq!(
            [own.principal, own.interest, own.fees],
            [kept.principal, kept.interest, kept.fees]
        );
        assert!(self.scene.groups.iter().all(|world| world.ledger.failed_steps() == 0));
        body
    }

    /// The line once nothing is pending. Checks that no money is left in intermediate accounts.
    fn settled(&self) -> Line {
        assert_eq!(self.body().pending().count(), 0);
        for kind in [AccountKind::CreditClearing, AccountKind::Unclaimed, AccountKind::Suspense] {
            assert_eq!(self.scene.total(kind), 0, "{kind:?}");
        }
        self.body().line
    }

    fn debt(&self) -> u64 {
        self.settled().receivables().total()
    }

    /// The change to the wallet's balance.
    fn gained(&self) -> i128 {
        self.scene.balance(self.scene.payer) - i128::from(OPENING)
    }

    fn history<T>(&self, history: History, read: fn(&[u8]) -> Option<T>) -> Vec<T> {
        let scan = ChildScan::new(history.parent(self.line), Direction::OldestFirst, 1_000);
        self.scene.groups[0].children(&scan).iter().map(|it| read(&it.value).unwrap()).collect()
    }

    fn records(&self, history: History) -> Vec<Dated> {
        self.history(history, Dated::read)
    }

    fn activities(&self) -> Vec<Activity> {
        self.history(History::Activities, Activity::read)
    }

    fn events(&self) -> Vec<CreditEvent> {
        let start = EventPlace { index: 0, number: 0 };
        let all = self.scene.groups[0].events(self.scene.payer.account, start);
        let of_credit = |it| if let EventKind::Credit(event) = it { Some(event) } else { None };
        all.iter()
            .filter_map(|(_, event)| of_credit(EventKind::read(&event.what).unwrap()))
            .collect()
    }
}
