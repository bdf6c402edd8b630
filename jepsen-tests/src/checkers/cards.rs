//! Checks top-ups, withdrawals and card-to-card repayments. Each reaches one final state and keeps
//! it. The bank's debits and credits match that state, once each. The account's balance changes by
//! the bank's debits, less its payouts and their fees.

use std::collections::BTreeMap;

use super::Verdict;
use super::repayments::stages_fit;
use crate::history::{
    Answer, BankLine, Call, End, History, LineKind, Op, RepaymentSeen, RepaymentStage, Route,
};

/// The fee for paying to a card, in minor units. A run's amounts are so small that all pay the
/// minimum fee.
const FEE: i64 = 10;

/// Everything that the history has about one operation.
struct Story<'a> {
    account: &'a str,
    route: Route,
    amount: i64,
    is_told: bool,
    seen: Vec<(&'a Op, &'a RepaymentSeen)>,
    listed: Vec<&'a BankLine>,
}

pub(super) fn check(history: &History) -> Verdict {
    let mut verdict = Verdict::new("cards", "card debits and credits match the accounts");
    let (stories, has_list) = stories(history);
    let mut gained: BTreeMap<&str, i64> = BTreeMap::new();
    for (id, story) in &stories {
        for (op, seen) in &story.seen {
            let is = (seen.payer.as_str(), seen.amount, seen.fee);
            verdict.expect(is == (story.account, story.amount, story.fee()), || {
                format!("line {}: {seen:?} differs from the request", op.index)
            });
        }
        stages_fit(id, &story.seen, &mut verdict);
        if has_list {
            let sum = gained.entry(story.account).or_default();
            *sum = sum.saturating_add(at_the_end(id, story, &mut verdict));
        }
    }
    same_cards(&stories, &mut verdict);
    for (account, lines) in history.last_statements() {
        let Some(gained) = gained.get(account) else { continue };
        let moved = lines.iter().filter(|line| line.kind != LineKind::Opening);
        let moved: i64 = moved.map(|line| line.amount).sum();
        verdict.expect(moved == *gained, || {
            format!("{account} gained {moved}, but the bank's list implies {gained}")
        });
    }
    verdict
}

/// Callers do not know the bank's card tokens. But each account must always use one debit card, and
/// one different credit card.
fn same_cards(stories: &BTreeMap<&str, Story<'_>>, verdict: &mut Verdict) {
    let mut cards: BTreeMap<(&str, bool), &str> = BTreeMap::new();
    for story in stories.values() {
        for line in &story.listed {
            let is_repaid = story.route == Route::CardToCard && !line.is_debit;
            let known = *cards.entry((story.account, is_repaid)).or_insert(&line.card);
            let is_others = cards.get(&(story.account, !is_repaid)) == Some(&line.card.as_str());
            verdict.expect(known == line.card && !is_others, || {
                format!("{line:?} has the wrong card")
            });
        }
    }
}

/// Groups the history by operation. Also returns whether the bank's list was read.
fn stories(history: &History) -> (BTreeMap<&str, Story<'_>>, bool) {
    let (mut stories, mut has_list) = (BTreeMap::<&str, Story<'_>>::new(), false);
    for op in &history.ops {
        if let Call::Move { id, account, route, amount } = &op.call {
            let (route, amount, seen, listed) = (*route, *amount, Vec::new(), Vec::new());
            let new = Story { account, route, amount, is_told: false, seen, listed };
            stories.entry(id).or_insert(new).is_told |= op.done().is_some();
        } else if let End::Ok(Answer::ReadRepayment(seen)) = &op.end
            && let Some(story) = stories.get_mut(seen.repayment.as_str())
        {
            story.seen.push((op, seen));
        } else if let End::Ok(Answer::ReadBank(lines)) = &op.end {
            has_list = true;
            for line in lines {
                if let Some(story) = stories.get_mut(line.repayment.as_str()) {
                    story.listed.push(line);
                }
            }
        }
    }
    (stories, has_list)
}

impl Story<'_> {
    const fn fee(&self) -> i64 {
        match self.route {
            Route::TopUp => 0,
            Route::Withdrawal | Route::CardToCard => FEE,
        }
    }

    /// The bank's debits or credits for this operation.
    fn moved(&self, is_debit: bool) -> Vec<i64> {
        let lines = self.listed.iter().filter(|line| line.is_debit == is_debit);
        lines.map(|line| line.amount).collect()
    }
}

/// Checks that the ledger and the bank agree at the end. Returns the account's net gain.
fn at_the_end(id: &str, story: &Story<'_>, verdict: &mut Verdict) -> i64 {
    let stage = story.seen.iter().max_by_key(|(op, _)| op.ended).map(|(_, seen)| seen.stage);
    let (taken, paid) = (story.moved(true), story.moved(false));
    let (amount, whole) = (story.amount, story.amount.saturating_add(story.fee()));
    let fits = match (stage, story.route) {
        (Some(RepaymentStage::Done), Route::TopUp) => taken == [whole] && paid.is_empty(),
        (Some(RepaymentStage::Done), Route::Withdrawal) => taken.is_empty() && paid == [amount],
        (Some(RepaymentStage::Done), Route::CardToCard) => taken == [whole] && paid == [amount],
        // The first card may have paid, and the second card's bank declined. The money then stays
        // in the account.
        (Some(RepaymentStage::Refunded), Route::CardToCard) => {
            paid.is_empty() && (taken.is_empty() || taken == [whole])
        }
        (Some(RepaymentStage::Refunded), _) => story.listed.is_empty(),
        (Some(RepaymentStage::Unpaid | RepaymentStage::UnderWay) | None, _) => {
            !story.is_told && story.listed.is_empty()
        }
    };
    verdict.expect(fits, || {
        let route = story.route;
        format!(
            "{id}: {route:?} of {amount} is {stage:?}; the bank took {taken:?} and paid {paid:?}"
        )
    });
    taken.iter().sum::<i64>().saturating_sub(if paid.is_empty() { 0 } else { whole })
}
