//! The feature level that the terms and each action of a charge need.

use ledger::Feature;
use ledger::directory::LEVEL_FIRST;

use super::{Action, NewCharge, Terms};
use crate::feature::Leveled;

impl Leveled for NewCharge {
    fn level(&self) -> u32 {
        let Self { terms, out_trade_no: _, ttl_ms, bill } = self;
        let Terms { merchant: _, amount: _, fee: _, share_cap: _ } = terms;
        if bill.is_some() {
            return Feature::HouseholdBills.level();
        }
        if ttl_ms.is_some() { Feature::ChargeDetails.level() } else { LEVEL_FIRST }
    }
}

impl Leveled for Action {
    fn level(&self) -> u32 {
        match self {
            Self::Close | Self::Refund(..) | Self::Share(..) | Self::Settle => LEVEL_FIRST,
            Self::RefundWith(..) => Feature::ChargeDetails.level(),
        }
    }
}
