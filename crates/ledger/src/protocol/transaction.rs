//! The commands on transactions, and the reasons for rejecting a leg.

use bincode::{Decode, Encode};

use crate::feature::Feature;
use crate::model::amount::{Amount, Currency};
use crate::model::id::{AccountId, Time, TransferId};
use crate::model::key::Operation;
use crate::model::slots::{SLOT_BITS, Shards};
use crate::protocol::batch::{Command, LEGS_MAX};

/// The most legs that one forced reversal pays back. Each may need a second leg for its shortfall.
pub const FORCED_LEGS_MAX: usize = LEGS_MAX / 2;

/// One debit and one credit of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct TransactionLeg {
    /// The payer.
    pub debit: AccountId,
    /// The payee.
    pub credit: AccountId,
    pub amount: Amount,
    /// The currency of both accounts.
    pub currency: Currency,
}

/// What happens once every shard has accepted its legs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub enum TransactionMode {
    /// They are posted.
    Post,
    /// They stay prepared until the transaction is posted, is voided or expires.
    Hold {
        /// How long, in log time: 1 to [`crate::batch::HOLD_MS_MAX`].
        timeout_ms: u64,
    },
    /// Nothing: the legs were only checked.
    DryRun,
}

/// A request about a transaction. A transaction's id is the log position of the request that
/// created it.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum TransactionAction {
    Create {
        /// 1 to [`crate::batch::LEGS_MAX`] legs. A later leg may spend what an earlier one
        /// credited.
        legs: Vec<TransactionLeg>,
        mode: TransactionMode,
    },
    /// Posts a held transaction.
    Post(TransferId),
    /// Releases a held transaction.
    Void(TransferId),
    /// Creates a transaction that pays back another transaction or a transfer.
    Reverse(Reversal),
    /// `Create` with legs that take what their payers have, up to their amounts.
    CreateUpTo {
        legs: Vec<TransactionLeg>,
        mode: TransactionMode,
        /// A bitmask of those legs.
        up_to: u64,
    },
    /// Posts a part of a held transaction, and releases the rest.
    PostPart(TransferId, Portion),
    /// `Reverse`, where this account pays what the payees cannot.
    Force(Reversal, AccountId),
}

impl TransactionAction {
    /// A new transaction. Without `up_to` legs it keeps the form of feature level 3, and so its fingerprint.
    #[must_use]
    pub const fn create(legs: Vec<TransactionLeg>, mode: TransactionMode, up_to: u64) -> Self {
        if up_to == 0 {
            Self::Create { legs, mode }
        } else {
            Self::CreateUpTo { legs, mode, up_to }
        }
    }

    /// The feature that it needs.
    #[must_use]
    pub const fn feature(&self) -> Feature {
        match self {
            Self::Create { .. } | Self::Post(_) | Self::Void(_) | Self::Reverse(_) => {
                Feature::Transactions
            }
            Self::CreateUpTo { .. } | Self::PostPart(..) | Self::Force(..) => Feature::FlexibleLegs,
        }
    }

    /// Its command, addressed to the coordinator.
    #[must_use]
    pub fn command(self, shards: Shards) -> Command {
        Command::Transaction { subject: self.subject(shards), action: Box::new(self) }
    }

    /// The first payer of a new transaction. Otherwise the id of the existing one, in a slot of the
    /// coordinator.
    pub(crate) fn subject(&self, shards: Shards) -> u128 {
        let (id, shard) = match self {
            Self::Create { legs, .. } | Self::CreateUpTo { legs, .. } => {
                return legs.first().map_or(0, |leg| leg.debit.to_u128());
            }
            Self::Post(id) | Self::PostPart(id, _) | Self::Void(id) => (*id, id.shard),
            Self::Reverse(it) | Self::Force(it, _) => {
                (it.original, Reversal::shard(it.original, &it.legs, shards))
            }
        };
        let slot = shards.first_slot(shard.min(shards.count().saturating_sub(1)));
        AccountId::in_slot(id.packed() << SLOT_BITS, slot).to_u128()
    }

    /// Transactions share the key scopes of transfers and holds.
    pub(crate) const fn operation(&self) -> Operation {
        match self {
            Self::Create { .. } | Self::CreateUpTo { .. } => Operation::Transfer,
            Self::Post(_) | Self::PostPart(..) => Operation::Post,
            Self::Void(_) => Operation::Void,
            Self::Reverse(_) | Self::Force(..) => Operation::Reverse,
        }
    }

    /// The legs that it carries: its own, or those that it reverses.
    #[must_use]
    pub fn legs(&self) -> &[TransactionLeg] {
        match self {
            Self::Create { legs, .. } | Self::CreateUpTo { legs, .. } => legs,
            Self::Reverse(it) | Self::Force(it, _) => &it.legs,
            Self::Post(_) | Self::PostPart(..) | Self::Void(_) => &[],
        }
    }

    /// The accounts that it names, with repetitions.
    pub fn accounts(&self) -> impl Iterator<Item = AccountId> {
        let debt_account = if let Self::Force(_, account) = self { Some(*account) } else { None };
        self.legs().iter().flat_map(|leg| [leg.debit, leg.credit]).chain(debt_account)
    }

    /// The existing transaction or transfer that it is about.
    #[must_use]
    pub const fn target(&self) -> Option<TransferId> {
        match self {
            Self::Create { .. } | Self::CreateUpTo { .. } => None,
            Self::Post(id) | Self::PostPart(id, _) | Self::Void(id) => Some(*id),
            Self::Reverse(it) | Self::Force(it, _) => Some(it.original),
        }
    }

    /// Whether it creates a transaction if it succeeds.
    #[must_use]
    pub const fn creates(&self) -> bool {
        match self {
            Self::Create { mode, .. } | Self::CreateUpTo { mode, .. } => {
                !matches!(mode, TransactionMode::DryRun)
            }
            Self::Reverse(_) | Self::Force(..) => true,
            Self::Post(_) | Self::PostPart(..) | Self::Void(_) => false,
        }
    }
}

/// A request to pay something back. No single shard knows all of a transfer, so the gateway reads
/// the original once it is final, and includes it here.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Reversal {
    pub original: TransferId,
    pub posted_at: Time,
    /// All its legs.
    pub legs: Vec<TransactionLeg>,
    /// A bitmask of the legs that another shard returned, which therefore paid nothing.
    pub returned: u64,
    pub portion: Portion,
}

/// How much a reversal pays back, or how much of a held transaction is posted.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Portion {
    /// All that is left of every leg.
    Rest,
    /// This amount, split among the legs in proportion to what is left of each. All legs must have
    /// the same payer.
    Amount(Amount),
    /// These amounts, from the legs with these indexes.
    Legs(Vec<(u8, Amount)>),
}

impl Reversal {
    /// The shard that coordinates the reversals of an original: the payee's if there is one leg,
    /// and otherwise the one in its id.
    #[must_use]
    pub fn shard(original: TransferId, legs: &[TransactionLeg], shards: Shards) -> u16 {
        if let [only] = legs { shards.shard(only.credit.slot()) } else { original.shard }
    }
}
