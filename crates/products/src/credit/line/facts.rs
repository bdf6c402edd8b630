//! What was owed, paid and decided.

use bincode::{Decode, Encode};

#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Facts {
    pub(crate) is_kept: bool,
}
