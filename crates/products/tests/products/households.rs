//! Household bills. The payer of the scene is the customer, and the payee is the biller.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a test that panics has failed"
)]

use ledger::directory::{LEVEL_3, Name, Record};
use ledger::{
    AccountId, AccountKind, Authority, Command, Currency, EventPlace, Feature, FreezeScope, Order,
    OrderId, Rejection, TenantId,
};
use products::customer::wallet::{STANDING_MS_MAX, Scope, StandingTerms, WalletAction, record_id};
use products::customer::{Action, Body, Count, Identity, LinkAction, Proof};
use products::household::BillChange::{
    self, AutopayMissed, Closed, DueSoon, Issued, Overdue, Paid,
};
use products::household::{BillTerms, HouseholdEvent, LinkId, Missed};
use products::merchant::{self, State};
use products::{BusinessDate, EventKind, Rate, score};

use super::operations as op;
use super::scene::{LAYOUTS, Layout, OPENING, Party, Scene, minor};
use crate::cluster::{SHARDS, person};
use crate::replay::level_5::record;

const TENANT: TenantId = TenantId(1);
const CNY: Currency = Currency::CNY;
const PASSWORD: Proof = Proof([1; 32]);
const LINK: LinkId = LinkId(1);

struct Home {
    scene: Scene,
    charges: u128,
    seen: EventPlace,
}

impl Home {
    fn new(layout: Layout) -> Self {
        let scene = Scene::new(Feature::HouseholdBills.level(), layout, 1);
        let mut home = Self { scene, charges: 0, seen: EventPlace::default() };
        let customer = home.scene.payer;
        op::customer(&mut home.scene, customer);
        home.register(Record::Number(2)).unwrap();
        home.link(1).unwrap();
        home.act(&Action::Password { old: None, new: Some(PASSWORD) }).unwrap();
        home
    }

    fn ask(&mut self, command: Command) -> Result<(), Rejection> {
        self.scene.ask(TENANT, command).map(drop)
    }

    fn act(&mut self, action: &Action) -> Result<(), Rejection> {
        self.ask(Command::Act { order: self.record(), action: action.encode() })
    }

    fn record(&self) -> OrderId {
        record_id(TENANT, self.scene.payer.account)
    }

    fn order(&self, id: OrderId) -> Order {
        self.scene.home(id.payee()).order(&id).unwrap()
    }

    fn body(&self) -> Body {
        Body::of(&self.order(self.record()))
    }

    fn state(&self, charge: OrderId) -> State {
        let order = self.order(charge);
        merchant::Body::of(&order).state(&order, self.scene.groups[0].at)
    }

    fn today(&self) -> BusinessDate {
        BusinessDate::at(self.scene.groups[0].at)
    }

    fn register(&mut self, record: Record) -> Result<(), Rejection> {
        let name = Name::Biller(TENANT, self.scene.payee.account);
        self.ask(Command::Direct { books: AccountId::from_u128(0), name, record })
    }

    fn link(&mut self, id: u64) -> Result<(), Rejection> {
        let (biller, customer_number) = (self.scene.payee.account, format!("N-{id}"));
        self.act(&Action::BillLink(LinkAction::Link { id: LinkId(id), biller, customer_number }))
    }

    fn unlink(&mut self) {
        self.act(&Action::BillLink(LinkAction::Unlink(LINK))).unwrap();
    }

    fn new_bill(&mut self, link: LinkId, units: u64, days: u32) -> (OrderId, Command) {
        self.charges += 1;
        let (merchant, wallet) = (self.scene.payee.account, self.scene.payer.account);
        let order =
            OrderId::new(AccountKind::Charge, self.charges << 90, merchant.bucket(2).slot());
        let (fee, share_cap) = (Rate::ZERO, Rate::ZERO);
        let bill = BillTerms { wallet, link, due: self.today().plus_days(days) };
        let terms = merchant::Terms { merchant, amount: minor(units), fee, share_cap };
        (order, make(order, terms.encode_bill("B-1", None, bill)))
    }

    fn bill_to(&mut self, link: LinkId, units: u64, days: u32) -> Result<OrderId, Rejection> {
        let (order, make) = self.new_bill(link, units, days);
        self.ask(make).map(|()| order)
    }

