//! The feature level that the terms and each action of an endpoint need.

use ledger::Feature;
use ledger::directory::LEVEL_FIRST;

use super::tenant::PartAction;
use super::{Action, NewEndpoint, Terms};
use crate::feature::Leveled;

impl Leveled for NewEndpoint {
    fn level(&self) -> u32 {
        let Self { terms: Terms { account, url: _ }, without_postings: _, header } = self;
        if header.is_some() || account.is_all() {
            Feature::WebhookOptions.level()
        } else {
            LEVEL_FIRST
        }
    }
}

impl Leveled for Action {
    fn level(&self) -> u32 {
        match self {
            Self::Set(..)
            | Self::Stop
            | Self::Rotate
            | Self::Replay(..)
            | Self::Sent { .. }
            | Self::SetWithoutPostings(..) => LEVEL_FIRST,
            Self::SetAndClear { .. } | Self::Part(PartAction::SetAndClear(..)) => {
                Feature::KeptSettings.level()
            }
            Self::Revoke => Feature::GuardedRotations.level(),
            Self::SetWithHeader { .. } | Self::Record(..) | Self::Part(_) => {
                Feature::WebhookOptions.level()
            }
            Self::RecordRetries(_) | Self::Load(_) => Feature::WebhookBacklog.level(),
        }
    }
}
