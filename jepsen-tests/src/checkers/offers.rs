//! Checks offers. Each is either accepted or returned, never both. Every rejection is justified,
//! and both statements show the result.
//!
//! As with charges, a request may take effect as soon as the first call with its key has started.

use std::collections::BTreeMap;

use super::Verdict;
use crate::history::{Answer, Call, End, History, LineKind, OfferSeen, OfferStage, Op, Product};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Accept,
    Return,
}

/// One request on an offer, across all calls with its key.
#[derive(Clone, Copy, Debug)]
struct Operation<'a> {
    kind: Kind,
    /// The accepting user. Empty for a return.
    user: &'a str,
    /// The earliest time at which it can have taken effect.
    began: u64,
    /// The latest such time. `u64::MAX` if the outcome is unknown.
    ended: u64,
}

/// Everything that the history has about one offer.
#[derive(Default)]
struct Story<'a> {
    /// The sender, the receiver and the amount.
    made: Option<(&'a str, &'a str, i64)>,
    /// Whether its creation was acknowledged.
    is_open: bool,
    operations: Vec<Operation<'a>>,
    refused: Vec<(Operation<'a>, &'a str)>,
    seen: Vec<(&'a Op, &'a OfferSeen)>,
}

impl Story<'_> {
    /// Whether a request of this kind may have taken effect before a time.
    fn may(&self, kind: Kind, before: u64) -> bool {
        self.operations.iter().any(|operation| operation.kind == kind && operation.began < before)
    }

    /// Whether a request of this kind was acknowledged before a time.
    fn was(&self, kind: Kind, before: u64) -> bool {
        self.operations.iter().any(|operation| operation.kind == kind && operation.ended < before)
    }
}

pub(super) fn check(history: &History) -> Verdict {
    let mut verdict =
        Verdict::new("offers", "an offer ends once, and all callers see the same result");
    let mut stories: BTreeMap<&str, Story<'_>> = BTreeMap::new();
    for (id, calls) in history.keys() {
        tell(&mut stories, id, &calls);
    }
    for op in &history.ops {
        if let End::Ok(Answer::ReadOffer(seen)) = &op.end {
            stories.entry(&seen.offer).or_default().seen.push((op, seen));
        }
    }
    for (offer, story) in &stories {
        one(offer, story, &mut verdict);
        for (op, seen) in &story.seen {
            read(story, op, seen, &mut verdict);
        }
    }
    if history.phase("final").is_some() {
        statements(history, &stories, &mut verdict);
    }
    verdict
}

/// Adds one key's calls to the story of their offer.
fn tell<'a>(stories: &mut BTreeMap<&'a str, Story<'a>>, id: &'a str, calls: &[&'a Op]) {
    let Some(first) = calls.first() else { return };
    let done = calls.iter().filter(|op| op.done().is_some()).map(|op| op.ended).min();
    let (offer, kind, user) = if let Call::Offer { from, to, amount, .. } = &first.call {
        let story = stories.entry(id).or_default();
        story.made = Some((from, to, *amount));
        story.is_open = done.is_some();
        return;
    } else if let Call::Accept { offer, user, .. } = &first.call {
        (offer, Kind::Accept, user.as_str())
    } else if let Call::ReturnOffer { offer, .. } = &first.call {
        (offer, Kind::Return, "")
    } else {
        return;
    };
    let began = calls.iter().map(|op| op.began).min().unwrap_or(0);
    let operation = |ended| Operation { kind, user, began, ended };
    let story = stories.entry(offer).or_default();
    let refused = calls.iter().filter_map(|op| Some((op.ended, op.rejection()?))).min();
    story.operations.extend(done.map(operation));
    story.refused.extend(refused.map(|(ended, code)| (operation(ended), code)));
    if done.is_none() && refused.is_none() && calls.iter().any(|op| op.end == End::Info) {
        story.operations.push(operation(u64::MAX));
    }
}

/// Checks that the acknowledged requests are consistent, and that the rejections are justified.
fn one(offer: &str, story: &Story<'_>, verdict: &mut Verdict) {
    let Some((_, receiver, _)) = story.made else {
        verdict.found(format!("{offer}: used, but never created"));
        return;
    };
    let has = |kind| story.was(kind, u64::MAX);
    verdict.expect(!(has(Kind::Accept) && has(Kind::Return)), || {
        format!("{offer}: both accepted and returned")
    });
    let accepted = story.operations.iter().filter(|operation| operation.kind == Kind::Accept);
    for operation in accepted.filter(|operation| operation.ended != u64::MAX) {
        verdict.expect(operation.user == receiver, || {
            format!("{offer}: {operation:?}, but the receiver is {receiver}")
        });
    }
    for (operation, code) in &story.refused {
        let other = if operation.kind == Kind::Accept { Kind::Return } else { Kind::Accept };
        let has_reason = match *code {
            "offer_for_another" => operation.kind == Kind::Accept && operation.user != receiver,
            "offer_ended" => story.may(other, operation.ended),
            _ => false,
        };
        verdict.expect(has_reason, || format!("{offer}: {code} for no reason: {operation:?}"));
    }
}

/// A read must show everything acknowledged before it, and nothing that was not requested.
fn read(story: &Story<'_>, op: &Op, seen: &OfferSeen, verdict: &mut Verdict) {
    let is = (seen.from.as_str(), seen.to.as_str(), seen.amount);
    let (began, ended) = (op.began, op.ended);
    let fits = match seen.stage {
        OfferStage::Unpaid => false,
        OfferStage::Open => !story.was(Kind::Accept, began) && !story.was(Kind::Return, began),
        OfferStage::Accepted => {
            story.may(Kind::Accept, ended) && !story.was(Kind::Return, u64::MAX)
        }
        OfferStage::Returned => {
            story.may(Kind::Return, ended) && !story.was(Kind::Accept, u64::MAX)
        }
    };
    verdict.expect(fits && story.made == Some(is), || {
        format!("line {}: {seen:?} contradicts earlier requests", op.index)
    });
}

/// The sender's statement must have the offer's debit, and a credit if it was returned. The
/// receiver's must have a credit if it was accepted. The last read gives the offer's final state.
fn statements(history: &History, stories: &BTreeMap<&str, Story<'_>>, verdict: &mut Verdict) {
    let customers = history.customers();
    let mut due: BTreeMap<(&str, i64), i64> = BTreeMap::new();
    let mut count = |account, amount, by: i64| {
        let due = due.entry((account, amount)).or_default();
        *due = due.saturating_add(by);
    };
    for story in stories.values().filter(|story| story.is_open) {
        let Some((from, to, amount)) = story.made else { continue };
        let last = story.seen.iter().max_by_key(|(op, _)| op.ended).map(|(_, seen)| seen.stage);
        count(from, amount.saturating_neg(), 1);
        count(from, amount, i64::from(last == Some(OfferStage::Returned)));
        count(to, amount, i64::from(last == Some(OfferStage::Accepted)));
    }
    for (account, lines) in history.last_statements() {
        if customers.get(account) == Some(&Product::Offer) {
            let orders = lines.iter().filter(|line| line.kind == LineKind::Order);
            orders.for_each(|line| count(account, line.amount, -1));
        }
    }
    for ((account, amount), missing) in due {
        verdict.expect(missing == 0, || {
            format!("{account}: {missing} lines of {amount} missing for offers")
        });
    }
}
