//! Offers: each ends once, with its receiver or with its sender; who is refused is refused for a reason; and both statements show it.
//!
//! As with charges, a request may be carried out as soon as the first call with its key has begun.

use std::collections::BTreeMap;

use super::Verdict;
use crate::history::{Answer, Call, End, History, LineKind, OfferSeen, OfferStage, Op, Product};

/// What ends an offer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Accept,
    Return,
}

/// What was asked of an offer under one key.
#[derive(Clone, Copy, Debug)]
struct Operation<'a> {
    kind: Kind,
    /// For whom, if it was accepted.
    user: &'a str,
    /// Not done before this.
    began: u64,
    /// Nor after this; at the end of time: perhaps never.
    ended: u64,
}

/// What is known of one offer.
#[derive(Default)]
struct Story<'a> {
    /// Who pays, who may have it, and how much.
    made: Option<(&'a str, &'a str, i64)>,
    /// Whether somebody was told that it can be accepted.
    is_open: bool,
    operations: Vec<Operation<'a>>,
    refused: Vec<(Operation<'a>, &'a str)>,
    seen: Vec<(&'a Op, &'a OfferSeen)>,
}

impl Story<'_> {
    /// Whether that may have been done before a moment.
    fn may(&self, kind: Kind, before: u64) -> bool {
        self.operations.iter().any(|operation| operation.kind == kind && operation.began < before)
    }

    /// Whether that was done for certain before a moment.
    fn was(&self, kind: Kind, before: u64) -> bool {
        self.operations.iter().any(|operation| operation.kind == kind && operation.ended < before)
    }
}

pub(super) fn check(history: &History) -> Verdict {
    let mut verdict =
        Verdict::new("offers", "an offer's money has one end, and everybody hears the same of it");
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
            read(story, (op, seen), &mut verdict);
        }
    }
    if history.phase("final").is_some() {
        statements(history, &stories, &mut verdict);
    }
    verdict
}

/// Adds what became of one key to the story of its offer.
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

/// What was acknowledged is possible together, and what was refused has a reason.
fn one(offer: &str, story: &Story<'_>, verdict: &mut Verdict) {
    let Some((_, receiver, _)) = story.made else {
        verdict.found(format!("{offer}: something was asked of it, and nobody made it"));
        return;
    };
    let has = |kind| story.was(kind, u64::MAX);
    verdict.expect(!(has(Kind::Accept) && has(Kind::Return)), || {
        format!("{offer}: its receiver was told that he has it, and its sender, too")
    });
    let accepted = story.operations.iter().filter(|operation| operation.kind == Kind::Accept);
    for operation in accepted.filter(|operation| operation.ended != u64::MAX) {
        verdict.expect(operation.user == receiver, || {
            format!("{offer}: {operation:?}, and not {receiver}")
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

/// A reading shows what was acknowledged before it, and nothing that nobody asked for.
fn read(story: &Story<'_>, (op, seen): (&Op, &OfferSeen), verdict: &mut Verdict) {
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
        format!("line {}: {seen:?} is not what was done before", op.index)
    });
}

/// Each sender's statement has what he has offered, and once more what came back; each receiver's what he has accepted. How an offer has ended
/// says who read it last.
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
            format!("{account}: {missing} lines of {amount} too few for offers")
        });
    }
}
