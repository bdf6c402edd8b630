//! A shop and its customers on 7 February, and every way in which their cards are debited or paid.
//!
//! A call's amount is its number times [`UNIT`], so a bank's row shows which call it is for.

use ledger::directory::{Name, Record};
use ledger::{
    AMOUNT_MAX, AccountId, AccountKind, Amount, Command, Currency, EventFilter, EventPlace, Key,
    OrderId, Outcome, Request, TenantId, Time,
};
use products::closure::{self, CardPayout, Wallet};
use products::credit::line::{Allocation, Autopay};
use products::credit::order::{self as credit, CreditEvent, Purchase};
use products::customer::{
    self, Card, CardAction, CardId, Identity, NewPlan, Part, Payment, Schedule, ServiceAction,
    Wanted, Way,
};
use products::repayment::{self, BankCard, Kind};
use products::service::{self, Mode, Policy, Stage};
use products::service_order::{self, Item, Lines, RiskFundKind, Source};
use products::tables::PAY_LATER;
use products::{BusinessDate, EventKind, Rate, envelope, merchant, score};
use strum::VariantArray;
use wire::convert::{self, KnownBank, NewClearing, RepaymentId};
use wire::proto::v1;

use super::HOUR_MS;
use super::bank::{BANKS, Banks};
use super::cluster::{BOOKS, Cluster};
use crate::cluster::person;
use crate::scene::{OPERATOR, minor};

const TENANT: TenantId = TenantId(1);
const CNY: Currency = Currency::CNY;

pub(super) const UNIT: u64 = 1_000;
pub(super) const OPENING: u64 = 10_000 * UNIT;

pub(super) const SHOP: AccountId = person(1);
pub(super) const SHOPPER: AccountId = person(0);
/// Has only the money that the shop gives.
pub(super) const POOR: AccountId = person(2);
/// Has a bill of [`BILL`], which card 3 pays on the 9th. It would be late on the 13th.
pub(super) const BORROWER: AccountId = person(3);
pub(super) const DRAWER: AccountId = person(4);
pub(super) const LEAVER: AccountId = person(5);

pub(super) const BILL: u64 = 400 * UNIT + 37;

/// The number of every card's autopay, which runs on the 10th. A call has a higher one.
pub(super) const AUTOPAY: u64 = 1;

const REPAID: CardId = CardId(1);
const DEBITED: CardId = CardId(2);
const FOR_CREDIT: CardId = CardId(3);
const PLANNED: CardId = CardId(4);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, VariantArray)]
pub(super) enum Call {
    TopUp,
    Withdrawal,
    /// A transfer from the shop, which is then withdrawn.
    WithdrawnGift,
    Repayment,
    RepaymentByCard,
    RepaymentOfUnboundCard,
    PaymentToWallet,
    PaymentOfCharge,
    /// Of the charge with the same number.
    Refund,
    /// Nobody claims it, so it goes back to the card.
    Envelope,
    Autopay,
    AutopayByCard,
    Plan,
    CollectedService,
    ServicePaidByHand,
    CreditRepayment,
    CreditDraw,
    Closure,
    /// A new customer tops up, and withdraws most of it.
    NewWallet,
    /// A new customer draws to a card.
    NewLine,
}

pub(super) struct Town {
    pub(super) live: Cluster,
    pub(super) banks: Banks,
}

pub(super) fn midnight(day: &str) -> Time {
    format!("2026-{day}").parse::<BusinessDate>().unwrap().start()
}

fn make(order: OrderId, terms: Vec<u8>) -> Command {
    Command::Make { order, currency: CNY, terms, seed: [0; 32] }
}

fn transfer(debit: AccountId, credit: AccountId, amount: Amount) -> Command {
    Command::Transfer { debit, credit, amount, currency: CNY }
}

fn tell(account: AccountId, action: &customer::Action) -> Command {
    Command::Act { order: customer::wallet::record_id(TENANT, account), action: action.encode() }
}

fn line(account: AccountId) -> OrderId {
    credit::line_id(TENANT, account, PAY_LATER)
}

fn on_line(account: AccountId, action: &credit::Action) -> Command {
    Command::Act { order: line(account), action: action.encode() }
}

fn service() -> OrderId {
    service::record_id(TENANT, SHOP, "rides")
}

