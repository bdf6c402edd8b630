//! Repayments of cards: each ends once, as done or as refunded, and stays so; what the bank has paid by its own list is what ended as
//! done, each once; and its payer's money is gone once, or back whole.

use std::collections::BTreeMap;

use super::Verdict;
use crate::history::{
    Answer, BankLine, Call, End, History, LineKind, Op, Product, RepaymentSeen, RepaymentStage,
};

/// What is known of one repayment.
#[derive(Default)]
struct Story<'a> {
    /// Who pays, which card, and how much.
    asked: Option<(&'a str, &'a str, i64)>,
    /// When somebody first had heard that it is paid for.
    told: Option<u64>,
    /// Readings.
    seen: Vec<(&'a Op, &'a RepaymentSeen)>,
    /// What the bank lists.
    listed: Vec<&'a BankLine>,
}

impl Story<'_> {
    /// Where it was when somebody looked last.
    fn stage(&self) -> Option<RepaymentStage> {
        self.seen.iter().max_by_key(|(op, _)| op.ended).map(|(_, seen)| seen.stage)
    }
}

pub(super) fn check(history: &History) -> Verdict {
    let mut verdict =
        Verdict::new("repayments", "a repayment ends once, and as its bank says that it has");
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
    // What customers move by their debit cards has a checker of its own.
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

/// Readings show what was asked for, and fit each other.
fn one(repayment: &str, story: &Story<'_>, verdict: &mut Verdict) {
    for (op, seen) in &story.seen {
        let index = op.index;
        let is = (seen.payer.as_str(), seen.card.as_str(), seen.amount);
        verdict.expect(story.asked == Some(is) && seen.fee == 0, || {
            format!("line {index}: {seen:?} is not what was asked for: {:?}", story.asked)
        });
        let was_told = story.told.is_some_and(|told| told < op.began);
        verdict.expect(!was_told || seen.stage != RepaymentStage::Unpaid, || {
            format!("line {index}: {repayment} was paid for, and is not")
        });
    }
    stages_fit(repayment, &story.seen, verdict);
}

/// No reading shows an earlier stage than one before it, or another end.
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

/// When all is quiet, the ledger and the bank say the same.
fn at_the_end(repayment: &str, story: &Story<'_>, verdict: &mut Verdict) {
    let Some((_, card, amount)) = story.asked else {
        verdict.found(format!("{repayment}: the bank has paid what nobody had asked for"));
        return;
    };
    let stage = story.stage();
    let has_ended = matches!(stage, Some(RepaymentStage::Done | RepaymentStage::Refunded));
    verdict.expect(has_ended || story.told.is_none(), || {
        format!("{repayment} was paid for, and is {stage:?} at the end")
    });
    let is_due = stage == Some(RepaymentStage::Done);
    let as_asked = story
        .listed
        .iter()
        .all(|line| (line.card.as_str(), line.amount, line.is_debit) == (card, amount, false));
    verdict.expect(story.listed.len() == usize::from(is_due) && as_asked, || {
        format!(
            "{repayment}: {amount} to {card} is {stage:?}, and the bank lists {:?}",
            story.listed
        )
    });
}

/// Every payer's statement has what he has paid once, and once more what came back.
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
            format!("{payer}: {missing} lines of {amount} too few for what he has repaid")
        });
    }
}
