//! The bank whose cards are repaid: every node's leaders ask the same one. It takes its time, forgets to answer, pays later than it was
//! asked, and declines. Whatever it does, it does once for each name. Its files may say otherwise (`bank/files.rs`).

pub(crate) mod bills;
mod files;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use ledger::{AccountId, Order, OrderId, Time};
use products::ExternalResult;
use products::bank::Word;
use products::repayment::{self, Action, BankCall, Body, errand};
use runtime::simulated;

use crate::machine::Calendar;
use crate::rng::Rng;

pub(crate) use files::Surprise;

/// What the cluster's configuration would call it.
pub(crate) const NUMBER: u16 = 1;

/// Of a thousand questions, so many are not heard, and so many are not answered.
const UNHEARD: u64 = 100;
const UNTOLD: u64 = 100;

/// Of a thousand payments, so many are declined.
const DECLINED: u64 = 150;

/// How long an answer takes, and how much later than it was asked a payment is made at the most, in milliseconds.
const ANSWER_MS: u64 = 400;
const LATER_MS: u64 = 6_000;

/// From this inquiry on it pulls itself together.
const POLITE_FROM: u32 = 2;

/// When it makes a payment, by its own clock; never, if it has declined.
type Decision = Option<u64>;

/// A bank. Clones are the same one.
#[derive(Clone, Debug)]
pub(crate) struct Bank(Arc<Mutex<State>>);

#[derive(Debug)]
struct State {
    rng: Rng,
    calendar: Calendar,
    payments: BTreeMap<(OrderId, Flow), Payment>,
    announced: Vec<OrderId>,
    /// By the repayment for which each was declined, or else by the order that books it.
    surprises: BTreeMap<OrderId, Surprise>,
    /// What each day that has ended adds up to, in minor units.
    days: BTreeMap<Flow, Vec<u64>>,
}

/// Which way a payment goes. With its order that is its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Flow {
    FromCard,
    ToCard,
}

/// A payment that it was asked for.
#[derive(Clone, Debug)]
struct Payment {
    /// What it calls the card.
    card: String,
    minor: u64,
    decision: Decision,
}

/// What it calls a card that is repaid by itself: that names the account, for nobody hears of such a repayment.
pub(crate) fn token_of(account: AccountId) -> String {
    format!("{BY_ITSELF}{:032x}", account.to_u128())
}

/// The same of a card that pays: nobody hears of the orders that refund it.
pub(crate) fn paying_token_of(account: AccountId) -> String {
    format!("{PAYING}{:032x}", account.to_u128())
}

/// The same of a card that pays for one that is repaid by itself.
pub(crate) fn funding_token_of(account: AccountId) -> String {
    format!("{FUNDING}{:032x}", account.to_u128())
}

/// The same of a card that pays service orders.
pub(crate) fn service_token_of(account: AccountId) -> String {
    format!("{SERVICES}{:032x}", account.to_u128())
}

const SERVICES: &str = "serves_";
const FUNDING: &str = "funds_";
const BY_ITSELF: &str = "auto_";
const PAYING: &str = "pays_";

impl Bank {
    pub(crate) fn new(seed: u64, calendar: Calendar) -> Self {
        let (rng, payments) = (Rng::of(seed, "bank"), BTreeMap::new());
        let (announced, surprises, days) = (Vec::new(), BTreeMap::new(), BTreeMap::new());
        Self(Arc::new(Mutex::new(State { rng, calendar, payments, announced, surprises, days })))
    }

    /// When what falls due in the run does.
    pub(crate) fn due(&self) -> Time {
        Time(self.lock().calendar.due_ms)
    }

    /// Notes an order that no balance shows while it waits: a payment by a card, what books a file, or the record of somebody for
    /// whom a card may pay by itself.
    pub(crate) fn announce(&self, payment: OrderId) {
        self.lock().announced.push(payment);
    }

    /// All of those, whether it has heard of them or not.
    pub(crate) fn announced(&self) -> Vec<OrderId> {
        self.lock().announced.clone()
    }

    /// How much it has moved for an order, in minor units, if it has made that payment.
    pub(crate) fn made(&self, order: OrderId, flow: Flow) -> Option<u64> {
        let state = self.lock();
        let payment = state.payments.get(&(order, flow))?;
        payment.decision.map(|_| payment.minor)
    }

    /// The same of all orders.
    pub(crate) fn all_made(&self, flow: Flow) -> BTreeMap<OrderId, u64> {
        let state = self.lock();
        let payments = state.payments.iter();
        let made =
            payments.filter(|((_, its), payment)| *its == flow && payment.decision.is_some());
        made.map(|((order, _), payment)| (*order, payment.minor)).collect()
    }

