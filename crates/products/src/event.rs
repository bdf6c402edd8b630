//! What accounts hear: each change of a charge its merchant, and of a repayment its payer; what his cards owe; what has come of an envelope
//! its sender, and of an offer both sides; what has changed about a customer, his account or its holds; and each of its postings.

use bincode::{Decode, Encode};
use ledger::{
    AccountId, Amount, Authority, Deferral, HoldChange, HoldId, JournalKind, Report, TransferId,
    codec,
};

use crate::calendar::BusinessDate;
use crate::credit::order::CreditEvent;
use crate::customer::CardId;
use crate::customer::wallet::WalletEvent;
use crate::merchant::EventDetails;
use crate::repayment::{Kind, State};
use crate::risk::Judged;
use crate::service::ServiceEvent;
use crate::service_order::ServiceOrderEvent;

/// The kind of an event of an order, with its data. Encoded: variants are only ever added at the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum EventKind {
    /// Somebody has paid a charge.
    ChargePaid {
        /// Who.
        payer: AccountId,
        /// How much.
        amount: Amount,
    },
    /// Nobody has paid a charge, and nobody can any more.
    ChargeClosed,
    /// A part of a charge went back to whoever paid.
    ChargeRefunded {
        /// Which part.
        amount: Amount,
        /// What has gone back altogether, in minor units.
        refunded: u64,
    },
    /// Parts of a charge went to others.
    ChargeShared {
        /// What has gone to others altogether, in minor units.
        shared: u64,
    },
    /// The merchant has his money.
    ChargeSettled {
        /// How much, in minor units.
        net: u64,
        /// What the service has kept, in minor units.
        fee: u64,
    },
    /// A repayment, a withdrawal or a top-up has gone on.
    Repayment {
        /// What it is.
        kind: Kind,
        /// Where it is now.
        state: State,
        /// How much it is about.
        amount: Amount,
    },
    /// A card's bank wants to be repaid.
    CardOwes {
        /// The card.
        card: CardId,
        /// All that it asks for, in minor units.
        full: u64,
        /// The least, in minor units.
        minimum: u64,
        /// Until when.
        due: BusinessDate,
    },
    /// A card was to be repaid by itself in this month, and was not.
    AutopayMissed {
        /// The card.
        card: CardId,
    },
    /// Every share of an envelope was opened.
    EnvelopeEmptied {
        /// What was in it.
        total: Amount,
    },
    /// An envelope's time is over, and what nobody has opened went back.
    EnvelopeExpired {
        /// How much that was.
        rest: Amount,
    },
    /// Somebody has paid an offer: it waits for its receiver's word.
    OfferPaid {
        /// Who.
        payer: AccountId,
        /// How much.
        amount: Amount,
    },
    /// Its receiver has taken an offer.
    OfferAccepted {
        /// How much it was.
        amount: Amount,
    },
    /// An offer was returned, and its sender has his money back.
    OfferReturned {
        /// How much it was.
        amount: Amount,
    },
    /// Nobody has said a word to an offer, and its sender has his money back.
    OfferExpired {
        /// How much it was.
        amount: Amount,
    },
    /// Somebody has given back a share of a charge, or a part of it.
    ShareReturned {
        /// Who.
        partner: AccountId,
        /// How much.
        amount: Amount,
        /// What others still have, in minor units.
        shared: u64,
    },
    /// The risk engine has let a payment pass.
    RiskAllowed {
        /// Which.
        about: Judged,
        /// Whether it said nothing in time, and the configured default counted.
        is_default: bool,
    },
    /// An envelope was paid, and can be opened.
    EnvelopePaid {
        /// What is in it.
        total: Amount,
    },
    /// Whoever opened an envelope has his share.
    EnvelopeOpened {
        /// How much it is.
        share: Amount,
    },
    /// A card was bound.
    CardBound {
        /// The card.
        card: CardId,
    },
    /// A card's label, autopay or reminder was set.
    CardChanged {
        /// The card.
        card: CardId,
    },
    /// A card was forgotten.
    CardUnbound {
        /// The card.
        card: CardId,
    },
    /// A customer's level, limit or identity was set.
    CustomerChanged,
    /// A payment password was set or removed.
    PasswordChanged,
    /// A payment password was wrong too often.
    PasswordLocked,
    /// An account was frozen.
    AccountFrozen {
        /// On whose word.
        authority: Authority,
    },
    /// A freeze was lifted.
    AccountUnfrozen {
        /// On whose word.
        authority: Authority,
    },
    /// An account was closed.
    AccountClosed,
    /// An envelope was not paid in time.
    EnvelopeClosed {
        /// How much.
        amount: Amount,
    },
    /// An offer was not paid in time.
    OfferClosed {
        /// How much.
        amount: Amount,
    },
    /// An account could not take what an order paid it: that waits as unclaimed money.
    UnclaimedKept {
        /// How much.
        amount: Amount,
    },
    /// An account was paid unclaimed money.
    UnclaimedPaid {
        /// How much.
        amount: Amount,
    },
    /// A bank's payment in suspense was released to an account.
    SuspenseReleased {
        /// How much.
        amount: Amount,
    },
    /// A bank's payment in suspense was collected from an account.
    SuspenseCollected {
        /// How much.
        amount: Amount,
    },
    /// The risk engine lets a payment wait.
    RiskDeferred {
        /// Which.
        about: Judged,
        /// For what.
        deferral: Deferral,
        /// How much it is, where the request says so.
        amount: Option<Amount>,
    },
    /// An account was opened without a balance. One with a balance begins with its posting.
    AccountOpened,
    /// Something has happened to a hold on an account.
    Hold {
        /// Which.
        hold: HoldId,
        /// What.
        change: HoldChange,
        /// To how much of it.
        amount: Amount,
    },
    /// A line of an account's statement.
    Posted {
        /// The transfer that wrote it.
        transfer: TransferId,
        /// Why.
        kind: JournalKind,
        /// Whether it is a credit.
        is_credit: bool,
        /// The account on the other side.
        counter: AccountId,
        /// How much, in minor units.
        amount: u64,
        /// The balance after it, in minor units.
        balance: i128,
    },
    /// A charge was made, and waits to be paid.
    ChargeCreated {
        /// How much it asks for.
        amount: Amount,
    },
    /// An envelope was made, and waits to be paid.
    EnvelopeCreated {
        /// What is to be in it.
        total: Amount,
    },
    /// An offer was made, and waits to be paid.
    OfferCreated {
        /// How much it offers.
        amount: Amount,
    },
    /// A repayment was made, and waits to be paid. One that is paid as it is made begins with that.
    RepaymentCreated {
        /// What it is.
        kind: Kind,
        /// How much it is about.
        amount: Amount,
    },
    /// A wallet's protection or one of its authorizations changed.
    Wallet(WalletEvent),
    /// An account's metadata was replaced.
    AccountUpdated {
        /// The request, whose annotation is the account's new one.
        request: TransferId,
    },
    /// An entry of a card's repayment plan was missed or declined.
    PlanMissed {
        /// The card.
        card: CardId,
        /// When the entry was due.
        at: ledger::Time,
        /// Its amount.
        amount: Amount,
    },
    /// A copy of [`Self::CardOwes`], for an account with which the reminder is shared.
    SharedCardOwes {
        /// The account to which the card is bound.
        owner: AccountId,
        /// The card.
        card: CardId,
        /// The full amount due, in minor units.
        full: u64,
        /// The minimum payment, in minor units.
        minimum: u64,
        /// The due date.
        due: BusinessDate,
    },
    /// A merchant's service changed, or its monitor flagged an order.
    Service(ServiceEvent),
    /// The closing of a wallet has moved on.
    Closure(crate::closure::ClosureEvent),
    /// A service order or an authorization of a service changed.
    ServiceOrder(ServiceOrderEvent),
    /// A credit line changed. The name of its product follows, in the place of an order number.
    Credit(CreditEvent),
    /// A change to a customer's Pay Score.
    Score(crate::score::ScoreEvent),
    /// An account's overdraft limit was changed.
    LimitSet {
        /// The new limit, in minor units.
        limit: u64,
    },
    /// A transaction was held, or a held one has ended.
    Transaction {
        /// Which.
        id: TransferId,
        /// Its new state.
        state: ledger::TransactionState,
    },
    /// An offer still waits for its receiver. Test build only; keep it last.
    #[cfg(next_level)]
    OfferWaiting {
        /// How much it offers.
        amount: Amount,
    },
}

