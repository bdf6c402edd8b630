//! Orders: money that a product keeps for a while, and what the product knows of it.
//!
//! An envelope is an order, and so is a card repayment or a merchant's payment. Products propose, and the ledger alone posts:
//! it keeps an order's money, body and deadline, asks [`Products`] what should become of them, and does it in the same entry.
//!
//! ```text
//! made    its terms are accepted; it has no money yet
//! paid    Dr payer, Cr control account: an ordinary transfer, whose payee is the order
//! asked   Dr control account, Cr receiver, for each payment that the product names
//! due     the same, when its deadline has come
//! ```
//!
//! An order may make another one and pay it from an account, in one entry, and two of them may tell each other what has become of
//! them: a customer's record makes his repayments, and each tells it how it ended.
//!
//! It may also make an ordinary payment from an account, to anybody on any shard, and hears what has become of it: so what somebody pays can
//! be counted against his limits in the entry in which he pays, and no longer when the money comes back.
//!
//! What a product has to ask outside the cluster, a bank for instance, is an *errand*: the step says so, and the shard's leader runs it
//! after the entry has landed, at least once for each time that it is said. What was heard comes back as an ordinary question to the
//! order.
//!
//! What its owner wants to hear of it, an order *reports*: that is kept beside his account's postings, and he can ask for it in order.
//!
//! A deadline is decided by whoever compares it with log time, so a late timer delays a refund and never a decision. What a
//! receiver cannot take when an order pays him waits for him in an order of the ledger's own, which offers it again each day as long as
//! there is hope.
//!
//! Invariants:
//! - A control account has what its orders have, at every log index.
//! - An order that has ended has nothing, and never changes again.

use std::fmt::Debug;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use bincode::{Decode, Encode};
use xxhash_rust::xxh3::xxh3_64;

use crate::account::{AccountKind, FreezeScope};
use crate::amount::{Amount, Currency};
use crate::batch::{Command, LEGS_MAX};
use crate::directory::{Directory, LEVEL_FIRST};
use crate::hold::{Hold, HoldChange};
use crate::id::{AccountId, OrderId, TenantId, Time, TransferId};
use crate::journal::{JournalKind, Posting};
use crate::ledger::Ledger;
use crate::outcome::Posted;
use crate::rejection::Rejection;

/// Payments that one step of an order may name: they are the legs of one journal.
pub const PAYMENTS_MAX: usize = LEGS_MAX;

/// Bytes of an order's body at the most.
pub const BODY_BYTES_MAX: usize = 8 << 10;

/// Bytes of what an order is reminded of at the most, when it hears what has become of a payment.
pub const NOTE_BYTES_MAX: usize = 256;

/// An order.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Order {
    /// Its id.
    pub id: OrderId,
    /// Whose it is.
    pub tenant: TenantId,
    /// In what.
    pub currency: Currency,
    /// What it has, in minor units.
    pub balance: u64,
    /// When its product wants to be asked, if nobody has asked before.
    pub due: Option<Time>,
    /// When it ended, in log time.
    pub ended_at: Option<Time>,
    /// What its product knows of it, written by the product.
    pub body: Arc<[u8]>,
}

/// Its part in the digest. A body is long, and has changed whenever the order has: it is hashed by itself, as fast as memory can be read.
impl Hash for Order {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let Self { id, tenant, currency, balance, due, ended_at, body } = self;
        (id, tenant, currency, balance, due, ended_at).hash(state);
        state.write_u64(xxh3_64(body));
    }
}

impl Order {
    /// The control account that has its money: it says whose product it is, too.
    ///
    /// # Panics
    /// Never, of an order that a ledger has made.
    #[must_use]
    pub fn kind(&self) -> AccountKind {
        self.id.kind().expect("no other order was made")
    }
}

