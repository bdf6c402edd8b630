//! Service orders on three shards, with a real service, score, credit line and charge.

#![allow(
    clippy::unwrap_used,
    clippy::panic,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a test that panics has failed"
)]

mod bad_inputs;
mod races;
mod scripts;
pub(crate) mod tour;

use ledger::directory::LEVEL_2;
use ledger::{
    AccountId, Command, Currency, EventPlace, Order, OrderId, Rejection, ServiceOrderState,
    TenantId, Time,
};
use products::customer::wallet::record_id;
use products::customer::{self, Card, CardId, Identity};
use products::service::{self, Mode, Policy, Stage};
use products::service_order::{Action, Body, Item, Lines, RiskFundKind, Source, Terms, order_id};
use products::{EventKind, Judged, Rate, credit, score, tables};

use crate::scene::{BANK, Layout, Scene, minor};
use crate::world::request;

const TENANT: TenantId = TenantId(1);
const CARD: CardId = CardId(1);

/// A live service with the threshold 550 and a cap of 2,000.00, and a customer with 1,000.00.
struct Shop {
    scene: Scene,
    customer: AccountId,
    merchant: AccountId,
    service: OrderId,
    /// The order that was created last.
    order: OrderId,
}

fn make(order: OrderId, terms: Vec<u8>) -> Command {
    Command::Make { order, currency: Currency::CNY, terms, seed: [0; 32] }
}

fn lines(total: u64) -> Lines {
    Lines { items: vec![Item::new("Rental", total)], discounts: Vec::new() }
}

impl Shop {
    fn new(layout: Layout) -> Self {
        let mut scene = Scene::without_payee(LEVEL_2, layout, TENANT.0);
        scene.open(scene.payee, 0);
        let (customer, merchant) = (scene.payer.account, scene.payee.account);
        let service = service::record_id(TENANT, merchant, "rental");
        let mut shop = Self { scene, customer, merchant, service, order: service };
        let policy = Policy { mode: Mode::DepositFree, threshold: 550, risk_cap: minor(200_000) };
        let (code, title, licence) = ("rental".into(), String::new(), String::new());
        shop.ask(make(service, service::Terms { merchant, code, title, licence, policy }.encode()))
            .unwrap();
        let action = service::Action::Waive { to: Stage::Live }.encode();
        shop.ask(Command::Act { order: service, action }).unwrap();
        shop.ask(make(record_id(TENANT, customer), customer::Terms { account: customer }.encode()))
            .unwrap();
        shop
    }

    /// Runs a request and all that follows from it.
    fn ask(&mut self, command: Command) -> Result<(), Rejection> {
        let key = self.scene.submit(TENANT, command);
        self.settle();
        self.scene.outcome(key).unwrap().map(drop)
    }

    /// A few steps wait for the next millisecond.
    fn settle(&mut self) {
        self.scene.pass(0);
        while let Some(due) = self.next_timer().filter(|due| *due <= self.now().plus_ms(1)) {
            self.scene.pass(due.0.saturating_sub(self.now().0));
        }
        assert!(self.scene.groups.iter().all(|world| world.ledger.failed_steps() == 0));
    }

    fn now(&self) -> Time {
        self.scene.groups[0].at
    }

    fn next_timer(&self) -> Option<Time> {
        self.scene.groups.iter().filter_map(|world| world.ledger.next_timer()).min()
    }

    fn tell_customer(&mut self, action: &customer::Action) -> Result<(), Rejection> {
        self.ask(Command::Act { order: record_id(TENANT, self.customer), action: action.encode() })
    }

    fn bind_card(&mut self) {
        let card = Card {
            id: CARD,
            bank: BANK,
            token: "token".into(),
            window_ms: 60_000,
            brand: "unionpay".into(),
            last_four: 1,
            fingerprint: None,
            is_others: false,
            label: String::new(),
        };
        self.tell_customer(&customer::Action::Bind(card)).unwrap();
    }

    /// Opens a score with this social and asset input, and leaves no card bound. 700 passes the threshold.
    fn open_score(&mut self, input: u16) {
        let identity = Identity { class: 3, is_name_checked: true, is_face_checked: true };
        self.tell_customer(&customer::Action::Identify(identity)).unwrap();
        self.bind_card();
        let terms = score::Terms {
            account: self.customer,
            born: score::BirthDate::parse("1990-01-01").unwrap(),
            guardian_consent: String::new(),
            inputs: score::Inputs {
                social: Some(input),
                assets: Some(input),
                ..Default::default()
            },
        };
        self.ask(make(score::record_id(TENANT, self.customer), terms.encode())).unwrap();
        self.tell_customer(&customer::Action::Unbind(CARD)).unwrap();
    }

    fn line(&self) -> OrderId {
        credit::order::line_id(TENANT, self.customer, tables::PAY_LATER)
    }

