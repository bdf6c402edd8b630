//! The operator's work on bank files: booking unexpected payments, clearing suspense, and settling
//! days. Each command is sent under several keys, and must take effect once.

use ledger::{Amount, Command, Currency, Key, Leg, Order, OrderId, Request, TenantId, Time, codec};
use products::BusinessDate;
use products::bank::{Fate, Word};
use products::repayment::{self, Action, Body};
use wire::convert::{
    Banks, KnownBank, bank_settlement, clearing_id, late_id, late_payment, unasked_id,
    unasked_payment,
};
use wire::proto::cluster::OrderQuestion;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::v1;

use super::Client;
use crate::accounts::{self, OPENING};
use crate::bank::{self, Bank, Flow, Surprise};

/// The bank's name in API requests.
const BANK: &str = "bank";

/// A placeholder key for requests that are only converted into commands. Each real request gets its
/// own key.
const NO_KEY: &str = "none";

/// The payments per thousand that are left in suspense.
const LEFT: u64 = 300;

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

impl Client {
    /// Adds a payment to a file, although the bank had declined it and the ledger recorded it as
    /// failed.
    ///
    /// A failed repayment stays open for three days, which is longer than any run. So half of these
    /// payments are reported to the open repayment. For the rest, the operator treats the repayment
    /// as ended, and creates the order that a gateway would create then.
    pub(super) async fn pay_late(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let declined = self.bank().declined();
        let Some((id, flow, minor)) = self.session.rng.pick(&declined) else {
            return self.start_card_payment().await;
        };
        let Some((order, now)) = self.read_order(id).await else { return };
        let (side, body) = (flow.side(), Body::of(&order));
        let payment = body.course.and_then(|course| course.payment(side));
        if payment.is_none_or(|payment| payment.fate() != Fate::Failed) {
            return;
        }
        let is_apart = self.session.rng.happens(500);
        let booked_by = if is_apart { late_id(id, side) } else { id };
        let owner = (flow == Flow::FromCard).then_some(body.terms.account);
        if !self.bank().list(Surprise { declined: Some(id), booked_by, flow, minor, owner }) {
            return;
        }
        let ended = if is_apart {
            Some(Order { ended_at: Some(now), ..order })
        } else {
            let action = Action::Hear(side, Word::Paid).encode();
            self.tell(&Command::Act { order: id, action }).await;
            // A gateway checks whether its report came too late. This one did not, so there must be
            // nothing left to book.
            self.read_order(id).await.map(|(order, _)| order)
        };
        let book = ended.and_then(|ended| late_payment(Key::from_digest([0; 16]), &ended, side));
        if let Some(book) = book {
            self.tell(&book.request.command).await;
        }
        self.clear(booked_by).await;
    }

    /// Starts a card payment, which the bank may decline.
    async fn start_card_payment(&mut self) {
        if self.session.rng.happens(500) {
            self.repayment().await;
        } else {
            self.top_up().await;
        }
    }

    /// Adds a payment that was never requested to a file.
    pub(super) async fn pay_unrequested(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let (flow, minor) = (self.flow(), self.amount(OPENING / 20).minor());
        let reference = format!("unasked-{}-{}", self.session.number, self.asked);
        let booked_by = unasked_id(TenantId(0), bank::NUMBER, &reference);
        if !self.bank().list(Surprise { declined: None, booked_by, flow, minor, owner: None }) {
            return;
        }
        let asked = v1::WriteDownPaymentRequest {
            idempotency_key: NO_KEY.to_owned(),
            bank: BANK.to_owned(),
            reference,
            amount: Some(money(minor)),
            is_funding: flow == Flow::FromCard,
        };
        let book = unasked_payment(&asked, TenantId(0), &banks()).expect("its fields are valid");
        self.tell(&book.request.command).await;
        self.clear(booked_by).await;
    }

