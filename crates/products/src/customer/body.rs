//! The state of a customer's record.

use std::collections::BTreeMap;

use bincode::{Decode, Encode};
use ledger::{AccountId, AccountKind, Limit, Order, OrderId, Rejection, Step, Time, codec};

use super::autopay::Autopay;
use super::cards::CardFunding;
use super::counters::{Count, Counters};
use super::findings::Findings;
use super::identity::Identity;
use super::old_access::OldKey;
use super::owner::Owner;
use super::password::Password;
use super::{access, bill_links, cards, cycle, handles, reminder, wallet};
use crate::message::household::LinkId;
use crate::message::service_order::Source;
use crate::model::calendar::BusinessDate;
use crate::model::card::CardId;
use crate::model::used::Used;
use crate::risk::Profile;

pub const CARDS_MAX: usize = 16;

pub const LABEL_BYTES_MAX: usize = 64;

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
    pub(super) cycles: Vec<cycle::Cycle>,
    /// At most one for each card.
    pub(super) reminders: Vec<reminder::Reminder>,
    /// When the latest password check expires, or 0.
    pub(super) shown_until: Time,
    pub(super) wallet: wallet::Wallet,
    pub(super) card_state: cards::CardState,
    pub(super) preferred_sources: Vec<Source>,
    pub(super) consents: Vec<wallet::Consented>,
    pub(super) access: access::Access,
    /// When the return address was set. 0 if its tenant had no cut-off then.
    pub(super) return_url_set_at: Time,
    pub(super) card_funding: BTreeMap<CardId, CardFunding>,
    /// The unbound cards that were marked as another person's, oldest first.
    pub(super) unbound_marks: Vec<cards::Mark>,
    pub(super) findings: Findings,
    /// Boxed, because every payment moves the record.
    pub(super) handles: Option<Box<handles::HandleState>>,
    pub(super) household: Option<Box<bill_links::Household>>,
    /// The bill links whose mandate a new password has ended, until they get another.
    pub(super) ended_mandates: Vec<LinkId>,
    pub(super) device_keys: Vec<wallet::DeviceKey>,
    /// The time of the latest restore that has lost a payout to one of the cards, or 0.
    pub(super) payout_lost_at: Time,
    /// The same for a debit of one of the cards.
    pub(super) debit_lost_at: Time,
    /// The service orders for which a recovered debit is in the wallet, oldest first.
    pub(super) prepaid: Vec<OrderId>,
    /// `None` if the owner has neither set a password nor chosen a method since methods need enabling.
    pub(super) methods: Option<wallet::Methods>,
    /// When a password was last changed or removed, or 0. It ends every earlier authorization of a service.
    pub(crate) password_replaced_at: Time,
    /// The keys from before the latest restore that nobody has confirmed.
    pub(super) unconfirmed: Vec<OldKey>,
    pub(super) profile: Profile,
    /// The payments that a risk rule has stopped lately, oldest first.
    pub(super) stops: Vec<wallet::Stop>,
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
            return_url_set_at: Time(0),
            card_funding: BTreeMap::new(),
            unbound_marks: Vec::new(),
            findings: Findings::default(),
            handles: None,
            household: None,
            ended_mandates: Vec::new(),
            device_keys: Vec::new(),
            payout_lost_at: Time(0),
            debit_lost_at: Time(0),
            prepaid: Vec::new(),
            methods: None,
            password_replaced_at: Time(0),
            unconfirmed: Vec::new(),
            profile: Profile::default(),
            stops: Vec::new(),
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

    /// The account of a customer record. The rest of the body is not decoded.
    pub(crate) fn account_of(order: &Order) -> AccountId {
        let head = codec::peek_hot::<(Option<Owner>, AccountId)>(&order.body);
        head.expect("a stored customer body decodes").1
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

    pub(super) fn card_mut(&mut self, id: CardId) -> Result<&mut Card, Rejection> {
        self.cards.iter_mut().find(|card| card.id == id).ok_or(Rejection::CardNotFound)
    }

    pub(super) fn step(&self) -> Step {
        let reminders = self.reminders.iter().map(|reminder| reminder.next);
        let due = self
            .autopays
            .iter()
            .map(|autopay| autopay.next)
            .chain(reminders)
            .chain(self.next_planned())
            .min();
        Step::new(encode(self), due)
    }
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

pub(super) fn encode(content: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(256);
    codec::put_hot(content, &mut bytes);
    bytes
}
