//! Builds histories of charges.

use super::Story;
use crate::history::{Answer, Call, ChargeSeen, ChargeStage, Done, LineKind};

/// The fee of a settled charge.
const FEE: i64 = 1;

impl Story {
    /// The charges' balances, plus the fees taken.
    pub(super) fn kept_by_charges(&self) -> i64 {
        let kept = self.charges.values().map(|charge| match charge.stage {
            ChargeStage::Unpaid | ChargeStage::Closed => 0,
            ChargeStage::Paid => {
                charge.amount.saturating_sub(charge.refunded).saturating_sub(charge.shared)
            }
            ChargeStage::Settled => charge.fee,
        });
        kept.fold(0, i64::saturating_add)
    }

    pub(in super::super) fn charge(&mut self, id: &str, merchant: &str, amount: i64) {
        let (charge, merchant) = (id.to_owned(), merchant.to_owned());
        let call = Call::Charge { id: charge.clone(), merchant: merchant.clone(), amount };
        self.done(call, Answer::Charge);
        let (stage, payer) = (ChargeStage::Unpaid, None);
        let (refunded, shared, fee) = (0, 0, 0);
        let seen = ChargeSeen { charge, merchant, amount, stage, payer, refunded, shared, fee };
        self.charges.insert(id.to_owned(), seen);
    }

    pub(in super::super) fn pay(&mut self, id: &str, charge: &str, payer: &str, amount: i64) {
        let name = self.name();
        self.line((payer, "charges"), &name, amount.saturating_neg(), LineKind::Order);
        self.change(charge, |seen| {
            (seen.stage, seen.payer) = (ChargeStage::Paid, Some(payer.to_owned()));
        });
        self.told_to_have_paid(id, charge, payer, amount);
    }

    /// Acknowledges a payment without changing the charge.
    pub(in super::super) fn told_to_have_paid(
        &mut self,
        id: &str,
        charge: &str,
        payer: &str,
        amount: i64,
    ) {
        self.done(pay(id, charge, payer, amount), Answer::Pay);
    }

    pub(in super::super) fn not_paid(
        &mut self,
        id: &str,
        charge: &str,
        payer: &str,
        amount: i64,
        code: &str,
    ) {
        if code == "returned" {
            let name = self.name();
            self.line((payer, "charges"), &name, amount.saturating_neg(), LineKind::Order);
            self.line((payer, "charges"), &name, amount, LineKind::Return);
        }
        let process = self.begin(pay(id, charge, payer, amount));
        self.fail(process, true, code);
    }

    pub(in super::super) fn close(&mut self, id: &str, charge: &str) {
        self.done(Call::Close { id: id.to_owned(), charge: charge.to_owned() }, Answer::Close);
        self.change(charge, |seen| seen.stage = ChargeStage::Closed);
    }

    /// Refunds the payer, from the charge or from its merchant.
    pub(in super::super) fn refund(&mut self, id: &str, charge: &str, amount: i64) {
        let Some(seen) = self.charges.get(charge).cloned() else { return };
        self.refund_to(id, charge, seen.payer.as_deref().unwrap_or("nobody"), amount);
    }

    /// Refunds to any account.
    pub(in super::super) fn refund_to(&mut self, id: &str, charge: &str, payer: &str, amount: i64) {
        let Some(seen) = self.charges.get(charge).cloned() else { return };
        let name = self.name();
        if seen.stage == ChargeStage::Settled {
            let from = (seen.merchant.as_str(), "charges");
            self.line(from, &name, amount.saturating_neg(), LineKind::Order);
        }
        self.line((payer, "charges"), &name, amount, LineKind::Order);
        self.change(charge, |seen| seen.refunded = seen.refunded.saturating_add(amount));
        self.done(refund(id, charge, amount), Answer::Refund);
    }

    /// A refund that is rejected as too large.
    pub(in super::super) fn not_refunded(&mut self, id: &str, charge: &str, amount: i64) {
        let process = self.begin(refund(id, charge, amount));
        self.fail(process, true, "refund_exceeded");
    }

