//! A person with two wallets, and a shop on another shard that also runs a service.

use ledger::{AccountId, AccountKind, Command, Currency, OrderId, Outcome};
use products::credit::order::{Action, Body, line_id};
use products::customer::{self, Identity, Owner, wallet};
use products::service::{self, Mode, Policy, Stage};
use products::service_order::{self, Item, Lines, RiskFundKind, order_id};
use products::{Rate, merchant, score};

use super::super::Borrower;
use super::Case;
use crate::cluster::person;
use crate::operations as op;
use crate::scene::{Party, minor};

pub(super) struct Person {
    pub(super) it: Borrower,
    /// The first has the borrower's line.
    pub(super) wallets: [Party; 2],
    pub(super) shop: Party,
    orders: u64,
}

const fn make(order: OrderId, terms: Vec<u8>) -> Command {
    Command::Make { order, currency: Currency::CNY, terms, seed: [0; 32] }
}

impl Case {
    pub(super) fn person(&mut self) -> Person {
        let mut it = self.borrower();
        let wallets = [it.scene.payer, it.scene.payee];
        let shop = Party { account: person(1), ..wallets[0] };
        it.scene.open(shop, 100_000_000);
        op::customer(&mut it.scene, wallets[1]);
        let mut person = Person { it, wallets, shop, orders: 0 };
        let identity = Identity { class: 3, is_name_checked: true, is_face_checked: true };
        for wallet in wallets {
            person.tell(wallet, &customer::Action::IdentifyAs(identity, Owner(7)));
        }
        person
    }
}

impl Person {
    /// Runs a request and all that follows from it.
    pub(super) fn ask(&mut self, command: Command) -> Outcome {
        let key = self.it.scene.submit(self.shop.tenant, command);
        self.settle();
        self.it.scene.outcome(key).unwrap()
    }

    fn settle(&mut self) {
        let scene = &mut self.it.scene;
        scene.pass(1);
        while scene
            .groups
            .iter()
            .any(|it| it.ledger.next_timer().is_some_and(|due| due <= it.at.plus_ms(1)))
        {
            scene.pass(1);
        }
        assert!(scene.groups.iter().all(|world| world.ledger.failed_steps() == 0));
    }

    /// Moves to the start of a later day, and runs the timers of all shards.
    pub(super) fn wait(&mut self, days: u64) {
        self.it.wait(days);
        self.settle();
    }

    pub(super) fn wait_for_bill(&mut self) {
        self.wait(self.it.shown().next_bill().days_since(self.it.today()).into());
    }

    pub(super) fn wait_hours(&mut self, hours: u64) {
        self.it.jump(self.it.scene.groups[0].at.plus_ms(hours * 3_600_000));
        self.settle();
    }

    pub(super) fn tell(&mut self, Party { account, tenant }: Party, action: &customer::Action) {
        let order = wallet::record_id(tenant, account);
        self.ask(Command::Act { order, action: action.encode() }).unwrap();
    }

    pub(super) fn pay(&mut self, from: Party, to: Party, units: u64) {
        self.ask(op::pays(from, to.account, units)).unwrap();
    }

    /// Buys from the shop with the first line.
    pub(super) fn buy(&mut self, units: u64) {
        let purchase = super::super::purchase(self.shop.account, units);
        self.on(self.it.line, &Action::Pay(purchase)).unwrap();
    }

    pub(super) fn balance(&self, wallet: Party) -> u64 {
        self.it.scene.balance(wallet).try_into().unwrap()
    }

    pub(super) fn open_line(&mut self, wallet: Party, product: &str, limit: u64) -> OrderId {
        self.it.apply_for(wallet, product, limit).unwrap();
        line_id(wallet.tenant, wallet.account, product)
    }

    pub(super) fn on(&mut self, order: OrderId, action: &Action) -> Outcome {
        self.ask(Command::Act { order, action: action.encode() })
    }

    /// A line as a read shows it now.
    pub(super) fn line(&self, id: OrderId) -> Body {
        let world = &self.it.scene.groups[0];
        let order = world.order(&id).unwrap();
        let wallet = Party { account: Body::read(&order).unwrap().account, ..self.shop };
        let (level, index) = (world.ledger.directory().level(), world.ledger.index());
        Body::as_of(
            &order,
            world.at,
            self.balance(wallet),
            level,
            products::LastRestore::of(world.ledger.directory(), index, world.at),
        )
        .unwrap()
    }

