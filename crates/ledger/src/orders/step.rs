//! A step: a product's decision about one order. It is the order's next state and a list of effects.
//!
//! The ledger runs a step whole or not at all. [`Step::is_valid`] holds every rule about which effects
//! may occur when, and is checked before anything is written, so a faulty step cannot stop a replica.

use crate::accounts::closing::Closing;
use crate::history::children::CHILD_BYTES_MAX;
use crate::model::amount::Amount;
use crate::model::event::REPORT_BYTES_MAX;
use crate::model::id::{AccountId, OrderId, Time, TransferId};
use crate::model::order_kind::OrderKind;
use crate::orders::mailbox::MESSAGE_BYTES_MAX;
use crate::orders::movement::{Draw, Movement};
use crate::orders::order::{BODY_BYTES_MAX, Order};
use crate::orders::product::Trigger;
use crate::orders::receivables::Receivables;
use crate::protocol::audit::Privileged;
use crate::protocol::child::Parent;
use crate::protocol::rejection::Rejection;

/// Maximum bytes of [`Spending::note`], which stays in memory while the transfer is pending.
pub const NOTE_BYTES_MAX: usize = 256;

/// Maximum messages of one step, which bounds what an entry adds to the mailbox and the channels.
const SENDS_MAX: usize = 16;

/// An order's next state, and what happens with that change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    /// The new body, of at most [`BODY_BYTES_MAX`]. `None` keeps the old one.
    pub body: Option<Vec<u8>>,
    pub next: Next,
    /// Money moves first, then events are recorded, and other orders are notified last.
    pub effects: Vec<Effect>,
}

/// What an order does after a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Next {
    /// It stays open, with this deadline or none. A deadline of now usually fires in the same entry.
    Wait(Option<Time>),
    /// It ends, with no money and no debt.
    End,
}

/// Something that the ledger does for an order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Rejects the step unless this account is open, and has the order's shard, tenant and currency.
    RequireOwner(AccountId),
    /// Switches an account's protection on or off, after the check of [`Self::RequireOwner`].
    Protect(AccountId, bool),
    /// Starts an account's [payment meter](crate::Account::payments), after the check of [`Self::RequireOwner`].
    Meter(AccountId),
    /// Counts a payment with credit on the borrower's meter, if there is one. Below feature level 3 it is dropped.
    CountPayment(AccountId),
    /// Changes the use of the tenant's lending cap, in minor units.
    Lend {
        change: i64,
        /// What must fit under the cap. The step may first wait for the meta group, and is then decided again.
        needed: u64,
    },
    /// Writes a decision of a product's policy into the audit log. Below feature level 4 it is dropped.
    Audit(Box<Privileged>),
    /// Stores a wallet's key here, and on the shard of an account whose events will have its text.
    ShareKey {
        wallet: AccountId,
        reader: AccountId,
    },
    /// Notes that credentials of an account have ended, in [`crate::Decided::revoked`]. It changes no state.
    Revoked(AccountId),
    /// Tells the shard of an account that gets a copy of this order's annotation which wallet's erasure must hide it. Below
    /// [`crate::Feature::ErasedPayers`] it is dropped.
    NameSubject {
        wallet: AccountId,
        reader: AccountId,
    },
    /// Tells the credit lines of a wallet on this shard that its means of payment have changed.
    TellLines(AccountId),
    /// Freezes, unfreezes or closes a wallet of the order's shard and tenant, after the step's
    /// money has moved.
    Closing(AccountId, Closing),
    /// Moves money into and out of the order.
    Post(Movement),
    /// Makes an ordinary transfer. Its outcome comes back as [`Trigger::Spent`].
    Spend(Spending),
    /// Creates another order, with the id [`crate::Posted::made`].
    Make(Making),
    /// As [`Self::Make`] with this kind and these terms, and no payment. It needs no journal, so the step may post too.
    MakeUnpaid(OrderKind, Vec<u8>),
    /// Replaces the body of another order of the tenant, which the step has read with [`crate::Present::open_order`].
    /// The order keeps its deadline and its listing.
    Rewrite(OrderId, Vec<u8>),
    /// Sends [`Trigger::Told`] to another order of the shard, if that is open.
    Tell(OrderId, Vec<u8>),
    /// Sends [`Trigger::Received`] to an order of the tenant on any shard, exactly once, and in order for
    /// each pair of orders. A message has at most [`MESSAGE_BYTES_MAX`].
    Send(OrderId, Vec<u8>),
    /// Leaves the caller's key pending until this order gives [`Self::Answer`].
    AnswerLater,
    /// Gives the outcome of a request ([`crate::Present::transfer`]) that waits for this order, if it still does.
    Answer(TransferId, Result<(), Rejection>),
    Report(Report),
    /// Writes a child record of at most [`CHILD_BYTES_MAX`]. Below feature level 2 it is dropped.
    Child(Parent, Vec<u8>),
    /// Has the leader make the order's external call, at least once. The result comes back as an action.
    ExternalCall,
    /// Answers with the caller's share, in minor units. The same action must always get the same share.
    Share(u32),
    /// Answers with a rejection although the order changes, as when a wrong password is counted.
    Reject(Rejection),
}