    /// Usually clears what an order has booked to suspense. Several accounts race, and at most one
    /// may succeed.
    async fn clear(&mut self, booked_by: OrderId) {
        if self.session.rng.happens(LEFT) {
            return;
        }
        let Some((booked, now)) = self.read_order(booked_by).await else { return };
        let Some(terms) = repayment::clearing(&booked, now) else { return };
        let (order, currency) = (clearing_id(booked_by), Currency::CNY);
        let make = Command::Make { order, currency, terms: terms.encode(), seed: [0; 32] };
        let owed = terms.to.is_some().then_some(terms.amount);
        // The second attempt must not start the clearing again.
        for _ in 0..2 {
            self.ask(make.clone()).await;
            let count = self.session.rng.between(1, 3);
            let requests: Vec<Request> = (0..count).map(|_| self.clearing(order, owed)).collect();
            self.all_at_once(requests).await;
        }
    }

    /// A random account pays what is owed, or else receives what the bank has collected.
    fn clearing(&mut self, order: OrderId, owed: Option<Amount>) -> Request {
        let account = self.account();
        self.request(match owed {
            Some(amount) => {
                accounts::transfer(Leg { debit: account, credit: order.payee(), amount })
            }
            None => Command::Act { order, action: Action::Release(account).encode() },
        })
    }

    /// Closes a bank day and settles it. Then tries to settle it again with another total.
    pub(super) async fn settle_day(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let flow = self.flow();
        let Some((number, minor)) = self.bank().end_day(flow) else {
            return self.start_card_payment().await;
        };
        let now = Time(self.draw.calendar().honest_ms());
        let date = BusinessDate::at(now.minus_ms(number.saturating_mul(DAY_MS)));
        let settle = settlement(flow, date, minor, now);
        if let Command::Make { order, .. } = &settle {
            self.bank().announce(*order);
        }
        self.tell(&settle).await;
        self.ask(settlement(flow, date, minor.saturating_add(1), now)).await;
    }

    /// Sends a command under several keys at once, and then under one more.
    async fn tell(&mut self, command: &Command) {
        let keys = self.session.rng.between(1, 3);
        let requests: Vec<Request> = (0..keys).map(|_| self.request(command.clone())).collect();
        self.all_at_once(requests).await;
        self.ask(command.clone()).await;
    }

    /// Reads an order and the log time. `None` if the read fails or the order does not exist.
    async fn read_order(&mut self, id: OrderId) -> Option<(Order, Time)> {
        let shard = self.session.cluster.plan.shards.shard(id.slot());
        let order = id.to_u128().to_be_bytes().to_vec().into();
        let question = Question::Order(OrderQuestion { order, tenant: 0 });
        let reply = self.session.read(shard, question).await?;
        let Some(Answer::Order(bytes)) = &reply.answer else { return None };
        Some((codec::get_hot::<Order>(bytes).ok()?, Time(reply.time_ms)))
    }

    fn flow(&mut self) -> Flow {
        if self.session.rng.happens(500) { Flow::FromCard } else { Flow::ToCard }
    }

    fn bank(&self) -> &Bank {
        &self.session.cluster.plan.outside.bank
    }
}

/// The command that a gateway builds to settle one direction of a bank day.
fn settlement(flow: Flow, date: BusinessDate, minor: u64, now: Time) -> Command {
    let asked = v1::SettleBankDayRequest {
        idempotency_key: NO_KEY.to_owned(),
        bank: BANK.to_owned(),
        date: date.to_string(),
        amount: Some(money(minor)),
        is_funding: flow == Flow::FromCard,
    };
    bank_settlement(&asked, &banks(), now).expect("its fields are valid").request.command
}

fn banks() -> Banks {
    let known = KnownBank { number: bank::NUMBER, window_ms: 1_000 };
    std::iter::once((BANK.to_owned(), known)).collect()
}

fn money(minor: u64) -> v1::Money {
    let units_minor = i64::try_from(minor).expect("a run's amounts are small");
    v1::Money { currency_code: Currency::CNY.code().to_owned(), units_minor }
}
