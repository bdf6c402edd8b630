//! The feature level that the terms and each action of an envelope need.

use ledger::directory::LEVEL_FIRST;

use super::{Action, NewEnvelope, Split, Terms};
use crate::feature::Leveled;

impl Leveled for NewEnvelope {
    fn level(&self) -> u32 {
        let Self { terms: Terms { sender: _, total: _, shares: _, split }, ttl_ms: _ } = self;
        match split {
            Split::Even | Split::Lucky | Split::Directed(_) => LEVEL_FIRST,
        }
    }
}

impl Leveled for Action {
    fn level(&self) -> u32 {
        match self {
            Self::Open { .. } => LEVEL_FIRST,
        }
    }
}
