//! Backpressure for cross-shard payments. A channel's limit covers the unsettled payments in the
//! ledger, plus those counted here that are admitted but not yet applied.

use consensus::Replica;
use group_commit::Priority;
use hashbrown::HashMap;
use ledger::{
    AccountId, ColdName, Command, HoldId, Input, Ledger, MESSAGES_MAX, Order, OrderId, OrderKind,
    Rejection, Request, ScopedKey, Shards, Time, UNSETTLED_MAX,
};
use smallvec::SmallVec;

use crate::cross_shard_batch::Channel;

/// The ledgers of a group, of which one is read at a time.
pub trait GroupBooks {
    type Shard<'a>: Books;

    fn with_shard<T>(&self, shard: u16, read: impl FnOnce(&Self::Shard<'_>) -> T) -> T;
}

/// A group of one shard.
impl<B: Books> GroupBooks for B {
    type Shard<'a> = B;

    fn with_shard<T>(&self, _: u16, read: impl FnOnce(&Self::Shard<'_>) -> T) -> T {
        read(self)
    }
}

/// The leader state's view of a ledger.
pub trait Books {
    /// How many payments and notices to a peer are not settled.
    fn unsettled(&self, peer: u16) -> u64;
    /// The number of messages between orders in the mailbox and the channels.
    fn order_messages(&self) -> u64;
    /// The payee of an active hold.
    fn payee_of(&self, hold: HoldId) -> Option<AccountId>;
    /// A request's rejection, if no log entry could change it.
    fn permanent_refusal(&self, request: &Request) -> Option<Rejection>;
    /// An order, if it is in memory.
    fn order(&self, _id: &OrderId) -> Option<&Order> {
        None
    }
    /// See [`Ledger::may_remember`].
    fn may_remember(&self, _key: &ScopedKey) -> bool {
        false
    }
    /// Whether a record may be in a volume. `false` is certain.
    fn may_be_stored(&self, _name: &ColdName) -> bool {
        false
    }
    /// Starts loading what the two calls above will read for these keys.
    fn prefetch_keys(&self, _keys: &[ScopedKey]) {}
    /// The time of the meta group's last heartbeat.
    fn told(&self) -> Time;
    /// The feature level in the shard's replicated state.
    fn level(&self) -> u32;
    /// Whether the cluster clock is far behind its machines' clocks, and waits for an operator to accept the jump.
    fn is_clock_behind(&self) -> bool {
        false
    }
    fn is_closed(&self, _account: AccountId) -> bool {
        false
    }
    /// Whether the disk has room for new payments.
    fn has_room(&self) -> bool {
        true
    }
}

impl Books for Ledger {
    fn unsettled(&self, peer: u16) -> u64 {
        Self::unsettled(self, peer)
    }

    fn order_messages(&self) -> u64 {
        Self::order_messages(self)
    }

    fn payee_of(&self, hold: HoldId) -> Option<AccountId> {
        self.hold(&hold).map(|hold| hold.credit)
    }

    fn permanent_refusal(&self, request: &Request) -> Option<Rejection> {
        Self::permanent_refusal(self, request)
    }

    fn order(&self, id: &OrderId) -> Option<&Order> {
        Self::order(self, id)
    }

    fn may_remember(&self, key: &ScopedKey) -> bool {
        Self::may_remember(self, key)
    }

    fn told(&self) -> Time {
        self.directory().told()
    }

    fn level(&self) -> u32 {
        self.directory().level()
    }

    fn is_closed(&self, account: AccountId) -> bool {
        self.account(&account).is_some_and(|account| account.closed)
    }
}

/// A replica's ledger together with its volumes.
pub(crate) struct WholeBooks<'a> {
    pub(crate) ledger: &'a Ledger,
    pub(crate) replica: &'a Replica,
}

impl Books for WholeBooks<'_> {
    fn unsettled(&self, peer: u16) -> u64 {
        self.ledger.unsettled(peer)
    }

    fn order_messages(&self) -> u64 {
        self.ledger.order_messages()
    }

    fn payee_of(&self, hold: HoldId) -> Option<AccountId> {
        self.ledger.payee_of(hold)
    }

    /// A key that may be in a volume may already have an outcome, so it must go through the log
    /// (A4).
    fn permanent_refusal(&self, request: &Request) -> Option<Rejection> {
        let refusal = self.ledger.permanent_refusal(request);
        refusal.filter(|_| !self.replica.may_be_cold(&request.scoped_key()))
    }

    fn order(&self, id: &OrderId) -> Option<&Order> {
        self.ledger.order(id)
    }

    fn may_remember(&self, key: &ScopedKey) -> bool {
        self.ledger.may_remember(key)
    }

    fn is_clock_behind(&self) -> bool {
        self.replica.clock().jump().is_some_and(|jump| jump.from < jump.to)
    }

    fn may_be_stored(&self, name: &ColdName) -> bool {
        self.replica.may_be_stored(name)
    }

    fn prefetch_keys(&self, keys: &[ScopedKey]) {
        self.ledger.prefetch_keys(keys);
        self.replica.prefetch_cold(keys);
    }

    fn told(&self) -> Time {
        self.ledger.told()
    }

    fn level(&self) -> u32 {
        self.ledger.level()
    }

    fn is_closed(&self, account: AccountId) -> bool {
        Books::is_closed(self.ledger, account)
    }

    fn has_room(&self) -> bool {
        self.replica.group().has_room()
    }
}

/// The payments of one request in each channel. Most requests use one channel, or none.
pub(crate) type Away = SmallVec<(Channel, u32), 2>;

/// The payments that are admitted but not yet applied.
#[derive(Debug, Default)]
pub(crate) struct Outgoing {
    by_channel: HashMap<Channel, u32>,
}

impl Outgoing {
    /// Whether the channels have room for a request's payments. A channel is never reordered, so each lower priority leaves a
    /// sixteenth of it to those above.
    pub(crate) fn has_room(
        &self,
        away: &[(Channel, u32)],
        priority: Priority,
        books: &impl Books,
    ) -> bool {
        const SIXTEENTH: u64 = UNSETTLED_MAX as u64 / 16;
        let max = match priority {
            Priority::Finishing | Priority::Merchant => 16 * SIXTEENTH,
            Priority::Payment => 15 * SIXTEENTH,
            Priority::Bulk | Priority::View => 14 * SIXTEENTH,
        };
        away.iter().all(|(channel, payments)| {
            let on_their_way = self.by_channel.get(channel).copied().unwrap_or(0);
            let wanted = u64::from(on_their_way).saturating_add(u64::from(*payments));
            books.unsettled(channel.to).saturating_add(wanted) <= max
        })
    }

