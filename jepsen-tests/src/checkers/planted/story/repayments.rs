//! What is told of repayments.

use super::Story;
use crate::history::{Answer, BankLine, Call, Done, LineKind, RepaymentSeen, RepaymentStage};

/// The card that is repaid.
const CARD: &str = "tok_1";

impl Story {
    /// What waits for a bank, or is the bank's.
    pub(super) fn kept_for_banks(&self) -> i64 {
        let kept = self
            .repayments
            .values()
            .filter(|seen| seen.card == CARD && seen.stage != RepaymentStage::Refunded);
        kept.map(|seen| seen.amount).fold(self.from_cards.saturating_neg(), i64::saturating_add)
    }

    /// Somebody repays his card; the bank has not said anything.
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

    /// The bank has paid, and the ledger has heard it.
    pub(in super::super) fn bank_pays(&mut self, id: &str) {
        self.bank_lists(id);
        self.stage(id, RepaymentStage::Done);
    }

    /// The bank has paid, whatever the ledger says.
    pub(in super::super) fn bank_lists(&mut self, id: &str) {
        let Some(seen) = self.repayments.get(id) else { return };
        let RepaymentSeen { repayment, card, amount, .. } = seen.clone();
        self.bank.push(BankLine { repayment, card, amount, is_debit: false });
    }

    /// The payer has his money back.
    pub(in super::super) fn bank_declines(&mut self, id: &str) {
        let Some(RepaymentSeen { payer, amount, .. }) = self.repayments.get(id).cloned() else {
            return;
        };
        let transfer = self.name();
        self.line((&payer, "repayments"), &transfer, amount, LineKind::Order);
        self.stage(id, RepaymentStage::Refunded);
    }

    /// The ledger says that it is there, whatever the bank and the payer have.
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

    /// Every repayment is read once more, and so is what the bank has paid.
    pub(super) fn end_of_repayments(&mut self) {
        for repayment in self.repayments.keys().cloned().collect::<Vec<_>>() {
            self.read_repayment(&repayment);
        }
        self.picture();
        let process = self.begin(Call::ReadBank);
        self.ok(process, Answer::ReadBank(self.bank.clone()));
    }
}
