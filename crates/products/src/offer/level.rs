//! The feature level that the terms and each action of an offer need.

use ledger::directory::LEVEL_FIRST;

use super::{Action, Terms};
use crate::feature::Leveled;

impl Leveled for Terms {
    fn level(&self) -> u32 {
        let Self { sender: _, receiver: _, amount: _ } = self;
        LEVEL_FIRST
    }
}

impl Leveled for Action {
    fn level(&self) -> u32 {
        match self {
            Self::Accept { .. } | Self::Return => LEVEL_FIRST,
            #[cfg(next_level)]
            Self::Remind => ledger::Feature::NextRelease.level(),
        }
    }
}