/// An event with what a charge or a service order adds to its kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WholeEvent {
    pub kind: EventKind,
    /// The merchant's number for the order, or empty.
    pub number: String,
    pub details: Option<EventDetails>,
}

impl EventKind {
    /// As an event carries it.
    pub(crate) fn encode(self) -> Vec<u8> {
        let mut what = Vec::with_capacity(32);
        codec::put_hot(&self, &mut what);
        what
    }

    /// Reported to an account.
    pub(crate) fn to(self, account: AccountId) -> Option<Report> {
        Some(Report { to: account, copy_to: None, what: self.encode() })
    }

    /// Reported to an account, and to another one.
    pub(crate) fn to_both(self, account: AccountId, other: AccountId) -> Option<Report> {
        self.to(account).map(|report| Report { copy_to: Some(other), ..report })
    }

    /// Reads what a report says; `None` when a newer release has written it.
    #[must_use]
    pub fn read(what: &[u8]) -> Option<Self> {
        Self::read_whole(what).map(|event| event.kind)
    }

    /// The same with a charge's order number, which may be empty, and its details.
    #[must_use]
    pub fn read_whole(what: &[u8]) -> Option<WholeEvent> {
        codec::get_hot(what).ok()
    }

    /// The transfer of the refund that an event reports, if it reports one.
    #[must_use]
    pub fn refund_transfer(what: &[u8]) -> Option<TransferId> {
        Self::read_whole(what)?.details?.refund
    }
}
