//! Customers 客户: the cards that somebody has bound to his account, what he may pay and repay, what is repaid by itself, who he is known to
//! be, and his payment password.
//!
//! What is known of a customer is an order of the ledger's that never has money and never ends. It makes his payments and repayments: an
//! entry either takes the money, counts it against his limits and sends it on its way, or does nothing of it.

pub mod access;
mod autopay;
mod cards;
mod counters;
pub(crate) mod credit;
mod cycle;
mod identity;
mod money;
mod order;
mod owner;
mod password;
mod payment;
mod reminder;
mod services;
mod stored;
pub mod wallet;

use std::fmt;
use std::str::FromStr;

use bincode::{Decode, Encode};
use ledger::{AccountId, AccountKind, Limit, Order, Time, codec};

pub use autopay::{Autopay, Bill, End, MINUTES_A_DAY, Part, Schedule, TRIES_MAX, TRY_AGAIN_MS};
pub use cards::{
    BankVerdict, CODE_ATTEMPTS_MAX, CardAction, CheckId, EntryState, NewPlan, PLAN_ENTRIES_MAX,
    PLAN_MS_MAX, Plan, PlanEntry, SHARED_ACCOUNTS_MAX, VERIFICATION_MS, VERIFICATIONS_A_DAY_MAX,
    Verification,
};
pub use counters::{Count, Counters};
pub use cycle::DECLINES_MAX;
pub use identity::{CLASS_MAX, Identity};
pub use money::FeeQuote;
pub(crate) use order::Customers;
pub use order::{Action, Portion, Terms, Wanted};
pub(crate) use owner::wallets_of_owner;
pub use owner::{OWNER_ACCOUNTS_MAX, Owner};
pub use password::{LOCKED_MS, Password, Proof, SHOWN_MS, TRIES_MAX as PASSWORD_TRIES_MAX};
pub use payment::{Payment, Way};
pub use reminder::REMIND_DAYS_MAX;
pub use services::{PREFERRED_SOURCES_MAX, ServiceAction};

use crate::calendar::BusinessDate;
use crate::service_order::Source;
use crate::used::Used;

/// Cards of one customer at the most.
pub const CARDS_MAX: usize = 16;

/// Bytes of a card's label at the most.
pub const LABEL_BYTES_MAX: usize = 64;

/// What customers of each level, from 1 to 5, may repay and withdraw in a day, in minor units, unless a table says otherwise: 10,000 to
/// 200,000 yuan.
pub const DAY_MAX: [u64; 5] = [1_000_000, 2_000_000, 5_000_000, 10_000_000, 20_000_000];

/// A card's name: what it is called says nothing about its number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct CardId(pub u64);

impl fmt::Display for CardId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "card_{:016x}", self.0)
    }
}

impl fmt::Debug for CardId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// A text that is no card's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a card is named `card_` and 16 hexadecimal digits")]
pub struct NoCard;

impl FromStr for CardId {
    type Err = NoCard;

    fn from_str(text: &str) -> Result<Self, NoCard> {
        let digits = text.strip_prefix("card_").filter(|digits| digits.len() == 16);
        let digits = digits.filter(|digits| digits.bytes().all(|byte| byte.is_ascii_hexdigit()));
        digits.and_then(|digits| u64::from_str_radix(digits, 16).ok()).map(Self).ok_or(NoCard)
    }
}

/// A card that somebody has bound.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Card {
    /// Its name.
    pub id: CardId,
    /// Its bank, by the number that the cluster's configuration gives it.
    pub bank: u16,
    /// What the bank calls it.
    pub token: String,
    /// How long after it was first asked the bank may still pay, in milliseconds.
    pub window_ms: u32,
    /// Whose network it belongs to, such as `unionpay`.
    pub brand: String,
    /// The last four digits of its number.
    pub last_four: u16,
    /// A MAC of its number, where the gateways have a secret: the same on every account of a tenant.
    pub fingerprint: Option<u128>,
    /// Whether it is somebody else's: then less may be repaid at once.
    pub is_others: bool,
    /// What its customer calls it.
    pub label: String,
}