/// A transfer that an order makes in its currency.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Spending {
    /// An account of the order's shard and tenant.
    pub payer: AccountId,
    /// An account or another order, on any shard.
    pub payee: AccountId,
    pub amount: Amount,
    /// As in [`Movement::agreed_at`]. `None` means now.
    pub agreed_at: Option<Time>,
    /// Whether it collects a service order that is due, which the holder's own freeze does not stop.
    pub is_collection: bool,
    /// Handed back in [`Trigger::Spent`].
    pub note: Vec<u8>,
}

/// An order that another one creates, with the same shard, tenant and currency.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Making {
    pub kind: OrderKind,
    pub terms: Vec<u8>,
    /// Pays it at once: from an account, or from its maker ([`OrderId::payee`]).
    pub paid: Option<Draw>,
}

impl Making {
    /// The amount that comes out of the maker's own balance.
    pub(crate) fn handed_over(&self, maker: &Order) -> Option<Amount> {
        let Draw { payer, amount } = self.paid?;
        (payer == maker.id.payee()).then_some(amount)
    }
}

/// An [`crate::Event`] for accounts of the order's tenant and currency, on any shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    pub to: AccountId,
    /// A second account that gets it.
    pub copy_to: Option<AccountId>,
    /// The encoded event, of at most [`REPORT_BYTES_MAX`].
    pub what: Vec<u8>,
}

impl Step {
    /// Ends the order and keeps its body.
    pub const END: Self = Self { body: None, next: Next::End, effects: Vec::new() };

    #[must_use]
    pub fn new(body: Vec<u8>, due: impl Into<Option<Time>>) -> Self {
        Self { body: Some(body), ..Self::wait(due) }
    }

    /// Sets the deadline and keeps the body.
    #[must_use]
    pub fn wait(due: impl Into<Option<Time>>) -> Self {
        Self { body: None, next: Next::Wait(due.into()), effects: Vec::new() }
    }

    /// Leaves the order as it is.
    #[must_use]
    pub fn unchanged(order: &Order) -> Self {
        Self::wait(order.due)
    }

    /// Adds an effect, if there is one.
    #[must_use]
    pub fn with(mut self, effect: impl Into<Option<Effect>>) -> Self {
        self.effects.extend(effect.into());
        self
    }

    #[must_use]
    pub fn with_all(mut self, effects: Vec<Effect>) -> Self {
        self.effects.extend(effects);
        self
    }

    #[must_use]
    pub fn post(self, movement: Movement) -> Self {
        self.with(Effect::Post(movement))
    }

    #[must_use]
    pub fn report(self, report: Option<Report>) -> Self {
        self.with(report.map(Effect::Report))
    }

    /// Ends the order instead of waiting.
    #[must_use]
    pub fn end(self) -> Self {
        Self { next: Next::End, ..self }
    }

    /// Gives an order its next state.
    pub(crate) fn update(&self, order: &mut Order, now: Time) {
        if let Some(body) = &self.body {
            order.body = body.as_slice().into();
        }
        (order.due, order.ended_at) = match self.next {
            Next::Wait(due) => (due, None),
            Next::End => (None, Some(now)),
        };
    }

    /// Whether the step creates an order of this kind.
    pub(crate) fn makes(&self, wanted: OrderKind) -> bool {
        self.effects.iter().any(|effect| {
            matches!(effect, Effect::Make(Making { kind, .. }) | Effect::MakeUnpaid(kind, _) if *kind == wanted)
        })
    }

    pub(crate) fn answers_later(&self) -> bool {
        self.effects.iter().any(|effect| matches!(effect, Effect::AnswerLater))
    }

    /// Whether the step posts a journal of its own with [`Effect::Post`].
    #[must_use]
    pub fn posts(&self) -> bool {
        matches!(self.exclusive(), Some(Effect::Post(movement)) if movement.legs() > 0)
    }

    /// The one effect that moves money or rejects the call.
    pub(crate) fn exclusive(&self) -> Option<&Effect> {
        self.effects.iter().find(|effect| effect.is_exclusive())
    }

