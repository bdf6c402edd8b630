//! What the log says about the archive.

use bincode::{Decode, Encode};

use crate::model::id::Time;
use crate::model::posting::JournalKind;
use crate::protocol::batch::Leg;
use crate::protocol::child::{Family, Parent};

/// A shard's history between two steps is in the archive, and has been read back from there.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ArchivedRange {
    /// The last step of the range before it.
    pub after: Option<u64>,
    pub last: u64,
    /// No record in it is younger.
    pub until: Time,
    /// The store's description of the object, which the ledger does not read.
    pub object: Vec<u8>,
}

impl ArchivedRange {
    pub const PARENT: Parent = Parent { family: Family(68), owner: 0 };
}

/// What a reversal needs to know of its transfer.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Original {
    pub legs: Vec<Leg>,
    pub at: Time,
    pub kind: JournalKind,
}

/// The result of a leader's search for an original in all of a shard's history.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct OriginalLookup(pub Option<Original>);