/// What the ledger keeps of a customer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Body {
    /// Who he is among all accounts, if that was said. It stands first, where it is read without the rest.
    pub owner: Option<Owner>,
    /// His account.
    pub account: AccountId,
    /// How far he is trusted, from 1 to 5.
    pub level: u8,
    /// What he lets himself pay, repay and withdraw in a day at the most, in minor units.
    pub day_max: Option<u64>,
    /// His cards, the first bound first.
    pub cards: Vec<Card>,
    /// What is repaid by itself, once a month for each card at the most.
    pub autopays: Vec<Autopay>,
    /// What counts against his limits.
    pub counters: Counters,
    /// His payment password, if he has chosen one.
    pub password: Option<Password>,
    /// Who he is known to be.
    pub identity: Identity,
    /// Each card's latest month of autopay.
    cycles: Vec<cycle::Cycle>,
    /// One for each card at the most.
    reminders: Vec<reminder::Reminder>,
    /// Until when a password check can be used, or 0.
    shown_until: Time,
    wallet: wallet::Wallet,
    card_state: cards::CardState,
    preferred_sources: Vec<Source>,
    consents: Vec<wallet::Consented>,
    access: access::Access,
}

impl Body {
    /// The record of an account of which nothing is known yet.
    #[must_use]
    pub fn new(account: AccountId) -> Self {
        Self {
            owner: None,
            account,
            level: 1,
            day_max: None,
            cards: Vec::new(),
            autopays: Vec::new(),
            counters: Counters::default(),
            password: None,
            identity: Identity::UNKNOWN,
            cycles: Vec::new(),
            reminders: Vec::new(),
            shown_until: Time(0),
            wallet: wallet::Wallet::default(),
            card_state: cards::CardState::default(),
            preferred_sources: Vec::new(),
            consents: Vec::new(),
            access: access::Access::default(),
        }
    }

    /// Reads the customer in an order.
    ///
    /// # Panics
    /// When the order is no customer.
    #[must_use]
    pub fn of(order: &Order) -> Self {
        codec::get_hot(&order.body).expect("a customer's body was written here")
    }

    /// One of his cards.
    #[must_use]
    pub fn card(&self, id: CardId) -> Option<&Card> {
        self.cards.iter().find(|card| card.id == id)
    }

    /// What he may repay in a day, in minor units, where customers of the levels may repay so much: the least of what his level and he
    /// himself allow, and which of the two that is.
    ///
    /// # Panics
    /// Never: no other level was written.
    #[must_use]
    pub fn allowed(&self, day_max: &[u64; 5]) -> (Limit, u64) {
        let level = usize::from(self.level).checked_sub(1).and_then(|level| day_max.get(level));
        let most = *level.expect("a level is 1 to 5");
        match self.day_max {
            Some(own) if own < most => (Limit::User, own),
            Some(_) | None => (Limit::Day, most),
        }
    }

    /// What the repayments and withdrawals of a day have taken so far, in minor units.
    #[must_use]
    pub fn used_on(&self, date: BusinessDate) -> Used {
        self.counters.used(Count::Moved, date)
    }
}

/// The bills that a customer's banks are to be asked for, each with the time at which that was decided.
#[must_use]
pub fn bills(order: &Order) -> Vec<(Card, Time)> {
    if order.kind() != AccountKind::Customer {
        return Vec::new();
    }
    let body = Body::of(order);
    let asked = body.autopays.iter().filter(|autopay| autopay.is_asking);
    let reminders = body.reminders.iter().filter(|reminder| reminder.is_asking);
    let asked = asked.map(|autopay| (autopay.card, autopay.next));
    let asked = asked.chain(reminders.map(|reminder| (reminder.card, reminder.next)));
    asked.filter_map(|(card, at)| Some((body.card(card)?.clone(), at))).collect()
}