    /// What it has made of payments that nobody asked for: whose account they came from, and how much they were in minor units.
    pub(crate) fn paid_by_itself(&self) -> Vec<(AccountId, u64)> {
        self.paid_to(BY_ITSELF)
    }

    /// The same of refunds to cards.
    pub(crate) fn refunded(&self) -> Vec<(AccountId, u64)> {
        self.paid_to(PAYING)
    }

    /// What it has taken from cards for those: for which order, whose card it was, and how much in minor units.
    pub(crate) fn funded_by_itself(&self) -> Vec<(OrderId, AccountId, u64)> {
        self.taken_from(FUNDING)
    }

    /// The same for service orders.
    pub(crate) fn taken_for_services(&self) -> Vec<(OrderId, AccountId, u64)> {
        self.taken_from(SERVICES)
    }

    fn taken_from(&self, prefix: &str) -> Vec<(OrderId, AccountId, u64)> {
        let state = self.lock();
        let made = state.payments.iter().filter(|(_, payment)| payment.decision.is_some());
        let own = made.filter_map(|((order, _), Payment { card, minor, .. })| {
            let account = u128::from_str_radix(card.strip_prefix(prefix)?, 16).ok()?;
            Some((*order, AccountId::from_u128(account), *minor))
        });
        own.collect()
    }

    fn paid_to(&self, prefix: &str) -> Vec<(AccountId, u64)> {
        let state = self.lock();
        let payments = state
            .payments
            .iter()
            .filter(|((_, flow), payment)| *flow == Flow::ToCard && payment.decision.is_some());
        let own = payments.filter_map(|(_, Payment { card, minor, .. })| {
            let account = u128::from_str_radix(card.strip_prefix(prefix)?, 16).ok()?;
            Some((AccountId::from_u128(account), *minor))
        });
        own.collect()
    }

    /// Runs a leader's errand: it is asked, and may have something to say.
    pub(crate) async fn run(self, order: &Order) -> Vec<ExternalResult> {
        let Some(errand) = errand(order) else { return Vec::new() };
        let (reference, side) = (errand.reference, errand.side);
        let inquiries = errand.payment.inquiries();
        // The same word about the second payment of an order must not be taken for a repetition.
        let is_second = side == repayment::Bank::Cards && Body::of(order).terms.from.is_some();
        let second = if is_second { " second" } else { "" };
        let heard = self.answer(errand).await.into_iter().filter_map(|word| {
            let key =
                wire::convert::key(&format!("{reference}{second} {inquiries} {word:?}")).ok()?;
            Some(ExternalResult { action: Action::Hear(side, word).encode(), key })
        });
        heard.collect()
    }

    /// What it says, after a while; `None` when it says nothing.
    async fn answer(self, errand: BankCall) -> Vec<Word> {
        let is_polite = errand.payment.inquiries() >= POLITE_FROM;
        let (pause, is_unheard, is_untold) = {
            let rng = &mut self.lock().rng;
            let errs = |parts, rng: &mut Rng| !is_polite && rng.happens(parts);
            (rng.time(0, ANSWER_MS), errs(UNHEARD, rng), errs(UNTOLD, rng))
        };
        simulated::sleep(pause).await;
        if is_unheard {
            return Vec::new();
        }
        let words = self.lock().act(&errand);
        if is_untold { Vec::new() } else { words }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Makes a payment that may still be made, or says what became of it.
    fn act(&mut self, errand: &BankCall) -> Vec<Word> {
        let (now, until) = (self.calendar.honest_ms(), errand.payment.cut_off().0);
        let flow = match errand.side {
            repayment::Bank::Payers => Flow::FromCard,
            repayment::Bank::Cards => Flow::ToCard,
        };
        let decision = match self.payments.get(&(errand.reference, flow)) {
            Some(payment) => payment.decision,
            None if until <= now => return vec![Word::NotFound, Word::NotInFile],
            None => {
                let is_declined = self.rng.happens(DECLINED);
                let later = now.saturating_add(self.rng.below(LATER_MS));
                let decision = (!is_declined).then_some(later.min(until.saturating_sub(1)));
                let (card, minor) = (errand.card.clone(), errand.amount.minor());
                self.payments.insert((errand.reference, flow), Payment { card, minor, decision });
                decision
            }
        };
        match decision {
            None => vec![Word::Declined],
            Some(at) if at <= now => vec![Word::Paid],
            Some(_) => vec![Word::Processing],
        }
    }
}
