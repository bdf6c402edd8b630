//! What callers send to a customer's record.

use bincode::{Decode, Encode};
use ledger::{AccountId, Amount, Currency};

use super::Owner;
use super::access::AccessAction;
use super::autopay::{Bill, Schedule};
use super::bill_links::LinkAction;
use super::body::{Card, encode};
use super::cards::CardAction;
use super::counters::Counted;
use super::identity::Identity;
use super::password::Proof;
use super::payment::Payment;
use super::services::ServiceAction;
use super::wallet::{Scope, WalletAction};
use crate::event::repayment::Kind;
use crate::model::birth_date::BirthDate;
use crate::model::card::CardId;
use crate::repayment;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Terms {
    pub account: AccountId,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    /// Binds a card. A card that is already bound keeps its autopay.
    Bind(Card),
    Label {
        card: CardId,
        label: String,
    },
    /// Unbinds a card. Payments in progress continue.
    Unbind(CardId),
    /// Sets the trust level, 1 to 5.
    Trust(u8),
    /// Sets the customer's own daily limit, in minor units. `None` leaves only the level's limit.
    Limit(Option<u64>),
    /// Sets or removes a card's autopay.
    Autopay(CardId, Option<Schedule>),
    /// Moves money between the account and a card, or between two cards.
    Move(Wanted),
    /// Records a card's bill from its bank. Only the shard's leader sends it.
    Owes(CardId, Bill),
    /// Sets or removes the payment password.
    Password {
        /// The current password. `None` skips the check.
        old: Option<Proof>,
        /// The new password. `None` removes it.
        new: Option<Proof>,
    },
    /// Checks the payment password. A correct one allows one payment.
    Prove(Proof),
    Pay(Payment),
    Identify(Identity),
    /// Sets how many days before a card's due date to remind the customer. 0 turns the reminder
    /// off.
    Remind(CardId, u8),
    /// As [`Self::Identify`], and shares the limits with this owner's other accounts.
    IdentifyAs(Identity, Owner),
    /// As [`Self::Move`], and records how the customer chose the repayment's amount.
    Repay(Wanted, Portion),
    /// Changes the wallet's protection or its authorizations.
    Wallet(WalletAction),
    /// Verifies a card, plans its repayments or shares its reminders.
    Card(CardAction),
    /// Authorizes a service, or sets the funding order.
    Service(ServiceAction),
    /// Records the owner that the account was opened with. Only a gateway sends it.
    Own(Owner),
    /// Changes the account's restricted credentials, or what payers see of it.
    Access(AccessAction),
    /// As [`Self::Identify`] or [`Self::IdentifyAs`], and sets the person's date of birth.
    Attest(Identity, Option<Owner>, BirthDate),
    BillLink(LinkAction),
}

/// How a customer chose the amount of a repayment 全额或部分还款. The amount is not checked, because the bill may
/// have changed since the customer saw it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Portion {
    /// The full amount of the card's bill.
    Full,
    Minimum,
    /// A part of the bill.
    Partial,
    /// An amount unrelated to the bill.
    Free,
}

impl Portion {
    /// The portion recorded in a repayment's terms.
    #[must_use]
    pub fn of(terms: &repayment::Terms) -> Option<Self> {
        Counted::read(&terms.counted.as_ref()?.1)?.origin.portion
    }
}

/// A request to move money to or from a card.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Wanted {
    pub kind: Kind,
    /// The card to repay, to withdraw to, or to top up from.
    pub card: CardId,
    /// The card that funds a repayment. `None` pays from the account.
    pub from: Option<CardId>,
    pub amount: Amount,
    /// Must be the account's currency.
    pub currency: Currency,
}

impl Terms {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }
}

impl Action {
    /// The monthly cap, if it gives a mandate for household bills.
    #[must_use]
    pub fn mandate_cap(&self) -> Option<Amount> {
        let Self::Wallet(WalletAction::AuthorizeStanding { terms, .. }) = self else { return None };
        matches!(terms.scope, Scope::Bills(_)).then_some(terms.payment_max)
    }

    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }
}