    /// What it takes to clear a line today.
    pub(super) fn owed(&self, id: OrderId) -> u64 {
        self.line(id).line.owed().iter().map(|it| it.amount).sum()
    }

    pub(super) fn charge(&mut self, merchant: AccountId, units: u64) -> OrderId {
        self.orders += 1;
        let bucket = merchant.bucket(self.orders.into());
        let order = OrderId::new(AccountKind::Charge, u128::from(self.orders) << 20, bucket.slot());
        let (amount, fee, share_cap) = (minor(units), Rate::ZERO, Rate::ZERO);
        self.ask(make(order, merchant::Terms { merchant, amount, fee, share_cap }.encode()))
            .unwrap();
        order
    }

    /// The score starts at 540, plus a quarter of what the input is above 500.
    pub(super) fn open_score(&mut self, Party { account, tenant }: Party, input: u16) {
        let inputs =
            score::Inputs { social: Some(input), assets: Some(input), ..Default::default() };
        let born = score::BirthDate::parse("1990-01-01").unwrap();
        let terms = score::Terms { account, born, guardian_consent: String::new(), inputs };
        self.ask(make(score::record_id(tenant, account), terms.encode())).unwrap();
    }

    pub(super) fn tell_score(&mut self, Party { account, tenant }: Party, action: &score::Action) {
        let order = score::record_id(tenant, account);
        self.ask(Command::Act { order, action: action.encode() }).unwrap();
    }

    pub(super) fn score(&self, Party { account, tenant }: Party) -> score::Body {
        let order = self.it.scene.groups[0].order(&score::record_id(tenant, account));
        score::Body::read(&order.unwrap().body).unwrap()
    }

    /// Gives a merchant a live service that any score passes.
    pub(super) fn open_service(&mut self, Party { account: merchant, tenant }: Party) {
        let order = service::record_id(tenant, merchant, "rental");
        let policy = Policy { mode: Mode::UseFirst, threshold: 400, risk_cap: minor(5_000_000) };
        let (code, title, licence) = ("rental".into(), String::new(), String::new());
        let terms = service::Terms { merchant, code, title, licence, policy };
        self.ask(make(order, terms.encode())).unwrap();
        let action = service::Action::Waive { to: Stage::Live }.encode();
        self.ask(Command::Act { order, action }).unwrap();
    }

    /// Uses a merchant's service first, and has the total collected. `None` if the customer is refused.
    pub(super) fn use_service(
        &mut self,
        merchant: Party,
        wallet: Party,
        total: u64,
    ) -> Option<OrderId> {
        use service_order::Action::{Complete, Confirm};
        self.orders += 1;
        let Party { account: merchant, tenant } = merchant;
        let terms = service_order::Terms {
            service: service::record_id(tenant, merchant, "rental"),
            merchant,
            out_order_no: format!("order-{}", self.orders),
            risk_fund: minor(total),
            kind: RiskFundKind::EstimatedCost,
            description: String::new(),
            lines: Lines::default(),
            customer: None,
            is_pay_later: false,
            fee: Rate::ZERO,
        };
        let order = order_id(tenant, merchant, &terms.out_order_no);
        self.ask(make(order, terms.encode())).unwrap();
        self.ask(Command::Act { order, action: Confirm(wallet.account).encode() }).ok()?;
        let lines = Lines { items: vec![Item::new("Rental", total)], discounts: Vec::new() };
        self.ask(Command::Act { order, action: Complete { lines, total }.encode() }).unwrap();
        Some(order)
    }

    /// Leaves a wallet without cards, so that collecting from it fails at once.
    pub(super) fn unbind_cards(&mut self, wallet: Party) {
        for card in [1, 2] {
            self.tell(wallet, &customer::Action::Unbind(customer::CardId(card)));
        }
    }

    pub(super) fn service_order(&self, id: OrderId) -> service_order::Body {
        service_order::Body::read(&self.it.scene.home(id.payee()).order(&id).unwrap()).unwrap()
    }
}
