//! Splits a run's requests into legs, so that [`Once`] can check each leg like a transfer.
//!
//! A transfer has one leg. Leg `k` of marketplace purchase `n` has the number `3n + k`. All legs
//! share their request's outcome, so an acknowledged purchase must be in the ledger in full, and a
//! refused one not at all.

use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::facts::{Ending, Line, Requests, TransferNumber, Wanted};
use super::kept::Kept;
use super::once::Once;

#[derive(Debug)]
pub(crate) struct Legs<'a> {
    kept: &'a Kept,
    is_marketplace: bool,
}

impl<'a> Legs<'a> {
    pub(crate) const fn of(kept: &'a Kept) -> Self {
        Self { kept, is_marketplace: kept.intents().is_marketplace }
    }

    /// Passes a statement line to the checker. `owner` is the request whose response had the
    /// transfer's id.
    pub(crate) fn take(
        &self,
        once: &mut Once<'_, Self>,
        owner: Option<u64>,
        transfer: TransferNumber,
        line: &Line,
    ) {
        let payee = line.transfer().credit;
        match (owner, self.is_marketplace) {
            (Some(n), false) => once.known(n, line),
            (None, false) => once.stranger(transfer.to_u64(), line),
            (Some(n), true) => {
                let mut legs = (n.saturating_mul(3)..).zip(self.purchase(n));
                let found = legs.find(|(_, leg)| leg.credit == payee);
                once.known(found.map_or(n.saturating_mul(3), |(number, _)| number), line);
            }
            (None, true) => {
                once.stranger(xxh3_64_with_seed(&payee.to_le_bytes(), transfer.to_u64()), line);
            }
        }
    }

    fn purchase(&self, n: u64) -> [Wanted; 3] {
        self.kept.intents().purchase(self.kept.wanted(n))
    }
}

impl Requests for Legs<'_> {
    fn count(&self) -> u64 {
        self.kept.count().saturating_mul(if self.is_marketplace { 3 } else { 1 })
    }

    fn wanted(&self, number: u64) -> Wanted {
        if !self.is_marketplace {
            return self.kept.wanted(number);
        }
        match (number % 3, self.purchase(number / 3)) {
            (0, [leg, _, _]) | (1, [_, leg, _]) | (_, [_, _, leg]) => leg,
        }
    }

    fn ending(&self, number: u64) -> Ending {
        self.kept.ending(if self.is_marketplace { number / 3 } else { number })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::verify::{Intents, Verdict};

    /// Judges one purchase whose first `posted` legs are in the ledger.
    fn judge(ending: Ending, posted: usize) -> Verdict {
        let intents = Intents { accounts: 4, is_marketplace: true, ..Intents::default() };
        let kept = Kept::new(intents, vec![ending.to_u64()]);
        let (legs, owner) = (Legs::of(&kept), matches!(ending, Ending::Posted(_)).then_some(0));
        let mut once = Once::new(&legs);
        for Wanted { debit, credit, amount } in legs.purchase(0).into_iter().take(posted) {
            for (account, counter, is_debit) in [(debit, credit, true), (credit, debit, false)] {
                let line = Line { account, counter, amount, is_debit };
                legs.take(&mut once, owner, TransferNumber::from_u64(1), &line);
            }
        }
        let mut verdict = Verdict::default();
        once.finish().report(true, &mut verdict);
        verdict.closed()
    }

    #[test]
    fn a_purchase_is_in_the_ledger_whole_or_not_at_all() {
        let (posted, rejected) = (Ending::Posted(TransferNumber::from_u64(1)), Ending::Rejected(0));
        assert!(judge(posted, 3).ok && judge(rejected, 0).ok && judge(Ending::Unknown, 3).ok);
        assert_eq!(judge(posted, 2).lost, 1);
        assert_eq!(judge(rejected, 1).refused_applied, 1);
    }
}
