//! Workloads for orders: envelopes, offers, charges, cards and webhook endpoints.

use std::collections::BTreeSet;

use futures::future::join;
use ledger::{
    AccountId, AccountKind, Amount, Command, Currency, EventPlace, Leg, OrderId, Rejection,
    Request, Slot, TenantId, Time,
};
use products::customer::{self, Card, CardId, Part, Payment, Schedule, Wanted, Way};
use products::envelope::{Action, Split, Terms};
use products::repayment::{BankCard, Kind};
use products::{BusinessDate, Rate, endpoint, merchant, offer, repayment};
use runtime::simulated;
use wire::convert::{customer_of, endpoint_of};

use super::{Client, HOLDS_MAX};
use crate::accounts::{self, OPENING};
use crate::bank;

/// The maximum number of shares in an envelope.
const SHARES_MAX: u64 = 8;

/// The number of known envelopes from which one is chosen for claiming.
const CLAIMED_OF: usize = 10;

/// An autopay is set up at least this many milliseconds before it is due, or not at all.
const SET_BEFORE_MS: u64 = 500;

/// The number of attempts, about a second apart, to refund a card-paid charge. The first ones come
/// before the bank has paid.
const CARD_REFUNDS: u64 = 7;

/// Merchant fee rates, in parts per million: the usual rate, and higher ones that leave less for
/// shares and refunds.
const FEES_PPM: [u32; 3] = [6_000, 38_000, 250_000];

impl Client {
    /// Sends an envelope, or picks a known one. Then sends concurrent claims, possibly more than it
    /// has shares.
    pub(super) async fn envelope(&mut self) {
        // SDK sessions cannot create an envelope: that needs a gateway's service.
        let sent = if self.session.is_sdk() { None } else { self.send_envelope().await };
        let known = self.oracle().envelopes(CLAIMED_OF);
        let Some(order) = sent.or_else(|| self.session.rng.pick(&known)) else { return };
        let claims = self.session.rng.between(1, SHARES_MAX.saturating_add(2));
        let requests: Vec<Request> = (0..claims).map(|_| self.claim(order)).collect();
        self.all_at_once(requests).await;
    }

    async fn send_envelope(&mut self) -> Option<OrderId> {
        let (sender, slot) = (self.account(), self.account().slot());
        let shares = self.session.rng.between(1, SHARES_MAX);
        let minor = self.session.rng.between(shares, OPENING / 20);
        let total = Amount::from_minor(minor).expect("at least one for each");
        let split = if self.session.rng.happens(500) { Split::Lucky } else { Split::Even };
        let order = self.order(AccountKind::Envelope, slot);
        let shares = u16::try_from(shares).expect("a few");
        let terms = Terms { sender, total, shares, split }.encode();
        let (currency, seed) = (Currency::CNY, [self.session.rng.draw().to_le_bytes(); 4]);
        let seed = *seed.as_flattened().first_chunk().expect("four times eight");
        let make = self.request(Command::Make { order, currency, terms, seed });
        let leg = Leg { debit: sender, credit: order.payee(), amount: total };
        let pay = self.request(accounts::transfer(leg));
        self.session.create_and_pay(make, pay).await.ok()?;
        self.oracle().sent(order);
        Some(order)
    }

    fn claim(&mut self, order: OrderId) -> Request {
        let receiver = self.account();
        self.claim_for(order, receiver)
    }

    pub(super) fn claim_for(&mut self, order: OrderId, receiver: AccountId) -> Request {
        self.request(Command::Act { order, action: Action::Open { receiver }.encode() })
    }

    /// A unique order id.
    pub(super) fn order(&self, kind: AccountKind, slot: Slot) -> OrderId {
        let number = self.session.number.saturating_mul(HOLDS_MAX).saturating_add(self.asked);
        OrderId::new(kind, u128::from(number) << 16, slot)
    }

    /// Creates an order with a fixed random seed.
    pub(super) async fn make(&mut self, order: OrderId, terms: Vec<u8>) -> bool {
        let (currency, seed) = (Currency::CNY, [0; 32]);
        let make = self.request(Command::Make { order, currency, terms, seed });
        self.session.ask(make).await.is_ok()
    }