    pub(in super::super) fn share(&mut self, id: &str, charge: &str, partner: &str, amount: i64) {
        let name = self.name();
        self.line((partner, "charges"), &name, amount, LineKind::Order);
        self.change(charge, |seen| seen.shared = seen.shared.saturating_add(amount));
        let (id, charge, partner) = (id.to_owned(), charge.to_owned(), partner.to_owned());
        self.done(Call::Share { id, charge, partner, amount }, Answer::Share);
    }

    /// Returns part of a share. After the settlement, it goes to the merchant.
    pub(in super::super) fn return_share(
        &mut self,
        id: &str,
        charge: &str,
        partner: &str,
        amount: i64,
    ) {
        let Some(seen) = self.charges.get(charge).cloned() else { return };
        let name = self.name();
        self.line((partner, "charges"), &name, amount.saturating_neg(), LineKind::Order);
        if seen.stage == ChargeStage::Settled {
            self.line((seen.merchant.as_str(), "charges"), &name, amount, LineKind::Order);
        }
        self.change(charge, |seen| seen.shared = seen.shared.saturating_sub(amount));
        self.done(return_share(id, charge, partner, amount), Answer::ReturnShare);
    }

    pub(in super::super) fn not_returned(
        &mut self,
        id: &str,
        charge: &str,
        partner: &str,
        amount: i64,
    ) {
        let process = self.begin(return_share(id, charge, partner, amount));
        self.fail(process, true, "order_not_payable");
    }

    /// Pays the merchant the remainder, less the fee.
    pub(in super::super) fn settle(&mut self, id: &str, charge: &str) {
        let Some(seen) = self.charges.get(charge).cloned() else { return };
        let gone = seen.refunded.saturating_add(seen.shared).saturating_add(FEE);
        let net = seen.amount.saturating_sub(gone);
        let name = self.name();
        self.line((seen.merchant.as_str(), "charges"), &name, net, LineKind::Order);
        self.change(charge, |seen| (seen.stage, seen.fee) = (ChargeStage::Settled, FEE));
        self.done(Call::Settle { id: id.to_owned(), charge: charge.to_owned() }, Answer::Settle);
    }

    /// Changes a charge without a call.
    pub(in super::super) fn change(&mut self, charge: &str, change: impl FnOnce(&mut ChargeSeen)) {
        if let Some(seen) = self.charges.get_mut(charge) {
            change(seen);
        }
    }

    pub(in super::super) fn charge_seen(&self, charge: &str) -> Option<ChargeSeen> {
        self.charges.get(charge).cloned()
    }

    pub(in super::super) fn read_charge(&mut self, charge: &str) {
        self.read_charge_as(self.charge_seen(charge));
    }

    pub(in super::super) fn read_charge_as(&mut self, seen: Option<ChargeSeen>) {
        let Some(seen) = seen else { return };
        let process = self.begin(Call::ReadCharge { charge: seen.charge.clone() });
        self.ok(process, Answer::ReadCharge(seen));
    }

    fn done(&mut self, call: Call, answer: fn(Done) -> Answer) {
        let process = self.begin(call);
        let done = Done { transfer: self.name(), replayed: false };
        self.ok(process, answer(done));
    }
}

fn pay(id: &str, charge: &str, payer: &str, amount: i64) -> Call {
    let (id, charge, payer) = (id.to_owned(), charge.to_owned(), payer.to_owned());
    Call::Pay { id, charge, payer, amount }
}

fn return_share(id: &str, charge: &str, partner: &str, amount: i64) -> Call {
    let (id, charge, partner) = (id.to_owned(), charge.to_owned(), partner.to_owned());
    Call::ReturnShare { id, charge, partner, amount }
}

fn refund(id: &str, charge: &str, amount: i64) -> Call {
    Call::Refund { id: id.to_owned(), charge: charge.to_owned(), amount }
}