/// What happens to an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Occasion<'a> {
    /// It is made. So far it has neither money nor a body.
    Made {
        /// On which terms, as the product writes them.
        terms: &'a [u8],
        /// 32 bytes that nobody could foresee.
        chance: &'a [u8; 32],
    },
    /// Somebody pays it. The money is not in its balance yet.
    Paid {
        /// Who.
        payer: AccountId,
        /// How much.
        amount: Amount,
    },
    /// Somebody asks something of it. It may have ended.
    Asked(&'a [u8]),
    /// Another order of the shard says something to it, in the entry in which that order changes; or the ledger tells it of a refund
    /// ([`RefundWatch`]). Nobody outside can.
    Told(&'a [u8]),
    /// Its deadline has come.
    Due,
    /// What it wanted to make or to pay when it was due could not be made or paid, and nothing of it has happened. Now it does neither.
    Refused(Rejection),
    /// A payment that it has made from an account is settled. It hears that once for each, and may then only change itself.
    Spent {
        /// What it wanted to be reminded of ([`Spending::note`]).
        note: &'a [u8],
        /// Why the payer has his money back, if he has.
        refused: Option<Rejection>,
    },
}

/// One payment out of an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Payout {
    /// To whom.
    pub receiver: AccountId,
    /// How much.
    pub amount: Amount,
}

/// Money that an order takes from an account: of its own shard, and of its own tenant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Draw {
    /// From whom.
    pub payer: AccountId,
    /// How much.
    pub amount: Amount,
}

/// An ordinary payment that an order makes from an account of its own shard and tenant, in its currency.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Spending {
    /// Who pays.
    pub payer: AccountId,
    /// Who is paid, on any shard: an account, or another order.
    pub payee: AccountId,
    /// How much.
    pub amount: Amount,
    /// What the order is reminded of when this is settled ([`Occasion::Spent`]): [`NOTE_BYTES_MAX`] at the most.
    pub note: Vec<u8>,
}

/// Money to or from one of the shard's own accounts, none of them a control account: to a bank's, for what the bank has paid out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Clearing {
    /// Where it comes from: the order itself, when absent.
    pub debit: Option<AccountKind>,
    /// Where it goes: the order itself, when absent.
    pub credit: Option<AccountKind>,
    /// How much.
    pub amount: Amount,
}

/// Something that an order reports for ever ([`crate::Event`]), to accounts of its own tenant and currency, wherever they live.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// To whom.
    pub to: AccountId,
    /// Who hears the same.
    pub copy_to: Option<AccountId>,
    /// What, as its product writes it: [`crate::REPORT_BYTES_MAX`] at the most.
    pub what: Vec<u8>,
}

/// An order that another one makes beside itself, on the same shard and for the same tenant. Nothing about it is left to chance, and its id
/// follows from the entry that makes it ([`crate::Posted::made`]).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Making {
    /// Whose product it is: the control account that has its money.
    pub kind: AccountKind,
    /// On which terms, as its product writes them.
    pub terms: Vec<u8>,
    /// What pays it at once, if it wants to be paid: an account, or the making order itself
    /// ([`OrderId::payee`]) if both are of one kind.
    pub paid: Option<Draw>,
}

/// What becomes of an order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Step {
    /// Whose it is, when it is made or paid: an open account of its own shard and tenant, and in its currency, or it is neither.
    pub owner: Option<AccountId>,
    /// Whether each payment must reach its receiver, as far as he lives here. If one cannot take it, nothing changes: whoever asked
    /// hears why, and what was due is due again on the next day.
    pub insists: bool,
    /// What it takes before all else, in answer to a question alone. When the account cannot pay that, nothing changes.
    pub draws: Option<Draw>,
    /// What it clears with the shard's own accounts, before it pays; counted with the payments.
    pub clears: Vec<Clearing>,
    /// What it pays: [`PAYMENTS_MAX`] at the most, together no more than it has, and nothing in answer to a payment. Whoever
    /// wants to pay at once then sets a deadline that has come.
    pub pays: Vec<Payout>,
    /// Whether what it pays goes back to whoever had paid it: no freeze stops that, and statements call it a refund.
    pub refunds: bool,
    /// When its payments were agreed, if earlier than now. They still reach a tenant whose permission
    /// has been withdrawn since.
    pub agreed_at: Option<Time>,
    /// An order that it makes. Then it moves no money of its own. If it cannot be made or paid, nothing changes: whoever asked hears
    /// why, and an order that was due is told so ([`Occasion::Refused`]).
    pub makes: Option<Making>,
    /// A payment that it makes from an account. Then it moves no money of its own, makes and tells nothing, and goes on. If the account cannot
    /// pay, or a payee on this shard cannot be paid, nothing changes: whoever asked hears why, and an order that was due is told so.
    pub spends: Option<Spending>,
    /// What it says to another open order of its shard ([`Occasion::Told`]), which answers nothing; and where there is none, to nobody.
    pub tells: Option<(OrderId, Vec<u8>)>,
    /// What it reports.
    pub reports: Option<Report>,
    /// Whether the leader is to run its errand.
    pub errand: bool,
    /// Its body from now on, at most [`BODY_BYTES_MAX`]; as it is when absent.
    pub body: Option<Vec<u8>>,
    /// When to ask again.
    pub due: Option<Time>,
    /// Whether it ends. Then it must have nothing left.
    pub ends: bool,
    /// What whoever asks hears instead of yes, although the order changes: that a password was wrong, which counts. Such a step moves no money.
    pub refuses: Option<Rejection>,
    /// What to say that the order has given to whoever asked, in minor units. Whoever asks the same again must hear the same,
    /// and get nothing more.
    pub share: u32,
}