    /// Creates an order and pays it. Returns whether both succeeded.
    pub(super) async fn make_and_pay(
        &mut self,
        order: OrderId,
        terms: Vec<u8>,
        debit: AccountId,
        amount: Amount,
    ) -> bool {
        if !self.make(order, terms).await {
            return false;
        }
        let pay = accounts::transfer(Leg { debit, credit: order.payee(), amount });
        let pay = self.request(pay);
        self.session.ask(pay).await.is_ok()
    }

    /// Sends an offer. Accepts and returns then race, each possibly several times.
    pub(super) async fn offer(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let sender = self.account();
        let (receiver, amount) = (self.other_than(sender), self.amount(OPENING / 20));
        let terms = offer::Terms { sender, receiver, amount }.encode();
        let order = self.order(AccountKind::Offer, receiver.slot());
        if !self.make_and_pay(order, terms, sender, amount).await {
            return;
        }
        let words = self.session.rng.below(5);
        let requests = (0..words).map(|_| {
            let accepts = self.session.rng.happens(500);
            let action =
                if accepts { offer::Action::Accept { receiver } } else { offer::Action::Return };
            self.request(Command::Act { order, action: action.encode() })
        });
        let requests: Vec<Request> = requests.collect();
        self.all_at_once(requests).await;
    }

    /// Creates and pays a charge. Refunds, profit shares and the settlement then race. Partners may
    /// return part of their shares.
    pub(super) async fn charge(&mut self) {
        self.charge_at(Rate::ZERO).await;
    }

    /// Like [`Self::charge`], with a fee that the settlement takes and later refunds give back.
    pub(super) async fn charge_with_fee(&mut self) {
        let fee = self.session.rng.pick(&FEES_PPM).and_then(Rate::from_ppm);
        self.charge_at(fee.expect("each rate is below 100 %")).await;
    }

    async fn charge_at(&mut self, fee: Rate) {
        // SDK sessions do not carry charges.
        if self.session.is_sdk() {
            return;
        }
        let merchant = self.account();
        let (payer, amount) = (self.other_than(merchant), self.amount(OPENING / 20));
        let is_shared = self.session.rng.happens(400);
        let share_cap =
            if is_shared { Rate::from_ppm(900_000).expect("most of it") } else { Rate::ZERO };
        let terms = merchant::Terms { merchant, amount, fee, share_cap }.encode();
        let order = self.order(AccountKind::Charge, merchant.bucket(self.asked.into()).slot());
        // Card-paid charges are not settled here, so no fee would be taken.
        if fee == Rate::ZERO && self.session.rng.happens(200) {
            if self.make(order, terms).await {
                self.pay_by_card(order, payer, amount).await;
            }
            return;
        }
        if !self.make_and_pay(order, terms, payer, amount).await {
            return;
        }
        let (mut actions, mut shares) = (vec![merchant::Action::Settle], Vec::new());
        for _ in 0..self.session.rng.between(1, 4) {
            let part = self.amount(amount.minor());
            actions.push(if is_shared && self.session.rng.happens(500) {
                let share = (self.other_than(merchant), part);
                shares.push(share);
                merchant::Action::Share(vec![share])
            } else {
                merchant::Action::Refund(part)
            });
        }
        let act = |action: merchant::Action| Command::Act { order, action: action.encode() };
        let requests: Vec<Request> =
            actions.into_iter().map(|action| self.request(act(action))).collect();
        self.all_at_once(requests).await;
        // The first share is returned twice.
        let returns = shares.iter().chain(shares.first());
        let mut legs: Vec<Leg> = returns
            .map(|&(debit, amount)| Leg { debit, credit: order.return_payee(), amount })
            .collect();
        if order.slot() != merchant.slot() {
            legs.extend([Leg { debit: merchant, credit: order.refund_payee(), amount }; 3]);
        }
        if !legs.is_empty() {
            self.pay_settled(order, &legs).await;
        }
        if self.session.rng.happens(500) {
            self.refund_by_number(order, merchant, amount).await;
        }
    }