fn new_order(kind: AccountKind, number: u64, beside: AccountId) -> OrderId {
    OrderId::new(kind, u128::from(number) << 16, beside.slot())
}

fn charge(number: u64) -> OrderId {
    new_order(AccountKind::Charge, number, SHOP)
}

fn card(owner: AccountId, id: u64) -> Card {
    Card {
        id: CardId(id),
        bank: BANKS[usize::from(id.is_multiple_of(2))],
        token: format!("tok_{:x}_{id}", owner.to_u128() >> 12 & 0xf),
        window_ms: HOUR_MS.try_into().unwrap(),
        brand: String::new(),
        last_four: 0,
        fingerprint: None,
        is_others: false,
        label: String::new(),
    }
}

impl Call {
    /// The commands, which a client sends in this order.
    pub(super) fn commands(self, number: u64, now: Time) -> Vec<Command> {
        let (amount, currency) = (minor(number * UNIT), CNY);
        let moves = |who, kind, card, from| {
            tell(who, &customer::Action::Move(Wanted { kind, card, from, amount, currency }))
        };
        let pays = |payee| {
            let (way, is_confirmed, from, until) = (Way::Online, false, Some(DEBITED), None);
            let payment = Payment { payee, amount, currency, way, is_confirmed, from, until };
            tell(SHOPPER, &customer::Action::Pay(payment))
        };
        let autopay = |who, or_card| {
            let part = Part::Fixed(minor(AUTOPAY * UNIT));
            let schedule = Schedule { day: 10, minute: 0, part, or_card };
            tell(who, &customer::Action::Autopay(REPAID, Some(schedule)))
        };
        match self {
            Self::TopUp => vec![moves(SHOPPER, Kind::TopUp, DEBITED, None)],
            Self::Withdrawal => vec![moves(SHOPPER, Kind::Withdrawal, DEBITED, None)],
            Self::WithdrawnGift => vec![
                transfer(SHOP, POOR, minor(number * UNIT + number)),
                moves(POOR, Kind::Withdrawal, DEBITED, None),
            ],
            Self::Repayment => vec![moves(SHOPPER, Kind::Repayment, REPAID, None)],
            Self::RepaymentByCard => vec![moves(SHOPPER, Kind::Repayment, REPAID, Some(DEBITED))],
            Self::RepaymentOfUnboundCard => unbound_repayment(number),
            Self::PaymentToWallet => vec![pays(SHOP)],
            Self::PaymentOfCharge => {
                let (fee, share_cap) = (Rate::ZERO, Rate::ZERO);
                let terms = merchant::Terms { merchant: SHOP, amount, fee, share_cap };
                vec![make(charge(number), terms.encode()), pays(charge(number).payee())]
            }
            Self::Refund => {
                let action = merchant::Action::Refund(amount).encode();
                vec![Command::Act { order: charge(number), action }]
            }
            Self::Envelope => {
                let (order, split) =
                    (new_order(AccountKind::Envelope, number, SHOP), envelope::Split::Even);
                let terms = envelope::Terms { sender: SHOPPER, total: amount, shares: 10, split };
                vec![make(order, terms.encode_lasting(24 * HOUR_MS)), pays(order.payee())]
            }
            Self::Autopay => vec![autopay(SHOPPER, None)],
            Self::AutopayByCard => vec![autopay(POOR, Some(DEBITED))],
            Self::Plan => {
                let entries = vec![(now.plus_ms(HOUR_MS), amount)];
                let plan = NewPlan { card: PLANNED, from: None, currency, entries };
                vec![tell(SHOPPER, &customer::Action::Card(CardAction::SetPlan(plan)))]
            }
            Self::CollectedService => service_order(SHOPPER, number, false),
            Self::ServicePaidByHand => service_order(SHOPPER, number, true),
            Self::CreditRepayment => {
                let (card, allocation) = (Some(FOR_CREDIT), Allocation::OldestFirst);
                vec![on_line(BORROWER, &credit::Action::Repay { amount, card, allocation })]
            }
            Self::CreditDraw => {
                let draw = credit::Action::Draw { amount, card: Some(DEBITED), plan: None };
                vec![on_line(DRAWER, &draw)]
            }
            Self::Closure => closure(),
            Self::NewWallet | Self::NewLine => new_customer(number, self == Self::NewLine),
        }
    }
}

