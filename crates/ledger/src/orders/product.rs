//! The interface between the ledger and the business rules.
//!
//! Every replica calls these methods, so their results may depend on their arguments only.

use std::fmt::Debug;

use crate::accounts::account::Account;
use crate::accounts::hold::{Hold, HoldChange};
use crate::accounts::protection::Guard;
use crate::directory::{Directory, LEVEL_FIRST};
use crate::feature::Feature;
use crate::history::journal::Posting;
use crate::ledger::Ledger;
use crate::model::account_kind::AccountKind;
use crate::model::amount::{Amount, Currency};
use crate::model::credential::CredentialKind;
use crate::model::freeze::FreezeScope;
use crate::model::id::{AccountId, OrderId, TenantId, Time, TransferId};
use crate::model::key::Key;
use crate::model::order_kind::OrderKind;
use crate::model::transaction_state::TransactionState;
use crate::orders::movement::Payout;
use crate::orders::new_share::NewShare;
use crate::orders::order::Order;
use crate::orders::step::{Report, Step};
use crate::orders::unclaimed::Unclaimed;
use crate::privacy::TextRules;
use crate::protocol::audit::Privileged;
use crate::protocol::batch::{Command, KeyReceipt};
use crate::protocol::child::{Family, Parent};
use crate::protocol::outcome::Posted;
use crate::protocol::rejection::Rejection;
use crate::protocol::risk::FraudReport;
use crate::query::lists::Listing;

