//! Checks card repayments. Each ends as done or refunded, and stays so. The bank's list has exactly
//! the done ones, once each. The payer is debited once, and credited in full after a refund.

use std::collections::BTreeMap;

use super::Verdict;
use crate::history::{
    Answer, BankLine, Call, End, History, LineKind, Op, Product, RepaymentSeen, RepaymentStage,
};

/// Everything that the history has about one repayment.
#[derive(Default)]
struct Story<'a> {
    /// The payer, the card and the amount.
    asked: Option<(&'a str, &'a str, i64)>,
    /// The time of the first acknowledgement.
    told: Option<u64>,
    seen: Vec<(&'a Op, &'a RepaymentSeen)>,
    /// Its entries in the bank's list.
    listed: Vec<&'a BankLine>,
}

impl Story<'_> {
    /// The state in the last read.
    fn stage(&self) -> Option<RepaymentStage> {
        self.seen.iter().max_by_key(|(op, _)| op.ended).map(|(_, seen)| seen.stage)
    }
}

pub(super) fn check(history: &History) -> Verdict {
    let mut verdict =
        Verdict::new("repayments", "a repayment ends once, and agrees with the bank's list");
    let mut stories: BTreeMap<&str, Story<'_>> = BTreeMap::new();
    let mut has_list = false;
    for op in &history.ops {
        if let Call::Repay { id, payer, card, amount } = &op.call {
            let story = stories.entry(id).or_default();
            story.asked = Some((payer, card, *amount));
            if op.done().is_some() {
                story.told = Some(story.told.map_or(op.ended, |first| first.min(op.ended)));
            }
        }
        if let End::Ok(Answer::ReadRepayment(seen)) = &op.end {
            stories.entry(&seen.repayment).or_default().seen.push((op, seen));
        }
        if let End::Ok(Answer::ReadBank(lines)) = &op.end {
            has_list = true;
            for line in lines {
                stories.entry(&line.repayment).or_default().listed.push(line);
            }
        }
    }
    // The `cards` checker covers debit card operations.
    for op in &history.ops {
        if let Call::Move { id, .. } = &op.call {
            stories.remove(id.as_str());
        }
    }
    for (repayment, story) in &stories {
        one(repayment, story, &mut verdict);
        if has_list {
            at_the_end(repayment, story, &mut verdict);
        }
    }
    if history.phase("final").is_some() {
        statements(history, &stories, &mut verdict);
    }
    verdict
}

/// Reads must match the request, and be consistent with each other.
fn one(repayment: &str, story: &Story<'_>, verdict: &mut Verdict) {
    for (op, seen) in &story.seen {
        let index = op.index;
        let is = (seen.payer.as_str(), seen.card.as_str(), seen.amount);
        verdict.expect(story.asked == Some(is) && seen.fee == 0, || {
            format!("line {index}: {seen:?} differs from the request: {:?}", story.asked)
        });
        let was_told = story.told.is_some_and(|told| told < op.began);
        verdict.expect(!was_told || seen.stage != RepaymentStage::Unpaid, || {
            format!("line {index}: {repayment} was acknowledged, but is unpaid")
        });
    }
    stages_fit(repayment, &story.seen, verdict);
}

/// A later read must not show an earlier state, or a different final one.
pub(super) fn stages_fit(
    repayment: &str,
    readings: &[(&Op, &RepaymentSeen)],
    verdict: &mut Verdict,
) {
    for (op, seen) in readings {
        let index = op.index;
        for (later, other) in readings.iter().filter(|(later, _)| op.ended < later.began) {
            let fits = match seen.stage {
                RepaymentStage::Unpaid => true,
                RepaymentStage::UnderWay => other.stage != RepaymentStage::Unpaid,
                RepaymentStage::Done | RepaymentStage::Refunded => other.stage == seen.stage,
            };
            verdict.expect(fits, || {
                let (now, later) = (other.stage, later.index);
                format!("{repayment} was {:?} at line {index}, and {now:?} at {later}", seen.stage)
            });
        }
    }
}

/// At the end, the ledger and the bank must agree.
fn at_the_end(repayment: &str, story: &Story<'_>, verdict: &mut Verdict) {
    let Some((_, card, amount)) = story.asked else {
        verdict.found(format!("{repayment}: the bank paid it, but it was never requested"));
        return;
    };
    let stage = story.stage();
    let has_ended = matches!(stage, Some(RepaymentStage::Done | RepaymentStage::Refunded));
    verdict.expect(has_ended || story.told.is_none(), || {
        format!("{repayment} was acknowledged, but is {stage:?} at the end")
    });
    let is_due = stage == Some(RepaymentStage::Done);
    let as_asked = story
        .listed
        .iter()
        .all(|line| (line.card.as_str(), line.amount, line.is_debit) == (card, amount, false));
    verdict.expect(story.listed.len() == usize::from(is_due) && as_asked, || {
        format!(
            "{repayment}: {amount} to {card} is {stage:?}, but the bank lists {:?}",
            story.listed
        )
    });
}

/// Each payer's statement must have one debit per repayment, and one credit per refund.
fn statements(history: &History, stories: &BTreeMap<&str, Story<'_>>, verdict: &mut Verdict) {
    let customers = history.customers();
    let mut due: BTreeMap<(&str, i64), i64> = BTreeMap::new();
    let mut count = |payer, amount, by: i64| {
        let due = due.entry((payer, amount)).or_default();
        *due = due.saturating_add(by);
    };
    for story in stories.values().filter(|story| story.told.is_some()) {
        let Some((payer, _, amount)) = story.asked else { continue };
        count(payer, amount.saturating_neg(), 1);
        count(payer, amount, i64::from(story.stage() == Some(RepaymentStage::Refunded)));
    }
    for (account, lines) in history.last_statements() {
        if customers.get(account) == Some(&Product::Repayment) {
            let orders = lines.iter().filter(|line| line.kind == LineKind::Order);
            orders.for_each(|line| count(account, line.amount, -1));
        }
    }
    for ((payer, amount), missing) in due {
        verdict.expect(missing == 0, || {
            format!("{payer}: {missing} lines of {amount} missing for repayments")
        });
    }
}
