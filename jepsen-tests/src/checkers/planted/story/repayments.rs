//! Builds histories of repayments.

use super::Story;
use crate::history::{Answer, BankLine, Call, Done, LineKind, RepaymentSeen, RepaymentStage};

const CARD: &str = "tok_1";

impl Story {
    /// The money that is in transit to banks, or with them.
    pub(super) fn kept_for_banks(&self) -> i64 {
        let kept = self
            .repayments
            .values()
            .filter(|seen| seen.card == CARD && seen.stage != RepaymentStage::Refunded);
        kept.map(|seen| seen.amount).fold(self.from_cards.saturating_neg(), i64::saturating_add)
    }

    /// Starts a repayment. The bank has not responded yet.
    pub(in super::super) fn repay(&mut self, id: &str, payer: &str, amount: i64) {
        let (repayment, payer, card) = (id.to_owned(), payer.to_owned(), CARD.to_owned());
        let call =
            Call::Repay { id: repayment.clone(), payer: payer.clone(), card: card.clone(), amount };
        let process = self.begin(call);
        let transfer = self.name();
        self.line((&payer, "repayments"), &transfer, amount.saturating_neg(), LineKind::Order);
        self.ok(process, Answer::Repay(Done { transfer, replayed: false }));
        let stage = RepaymentStage::UnderWay;
        let seen = RepaymentSeen { repayment, payer, card, amount, fee: 0, stage };
        self.repayments.insert(id.to_owned(), seen);
    }

    /// The bank pays, and the repayment completes.
    pub(in super::super) fn bank_pays(&mut self, id: &str) {
        self.bank_lists(id);
        self.stage(id, RepaymentStage::Done);
    }

    /// Adds the payment to the bank's list without changing the ledger.
    pub(in super::super) fn bank_lists(&mut self, id: &str) {
        let Some(seen) = self.repayments.get(id) else { return };
        let RepaymentSeen { repayment, card, amount, .. } = seen.clone();
        self.bank.push(BankLine { repayment, card, amount, is_debit: false });
    }

    /// The bank declines, and the payer is refunded.
    pub(in super::super) fn bank_declines(&mut self, id: &str) {
        let Some(RepaymentSeen { payer, amount, .. }) = self.repayments.get(id).cloned() else {
            return;
        };
        let transfer = self.name();
        self.line((&payer, "repayments"), &transfer, amount, LineKind::Order);
        self.stage(id, RepaymentStage::Refunded);
    }

    /// Changes a repayment's state without moving money.
    pub(in super::super) fn stage(&mut self, id: &str, stage: RepaymentStage) {
        if let Some(seen) = self.repayments.get_mut(id) {
            seen.stage = stage;
        }
    }

    pub(in super::super) fn read_repayment(&mut self, id: &str) {
        let Some(seen) = self.repayments.get(id).cloned() else { return };
        let process = self.begin(Call::ReadRepayment { repayment: id.to_owned() });
        self.ok(process, Answer::ReadRepayment(seen));
    }

    /// The final reads of all repayments and of the bank's list.
    pub(super) fn end_of_repayments(&mut self) {
        for repayment in self.repayments.keys().cloned().collect::<Vec<_>>() {
            self.read_repayment(&repayment);
        }
        self.picture();
        let process = self.begin(Call::ReadBank);
        self.ok(process, Answer::ReadBank(self.bank.clone()));
    }
}
