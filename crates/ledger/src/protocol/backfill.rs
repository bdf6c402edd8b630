//! The command by which a leader indexes history from before there were indexes.

use bincode::{Decode, Encode};

use crate::protocol::child::{Parent, Sequence};

pub type NewChild = (Parent, Sequence, Vec<u8>);

/// The children of the old records between two cursors.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct BackfillStep {
    pub from: Vec<u8>,
    pub to: Option<Vec<u8>>,
    pub children: Vec<NewChild>,
}