impl Step {
    /// Nothing changes, and this is the answer.
    #[must_use]
    pub fn answer(order: &Order, share: u32) -> Self {
        Self { due: order.due, share, ..Self::default() }
    }

    /// What statements call the money that it moves.
    pub(crate) const fn journal_kind(&self) -> JournalKind {
        if self.refunds { JournalKind::Refund } else { JournalKind::Order }
    }

    /// Whether it moves no money.
    #[must_use]
    pub const fn is_quiet(&self) -> bool {
        self.draws.is_none()
            && self.clears.is_empty()
            && self.pays.is_empty()
            && self.spends.is_none()
    }
}

/// Refunds that an order wants to hear of. It is told each [`Amount`] ([`Occasion::Told`]) in the entry that credits it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RefundWatch {
    /// The order that refunds, on any shard.
    pub of: OrderId,
    /// The account that is refunded, on the watching order's shard.
    pub to: AccountId,
    /// Whether its own payment may still be refused. One order is told of a refund, and such a one only if there is no other.
    pub is_pending: bool,
}

/// When something is decided, and what is in force then.
#[derive(Clone, Copy, Debug)]
pub struct Present<'a> {
    /// Log time.
    pub now: Time,
    /// The tables that the operator has published, as far as the shard was told.
    pub directory: &'a Directory,
    pub(crate) ledger: &'a Ledger,
}

impl<'a> Present<'a> {
    /// The feature level in force. A new rule, timer or stored field applies only from its level on.
    #[must_use]
    pub fn level(self) -> u32 {
        self.directory.level()
    }

    /// The shard's open orders of a group ([`Products::group`]), in the order of their ids.
    pub fn group(self, name: u128) -> impl Iterator<Item = &'a Order> {
        self.ledger.orders.group(name)
    }

    /// The widest freeze of a tenant's account on this shard, or of a merchant with a bucket here.
    /// Always `None` at feature level 1, where products ignore freezes.
    #[must_use]
    pub fn freeze(self, account: AccountId, tenant: TenantId) -> Option<FreezeScope> {
        self.ledger.freeze_of(account, tenant)
    }

    /// Checks an account that a tenant's new order will pay later.
    ///
    /// # Errors
    /// [`Rejection::AccountNotFound`] if tenants are isolated, and this shard knows that the account
    /// is missing or hidden from the tenant.
    pub fn check_receiver(self, receiver: AccountId, tenant: TenantId) -> Result<(), Rejection> {
        self.ledger.check_receiver(self.ledger.origin(tenant, None), &receiver)
    }
}

