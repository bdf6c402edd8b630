//! What an operator does with the bank's files: he books what the ledger did not expect, clears suspense, and settles days. He says
//! everything under several keys, as one does who has forgotten the first.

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

/// What an operator calls the bank.
const BANK: &str = "bank";

/// Stands for a key in what is only converted: each request gets one of its own.
const NO_KEY: &str = "none";

/// Of a thousand payments in suspense, so many are left there.
const LEFT: u64 = 300;

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

impl Client {
    /// A file lists a payment that the bank had declined, and the ledger had believed it.
    ///
    /// A repayment that has failed stays open for three days, which no run lasts. So half of them are told, as within those days; of the
    /// others the operator takes it that they have ended, and makes the order that a gateway would make then.
    pub(super) async fn pay_late(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let declined = self.bank().declined();
        let Some((id, flow, minor)) = self.session.rng.pick(&declined) else {
            return self.give_cause().await;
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
            // A gateway looks whether its word came too late. This one did not, so there must be nothing more to book.
            self.read_order(id).await.map(|(order, _)| order)
        };
        let book = ended.and_then(|ended| late_payment(Key::from_digest([0; 16]), &ended, side));
        if let Some(book) = book {
            self.tell(&book.request.command).await;
        }
        self.clear(booked_by).await;
    }

    /// Asks the bank for something that it may decline.
    async fn give_cause(&mut self) {
        if self.session.rng.happens(500) {
            self.repayment().await;
        } else {
            self.top_up().await;
        }
    }

    /// A file lists a payment that nobody has asked for.
    pub(super) async fn pay_unasked(&mut self) {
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
        let book = unasked_payment(&asked, TenantId(0), &banks()).expect("its fields are sound");
        self.tell(&book.request.command).await;
        self.clear(booked_by).await;
    }

    /// Mostly clears what an order has booked to suspense, if it has: for several accounts at once, of which one may succeed.
    async fn clear(&mut self, booked_by: OrderId) {
        if self.session.rng.happens(LEFT) {
            return;
        }
        let Some((booked, now)) = self.read_order(booked_by).await else { return };
        let Some(terms) = repayment::clearing(&booked, now) else { return };
        let (order, currency) = (clearing_id(booked_by), Currency::CNY);
        let make = Command::Make { order, currency, terms: terms.encode(), seed: [0; 32] };
        let owed = terms.to.is_some().then_some(terms.amount);
        // The second time it must not begin anew.
        for _ in 0..2 {
            self.ask(make.clone()).await;
            let count = self.session.rng.between(1, 3);
            let requests: Vec<Request> = (0..count).map(|_| self.clearing(order, owed)).collect();
            self.all_at_once(requests).await;
        }
    }

    /// Somebody pays what is owed; or else he is given what the bank has taken in.
    fn clearing(&mut self, order: OrderId, owed: Option<Amount>) -> Request {
        let account = self.account();
        self.request(match owed {
            Some(amount) => {
                accounts::transfer(Leg { debit: account, credit: order.payee(), amount })
            }
            None => Command::Act { order, action: Action::Release(account).encode() },
        })
    }

    /// The bank ends a day, and it is settled. Then somebody settles it with another sum.
    pub(super) async fn settle_day(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let flow = self.flow();
        let Some((number, minor)) = self.bank().end_day(flow) else {
            return self.give_cause().await;
        };
        let now = Time(self.draw.calendar().honest_ms());
        let date = BusinessDate::at(now.minus_ms(number.saturating_mul(DAY_MS)));
        let settle = settlement((flow, date), minor, now);
        if let Command::Make { order, .. } = &settle {
            self.bank().announce(*order);
        }
        self.tell(&settle).await;
        self.ask(settlement((flow, date), minor.saturating_add(1), now)).await;
    }

    /// Asks for the same under several keys at once, and then under one more.
    async fn tell(&mut self, command: &Command) {
        let keys = self.session.rng.between(1, 3);
        let requests: Vec<Request> = (0..keys).map(|_| self.request(command.clone())).collect();
        self.all_at_once(requests).await;
        self.ask(command.clone()).await;
    }

    /// An order and the log time, if somebody answers and has it.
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

/// What a gateway asks the ledger when one side of a day is to be settled.
fn settlement((flow, date): (Flow, BusinessDate), minor: u64, now: Time) -> Command {
    let asked = v1::SettleBankDayRequest {
        idempotency_key: NO_KEY.to_owned(),
        bank: BANK.to_owned(),
        date: date.to_string(),
        amount: Some(money(minor)),
        is_funding: flow == Flow::FromCard,
    };
    bank_settlement(&asked, &banks(), now).expect("its fields are sound").request.command
}

fn banks() -> Banks {
    let known = KnownBank { number: bank::NUMBER, window_ms: 1_000 };
    std::iter::once((BANK.to_owned(), known)).collect()
}

fn money(minor: u64) -> v1::Money {
    let units_minor = i64::try_from(minor).expect("a run's amounts are small");
    v1::Money { currency_code: Currency::CNY.code().to_owned(), units_minor }
}
