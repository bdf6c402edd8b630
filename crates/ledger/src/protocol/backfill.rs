//! The command by which a leader indexes history from before there were indexes.

use bincode::{Decode, Encode};

use crate::protocol::child::{Parent, Sequence};

/// A child record to be written, with its value.
pub type NewChild = (Parent, Sequence, Vec<u8>);

/// The children of the old records between two cursors.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct BackfillStep {
    /// The cursor before it.
    pub from: Vec<u8>,
    /// The cursor after it.
    pub to: Option<Vec<u8>>,
    pub children: Vec<NewChild>,
}