    fn open_line(&mut self, limit: u64) {
        let (account, product, decision) = (self.customer, tables::PAY_LATER.into(), "d-1".into());
        let terms = credit::order::Terms { account, product, bill_day: 1, decision, limit };
        self.ask(make(self.line(), terms.encode())).unwrap();
    }

    fn terms(&self, number: &str, risk_fund: u64) -> Terms {
        Terms {
            service: self.service,
            merchant: self.merchant,
            out_order_no: number.into(),
            risk_fund: minor(risk_fund),
            kind: RiskFundKind::Deposit,
            description: String::new(),
            lines: Lines::default(),
            customer: None,
            is_pay_later: false,
            fee: Rate::from_ppm(6_000).unwrap(),
        }
    }

    fn create(&mut self, terms: &Terms) -> Result<(), Rejection> {
        self.order = order_id(TENANT, self.merchant, &terms.out_order_no);
        self.ask(make(self.order, terms.encode()))
    }

    fn command(&self, action: &Action) -> Command {
        Command::Act { order: self.order, action: action.encode() }
    }

    fn act(&mut self, action: &Action) -> Result<(), Rejection> {
        self.ask(self.command(action))
    }

    fn read(&self, id: OrderId) -> Option<Order> {
        self.scene.home(id.payee()).order(&id)
    }

    fn body(&self) -> Body {
        Body::read(&self.read(self.order).unwrap()).unwrap()
    }

    fn state(&self) -> ServiceOrderState {
        self.body().state(self.now())
    }

    fn wallet(&self) -> i128 {
        self.scene.balance(self.scene.payer)
    }
}

#[test]
fn the_customer_is_told_that_the_risk_engine_allowed_a_payment() {
    let mut shop = Shop::new(Layout::CrossShard);
    shop.open_score(700);
    let terms = shop.terms("P-1", 900);
    shop.create(&Terms { kind: RiskFundKind::EstimatedCost, is_pay_later: true, ..terms }).unwrap();
    shop.act(&Action::Confirm(shop.customer)).unwrap();
    shop.act(&Action::Complete { lines: lines(900), total: 900 }).unwrap();
    let pay = request(0, shop.command(&Action::Pay(Source::Wallet))).allowed(false);
    shop.ask(pay.command).unwrap();
    let allowed = EventKind::RiskAllowed { about: Judged::Order(shop.order), is_default: false };
    let events = shop.scene.home(shop.customer).events(shop.customer, EventPlace::default());
    assert!(events.iter().any(|(_, event)| EventKind::read(&event.what) == Some(allowed)));
}

#[test]
fn with_safeguards_pay_later_goods_cost_no_more_than_was_confirmed() {
    use ledger::directory::{Name, Record};
    for is_on in [false, true] {
        let mut shop = Shop::new(Layout::CrossShard);
        shop.scene.raise_level_to(ledger::feature::LEVEL_4);
        let setting = Name::Setting(TENANT, ledger::Setting::CreditSafeguards);
        shop.scene.direct(setting, Record::Switch(is_on)).unwrap();
        shop.open_score(700);
        let terms = shop.terms("P-1", 900);
        shop.create(&Terms { kind: RiskFundKind::EstimatedCost, is_pay_later: true, ..terms })
            .unwrap();
        shop.act(&Action::Confirm(shop.customer)).unwrap();
        let refusal = shop.act(&Action::Complete { lines: lines(901), total: 901 }).err();
        assert_eq!(
            refusal,
            is_on.then_some(Rejection::RiskFundExceeded { cap: 900, requested: 901 })
        );
    }
}

#[test]
fn an_unverified_card_is_debited_only_once_it_is_listed() {
    use ledger::feature::{LEVEL_4, LEVEL_6};
    let mut shop = Shop::new(Layout::CrossShard);
    for next in LEVEL_4..=LEVEL_6 {
        shop.scene.raise_level_to(next);
    }
    shop.open_score(700);
    shop.bind_card();
    let (debit, credit, amount) = (shop.customer, shop.merchant, minor(crate::scene::OPENING));
    shop.ask(Command::Transfer { debit, credit, amount, currency: Currency::CNY }).unwrap();
    let terms = shop.terms("P-1", 900);
    shop.create(&Terms { kind: RiskFundKind::EstimatedCost, ..terms }).unwrap();
    shop.act(&Action::Confirm(shop.customer)).unwrap();
    let debited = |shop: &mut Shop, action: &Action| {
        shop.act(action).unwrap();
        shop.scene.pass(1);
        shop.settle();
        shop.scene.bank_says(products::bank::Word::Paid);
        shop.settle();
        shop.scene.total(ledger::AccountKind::BankIn(BANK)).abs()
    };
    assert_eq!(debited(&mut shop, &Action::Complete { lines: lines(900), total: 900 }), 0);
    let list = customer::ServiceAction::Prefer(vec![Source::Card(CARD)]);
    shop.tell_customer(&customer::Action::Service(list)).unwrap();
    assert_eq!(debited(&mut shop, &Action::Collect), 900);
}