    /// Sends a bill that is due in five days.
    fn bill(&mut self, units: u64) -> OrderId {
        self.bill_to(LINK, units, 5).unwrap()
    }

    fn pay(&mut self, charge: OrderId, units: u64) -> Result<(), Rejection> {
        self.ask(op::pays(self.scene.payer, charge.payee(), units))
    }

    fn pass_hours(&mut self, hours: u64) {
        self.scene.pass(hours * 3_600_000);
    }

    fn spent(&self) -> i128 {
        i128::from(OPENING) - self.scene.balance(self.scene.payer)
    }

    /// What the customer has been told since the last call.
    fn told(&mut self) -> Vec<BillChange> {
        assert!(self.scene.groups.iter().all(|it| it.ledger.failed_steps() == 0));
        let wallet = self.scene.payer.account;
        let events = self.scene.home(wallet).events(wallet, self.seen);
        self.seen = events.last().map_or(self.seen, |(place, _)| *place);
        let change = |kind| {
            let EventKind::Household(HouseholdEvent::Bill { change, .. }) = kind else {
                return None;
            };
            Some(change)
        };
        events.iter().filter_map(|(_, event)| change(EventKind::read(&event.what)?)).collect()
    }
}

const fn make(order: OrderId, terms: Vec<u8>) -> Command {
    Command::Make { order, currency: CNY, terms, seed: [0; 32] }
}

fn mandate(cap: u64) -> Action {
    Action::Wallet(WalletAction::AuthorizeStanding {
        nonce: 8,
        proof: PASSWORD,
        terms: StandingTerms {
            scope: Scope::Bills(LINK),
            payment_max: minor(cap),
            day_max: minor(cap),
        },
        currency: CNY,
        ttl_ms: STANDING_MS_MAX,
    })
}

#[test]
fn an_unpaid_bill_reminds_twice_and_expires() {
    for mut home in LAYOUTS.map(Home::new) {
        let (charge, make) = home.new_bill(LINK, 500, 5);
        assert_eq!([home.ask(make.clone()), home.ask(make)], [Ok(()); 2], "the same number");
        assert_eq!(home.told(), [Issued]);
        home.scene.restart();
        // The scene begins at 08:00.
        let steps = [
            (48, None),
            (1, Some(DueSoon)),
            (95, None),
            (1, Some(Overdue)),
            (710, None),
            (1, Some(Closed)),
        ];
        for (hours, change) in steps {
            assert_eq!(home.body().bill_links()[0].bills.len(), 1);
            home.pass_hours(hours);
            assert_eq!(home.told(), change.as_slice());
        }
        assert_eq!((home.state(charge), home.spent()), (State::Closed, 0));
        assert_eq!(home.body().bill_links()[0].bills, []);
    }
}

#[test]
fn a_mandate_pays_its_own_link_up_to_its_monthly_cap_until_it_is_revoked() {
    for mut home in LAYOUTS.map(Home::new) {
        home.act(&Action::Wallet(WalletAction::Protect)).unwrap();
        home.bill(600);
        home.act(&mandate(1_000)).unwrap();
        let over = home.bill_to(LINK, 401, 40).unwrap();
        home.pass_hours(4);
        assert_eq!(home.told(), [Issued, Paid, Issued, AutopayMissed(Missed::OverCap)]);
        assert_eq!(home.pay(over, 401), Err(Rejection::AuthorizationNeeded));
        home.pass_hours(31 * 24);
        assert_eq!(home.told(), [Paid]);

        home.link(2).unwrap();
        home.bill_to(LinkId(2), 1, 5).unwrap();
        let id = home.body().mandate(LINK, home.scene.groups[0].at).unwrap().id;
        home.act(&Action::Wallet(WalletAction::Revoke(id))).unwrap();
        home.bill(1);
        assert_eq!((home.told(), home.spent()), (vec![Issued, Issued], 1_001));
    }
}

