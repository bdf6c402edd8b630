//! The feature level that the terms and each action of a repayment need.

use ledger::Feature;
use ledger::directory::LEVEL_FIRST;

use super::{Action, Terms};
use crate::event::repayment::Kind;
use crate::feature::Leveled;

impl Leveled for Terms {
    fn level(&self) -> u32 {
        if self.lender().is_some() {
            return Feature::CreditLines.level();
        }
        let Self { kind, account: _, amount: _, fee: _, from: _, to: _, payee: _, counted: _ } =
            self;
        match kind {
            Kind::Repayment
            | Kind::Withdrawal
            | Kind::TopUp
            | Kind::Payment
            | Kind::Unasked
            | Kind::Refund
            | Kind::Clearing
            | Kind::Unlisted
            | Kind::Settlement => LEVEL_FIRST,
        }
    }
}

impl Leveled for Action {
    fn level(&self) -> u32 {
        match self {
            Self::Hear(..) | Self::HearFrom(..) | Self::NotPaid(..) | Self::Release(..) => {
                LEVEL_FIRST
            }
            Self::Recover(..)
            | Self::BookUnnoted(_)
            | Self::Doubt(_)
            | Self::Assign { .. }
            | Self::AnnounceReturn(..) => Feature::CardRecovery.level(),
        }
    }
}
