//! Customers 客户: an account's bound cards, limits, autopay, verified identity and payment password.
//!
//! A customer *record* is a ledger order that never holds money and never ends. Payments and
//! repayments go through it. One log entry debits the money, counts it against the limits and sends
//! it on, or does none of these.

pub mod access;
mod autopay;
mod bill_links;
mod cards;
pub(crate) mod closed;
mod counters;
pub(crate) mod credit;
mod cycle;
mod findings;
mod handles;
mod identity;
mod money;
mod order;
mod owner;
mod password;
mod payment;
mod reminder;
mod restore;
mod services;
mod stored;
pub mod wallet;

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use bincode::{Decode, Encode};
use ledger::{AccountId, AccountKind, Limit, Order, Time, codec};

pub use autopay::{Autopay, Bill, End, MINUTES_A_DAY, Part, Schedule, TRIES_MAX, TRY_AGAIN_MS};
pub use bill_links::{BillLink, LinkAction, OpenBill};
pub use cards::{
    BankVerdict, CODE_ATTEMPTS_MAX, CardAction, CardFunding, CheckId, EntryState, NewPlan,
    PLAN_ENTRIES_MAX, PLAN_MS_MAX, Plan, PlanEntry, SHARED_ACCOUNTS_MAX, VERIFICATION_MS,
    VERIFICATIONS_A_DAY_MAX, Verification,
};
pub use counters::{Count, Counters};
pub use cycle::DECLINES_MAX;
pub(crate) use findings::Findings;
pub use handles::LOOKUPS_A_DAY_MAX;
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

pub const CARDS_MAX: usize = 16;

pub const LABEL_BYTES_MAX: usize = 64;

/// The default daily limit on repayments and withdrawals for customer levels 1 to 5, in minor
/// units: 10,000 to 200,000 yuan. A table can override it.
pub const DAY_MAX: [u64; 5] = [1_000_000, 2_000_000, 5_000_000, 10_000_000, 20_000_000];

/// A card's id. It reveals nothing about the card number.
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

/// A bound bank card.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Card {
    pub id: CardId,
    /// The bank's number in the cluster's configuration.
    pub bank: u16,
    pub token: String,
    /// How long after the first request the bank may still pay, in milliseconds.
    pub window_ms: u32,
    /// The card network, such as `unionpay`.
    pub brand: String,
    pub last_four: u16,
    /// A MAC of the card number, if the gateways have a secret. It is the same on every account of
    /// a tenant.
    pub fingerprint: Option<u128>,
    /// Whether the card belongs to another person, which lowers the limit per repayment.
    pub is_others: bool,
    /// The customer's name for the card.
    pub label: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Body {
    /// The person who owns the account, if known. It is the first field so that it can be decoded
    /// alone.
    pub owner: Option<Owner>,
    pub account: AccountId,
    /// The customer's trust level, 1 to 5.
    pub level: u8,
    /// The customer's own daily limit on payments, repayments and withdrawals, in minor units.
    pub day_max: Option<u64>,
    /// The bound cards, oldest first.
    pub cards: Vec<Card>,
    /// At most one for each card.
    pub autopays: Vec<Autopay>,
    pub counters: Counters,
    pub password: Option<Password>,
    pub identity: Identity,
    /// Each card's latest autopay cycle.
    cycles: Vec<cycle::Cycle>,
    /// At most one for each card.
    reminders: Vec<reminder::Reminder>,
    /// When the latest password check expires, or 0.
    shown_until: Time,
    wallet: wallet::Wallet,
    card_state: cards::CardState,
    preferred_sources: Vec<Source>,
    consents: Vec<wallet::Consented>,
    access: access::Access,
    card_funding: BTreeMap<CardId, CardFunding>,
    /// The unbound cards that were marked as another person's, oldest first.
    unbound_marks: Vec<cards::Mark>,
    findings: Findings,
    /// Boxed, because every payment moves the record.
    handles: Option<Box<handles::HandleState>>,
    household: Option<Box<bill_links::Household>>,
    /// The bill links whose mandate a new password has ended, until they get another.
    ended_mandates: Vec<crate::household::LinkId>,
    device_keys: Vec<wallet::DeviceKey>,
    /// The time of the latest restore that has lost a payout to one of the cards, or 0.
    payout_lost_at: Time,
    /// The same for a debit of one of the cards.
    debit_lost_at: Time,
}

impl Body {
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
            card_funding: BTreeMap::new(),
            unbound_marks: Vec::new(),
            findings: Findings::default(),
            handles: None,
            household: None,
            ended_mandates: Vec::new(),
            device_keys: Vec::new(),
            payout_lost_at: Time(0),
            debit_lost_at: Time(0),
        }
    }

    /// Reads the customer in an order.
    ///
    /// # Panics
    /// If the order is not a customer record.
    #[must_use]
    pub fn of(order: &Order) -> Self {
        codec::get_hot(&order.body).expect("a stored customer body decodes")
    }

    #[must_use]
    pub fn card(&self, id: CardId) -> Option<&Card> {
        self.cards.iter().find(|card| card.id == id)
    }

    /// The lower of the level's and the customer's own daily limit, in minor units, and which of
    /// the two it is. `day_max` has the limit of each level.
    #[must_use]
    pub fn allowed(&self, day_max: &[u64; 5]) -> (Limit, u64) {
        let level = usize::from(self.level).checked_sub(1).and_then(|level| day_max.get(level));
        let most = *level.expect("a level is 1 to 5");
        match self.day_max {
            Some(own) if own < most => (Limit::User, own),
            Some(_) | None => (Limit::Day, most),
        }
    }

    /// The repayments and withdrawals of a day so far, in minor units.
    #[must_use]
    pub fn used_on(&self, date: BusinessDate) -> Used {
        self.counters.used(Count::Moved, date)
    }
}

/// Whether an order is the record of a customer who has bound a card.
#[must_use]
pub fn has_cards(order: &Order) -> bool {
    order.kind() == AccountKind::Customer && !Body::of(order).cards.is_empty()
}

/// The cards with an outstanding bill inquiry, each with the time of its next retry.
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