    /// Pays a charge by card while the merchant refunds parts of it. The merchant then closes it,
    /// which shows for certain whether it was paid.
    async fn pay_by_card(&mut self, order: OrderId, payer: AccountId, amount: Amount) {
        let card = self.bank_card(bank::paying_token_of(payer));
        let from = Some(self.bind(payer, CardId(3), card).await);
        let (payee, currency) = (order.payee(), Currency::CNY);
        let (way, is_confirmed, until) = (Way::Online, false, None);
        let payment = Payment { payee, amount, currency, way, is_confirmed, from, until };
        let action = customer::Action::Pay(payment).encode();
        let pay = self.request(Command::Act { order: customer_of(TenantId(0), payer), action });
        let Ok(posted) = self.session.ask(pay).await else { return };
        let made = posted.made(AccountKind::Repayment, payer.slot());
        self.session.cluster.plan.outside.bank.announce(made);
        for _ in 0..CARD_REFUNDS {
            simulated::sleep(self.session.rng.time(500, 1_500)).await;
            let action = merchant::Action::Refund(self.amount(amount.minor())).encode();
            self.ask(Command::Act { order, action }).await;
        }
        let close = self.request(Command::Act { order, action: merchant::Action::Close.encode() });
        let _remembered = self.session.ask(close).await;
    }

    /// Partners return shares of a charge, and the merchant funds refunds. Each pays up to its
    /// leg's amount, and together they often pay too much. The charge is settled first, so that the
    /// final balances do not depend on the order.
    async fn pay_settled(&mut self, order: OrderId, legs: &[Leg]) {
        let action = merchant::Action::Settle.encode();
        let settle = self.request(Command::Act { order, action });
        if !matches!(self.session.ask(settle).await, Ok(_) | Err(Rejection::SharingFinished)) {
            return;
        }
        let mut requests = Vec::new();
        for most in legs {
            let leg = Leg { amount: self.amount(most.amount.minor()), ..*most };
            requests.push(self.request(accounts::transfer(leg)));
        }
        self.all_at_once(requests).await;
    }

    /// Repays a card. The bank's decision is checked later.
    pub(super) async fn repayment(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let (payer, slot) = (self.account(), self.account().slot());
        let amount = self.amount(OPENING / 20);
        let to = self.bank_card("tok_1".to_owned());
        if self.session.rng.happens(500) {
            let card = self.bind(payer, CardId(1), to).await;
            let (kind, from, currency) = (Kind::Repayment, None, Currency::CNY);
            let wanted = Wanted { kind, card, from, amount, currency };
            // The customer record creates the repayment and pays it, in one entry.
            return self.ask_customer(payer, customer::Action::Move(wanted)).await;
        }
        let (kind, fee, from, to) = (Kind::Repayment, 0, None, Some(to));
        let (payee, counted) = (None, None);
        let terms =
            repayment::Terms { kind, account: payer, amount, fee, from, to, payee, counted }
                .encode();
        let order = self.order(AccountKind::Repayment, slot);
        let _remembered = self.make_and_pay(order, terms, payer, amount).await;
    }

    /// Sets up autopay for the one minute that begins during the fault phase.
    pub(super) async fn autopay(&mut self) {
        let Some(minute) = self.autopay_minute() else { return };
        let account = self.account();
        let to = self.bank_card(bank::token_of(account));
        let card = self.bind(account, CardId(2), to).await;
        // A third of the accounts plan that repayment instead. No account does both, so each pays at most once.
        if account.to_u128().is_multiple_of(3) {
            let entries = vec![(Time(self.draw.calendar().due_ms), self.amount(OPENING / 20))];
            let plan = customer::NewPlan { card, from: None, currency: Currency::CNY, entries };
            let action = customer::Action::Card(customer::CardAction::SetPlan(plan));
            return self.ask_customer(account, action).await;
        }
        let schedule = Schedule {
            day: 1,
            minute,
            part: Part::Fixed(self.amount(OPENING / 20)),
            or_card: None,
        };
        self.ask_customer(account, customer::Action::Autopay(card, Some(schedule))).await;
    }