/// What the business does with orders. Only what it is given may count: every replica asks, and all must hear the same.
pub trait Products: Debug + Send + Sync {
    /// What becomes of an order. When it has ended already, nothing can: a step may then only answer.
    ///
    /// # Errors
    /// When a rule forbids it; nothing changes. A deadline forbids nothing.
    fn decide(
        &self,
        order: &Order,
        occasion: Occasion<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection>;

    /// The feature level that an order with these terms needs. Below it, the ledger does not show
    /// them to the product. Bytes that cannot be decoded need the first level.
    fn terms_level(&self, _order: OrderId, _terms: &[u8]) -> u32 {
        LEVEL_FIRST
    }

    /// The same for an action.
    fn action_level(&self, _order: OrderId, _action: &[u8]) -> u32 {
        LEVEL_FIRST
    }

    /// The feature level that an event needs. Below it, the ledger drops the report.
    fn event_level(&self, _event: &[u8]) -> u32 {
        LEVEL_FIRST
    }

    /// What becomes of a charge when somebody gives a share back ([`OrderId::return_payee`]). The money is not in its balance yet.
    ///
    /// # Errors
    /// When he has no such share; nothing changes.
    fn share_returned(
        &self,
        _charge: &Order,
        _share: (AccountId, Amount),
        _present: Present<'_>,
    ) -> Result<Step, Rejection> {
        Err(Rejection::OrderNotPayable)
    }

    /// What becomes of a charge when somebody funds a refund of it ([`OrderId::refund_payee`]). The money is not in its balance yet.
    ///
    /// # Errors
    /// When he is not its merchant, or there can be no such refund; nothing changes.
    fn refund_funded(
        &self,
        _charge: &Order,
        _refund: (AccountId, Amount),
        _present: Present<'_>,
    ) -> Result<Step, Rejection> {
        Err(Rejection::OrderNotPayable)
    }

    /// What somebody hears who makes an order again, under another key. Nothing changes either way.
    ///
    /// # Errors
    /// Unless the order that exists is what he asks for, and its product accepts that.
    fn made_again(
        &self,
        _order: &Order,
        _asked: (Currency, &[u8]),
        _present: Present<'_>,
    ) -> Result<(), Rejection> {
        Err(Rejection::OrderExists)
    }

    /// What accounts hear of a command that is done, beside what its order reports, if it names one.
    fn done(&self, _command: &Command, _posted: Posted, _order: Option<&Order>) -> Vec<Report> {
        Vec::new()
    }

    /// What somebody hears in the entry that credits him with an order's payment, unless that is a refund.
    fn received(&self, _order: OrderId, _payout: Payout) -> Option<Report> {
        None
    }

    /// What somebody hears in the entry in which he cannot take an order's payment.
    fn not_received(&self, _order: OrderId, _payout: Payout) -> Option<Report> {
        None
    }

    /// What a hold's payer hears when something has happened to so much of it.
    fn held(&self, _hold: &Hold, _change: HoldChange, _amount: Amount) -> Option<Report> {
        None
    }

    /// What a posting of a transfer says as an event. It is asked when the event is read, and kept nowhere.
    fn posted(&self, _posting: &Posting, _transfer: TransferId) -> Vec<u8> {
        Vec::new()
    }

    /// Whose postings an open order waits for, as it does for reports ([`crate::Decided::reported`]). It follows from the order alone, and
    /// no two orders follow the same account.
    fn follows(&self, _order: &Order) -> Option<AccountId> {
        None
    }

    /// The group in which an open order can be read by others. It follows from the order alone, and once there is one it never changes.
    fn group(&self, _order: &Order) -> Option<u128> {
        None
    }

    /// Which refunds an open order wants to hear of. It follows from the order alone.
    fn watches(&self, _order: &Order) -> Option<RefundWatch> {
        None
    }

    /// Whether whoever pays an order, on any shard, stays open until it is over. Such an order must end by itself, and report that to him
    /// ([`Self::is_last`]) in the step that pays him what is left.
    fn keeps_payer(&self, _order: OrderId) -> bool {
        false
    }

    /// Whether a report of such an order says that it is over.
    fn is_last(&self, _what: &[u8]) -> bool {
        false
    }

    /// Whose account has to stay open for an order that has not ended: it will pay him, or may, or waits for his word. It is an account of
    /// the order's own shard and tenant, or a bucket there ([`AccountId::bucket`]), and follows from the order alone.
    fn awaits(&self, order: &Order) -> Option<AccountId>;
}

/// A ledger without products: nobody makes an order there.
#[derive(Clone, Copy, Debug)]
pub struct NoProducts;

impl Products for NoProducts {
    fn decide(&self, _: &Order, _: Occasion<'_>, _: Present<'_>) -> Result<Step, Rejection> {
        Err(Rejection::InvalidCommand)
    }

    fn awaits(&self, _: &Order) -> Option<AccountId> {
        None
    }
}