fn unbound_repayment(number: u64) -> Vec<Command> {
    let (order, amount) =
        (new_order(AccountKind::Repayment, number, SHOPPER), minor(number * UNIT));
    let Card { bank, token: card, window_ms, .. } = card(SHOPPER, 9);
    let (kind, to) = (Kind::Repayment, Some(BankCard { bank, card, window_ms }));
    let (account, from, payee, counted) = (SHOPPER, None, None, None);
    let terms = repayment::Terms { kind, account, amount, fee: 0, from, to, payee, counted };
    vec![make(order, terms.encode()), transfer(SHOPPER, order.payee(), amount)]
}

pub(super) fn service_order_id(number: u64) -> OrderId {
    service_order::order_id(TENANT, SHOP, &number.to_string())
}

fn service_order(customer: AccountId, number: u64, is_pay_later: bool) -> Vec<Command> {
    use service_order::Action::{Complete, Confirm, Pay};
    let (order, total) = (service_order_id(number), number * UNIT);
    let terms = service_order::Terms {
        service: service(),
        merchant: SHOP,
        out_order_no: number.to_string(),
        risk_fund: minor(total),
        kind: RiskFundKind::EstimatedCost,
        description: String::new(),
        lines: Lines::default(),
        customer: None,
        is_pay_later,
        fee: Rate::ZERO,
    };
    let lines = Lines { items: vec![Item::new("Ride", total)], discounts: Vec::new() };
    let by_hand = is_pay_later.then_some(Pay(Source::Card(DEBITED)));
    let actions = [Confirm(customer), Complete { lines, total }].into_iter().chain(by_hand);
    let acts = actions.map(|action| Command::Act { order, action: action.encode() });
    std::iter::once(make(order, terms.encode())).chain(acts).collect()
}

pub(super) fn newcomer(number: u64) -> AccountId {
    AccountId::from_u128(SHOPPER.to_u128() | u128::from(number) << 16)
}

/// Opens a wallet with cards.
fn signing_up(account: AccountId, opening: u64, cards: u64) -> Vec<Command> {
    let (kind, opening) = (AccountKind::Wallet, Amount::from_minor(opening).ok());
    let mut commands = vec![Command::Open { account, currency: CNY, kind, opening }];
    if cards > 0 {
        let record = customer::wallet::record_id(TENANT, account);
        let identity = Identity { class: 3, is_name_checked: true, is_face_checked: true };
        commands.push(make(record, customer::Terms { account }.encode()));
        commands.push(tell(account, &customer::Action::Attest(identity, None, born())));
    }
    let bind = |id| tell(account, &customer::Action::Bind(card(account, id)));
    commands.into_iter().chain((1..=cards).map(bind)).collect()
}

fn joining_services(account: AccountId) -> [Command; 2] {
    let inputs = score::Inputs { social: Some(900), assets: Some(900), ..Default::default() };
    let terms = score::Terms { account, born: born(), guardian_consent: String::new(), inputs };
    let prefer = ServiceAction::Prefer(vec![Source::Card(DEBITED)]);
    [
        make(score::record_id(TENANT, account), terms.encode()),
        tell(account, &customer::Action::Service(prefer)),
    ]
}

fn new_line(account: AccountId) -> Command {
    let (product, decision) = (PAY_LATER.to_owned(), "D-1".to_owned());
    let terms = credit::Terms { account, product, bill_day: 1, decision, limit: 500 * UNIT };
    make(line(account), terms.encode())
}

fn new_customer(number: u64, borrows: bool) -> Vec<Command> {
    let (account, amount) = (newcomer(number), minor(number * UNIT));
    let moves = |kind, amount| {
        let wanted = Wanted { kind, card: DEBITED, from: None, amount, currency: CNY };
        tell(account, &customer::Action::Move(wanted))
    };
    let uses = if borrows {
        let draw = credit::Action::Draw { amount, card: Some(DEBITED), plan: None };
        [new_line(account), on_line(account, &draw)]
    } else {
        [moves(Kind::TopUp, minor(number * UNIT + 500)), moves(Kind::Withdrawal, amount)]
    };
    signing_up(account, 0, 2).into_iter().chain(uses).collect()
}