/// The rules for one kind of order.
pub trait Product {
    /// The order's next step.
    ///
    /// # Errors
    /// When a rule forbids it. Nothing changes, and a deadline is retried a day later.
    fn decide(
        &self,
        order: &Order,
        trigger: Trigger<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection>;

    /// The share that an action takes from an open envelope, if it takes one. [`Self::decide`] must
    /// give the same result; the ledger can carry out this form with less work.
    fn new_share(&self, _order: &Order, _action: &[u8], _now: Time) -> Option<NewShare> {
        None
    }

    /// The feature level that an input needs. Below it, the product is given undecodable bytes instead.
    /// Bytes that cannot be decoded need the first level.
    fn level(&self, input: Input<'_>) -> u32;

    /// Calls `each` with the accounts that an input will pay or notify. The leader holds the
    /// request back while the channel to one of their shards is full.
    fn recipients(&self, _input: Input<'_>, _each: &mut dyn FnMut(AccountId)) {}

    /// Calls `each` with the parents whose newest child the decision on an input needs. They are
    /// fetched before apply, and read with [`Present::newest`].
    fn reads(&self, _order: OrderId, _input: Input<'_>, _each: &mut dyn FnMut(Parent)) {}

    /// Whether a message to an order that does not exist creates it, with the sender's tenant and
    /// currency. The order gets [`Trigger::Received`] with an empty body; a rejection creates nothing.
    fn is_made_by_message(&self) -> bool {
        false
    }

    /// The tenant and currency of the order that a tenant's action creates, if no tenant has it. The order gets
    /// [`Trigger::Asked`] with an empty body; a rejection creates nothing.
    fn made_by_action(
        &self,
        _tenant: TenantId,
        _order: OrderId,
        _action: &[u8],
        _present: Present<'_>,
    ) -> Option<(TenantId, Currency)> {
        None
    }

    /// Returns a function that finds an account's orders, for a sub-kind whose ids are derived from
    /// the account that it keeps open ([`Links::awaits`]). Closing the account wakes these orders,
    /// so they may be dormant until then.
    fn of_account(&self) -> Option<OrdersOfAccount> {
        None
    }

    /// The account that an action or a message may close. Its dormant orders are woken first, as for
    /// [`Command::Close`], so such a message waits for the next entry.
    fn closes(&self, _input: &[u8]) -> Option<AccountId> {
        None
    }

    /// The other orders that the decision on an input reads with [`Present::open_order`]. They are woken
    /// first. `present` is the state before the entry, so its time must not be used.
    fn consults(
        &self,
        _tenant: TenantId,
        _input: Input<'_>,
        _present: Present<'_>,
    ) -> Vec<OrderId> {
        Vec::new()
    }

    /// An open order's entries in the ledger's indexes.
    fn links(&self, _order: &Order) -> Links {
        Links::default()
    }

    /// Where an order appears in its tenant's lists. An order that has ended must be in a final state.
    fn listing(&self, _order: &Order) -> Option<Listing> {
        None
    }

    /// Where a family of an order's child records is listed; the listing is in a final state. The
    /// order is passed as it was before the step.
    fn child_listing(&self, _order: &Order, _family: Family) -> Option<Listing> {
        None
    }

    /// When a listed order of feature level 1 was created, if its body records that.
    fn level_1_time(&self, _order: &Order) -> Option<Time> {
        None
    }

    /// Whether the order may become dormant, once it has no money, no deadline soon, and no link but a
    /// [`RefundWatch`] or its own account ([`Self::of_account`]). A request, a payment, a message, a watched
    /// refund or its deadline wakes it; a payment by an order of the same shard does not.
    /// Of the watchers of one order, at most one may sleep.
    fn may_sleep(&self, _order: &Order) -> bool {
        false
    }

    /// The result of creating an existing order under another idempotency key. Nothing changes.
    /// Fails unless the product treats this currency and these terms as a repeat of the original.
    fn made_again(
        &self,
        _order: &Order,
        _currency: Currency,
        _terms: &[u8],
        _present: Present<'_>,
    ) -> Result<(), Rejection> {
        Err(Rejection::OrderExists)
    }

    /// The order that takes over this one's money, if its next [`crate::Effect::Make`] creates one.
    fn successor(&self, _order: &Order) -> Option<Successor> {
        None
    }

    /// The audit record for an input that succeeded, if only an operator may send it.
    /// `is_attributed` is true if the request names its actor.
    fn privileged(
        &self,
        _order: &Order,
        _input: Input<'_>,
        _is_attributed: bool,
    ) -> Option<Privileged> {
        None
    }

    /// Whether an input has personal text or a date of birth.
    fn has_text(&self, _input: Input<'_>) -> bool {
        false
    }

    /// The wallet whose key protects an input's text, memo, metadata and fingerprint. `order` is
    /// `None` if it does not exist. A read passes an empty action.
    fn person(&self, _order: Option<&Order>, _input: Input<'_>) -> Option<AccountId> {
        None
    }

    /// Whether the payer's account, on any shard, stays open until the order ends. Such an order must
    /// end by itself, and report that to the payer ([`EventRules::is_last`]) with its last payout.
    fn keeps_payer(&self) -> bool {
        false
    }
}

/// Every id that a product may have derived from a tenant's account.
pub type OrdersOfAccount = fn(&Directory, TenantId, AccountId) -> Vec<OrderId>;

/// The registry from order kind to product.
pub trait Products: EventRules + Debug + Send + Sync {
    fn product(&self, kind: OrderKind) -> Option<&dyn Product>;

    /// The rules of protected wallets. Without any, such a wallet cannot pay.
    fn guard(&self) -> Option<&dyn Guard> {
        None
    }

    fn text_rules(&self) -> Option<&dyn TextRules> {
        None
    }

    /// The account under which the API and the audit log show an order that has no public id.
    fn owner(&self, _order: &Order) -> Option<AccountId> {
        None
    }

    /// Whether a new request may use a card whose [gate](crate::directory::CardGate) is shut.
    fn waits_for_cards(
        &self,
        _tenant: TenantId,
        _order: OrderId,
        _input: Input<'_>,
        _present: Present<'_>,
    ) -> bool {
        false
    }

    /// Checks the key of a new request in a cluster that was [restored without gates](Present::restored), before every other rule.
    ///
    /// # Errors
    /// [`Rejection::KeyTooOld`] if the request could repeat what the lost cluster has done outside the ledger.
    fn check_restored_key(
        &self,
        _order: OrderId,
        _input: Input<'_>,
        _key: Key,
        _present: Present<'_>,
    ) -> Result<(), Rejection> {
        Ok(())
    }

    /// The product of an order. The one for unclaimed money is built in.
    fn of(&self, order: OrderId) -> Option<&dyn Product> {
        let kind = order.product()?;
        if kind == AccountKind::Unclaimed.into() { Some(&Unclaimed) } else { self.product(kind) }
    }

    fn level(&self, order: OrderId, input: Input<'_>) -> u32 {
        self.of(order).map_or(LEVEL_FIRST, |product| product.level(input))
    }
}

/// Reads events for the ledger, and writes those that no step reports. All products share one encoding.
pub trait EventRules {
    /// The feature level that an event needs. Below it, the ledger drops the report.
    fn event_level(&self, _event: &[u8]) -> u32 {
        LEVEL_FIRST
    }

    /// Whether an event marks the end of its order. See [`Product::keeps_payer`].
    fn is_last(&self, _event: &[u8]) -> bool {
        false
    }

    /// The events of a successful command, besides those of the order that it names.
    fn done(&self, _command: &Command, _posted: Posted, _order: Option<&Order>) -> Vec<Report> {
        Vec::new()
    }

    /// The event of a payout that was credited. Refunds have none.
    fn received(&self, _order: OrderId, _payout: Payout) -> Option<Report> {
        None
    }

    /// Whether [`Self::received`] may be called on each read instead of stored. It must then give
    /// the receiver the same event in every release, and never the order's [last](Self::is_last).
    fn derives_received(&self, _order: OrderId) -> bool {
        false
    }

    /// The event of a payout that its receiver could not take.
    fn not_received(&self, _order: OrderId, _payout: Payout) -> Option<Report> {
        None
    }

    /// The event of a customer's request to report a payment as fraud.
    fn fraud_requested(&self, _request: &FraudReport) -> Option<Report> {
        None
    }

    /// The event of a change to a hold.
    fn held(&self, _hold: &Hold, _change: HoldChange, _amount: Amount) -> Option<Report> {
        None
    }

    /// The event of a held transaction that has reached a state, for its first payer.
    fn transaction(
        &self,
        _id: TransferId,
        _state: TransactionState,
        _payer: AccountId,
    ) -> Option<Report> {
        None
    }

    /// A transfer's posting as an event. It is built on each read, and never stored.
    fn posted(&self, _posting: &Posting, _transfer: TransferId) -> Vec<u8> {
        Vec::new()
    }
}

#[derive(Clone, Copy, Debug)]
pub struct NoProducts;

impl EventRules for NoProducts {}

impl Products for NoProducts {
    fn product(&self, _: OrderKind) -> Option<&dyn Product> {
        None
    }
}

/// The bytes of a command that only its product can decode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Input<'a> {
    /// The terms of [`Command::Make`].
    Terms(&'a [u8]),
    /// The action of [`Command::Act`].
    Action(&'a [u8]),
}

/// Why an order takes a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trigger<'a> {
    /// It is created, and has neither money nor a body yet.
    Made {
        terms: &'a [u8],
        /// A random seed. All zeros if another order creates it.
        seed: &'a [u8; 32],
    },
    /// It is paid. The money is not in its balance yet.
    Paid {
        payer: AccountId,
        amount: Amount,
        purpose: Purpose,
    },
    /// A caller sends an encoded action. This is the only trigger of an order that has ended.
    Asked(&'a [u8]),
    /// A message arrives from [`crate::Effect::Tell`] or a [`RefundWatch`]. Callers cannot send
    /// one.
    Told(&'a [u8]),
    /// Another order of the tenant has sent a message with [`crate::Effect::Send`].
    Received {
        /// The sender. Callers cannot forge it.
        from: OrderId,
        message: &'a [u8],
    },
    /// A message that it sent had no effect, and is returned.
    Undelivered {
        to: OrderId,
        message: &'a [u8],
        /// The rejection of the target's step, or [`Rejection::OrderNotFound`] if the target is missing or has ended.
        why: Rejection,
    },
    Due,
    /// The step at its deadline was dropped, because its transfer or its new order was rejected.
    Refused(Rejection),
    /// A transfer that it made is final. This occurs once for each [`crate::Effect::Spend`].
    Spent {
        /// The transfer's [`crate::Spending::note`].
        note: &'a [u8],
        /// Why the money was returned, if it was.
        refused: Option<Rejection>,
    },
}

/// Which of an order's payee ids a transfer names. Only charges have more than the first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// [`OrderId::payee`].
    Payment,
    /// [`OrderId::return_payee`].
    ShareReturn,
    /// [`OrderId::refund_payee`].
    RefundFunding,
    /// [`OrderId::deposit_payee`].
    RefundDeposit,
    /// [`OrderId::payee`], paid by a credit line for the payer.
    Financed {
        /// The line. Refunds go to it, and not to the payer.
        lender: OrderId,
        /// An instalment fee that the payee bears, in minor units. Zero unless the payee belongs to
        /// the line's tenant.
        fee: u64,
    },
}

/// An order that is created with its maker's money, as if the original payer had paid it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Successor {
    /// The new order's id, which the payer may know in advance. Its kind and slot are replaced with
    /// the kind being created and the maker's slot.
    pub id: OrderId,
    /// The account that the money came from.
    pub payer: AccountId,
    /// How that account paid.
    pub purpose: Purpose,
}

/// An open order's entries in the ledger's indexes. They are derived from the order, and never stored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Links {
    /// An account or bucket of the order's shard and tenant that must not be closed yet.
    pub awaits: Option<AccountId>,
    /// An account whose postings count as [`crate::Decided::reported`]. No two orders follow the same one.
    pub follows: Option<AccountId>,
    /// The account whose [record](crate::Guard::record) this order is.
    pub record_of: Option<AccountId>,
    /// The group in which other orders can read this one ([`Present::group`]).
    pub group: Option<u128>,
    /// The refunds that the order is notified of.
    pub watches: Option<RefundWatch>,
    /// The order for which this one is getting money from a bank.
    pub funds: Option<FundedPayment>,
}

/// A payment to an order that waits for a bank's money. Until then its payer cannot pay that order in another way.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FundedPayment {
    /// An account of the waiting order's shard.
    pub payer: AccountId,
    /// A payee id of an order on any shard.
    pub payee: AccountId,
}

/// A subscription to refunds. Each [`Amount`] comes as [`Trigger::Told`], in the entry that credits it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RefundWatch {
    /// The order that refunds, on any shard.
    pub of: OrderId,
    /// The account that is refunded, on the watching order's shard.
    pub to: AccountId,
    /// Whether the watcher's own payment may still be refused. Only one watcher is notified, and
    /// pending ones have the lowest priority.
    pub is_pending: bool,
}

/// What a product may read besides its order.
#[derive(Clone, Copy, Debug)]
pub struct Present<'a> {
    pub now: Time,
    /// This shard's copy of the directory, with the published tables.
    pub directory: &'a Directory,
    /// Whether the operator sends the action for the order's tenant. Never below feature level 3.
    pub is_operator: bool,
    /// The restricted credential that sends the action, or the terms of a score or an application. Never below feature level 4.
    pub credential: Option<CredentialKind>,
    pub(crate) ledger: &'a Ledger,
    pub(crate) transfer: TransferId,
    pub(crate) children: &'a [(Parent, &'a [u8])],
}