#[test]
fn a_new_password_reports_the_mandate_that_it_ends() {
    let mut home = Home::new(Layout::CrossShard);
    home.act(&mandate(1_000)).unwrap();
    home.scene.raise_level_to(Feature::EndedMandates.level());
    home.act(&Action::Password { old: Some(PASSWORD), new: Some(Proof([2; 32])) }).unwrap();
    let wallet = home.scene.payer.account;
    let ended = EventKind::Household(HouseholdEvent::AutopayEnded(wallet, LINK));
    let events = home.scene.home(wallet).events(wallet, home.seen);
    assert!(events.iter().any(|(_, it)| EventKind::read(&it.what).as_ref() == Some(&ended)));
    record("ended-mandate", Feature::HouseholdBills.level(), home.scene.groups.first());
}

#[test]
fn a_mandate_that_cannot_pay_says_why_and_tries_again() {
    for mut home in LAYOUTS.map(Home::new) {
        let (customer, biller) = (home.scene.payer, home.scene.payee);
        let freeze = |Party { account, .. }, scope, authority| {
            [
                Command::Freeze { account, scope, authority },
                Command::Unfreeze { account, authority },
            ]
        };
        let empty = [
            op::pays(customer, biller.account, OPENING),
            op::pays(biller, customer.account, OPENING),
        ];
        let limit = [Some(1), None]
            .map(|max| Command::Act { order: home.record(), action: Action::Limit(max).encode() });
        let remove = [Record::Gone, Record::Number(2)];
        home.act(&mandate(10_000)).unwrap();
        let freezes = [Authority::User, Authority::Risk, Authority::Judicial].map(|by| {
            [freeze(customer, FreezeScope::Debit, by), freeze(biller, FreezeScope::All, by)]
        });
        let by_operator = [Some(FreezeScope::Debit), None]
            .map(|scope| Command::OperatorFreeze { account: customer.account, scope });
        let blocks = freezes.into_iter().flatten().chain([by_operator]);
        let others = [(empty, Missed::Insufficient), (limit, Missed::OverLimit)];
        for ([stop, resume], why) in
            others.into_iter().chain(blocks.map(|it| (it, Missed::Blocked)))
        {
            home.ask(stop).unwrap();
            home.bill(500);
            home.pass_hours(4);
            assert_eq!(home.told(), [Issued, AutopayMissed(why)]);
            home.ask(resume).unwrap();
            home.pass_hours(4);
            assert_eq!(home.told(), [Paid]);
        }
        home.bill(6_500);
        home.told();
        for (record, change) in remove.into_iter().zip([AutopayMissed(Missed::Blocked), Paid]) {
            home.register(record).unwrap();
            home.act(&mandate(11_000)).unwrap();
            assert_eq!(home.told(), [change]);
        }
        assert_eq!(home.spent(), 11_000);
    }
}

#[test]
fn a_bill_that_is_paid_by_hand_at_any_moment_of_its_collection_is_paid_once() {
    for layout in [Layout::CrossShard, Layout::Buckets] {
        let mut by_hand = Vec::new();
        for head_start in 0..8 {
            let mut home = Home::new(layout);
            home.act(&mandate(10_000)).unwrap();
            let (charge, make) = home.new_bill(LINK, 500, 5);
            home.scene.submit(TENANT, make);
            for _ in 0..head_start {
                (0..SHARDS).any(|from| (0..SHARDS).any(|to| home.scene.deliver(from, to)));
            }
            let is_paid = home.pay(charge, 500).is_ok();
            by_hand.push(is_paid);
            home.pass_hours(4);
            assert_eq!((home.told(), home.spent()), (vec![Issued, Paid], 500));
            let used = home.body().counters.used(Count::Bills(LINK), home.today()).sum();
            assert_eq!(used, if is_paid { 0 } else { 500 });
        }
        assert!(layout == Layout::Buckets || by_hand.contains(&true) && by_hand.contains(&false));
    }
}