    /// The order's balance after the step. `None` if the step would overdraw it.
    pub(crate) fn balance_after(&self, order: &Order) -> Option<u64> {
        match self.exclusive() {
            Some(Effect::Post(movement)) => movement.balance_after(order.balance),
            Some(Effect::Make(making)) => {
                order.balance.checked_sub(making.handed_over(order).map_or(0, Amount::minor))
            }
            _ => Some(order.balance),
        }
    }

    /// The order's receivables after the step. `None` if one would be negative.
    pub(crate) fn receivables_after(&self, order: &Order) -> Option<Receivables> {
        match self.exclusive() {
            Some(Effect::Post(movement)) => order.receivables().after(&movement.clearings),
            _ => Some(order.receivables()),
        }
    }

    /// Whether the ledger may run this step in answer to a trigger.
    #[must_use]
    pub fn is_valid(&self, order: &Order, trigger: Trigger<'_>, now: Time) -> bool {
        if order.ended_at.is_some() {
            let is_answer = |effect| matches!(effect, &Effect::Share(_) | &Effect::Reject(_));
            return matches!(trigger, Trigger::Asked(_))
                && self.body.is_none()
                && self.effects.iter().all(is_answer);
        }
        let Some(balance) = self.balance_after(order) else { return false };
        let Some(debt) = self.receivables_after(order) else { return false };
        let is_next_valid = match (self.next, trigger) {
            // Otherwise the timer would fire for ever.
            (Next::Wait(Some(due)), Trigger::Due | Trigger::Refused(_)) => due > now,
            (Next::Wait(_), _) => true,
            (Next::End, Trigger::Paid { .. }) => false,
            (Next::End, _) => {
                balance == 0
                    && debt.total() == 0
                    && !matches!(self.exclusive(), Some(Effect::Spend(_)))
            }
        };
        let sends = self.effects.iter().filter(|effect| matches!(effect, Effect::Send(..)));
        let can_answer_later =
            || self.next != Next::End && matches!(self.exclusive(), None | Some(Effect::Post(_)));
        let is_making =
            |effect: &&Effect| matches!(effect, Effect::Make(_) | Effect::MakeUnpaid(..));
        is_next_valid
            && self.effects.iter().filter(is_making).count() <= 1
            && sends.count() <= SENDS_MAX
            && (!self.answers_later() || can_answer_later())
            && self.body.as_ref().is_none_or(|body| body.len() <= BODY_BYTES_MAX)
            && self.effects.iter().all(|effect| effect.is_valid(trigger))
            && self.effects.iter().filter(|effect| effect.is_exclusive()).count() <= 1
    }
}

impl Effect {
    /// A position in the log has room for one journal, and a rejected call moves no money.
    const fn is_exclusive(&self) -> bool {
        matches!(self, Self::Post(_) | Self::Spend(_) | Self::Make(_) | Self::Reject(_))
    }

    fn is_valid(&self, trigger: Trigger<'_>) -> bool {
        let is_asked = matches!(trigger, Trigger::Asked(_));
        // Other triggers can occur inside a transfer or inside another order's step.
        let has_own_position = is_asked
            || matches!(
                trigger,
                Trigger::Due | Trigger::Received { .. } | Trigger::Undelivered { .. }
            );
        match self {
            Self::RequireOwner(_) => {
                has_own_position || matches!(trigger, Trigger::Made { .. } | Trigger::Paid { .. })
            }
            Self::Post(movement) => has_own_position && movement.is_valid(),
            Self::Spend(spending) => has_own_position && spending.note.len() <= NOTE_BYTES_MAX,
            Self::Make(making) => has_own_position && making.kind.control().control().is_some(),
            Self::Tell(..) | Self::TellLines(_) | Self::Closing(..) => has_own_position,
            Self::MakeUnpaid(kind, _) => has_own_position && kind.control().control().is_some(),
            Self::Rewrite(_, body) => body.len() <= BODY_BYTES_MAX,
            Self::Report(report) => report.what.len() <= REPORT_BYTES_MAX,
            Self::Child(_, value) => value.len() <= CHILD_BYTES_MAX,
            Self::Send(_, message) => message.len() <= MESSAGE_BYTES_MAX,
            Self::AnswerLater => is_asked || matches!(trigger, Trigger::Made { .. }),
            Self::ExternalCall
            | Self::Answer(..)
            | Self::CountPayment(..)
            | Self::Audit(_)
            | Self::Revoked(_)
            | Self::NameSubject { .. }
            | Self::ShareKey { .. } => true,
            Self::Lend { needed, .. } => has_own_position || *needed == 0,
            Self::Meter(_) => matches!(trigger, Trigger::Made { .. }),
            Self::Share(_) | Self::Reject(_) | Self::Protect(..) => is_asked,
        }
    }
}