impl<'a> Present<'a> {
    /// The feature level in force. A new rule, timer or stored field applies only from its level on.
    #[must_use]
    pub fn level(self) -> u32 {
        self.directory.level()
    }

    #[inline]
    #[must_use]
    pub fn has(self, feature: Feature) -> bool {
        self.directory.has(feature)
    }

    /// The id of the request and of its journal. It is meaningful only for a caller's terms or
    /// action, a deadline, [`Trigger::Received`] and [`Trigger::Undelivered`]. For
    /// [`Trigger::Paid`] it is the payer's transfer, which can be another shard's.
    #[must_use]
    pub const fn transfer(self) -> TransferId {
        self.transfer
    }

    /// [`Directory::restored_by_clock`], and 0 at a level that has no rules for that.
    #[must_use]
    pub fn restored(self) -> Time {
        if !self.has(Feature::RestoredSchedules) {
            return Time(0);
        }
        self.directory.restored_by_clock(self.transfer.index, self.now)
    }

    /// The key and outcome of the request that is creating a bank payment. `None` if a deadline or a message does.
    #[must_use]
    pub fn receipt(self) -> Option<KeyReceipt> {
        self.ledger.output.receipt.as_deref().copied()
    }

    /// The value of a parent's newest child, if [`Product::reads`] named the parent for the caller's input.
    #[must_use]
    pub fn newest(self, parent: Parent) -> Option<&'a [u8]> {
        self.children.iter().find(|(read, _)| *read == parent).map(|(_, value)| *value)
    }

    /// An account of this shard, of any tenant.
    #[must_use]
    pub fn account(self, id: AccountId) -> Option<&'a Account> {
        self.ledger.accounts.get(&id).map(|stored| &stored.account)
    }

    /// An open order of this shard, of any tenant, unless it is dormant.
    #[must_use]
    pub fn open_order(self, id: OrderId) -> Option<&'a Order> {
        self.ledger.orders.get(&id)
    }

    /// The shard's open orders of a group ([`Links::group`]), in the order of their ids.
    pub fn group(self, name: u128) -> impl Iterator<Item = &'a Order> {
        self.ledger.orders.group(name)
    }

    /// The widest freeze of a tenant's account on this shard, or of a merchant with a bucket here.
    /// Always `None` at feature level 1, where products ignore freezes.
    #[must_use]
    pub fn freeze(self, account: AccountId, tenant: TenantId) -> Option<FreezeScope> {
        self.ledger.freeze_of(account, tenant)
    }

    /// Checks that no [`FundedPayment`] from the payer to this payee is waiting.
    ///
    /// # Errors
    /// [`Rejection::PaymentInProgress`].
    pub fn check_sole_payment(self, payer: AccountId, payee: AccountId) -> Result<(), Rejection> {
        self.ledger.check_sole_payment(payer, payee)
    }

    /// Checks an account that a tenant's new order will pay later.
    ///
    /// # Errors
    /// [`Rejection::AccountNotFound`] if tenants are isolated, and this shard knows that the account
    /// is missing or hidden from the tenant.
    pub fn check_receiver(self, receiver: AccountId, tenant: TenantId) -> Result<(), Rejection> {
        self.ledger.check_receiver(self.ledger.origin(tenant, None), &receiver)
    }

    /// Checks that an account is not known to refuse a currency for ever. A frozen one passes.
    ///
    /// # Errors
    /// If it belongs on this shard, and is missing, closed or in another currency.
    pub fn check_deliverable(
        self,
        receiver: AccountId,
        currency: Currency,
    ) -> Result<(), Rejection> {
        if !self.has(Feature::DeliverableGifts) || !self.ledger.is_here(&receiver) {
            return Ok(());
        }
        let account = self.ledger.payee(&receiver)?;
        account.check_open()?;
        if account.currency == currency { Ok(()) } else { Err(Rejection::CurrencyMismatch) }
    }
}
