//! The simulated bank, shared by all nodes. It answers slowly, drops requests and replies, pays
//! late, and declines.
//!
//! It executes each payment reference at most once. Its daily files may contradict its answers
//! (`bank/files.rs`).

pub(crate) mod bills;
mod files;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use ledger::{AccountId, Order, OrderId, Time};
use products::ExternalResult;
use products::bank::Word;
use products::repayment::{self, Action, BankCall, Body, bank_call};
use runtime::simulated;

use crate::machine::Calendar;
use crate::rng::Rng;

pub(crate) use files::Surprise;

/// The bank's number in the cluster's configuration.
pub(crate) const NUMBER: u16 = 1;

/// Per thousand calls: how many are lost before the bank sees them, and how many lose their reply.
const UNHEARD: u64 = 100;
const UNTOLD: u64 = 100;

/// Declined payments per thousand.
const DECLINED: u64 = 150;

/// The maximum delay of a reply, and the maximum time until a payment is made, in milliseconds.
const ANSWER_MS: u64 = 400;
const LATER_MS: u64 = 6_000;

/// From this inquiry on, the bank loses no call or reply.
const RELIABLE_FROM: u32 = 2;

/// When the payment is made, by the bank's clock. `None` if it is declined.
type Decision = Option<u64>;

/// A handle to the bank. Clones share its state.
#[derive(Clone, Debug)]
pub(crate) struct Bank(Arc<Mutex<State>>);

#[derive(Debug)]
struct State {
    rng: Rng,
    calendar: Calendar,
    payments: BTreeMap<(OrderId, Flow), Payment>,
    announced: Vec<OrderId>,
    /// Keyed by the declined repayment, or else by the order that books the payment.
    surprises: BTreeMap<OrderId, Surprise>,
    /// The total of each closed bank day, in minor units.
    days: BTreeMap<Flow, Vec<u64>>,
}

/// The direction of a payment. A payment is identified by its order and its direction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Flow {
    FromCard,
    ToCard,
}

/// A payment that the ledger requested.
#[derive(Clone, Debug)]
struct Payment {
    card: String,
    minor: u64,
    decision: Decision,
}

/// The token of a card with autopay. It encodes the account, because no client sees the orders that
/// autopay creates.
pub(crate) fn token_of(account: AccountId) -> String {
    format!("{BY_ITSELF}{:032x}", account.to_u128())
}

/// The token of a card that pays charges. It encodes the account, because no client sees the refund
/// orders.
pub(crate) fn paying_token_of(account: AccountId) -> String {
    format!("{PAYING}{:032x}", account.to_u128())
}

/// The token of a card that funds an autopay.
pub(crate) fn funding_token_of(account: AccountId) -> String {
    format!("{FUNDING}{:032x}", account.to_u128())
}

/// The token of a card that pays service orders.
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

    /// The time at which the run's autopays fall due.
    pub(crate) fn due(&self) -> Time {
        Time(self.lock().calendar.due_ms)
    }

    /// Registers an order that no balance shows while it is pending: a card payment, the booking of
    /// a bank file, or a customer record whose autopay may debit a card.
    pub(crate) fn announce(&self, payment: OrderId) {
        self.lock().announced.push(payment);
    }

    /// All registered orders, whether or not the bank was called for them.
    pub(crate) fn announced(&self) -> Vec<OrderId> {
        self.lock().announced.clone()
    }

    /// The amount that the bank moved for an order, in minor units, if it made that payment.
    pub(crate) fn made(&self, order: OrderId, flow: Flow) -> Option<u64> {
        let state = self.lock();
        let payment = state.payments.get(&(order, flow))?;
        payment.decision.map(|_| payment.minor)
    }

    /// Like [`Self::made`], for all orders.
    pub(crate) fn all_made(&self, flow: Flow) -> BTreeMap<OrderId, u64> {
        let state = self.lock();
        let payments = state.payments.iter();
        let made =
            payments.filter(|((_, its), payment)| *its == flow && payment.decision.is_some());
        made.map(|((order, _), payment)| (*order, payment.minor)).collect()
    }

    /// The autopays that the bank paid: the account, and the amount in minor units.
    pub(crate) fn paid_by_itself(&self) -> Vec<(AccountId, u64)> {
        self.paid_to(BY_ITSELF)
    }

    /// The refunds to cards: the account, and the amount in minor units.
    pub(crate) fn refunded(&self) -> Vec<(AccountId, u64)> {
        self.paid_to(PAYING)
    }

    /// The card debits that funded autopays: the order, the account, and the amount in minor units.
    pub(crate) fn funded_by_itself(&self) -> Vec<(OrderId, AccountId, u64)> {
        self.taken_from(FUNDING)
    }

    /// The card debits for service orders, in the same form.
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

    /// Performs a leader's external call for an order, and returns the bank's replies, if any.
    pub(crate) async fn run(self, order: &Order) -> Vec<ExternalResult> {
        let Some(call) = bank_call(order) else { return Vec::new() };
        let (reference, side) = (call.reference, call.side);
        let inquiries = call.payment.inquiries();
        // The same reply about an order's second payment needs another key, or it would count as a
        // retry.
        let is_second = side == repayment::Bank::Cards && Body::of(order).terms.from.is_some();
        let second = if is_second { " second" } else { "" };
        let heard = self.answer(call).await.into_iter().filter_map(|word| {
            let key =
                wire::convert::key(&format!("{reference}{second} {inquiries} {word:?}")).ok()?;
            Some(ExternalResult { action: Action::Hear(side, word).encode(), key })
        });
        heard.collect()
    }

    /// The bank's replies, after a delay. Empty if the call or the reply is lost.
    async fn answer(self, call: BankCall) -> Vec<Word> {
        let is_polite = call.payment.inquiries() >= RELIABLE_FROM;
        let (pause, is_unheard, is_untold) = {
            let rng = &mut self.lock().rng;
            let errs = |parts, rng: &mut Rng| !is_polite && rng.happens(parts);
            (rng.time(0, ANSWER_MS), errs(UNHEARD, rng), errs(UNTOLD, rng))
        };
        simulated::sleep(pause).await;
        if is_unheard {
            return Vec::new();
        }
        let words = self.lock().act(&call);
        if is_untold { Vec::new() } else { words }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Starts a new payment if its cut-off has not passed, and returns the payment's status.
    fn act(&mut self, call: &BankCall) -> Vec<Word> {
        let (now, until) = (self.calendar.honest_ms(), call.payment.cut_off().0);
        let flow = match call.side {
            repayment::Bank::Payers => Flow::FromCard,
            repayment::Bank::Cards => Flow::ToCard,
        };
        let decision = match self.payments.get(&(call.reference, flow)) {
            Some(payment) => payment.decision,
            None if until <= now => return vec![Word::NotFound, Word::NotInFile],
            None => {
                let is_declined = self.rng.happens(DECLINED);
                let later = now.saturating_add(self.rng.below(LATER_MS));
                let decision = (!is_declined).then_some(later.min(until.saturating_sub(1)));
                let (card, minor) = (call.card.clone(), call.amount.minor());
                self.payments.insert((call.reference, flow), Payment { card, minor, decision });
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
