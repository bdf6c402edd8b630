//! The facts that the checkers compare: requests, their outcomes, and statement lines.
//!
//! Accounts and requests are identified by their numbers in the run, and transfers by their log
//! positions. A checker holds millions of each, so every type takes only a few bytes.

use ledger::TransferId;

const SHARD_SHIFT: u32 = 56;
const INDEX_SHIFT: u32 = 12;
const INDEX_BITS: u32 = SHARD_SHIFT - INDEX_SHIFT;
const SHARD_MAX: u16 = 63;
const POSITION_MAX: u16 = (1 << INDEX_SHIFT) - 1;

/// A transfer id packed into 62 bits: shard 6, log index 44, position 12. Within a shard, it sorts
/// in log order.
///
/// A restored cluster's indexes are longer. Their low 44 bits are kept, which is enough to
/// distinguish the transfers of one run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct TransferNumber(u64);

impl TransferNumber {
    /// Returns `None` if the shard or the position is out of range.
    pub(crate) fn pack(id: TransferId) -> Option<Self> {
        let fits = id.shard <= SHARD_MAX && id.position <= POSITION_MAX;
        let index = id.index & ((1 << INDEX_BITS) - 1);
        let bits =
            u64::from(id.shard) << SHARD_SHIFT | index << INDEX_SHIFT | u64::from(id.position);
        fits.then_some(Self(bits))
    }

    pub(crate) fn unpack(self) -> TransferId {
        let part = |shift: u32, mask: u64| (self.0 >> shift) & mask;
        TransferId {
            shard: u16::try_from(part(SHARD_SHIFT, 63)).expect("6 bits fit"),
            index: part(INDEX_SHIFT, (1 << INDEX_BITS) - 1),
            position: u16::try_from(part(0, u64::from(POSITION_MAX))).expect("12 bits fit"),
        }
    }

    /// The shard and log index, which identify the batch.
    pub(crate) const fn batch(self) -> u64 {
        self.0 >> INDEX_SHIFT
    }

    /// The position within the batch.
    pub(crate) const fn position(self) -> u64 {
        self.0 & ((1 << INDEX_SHIFT) - 1)
    }

    pub(crate) const fn to_u64(self) -> u64 {
        self.0
    }

    pub(crate) const fn from_u64(bits: u64) -> Self {
        Self(bits & ((1 << KIND_SHIFT) - 1))
    }
}

const KIND_SHIFT: u32 = 62;

/// A request's final result, as its caller saw it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    /// Posted as this transfer.
    Posted(TransferNumber),
    /// Rejected by the ledger. The number indexes the run's error codes.
    Rejected(u16),
    /// Certainly never proposed. The number is the last attempt's error code.
    NotDone(u16),
    /// No final outcome.
    Unknown,
}

impl Ending {
    /// Packs it into 64 bits. The top two hold the variant.
    pub(crate) fn to_u64(self) -> u64 {
        match self {
            Self::Posted(transfer) => transfer.to_u64(),
            Self::Rejected(code) => 1 << KIND_SHIFT | u64::from(code),
            Self::NotDone(code) => 2 << KIND_SHIFT | u64::from(code),
            Self::Unknown => 3 << KIND_SHIFT,
        }
    }

    pub(crate) fn from_u64(bits: u64) -> Self {
        let code = u16::try_from(bits & u64::from(u16::MAX)).expect("16 bits fit");
        match bits >> KIND_SHIFT {
            0 => Self::Posted(TransferNumber::from_u64(bits)),
            1 => Self::Rejected(code),
            2 => Self::NotDone(code),
            _ => Self::Unknown,
        }
    }
}

/// The transfer that a request asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Wanted {
    pub(crate) debit: u32,
    pub(crate) credit: u32,
    /// In minor units.
    pub(crate) amount: u64,
}

/// One line of an account's statement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Line {
    pub(crate) account: u32,
    /// The counterparty.
    pub(crate) counter: u32,
    /// In minor units.
    pub(crate) amount: u64,
    pub(crate) is_debit: bool,
}

impl Line {
    /// The transfer of which this line is one side.
    pub(crate) const fn transfer(&self) -> Wanted {
        let Self { account, counter, amount, is_debit } = *self;
        if is_debit {
            Wanted { debit: account, credit: counter, amount }
        } else {
            Wanted { debit: counter, credit: account, amount }
        }
    }

    /// The line's effect on the account's balance.
    pub(crate) fn change(&self) -> i128 {
        let amount = i128::from(self.amount);
        if self.is_debit { amount.wrapping_neg() } else { amount }
    }
}

/// A run's requests and their outcomes, numbered from 0.
pub(crate) trait Requests {
    fn count(&self) -> u64;
    fn wanted(&self, n: u64) -> Wanted;
    fn ending(&self, n: u64) -> Ending;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endings_come_back_as_they_were() {
        let id = TransferId { shard: 63, index: (1 << 44) - 1, position: 4_095 };
        let transfer = TransferNumber::pack(id).unwrap();
        assert_eq!(transfer.unpack(), id);
        for ending in [
            Ending::Posted(transfer),
            Ending::Posted(
                TransferNumber::pack(TransferId { shard: 0, index: 1, position: 0 }).unwrap(),
            ),
            Ending::Rejected(7),
            Ending::NotDone(u16::MAX),
            Ending::Unknown,
        ] {
            assert_eq!(Ending::from_u64(ending.to_u64()), ending);
        }
    }

    #[test]
    fn the_names_of_a_restored_cluster_keep_their_shard_and_order() {
        let pack =
            |index| TransferNumber::pack(TransferId { shard: 2, index, position: 0 }).unwrap();
        let index = 1_800_000_000_000_000;
        assert!(pack(index) < pack(index + 1));
        assert_eq!(pack(index).unpack().shard, 2);
    }

    #[test]
    fn a_name_that_does_not_fit_is_refused() {
        for id in [
            TransferId { shard: 64, index: 1, position: 0 },
            TransferId { shard: 0, index: 1, position: 4_096 },
        ] {
            assert_eq!(TransferNumber::pack(id), None, "{id}");
        }
    }
}