    /// Counts a request's payments.
    pub(crate) fn begin(&mut self, away: &[(Channel, u32)]) {
        for (channel, payments) in away {
            let on_their_way = self.by_channel.entry(*channel).or_default();
            *on_their_way = on_their_way.saturating_add(*payments);
        }
    }

    /// Stops counting a request's payments, once it has been applied or has failed.
    pub(crate) fn end(&mut self, away: &[(Channel, u32)]) {
        for (channel, payments) in away {
            if let Some(on_their_way) = self.by_channel.get_mut(channel) {
                *on_their_way = on_their_way.saturating_sub(*payments);
            }
        }
    }
}

/// Whether a command must wait because too many messages between orders are queued. Only sub-kinds
/// start such exchanges.
pub(crate) fn waits_for_messages(command: &Command, books: &impl Books) -> bool {
    let (Command::Make { order, .. } | Command::Act { order, .. }) = command.bare() else {
        return false;
    };
    matches!(order.product(), Some(OrderKind::Sub(_))) && books.order_messages() >= MESSAGES_MAX
}

/// A command's payments to shards other than `place`.
pub(crate) fn away(command: &Command, place: (Shards, u16), books: &impl Books) -> Away {
    let mut away = Away::new();
    let mut pays_shard = |peer: u16| {
        if peer == place.1 || peer >= place.0.count() {
            return;
        }
        match away.iter_mut().find(|(known, _)| known.to == peer) {
            Some((_, payments)) => *payments = payments.saturating_add(1),
            None => away.push((Channel { to: peer, from: place.1 }, 1)),
        }
    };
    let shard = |id: &AccountId| place.0.shard(id.slot());
    match command.bare() {
        Command::Transfer { credit, .. } => pays_shard(shard(credit)),
        Command::MultiTransfer { legs, .. } => {
            legs.iter().for_each(|leg| pays_shard(shard(&leg.credit)));
        }
        // Each other shard gets two messages: the request to prepare, and the decision.
        Command::Transaction { action, .. } => {
            let peers: ledger::PeerSet = action.accounts().map(|it| shard(&it)).collect();
            peers.iter().chain(peers.iter()).for_each(pays_shard);
        }
        Command::Post { hold, .. } => {
            books.payee_of(*hold).iter().for_each(|credit| pays_shard(shard(credit)));
        }
        Command::Act { order, action } => {
            products::recipients(*order, Input::Action(action), |receiver| {
                pays_shard(shard(&receiver));
            });
        }
        // A charge in a bucket reports to its merchant. An envelope or an offer reports to its
        // sender.
        Command::Make { order, terms, .. } => {
            products::recipients(*order, Input::Terms(terms), |told| pays_shard(shard(&told)));
        }
        // A payout sends a message to every shard that has earned income.
        Command::PayIncome { .. } => (0..place.0.count()).for_each(pays_shard),
        Command::SetLimit { .. } => away.push((Channel { to: place.0.meta(), from: place.1 }, 1)),
        // The payer of a cross-shard transfer is refunded on its own shard.
        Command::Reverse { transfer, .. } => pays_shard(transfer.shard),
        // A merchant's freeze goes to the shards of its buckets, and a closed account's to all.
        Command::Freeze { account, .. }
        | Command::Unfreeze { account, .. }
        | Command::OperatorFreeze { account, .. } => {
            if books.is_closed(*account) {
                (0..place.0.count()).for_each(pays_shard);
            } else {
                account.all_buckets().for_each(|bucket| pays_shard(shard(&bucket)));
            }
        }
        Command::Open { .. }
        | Command::Close { .. }
        | Command::Hold { .. }
        | Command::Void { .. }
        | Command::ForgetKeys { .. }
        | Command::Deliver { .. }
        | Command::Cut { .. }
        | Command::Audit { .. }
        | Command::Direct { .. }
        | Command::Backfill { .. }
        | Command::Report { .. }
        | Command::WholeCut { .. }
        | Command::StateCut { .. }
        | Command::Deny { .. }
        | Command::Remember { .. }
        | Command::Allow(_)
        | Command::Attached(_)
        | Command::SetMetadata { .. }
        | Command::Defer(_) => {}
        #[cfg(next_level)]
        Command::Extend { .. } => {}
    }
    away
}