fn closure() -> Vec<Command> {
    let (account, order) = (LEAVER, Wallet { tenant: TENANT, account: LEAVER }.closure());
    let to_card = Some(CardPayout { card: DEBITED, amount: minor(100 * UNIT), currency: CNY });
    let action = closure::Action::Close { account, to_card }.encode();
    vec![make(order, closure::Terms { account }.encode()), Command::Act { order, action }]
}

impl Town {
    pub(super) fn new(level: u32) -> Self {
        let mut town = Self { live: Cluster::new(level, midnight("01-30")), banks: Banks::new() };
        let (name, record) = (Name::LendingCap(TENANT, CNY), Record::Number(AMOUNT_MAX));
        town.must(OPERATOR, Command::Direct { books: BOOKS, name, record });
        town.open(SHOP, OPENING, 0);
        town.open(SHOPPER, OPENING, 4);
        town.open(POOR, 0, 2);
        town.open(BORROWER, 0, 3);
        town.open(DRAWER, 0, 2);
        town.open(LEAVER, 100 * UNIT, 2);
        town.open_service();
        town.must(TENANT, new_line(BORROWER));
        town.must(TENANT, new_line(DRAWER));
        let (amount, way) = (minor(BILL), Way::Online);
        let purchase =
            Purchase { payee: SHOP, amount, plan: None, way, is_confirmed: false, until: None };
        town.must(TENANT, on_line(BORROWER, &credit::Action::Pay(purchase)));
        let autopay = credit::Action::SetAutopay { autopay: Autopay::Full, card: Some(FOR_CREDIT) };
        town.must(TENANT, on_line(BORROWER, &autopay));
        town.wait_until(midnight("02-07"));
        town
    }

    fn open(&mut self, account: AccountId, opening: u64, cards: u64) {
        signing_up(account, opening, cards).into_iter().for_each(|it| self.must(TENANT, it));
    }

    /// The shopper gives the shop the whole wallet.
    pub(super) fn spend_all(&mut self) {
        self.must(TENANT, transfer(SHOPPER, SHOP, minor(self.balance(SHOPPER))));
    }

    /// Does what `paycore repayment clear --collect` does for a payout without a note, short of asking the wallet for the money.
    pub(super) fn name_wallet(&mut self, row: usize, account: AccountId) {
        let reference = RepaymentId::from(self.banks.rows[row].order());
        let asked = v1::ClearSuspenseRequest {
            idempotency_key: "case".to_owned(),
            bank: "bank".to_owned(),
            reference: reference.to_string(),
            account: convert::account_name(account),
            is_collected: true,
        };
        let known = KnownBank { number: self.banks.rows[row].call.bank, window_ms: 1 };
        let banks = [("bank".to_owned(), known)].into_iter().collect();
        let new = NewClearing::read(&asked, TENANT.into(), &banks).unwrap();
        let booked = self.live.order(reference.order()).unwrap();
        let [make, _collect] = new.after(&booked, self.live.now).unwrap();
        for intent in [make].into_iter().chain(new.assign(&booked).unwrap()) {
            self.live.ask(intent.request, &mut self.banks);
        }
    }

    /// The drawer takes credit to the wallet.
    pub(super) fn draw(&mut self, units: u64) {
        let draw = credit::Action::Draw { amount: minor(units), card: None, plan: None };
        self.must(TENANT, on_line(DRAWER, &draw));
    }

    /// The drawer repays by card.
    pub(super) fn repay(&mut self, units: u64) {
        let (amount, card, allocation) = (minor(units), Some(DEBITED), Allocation::OldestFirst);
        self.must(TENANT, on_line(DRAWER, &credit::Action::Repay { amount, card, allocation }));
    }

    fn open_service(&mut self) {
        let policy = Policy { mode: Mode::UseFirst, threshold: 500, risk_cap: minor(200 * UNIT) };
        let (code, title, licence) = ("rides".into(), String::new(), String::new());
        let terms = service::Terms { merchant: SHOP, code, title, licence, policy };
        self.must(TENANT, make(service(), terms.encode()));
        let action = service::Action::Waive { to: Stage::Live }.encode();
        self.must(TENANT, Command::Act { order: service(), action });
        joining_services(SHOPPER).into_iter().for_each(|it| self.must(TENANT, it));
    }

