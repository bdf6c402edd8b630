//! Every kind of event, and how one is addressed and read.

use bincode::{Decode, Encode};
use ledger::{
    AccountId, Amount, Authority, Deferral, HoldChange, HoldId, JournalKind, Report, TransferId,
    codec,
};

use super::charge::EventDetails;
use super::closure::ClosureEvent;
use super::credit::CreditEvent;
use super::repayment::{Kind, State};
use super::risk::{Judged, Reason, Verdict};
use super::score::ScoreEvent;
use super::service::ServiceEvent;
use super::service_order::ServiceOrderEvent;
use super::wallet::WalletEvent;
use crate::message::household::HouseholdEvent;
use crate::model::calendar::BusinessDate;
use crate::model::card::CardId;

/// The kind of an event, with its data. It is encoded, so variants are only ever added at the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum EventKind {
    ChargePaid {
        payer: AccountId,
        amount: Amount,
    },
    /// A charge was closed or expired without payment.
    ChargeClosed,
    /// All or part of a charge was refunded to its payer.
    ChargeRefunded {
        amount: Amount,
        /// The total refunded so far, in minor units.
        refunded: u64,
    },
    /// Parts of a charge were paid to partners.
    ChargeShared {
        /// The total shared so far, in minor units.
        shared: u64,
    },
    /// A charge was settled to its merchant.
    ChargeSettled {
        /// The amount paid to the merchant, in minor units.
        net: u64,
        /// The operator's fee, in minor units.
        fee: u64,
    },
    /// A repayment, withdrawal or top-up changed its state.
    Repayment {
        kind: Kind,
        state: State,
        amount: Amount,
    },
    /// A card's bill is coming due.
    CardOwes {
        card: CardId,
        /// The full amount due, in minor units.
        full: u64,
        /// The minimum payment, in minor units.
        minimum: u64,
        due: BusinessDate,
    },
    AutopayMissed {
        card: CardId,
    },
    /// Every share of an envelope was claimed.
    EnvelopeEmptied {
        total: Amount,
    },
    /// An envelope expired, and the unclaimed rest was refunded.
    EnvelopeExpired {
        rest: Amount,
    },
    /// An offer was paid, and waits for its receiver to accept it.
    OfferPaid {
        payer: AccountId,
        amount: Amount,
    },
    OfferAccepted {
        amount: Amount,
    },
    OfferReturned {
        amount: Amount,
    },
    /// An offer expired unanswered, and was refunded to its sender.
    OfferExpired {
        amount: Amount,
    },
    /// A partner returned all or part of a share of a charge.
    ShareReturned {
        partner: AccountId,
        amount: Amount,
        /// The total that partners still hold, in minor units.
        shared: u64,
    },
    /// The risk engine allowed a payment.
    RiskAllowed {
        about: Judged,
        /// Whether the engine timed out, so that the configured default applied.
        is_default: bool,
    },
    EnvelopePaid {
        total: Amount,
    },
    /// A receiver was credited with a share of an envelope.
    EnvelopeOpened {
        share: Amount,
    },
    CardBound {
        card: CardId,
    },
    /// A card's label, autopay or reminder was set.
    CardChanged {
        card: CardId,
    },
    CardUnbound {
        card: CardId,
    },
    /// A customer's level, limit or identity was set.
    CustomerChanged,
    /// A payment password was set or removed.
    PasswordChanged,
    /// A payment password was locked after too many wrong attempts.
    PasswordLocked,
    AccountFrozen {
        authority: Authority,
    },
    AccountUnfrozen {
        authority: Authority,
    },
    AccountClosed,
    /// An envelope was not paid in time.
    EnvelopeClosed {
        amount: Amount,
    },
    /// An offer was not paid in time.
    OfferClosed {
        amount: Amount,
    },
    /// An account could not be credited by an order, so the money is kept as unclaimed funds.
    UnclaimedKept {
        amount: Amount,
    },
    /// An account was paid unclaimed money.
    UnclaimedPaid {
        amount: Amount,
    },
    /// A bank's payment in suspense was released to an account.
    SuspenseReleased {
        amount: Amount,
    },
    /// A bank's payment in suspense was collected from an account.
    SuspenseCollected {
        amount: Amount,
    },
    /// The risk engine deferred a payment.
    RiskDeferred {
        about: Judged,
        deferral: Deferral,
        /// The payment's amount, if the request states one.
        amount: Option<Amount>,
    },
    /// An account was opened without a balance. One with a balance begins with its posting.
    AccountOpened,
    Hold {
        hold: HoldId,
        change: HoldChange,
        amount: Amount,
    },
    /// A line of an account's statement.
    Posted {
        /// The transfer that wrote it.
        transfer: TransferId,
        kind: JournalKind,
        is_credit: bool,
        /// The account on the other side.
        counter: AccountId,
        /// The amount, in minor units.
        amount: u64,
        /// The balance after it, in minor units.
        balance: i128,
    },
    ChargeCreated {
        amount: Amount,
    },
    EnvelopeCreated {
        total: Amount,
    },
    OfferCreated {
        amount: Amount,
    },
    /// A repayment was created, and awaits payment. One that is paid on creation skips this event.
    RepaymentCreated {
        kind: Kind,
        amount: Amount,
    },
    Wallet(WalletEvent),
    /// An account's metadata was replaced.
    AccountUpdated {
        /// The request, whose annotation is the account's new one.
        request: TransferId,
    },
    /// An entry of a card's repayment plan was missed or declined.
    PlanMissed {
        card: CardId,
        /// When the entry was due.
        at: ledger::Time,
        amount: Amount,
    },
    /// A copy of [`Self::CardOwes`], for an account with which the reminder is shared.
    SharedCardOwes {
        /// The account to which the card is bound.
        owner: AccountId,
        card: CardId,
        /// The full amount due, in minor units.
        full: u64,
        /// The minimum payment, in minor units.
        minimum: u64,
        due: BusinessDate,
    },
    /// A merchant's service changed, or its monitor flagged an order.
    Service(ServiceEvent),
    Closure(ClosureEvent),
    ServiceOrder(ServiceOrderEvent),
    /// A credit line changed. The name of its product follows, in the place of an order number.
    Credit(CreditEvent),
    Score(ScoreEvent),
    LimitSet {
        /// The new limit, in minor units.
        limit: u64,
    },
    /// A transaction was held, or a held one has ended.
    Transaction {
        id: TransferId,
        state: ledger::TransactionState,
    },
    /// A closed wallet's personal data was erased.
    AccountErased,
    Household(HouseholdEvent),
    /// The rules have flagged a payment, or have stopped it with a stricter verdict.
    Screened {
        about: Judged,
        verdict: Verdict,
        reason: Reason,
        amount: Amount,
    },
    /// The payer has asked the tenant to report a payment as fraud.
    FraudReportRequested {
        transfer: TransferId,
        payee: AccountId,
        amount: Amount,
    },
    /// An offer still waits for its receiver. Test build only; keep it last.
    #[cfg(next_level)]
    OfferWaiting {
        amount: Amount,
    },
}

