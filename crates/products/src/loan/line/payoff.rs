//! Repaying everything at once: every plan at its price for today, and then all other debt.

use super::refusal::require;
use super::{Allocation, Funds, LineRefusal, Missing, Outcome, Receipt, Receivables, Record, sum};

impl Outcome {
    /// Writes a single receipt, because a payoff is one payment and bounces as a whole.
    pub(super) fn pay_off(&mut self, funds: Funds) -> Result<(), LineRefusal> {
        for number in self.line.plans.keys().copied().collect::<Vec<_>>() {
            self.settle(number, funds)?;
        }
        self.post_accrued();
        let rest = self.line.receivables().total().saturating_add(self.line.written_off);
        if rest > 0 {
            self.repay(funds, rest, Allocation::OldestFirst)?;
        }
        let mut receipts = Vec::new();
        self.records.retain(|record| {
            let Record::Repaid(receipt) = record else { return true };
            receipts.push(*receipt);
            false
        });
        require(!receipts.is_empty(), LineRefusal::Missing(Missing::Debt("debt")))?;
        self.records.extend(receipts.into_iter().reduce(together).map(Record::Repaid));
        Ok(())
    }
}

fn together(one: Receipt, other: Receipt) -> Receipt {
    Receipt {
        paid: Receivables {
            principal: sum([one.paid.principal, other.paid.principal]),
            interest: sum([one.paid.interest, other.paid.interest]),
            fees: sum([one.paid.fees, other.paid.fees]),
        },
        free_principal: sum([one.free_principal, other.free_principal]),
        free_until: one.free_until.max(other.free_until),
        recovered: sum([one.recovered, other.recovered]),
        ..one
    }
}