    /// A new customer signs up, and takes a ride.
    pub(super) fn first_ride(&mut self, number: u64) {
        let account = newcomer(number);
        self.open(account, 0, 2);
        let commands =
            joining_services(account).into_iter().chain(service_order(account, number, false));
        commands.for_each(|it| self.must(TENANT, it));
    }

    /// The shop refunds a part of a charge.
    pub(super) fn refund(&mut self, number: u64, units: u64) {
        let action = merchant::Action::Refund(minor(units)).encode();
        self.must(TENANT, Command::Act { order: charge(number), action });
    }

    /// The shop creates a charge, or closes it.
    pub(super) fn set_charge(&mut self, number: u64, is_open: bool) {
        let close =
            Command::Act { order: charge(number), action: merchant::Action::Close.encode() };
        let make = Call::PaymentOfCharge.commands(number, self.live.now).remove(0);
        self.must(TENANT, if is_open { make } else { close });
    }

    /// The shopper pays a charge that exists by card.
    pub(super) fn pay_charge(&mut self, number: u64) {
        self.must(TENANT, Call::PaymentOfCharge.commands(number, self.live.now).remove(1));
    }

    /// The shopper closes the wallet, and leaves its money unclaimed.
    pub(super) fn close(&mut self) -> OrderId {
        let (account, order) = (SHOPPER, Wallet { tenant: TENANT, account: SHOPPER }.closure());
        self.must(TENANT, make(order, closure::Terms { account }.encode()));
        let action = closure::Action::Close { account, to_card: None }.encode();
        self.must(TENANT, Command::Act { order, action });
        order
    }

    fn must(&mut self, tenant: TenantId, command: Command) {
        let request = self.live.request(tenant, command);
        let outcome = self.live.ask(request.clone(), &mut self.banks);
        assert!(matches!(outcome, Some(Ok(_))), "{outcome:?} for {request:?}");
    }

    pub(super) fn wait_until(&mut self, end: Time) {
        self.live.wait_until(end, &mut self.banks);
    }

    pub(super) fn balance(&self, account: AccountId) -> u64 {
        self.live.home(account).account(&account).unwrap().available()
    }

    pub(super) fn owed(&self, account: AccountId) -> ledger::Receivables {
        self.live.order(line(account)).unwrap().receivables()
    }

    pub(super) fn was_late(&self, account: AccountId) -> bool {
        let (start, filter) = (EventPlace::default(), EventFilter::WithoutPostings);
        let events = self.live.home(account).events(account, start, filter, usize::MAX);
        events.iter().any(|(_, event)| {
            matches!(
                EventKind::read(&event.what),
                Some(EventKind::Credit(CreditEvent::PastDue { .. }))
            )
        })
    }
}

fn born() -> score::BirthDate {
    score::BirthDate::parse("1990-01-01").unwrap()
}

/// A client's call, which it can send again.
#[derive(Clone, Debug)]
pub(super) struct Sent {
    pub(super) call: Call,
    pub(super) number: u64,
    /// The time in its keys, if they are UUIDs of version 7.
    pub(super) clock: Option<Time>,
    requests: Vec<Request>,
}

impl Sent {
    pub(super) fn new(call: Call, number: u64, now: Time, clock: Option<Time>) -> Self {
        let request = |(place, command)| {
            // Both requests of such a repayment have the call's key.
            let place = if call == Call::RepaymentOfUnboundCard { 0 } else { place };
            let tail = u128::from(now.0 % 1_000_000) << 24 | u128::from(number) << 8 | place;
            let timed =
                |Time(ms)| Key::from_uuid_v7(u128::from(ms) << 80 | 7 << 76 | 2 << 62 | tail);
            let key = clock.and_then(timed).unwrap_or_else(|| Key::from_digest(tail.to_be_bytes()));
            Request { key, tenant: TENANT, command }
        };
        let requests = (0..).zip(call.commands(number, now)).map(request).collect();
        Self { call, number, clock, requests }
    }

    /// Stops at the first request that does not succeed, and returns the last outcome.
    pub(super) fn send(&self, cluster: &mut Cluster, banks: &mut Banks) -> Option<Outcome> {
        let mut last = None;
        for request in &self.requests {
            last = cluster.ask(request.clone(), banks);
            if !matches!(last, Some(Ok(_))) {
                break;
            }
        }
        last
    }
}