/// An event's kind, with the extra data that a charge or a service order adds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WholeEvent {
    pub kind: EventKind,
    /// The merchant's number for the order, or empty.
    pub number: String,
    pub details: Option<EventDetails>,
}

impl EventKind {
    pub(crate) fn encode(self) -> Vec<u8> {
        // Room for a posting, which is the most frequent event.
        let mut what = Vec::with_capacity(64);
        codec::put_hot(&self, &mut what);
        what
    }

    pub(crate) fn to(self, account: AccountId) -> Option<Report> {
        Some(Report { to: account, copy_to: None, what: self.encode() })
    }

    /// Addresses the event to an account, with a copy to another.
    pub(crate) fn to_both(self, account: AccountId, other: AccountId) -> Option<Report> {
        self.to(account).map(|report| Report { copy_to: Some(other), ..report })
    }

    /// Decodes a report. `None` if a newer release wrote it.
    #[must_use]
    pub fn read(what: &[u8]) -> Option<Self> {
        Self::read_whole(what).map(|event| event.kind)
    }

    /// Also decodes a charge's order number, which may be empty, and its details.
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

impl ServiceOrderEvent {
    /// The merchant's number follows the event, where [`EventKind::read_whole`] finds it.
    pub(crate) fn report(self, number: &str) -> Report {
        let mut what = EventKind::ServiceOrder(self).encode();
        if !number.is_empty() {
            codec::put_hot(&number, &mut what);
        }
        Report { to: self.merchant, copy_to: self.customer, what }
    }
}