#[test]
fn only_a_registered_biller_bills_and_only_its_own_links() {
    let mut home = Home::new(Layout::CrossShard);
    assert_eq!(home.bill_to(LinkId(2), 1, 5), Err(Rejection::BillLinkNotFound));
    assert_eq!(home.bill_to(LINK, 1, 61), Err(Rejection::DueDateOutOfRange));
    let (order, make) = home.new_bill(LINK, 1, 5);
    let pending = home.scene.submit(TENANT, make);
    home.ask(Command::Act { order, action: merchant::Action::Close.encode() }).unwrap();
    assert_eq!(home.scene.outcome(pending), Some(Err(Rejection::ChargeClosed)));
    let refused = (0..).find_map(|_| home.bill_to(LINK, 1, 60).err());
    assert_eq!((refused, home.told()), (Some(Rejection::TooManyOpenBills), vec![Issued; 4]));
    let refused = (2..).find_map(|id| Some((id, home.link(id).err()?)));
    assert_eq!(refused, Some((9, Rejection::TooManyBillLinks)));

    home.scene.payee.account = person(2);
    home.scene.open(home.scene.payee, 0);
    assert_eq!(home.link(9), Err(Rejection::NotABiller));
    assert_eq!(home.bill_to(LINK, 1, 5), Err(Rejection::NotABiller));
    home.register(Record::Number(2)).unwrap();
    assert_eq!(home.bill_to(LinkId(2), 1, 5), Err(Rejection::BillLinkNotFound));
    home.scene.payer.account = person(4);
    assert_eq!(home.bill_to(LINK, 1, 5), Err(Rejection::BillLinkNotFound));
    let refused = (3..=u8::MAX).find_map(|who| {
        home.scene.payee.account = person(who);
        Some((who, home.register(Record::Number(2)).err()?))
    });
    assert_eq!(refused, Some((101, Rejection::TooManyBillers)));

    home.scene = Scene::new(LEVEL_3, Layout::CrossShard, 1);
    assert_eq!(home.register(Record::Number(2)), Err(Rejection::InvalidCommand));
    assert_eq!(home.bill_to(LINK, 1, 5), Err(Rejection::InvalidCommand));
}

#[test]
fn removing_the_link_or_closing_the_wallet_closes_its_bills() {
    for mut home in [Layout::SameShard, Layout::CrossShard].map(Home::new) {
        home.act(&mandate(100)).unwrap();
        let charge = home.bill(500);
        home.unlink();
        assert_eq!((home.state(charge), home.told().last()), (State::Closed, Some(&Closed)));
        assert_eq!(home.body().standing(home.scene.groups[0].at).count(), 0);
        assert_eq!(home.act(&mandate(100)), Err(Rejection::BillLinkNotFound));

        home.link(1).unwrap();
        let (charge, customer) = (home.bill(500), home.scene.payer);
        home.ask(op::pays(customer, home.scene.payee.account, OPENING)).unwrap();
        home.ask(Command::Close { account: customer.account }).unwrap();
        assert_eq!(home.body().bill_links(), []);
        assert_eq!(home.bill_to(LINK, 1, 5), Err(Rejection::BillLinkNotFound));
        assert_eq!(home.link(2), Err(Rejection::AccountClosed));
        home.pass_hours(49);
        assert_eq!((home.state(charge), home.told()), (State::Closed, vec![Issued, Closed]));
    }
}

#[test]
fn the_score_counts_one_punctual_bill_a_month_from_a_biller() {
    let mut home = Home::new(Layout::CrossShard);
    let account = home.scene.payer.account;
    let identity = Identity { class: 3, is_name_checked: true, is_face_checked: true };
    home.act(&Action::Identify(identity)).unwrap();
    let born = score::BirthDate::parse("1990-01-01").unwrap();
    let terms = score::Terms {
        account,
        born,
        guardian_consent: String::new(),
        inputs: score::Inputs::default(),
    };
    let id = score::record_id(TENANT, account);
    home.ask(make(id, terms.encode())).unwrap();
    let (customer, friend) = (home.scene.payer, Party { account: person(2), tenant: TENANT });
    home.scene.open(friend, 500);
    for (payer, units, days, counted) in [
        (customer, 99, 0, 0),
        (friend, 500, 0, 0),
        (customer, 500, 6, 0),
        (customer, 500, 5, 1),
        (customer, 500, 0, 1),
        (customer, 500, 25, 1),
        (customer, 500, 0, 2),
    ] {
        let charge = home.bill(units);
        home.pass_hours(days * 24);
        home.ask(op::pays(payer, charge.payee(), units)).unwrap();
        home.pass_hours(24);
        assert_eq!(score::Body::read(&home.order(id).body).unwrap().evidence.on_time, counted);
        home.unlink();
        home.link(1).unwrap();
    }
}