    /// The autopay's minute of the day. `None` if it is too late to set it up, or this client uses
    /// an SDK session.
    pub(super) fn autopay_minute(&self) -> Option<u16> {
        let calendar = self.draw.calendar();
        let is_late = calendar.honest_ms().saturating_add(SET_BEFORE_MS) > calendar.due_ms;
        let today = BusinessDate::at(Time(calendar.due_ms));
        let minute = calendar.due_ms.saturating_sub(today.start().0) / 60_000;
        u16::try_from(minute).ok().filter(|_| !is_late && !self.session.is_sdk())
    }

    pub(super) fn bank_card(&mut self, card: String) -> BankCard {
        let window_ms = u32::try_from(self.session.rng.between(1_000, 30_000)).expect("it fits");
        BankCard { bank: bank::NUMBER, card, window_ms }
    }

    /// Binds a card, and creates the customer record if needed.
    pub(super) async fn bind(&mut self, account: AccountId, id: CardId, card: BankCard) -> CardId {
        let order = customer_of(TenantId(0), account);
        // Another client may have created the record.
        let _known = self.make(order, customer::Terms { account }.encode()).await;
        let BankCard { bank, card: token, window_ms } = card;
        let (brand, last_four, is_others, label) = (String::new(), 0, false, String::new());
        let card = Card {
            id,
            bank,
            token,
            window_ms,
            brand,
            last_four,
            fingerprint: None,
            is_others,
            label,
        };
        self.ask_customer(account, customer::Action::Bind(card)).await;
        id
    }

    pub(super) async fn ask_customer(&mut self, account: AccountId, action: customer::Action) {
        let order = customer_of(TenantId(0), account);
        self.ask(Command::Act { order, action: action.encode() }).await;
    }

    /// Pays through a customer record, which counts towards its limits. One payee in ten does not
    /// exist, and that money is returned.
    pub(super) async fn pay_within_limits(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let payer = self.account();
        let order = customer_of(TenantId(0), payer);
        let _known = self.make(order, customer::Terms { account: payer }.encode()).await;
        let mut requests = Vec::new();
        for _ in 0..self.session.rng.between(1, 5) {
            let credit = self.other_than(payer);
            let is_nobody = self.session.rng.happens(100);
            let payee = if is_nobody { accounts::nobody(credit.slot()) } else { credit };
            let (amount, currency) = (self.amount(OPENING / 20), Currency::CNY);
            let (way, is_confirmed, from, until) = (Way::Online, false, None, None);
            let payment = Payment { payee, amount, currency, way, is_confirmed, from, until };
            let action = customer::Action::Pay(payment).encode();
            requests.push(self.request(Command::Act { order, action }));
        }
        self.session.ask_or_give_up(requests).await;
    }

    /// Creates an account's webhook endpoint, or replays some events if it already exists.
    pub(super) async fn endpoint(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let (account, url) = (self.account(), "https://receiver.example/".to_owned());
        let order = endpoint_of(TenantId(0), account);
        if self.make(order, endpoint::Terms { account, url }.encode()).await {
            return;
        }
        let index = self.session.rng.below(1_000);
        let action = endpoint::Action::Replay(EventPlace { index, number: 0 }).encode();
        self.ask(Command::Act { order, action }).await;
    }

    /// Stops all webhook endpoints, so that the cluster can become quiescent.
    pub(crate) async fn stop_endpoints(&mut self) {
        let promises = self.oracle().promises();
        let made = promises.iter().flatten().filter_map(|promise| {
            let Command::Make { order, .. } = &promise.request.command else { return None };
            Some(*order).filter(|order| order.kind() == Some(AccountKind::Endpoint))
        });
        for order in made.collect::<BTreeSet<OrderId>>() {
            self.ask(Command::Act { order, action: endpoint::Action::Stop.encode() }).await;
        }
    }

    /// A payment races a gateway's denial of it under the same key. The first to arrive decides the
    /// outcome.
    pub(super) async fn deny(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let request = self.payment();
        let denial = request.denied().expect("a transfer is short");
        let mut other = self.session.clone();
        let _same = join(self.session.ask(request), other.ask(denial)).await;
    }
}
