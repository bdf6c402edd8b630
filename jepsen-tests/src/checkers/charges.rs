//! Charges: one payer at the most, who pays exactly what is asked; never more goes back than he has paid; nobody gives back what he does not
//! have; what is closed was never paid; who is refused is refused for a reason; and statements show all of it.
//!
//! A request may be carried out as soon as the first call with its key has begun. Whoever reads the charge after somebody was told sees
//! it.

mod books;

use std::collections::BTreeMap;

use super::Verdict;
use crate::history::{Answer, Call, ChargeSeen, ChargeStage, End, History, Op};

/// What may be done to a charge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Pay,
    Close,
    Refund,
    Share,
    ReturnShare,
    Settle,
}

/// What was asked of a charge under one key.
#[derive(Clone, Copy, Debug)]
struct Operation<'a> {
    kind: Kind,
    id: &'a str,
    /// Who pays, if it is a payment; who is paid, if it is a share.
    payer: &'a str,
    amount: i64,
    /// Not done before this.
    began: u64,
    /// Nor after this; at the end of time: perhaps never.
    ended: u64,
}

/// What is known of one charge.
#[derive(Default)]
struct Story<'a> {
    /// Whom it pays, and how much.
    made: Option<(&'a str, i64)>,
    /// What was done, or perhaps was.
    operations: Vec<Operation<'a>>,
    /// What was refused, and with which code.
    refused: Vec<(Operation<'a>, &'a str)>,
    /// Readings.
    seen: Vec<(&'a Op, &'a ChargeSeen)>,
}

impl<'a> Story<'a> {
    /// What was done for certain.
    fn done(&self, kind: Kind) -> impl Iterator<Item = &Operation<'a>> {
        self.operations
            .iter()
            .filter(move |operation| operation.kind == kind && operation.ended != u64::MAX)
    }

    /// What may have been done before a moment.
    fn possible(&self, kind: Kind, before: u64) -> impl Iterator<Item = &Operation<'a>> {
        self.operations
            .iter()
            .filter(move |operation| operation.kind == kind && operation.began < before)
    }

    /// How much others have of it at the least when something begins, and at the most when it has ended.
    fn shared(&self, whose: Option<&str>, (began, ended): (u64, u64)) -> (i64, i64) {
        let sum = |operations: &mut dyn Iterator<Item = &Operation<'a>>| {
            let its =
                operations.filter(|operation| whose.is_none_or(|whose| operation.payer == whose));
            its.map(|operation| operation.amount).fold(0, i64::saturating_add)
        };
        let certain = |kind| sum(&mut self.done(kind).filter(|operation| operation.ended < began));
        let possible = |kind| sum(&mut self.possible(kind, ended));
        let least = certain(Kind::Share).saturating_sub(possible(Kind::ReturnShare));
        let most = possible(Kind::Share).saturating_sub(certain(Kind::ReturnShare));
        (least.max(0), most)
    }

    /// Whether that was done for certain before a moment.
    fn was_done(&self, kind: Kind, before: u64) -> bool {
        self.done(kind).any(|operation| operation.ended < before)
    }
}

pub(super) fn check(history: &History) -> Verdict {
    let mut verdict =
        Verdict::new("charges", "a charge is paid once, and no more goes back than was paid");
    let mut stories: BTreeMap<&str, Story<'_>> = BTreeMap::new();
    for (id, calls) in history.keys() {
        tell(&mut stories, id, &calls);
    }
    for op in &history.ops {
        if let End::Ok(Answer::ReadCharge(seen)) = &op.end {
            stories.entry(&seen.charge).or_default().seen.push((op, seen));
        }
    }
    for (charge, story) in &stories {
        let Some(made) = story.made else {
            verdict.found(format!("{charge}: something was asked of it, and nobody made it"));
            continue;
        };
        adds_up(charge, (story, made.1), &mut verdict);
        for (operation, code) in &story.refused {
            verdict.expect(has_reason((story, made.1), (operation, code)), || {
                format!(
                    "{charge}: {} was refused for no reason: {code}: {operation:?}",
                    operation.id
                )
            });
        }
        for (op, seen) in &story.seen {
            one((story, made), (op, seen), &mut verdict);
        }
        grows(charge, story, &mut verdict);
    }
    if history.phase("final").is_some() {
        books::check(history, &stories, &mut verdict);
    }
    verdict
}

/// Adds what became of one key to the story of its charge.
fn tell<'a>(stories: &mut BTreeMap<&'a str, Story<'a>>, id: &'a str, calls: &[&'a Op]) {
    let Some(first) = calls.first() else { return };
    let (charge, kind, payer, amount) = match &first.call {
        Call::Charge { id, merchant, amount } => {
            stories.entry(id).or_default().made = Some((merchant, *amount));
            return;
        }
        Call::Pay { charge, payer, amount, .. } => (charge, Kind::Pay, payer.as_str(), *amount),
        Call::Refund { charge, amount, .. } => (charge, Kind::Refund, "", *amount),
        Call::Share { charge, partner, amount, .. } => (charge, Kind::Share, &**partner, *amount),
        Call::ReturnShare { charge, partner, amount, .. } => {
            (charge, Kind::ReturnShare, &**partner, *amount)
        }
        Call::Close { charge, .. } => (charge, Kind::Close, "", 0),
        Call::Settle { charge, .. } => (charge, Kind::Settle, "", 0),
        _ => return,
    };
    let began = calls.iter().map(|op| op.began).min().unwrap_or(0);
    let operation = |ended| Operation { kind, id, payer, amount, began, ended };
    let story = stories.entry(charge).or_default();
    let done = calls.iter().filter(|op| op.done().is_some()).map(|op| op.ended).min();
    let refused = calls.iter().filter_map(|op| Some((op.ended, op.rejection()?))).min();
    story.operations.extend(done.map(operation));
    story.refused.extend(refused.map(|(ended, code)| (operation(ended), code)));
    if done.is_none() && refused.is_none() && calls.iter().any(|op| op.end == End::Info) {
        story.operations.push(operation(u64::MAX));
    }
}

/// What was acknowledged is possible together.
fn adds_up(charge: &str, (story, asked): (&Story<'_>, i64), verdict: &mut Verdict) {
    let pays: Vec<&Operation<'_>> = story.done(Kind::Pay).collect();
    verdict.expect(pays.len() <= 1 && pays.iter().all(|pay| pay.amount == asked), || {
        format!("{charge}: {asked} was to be paid once, and these have paid: {pays:?}")
    });
    let is_closed = story.done(Kind::Close).next().is_some();
    verdict.expect(pays.is_empty() || !is_closed, || format!("{charge}: closed, and paid"));
    let back = story.done(Kind::Refund).map(|refund| refund.amount).fold(0, i64::saturating_add);
    verdict.expect(back <= asked, || format!("{charge}: {back} went back of {asked}"));
    for back in story.done(Kind::ReturnShare) {
        let (_, most) = story.shared(Some(back.payer), (0, back.ended));
        verdict
            .expect(back.amount <= most, || format!("{charge}: {back:?}, of {most} at the most"));
    }
    let after = [Kind::Refund, Kind::Share, Kind::Settle];
    for later in after.into_iter().flat_map(|kind| story.done(kind)) {
        let was_paid = story.possible(Kind::Pay, later.ended).next().is_some();
        verdict.expect(was_paid, || format!("{charge}: {later:?}, and nobody had paid it"));
    }
}

/// Whether something may have been done that explains a no.
fn has_reason(
    (story, asked): (&Story<'_>, i64),
    (operation, code): (&Operation<'_>, &str),
) -> bool {
    let may = |kind| story.possible(kind, operation.ended).next().is_some();
    match (operation.kind, code) {
        (Kind::Pay, "order_not_payable" | "returned") => {
            operation.amount != asked || may(Kind::Pay) || may(Kind::Close)
        }
        (Kind::Close, "charge_paid") => may(Kind::Pay),
        (Kind::Refund | Kind::Share | Kind::Settle, "charge_unpaid") => {
            !story.was_done(Kind::Pay, operation.began)
        }
        (Kind::Share, "share_cap_exceeded") => {
            let (_, others) = story.shared(None, (operation.began, operation.ended));
            let all = others.saturating_add(operation.amount);
            let refunds = story.possible(Kind::Refund, operation.ended).map(|refund| refund.amount);
            all > cap(asked)
                || refunds.fold(all, i64::saturating_add) > asked.saturating_sub(fee(asked))
        }
        (Kind::ReturnShare, "order_not_payable" | "returned") => {
            story.shared(Some(operation.payer), (operation.began, operation.ended)).0
                < operation.amount
        }
        (Kind::Refund, "refund_exceeded") => {
            let others = story.possible(Kind::Refund, operation.ended).map(|refund| refund.amount);
            others.fold(operation.amount, i64::saturating_add) > asked
        }
        // Once he was settled with, a merchant pays refunds himself.
        (Kind::Share | Kind::Settle, "sharing_finished") => may(Kind::Settle),
        // And before that, what others have of it.
        (Kind::Refund, "insufficient") => may(Kind::Settle) || may(Kind::Share),
        (Kind::Pay | Kind::ReturnShare, "insufficient")
        | (Kind::Refund, "too_many_refunds")
        | (Kind::Share, "too_many_shares") => true,
        (
            Kind::Pay | Kind::Close | Kind::Refund | Kind::Share | Kind::ReturnShare | Kind::Settle,
            _,
        ) => false,
    }
}

/// What others may have of a charge: 30 %.
const fn cap(asked: i64) -> i64 {
    asked.saturating_mul(3) / 10
}

/// What its merchant is charged at the most: 0.6 %, rounded up.
const fn fee(asked: i64) -> i64 {
    asked.saturating_mul(6).saturating_add(999) / 1_000
}

/// A reading shows what was acknowledged before it, and nothing that nobody asked for.
fn one(
    (story, (merchant, asked)): (&Story<'_>, (&str, i64)),
    (op, seen): (&Op, &ChargeSeen),
    verdict: &mut Verdict,
) {
    let index = op.index;
    let as_made = (seen.merchant.as_str(), seen.amount) == (merchant, asked);
    let is_whole = (0..=asked).contains(&seen.refunded.saturating_add(seen.fee));
    verdict.expect(as_made && is_whole, || {
        format!("line {index}: {seen:?} does not add up to {asked} for {merchant}")
    });
    let may = |kind| story.possible(kind, op.ended).next().is_some();
    let was = |kind| story.was_done(kind, op.began);
    let fits = match seen.stage {
        ChargeStage::Unpaid => !was(Kind::Pay) && !was(Kind::Close),
        ChargeStage::Closed => may(Kind::Close) && story.done(Kind::Pay).next().is_none(),
        ChargeStage::Paid => !was(Kind::Settle),
        ChargeStage::Settled => may(Kind::Settle),
    };
    verdict.expect(fits, || format!("line {index}: {seen:?} is not what was done before"));

    let is_paid = matches!(seen.stage, ChargeStage::Paid | ChargeStage::Settled);
    let is_payer = |payer: &String| {
        let mut pays = story.possible(Kind::Pay, op.ended);
        let told = story.done(Kind::Pay).next();
        pays.any(|pay| pay.payer == payer && pay.amount == asked)
            && told.is_none_or(|pay| pay.payer == payer)
    };
    verdict
        .expect(seen.payer.as_ref().map_or(!is_paid, |payer| is_paid && is_payer(payer)), || {
            format!("line {index}: {seen:?} was paid by somebody else, or by nobody")
        });

    let sum = |amount: i64, refund: &Operation<'_>| amount.saturating_add(refund.amount);
    let told = story.done(Kind::Refund).filter(|refund| refund.ended < op.began).fold(0, sum);
    let most = story.possible(Kind::Refund, op.ended).fold(0, sum);
    verdict.expect((told..=most).contains(&seen.refunded), || {
        format!("line {index}: {told} to {most} had gone back, and not as much as {seen:?}")
    });
    let (least, most) = story.shared(None, (op.began, op.ended));
    verdict.expect((least..=most).contains(&seen.shared), || {
        format!("line {index}: others had {least} to {most}, and not as much as {seen:?}")
    });
}

/// Whoever reads later sees no earlier state.
fn grows(charge: &str, story: &Story<'_>, verdict: &mut Verdict) {
    for (op, seen) in &story.seen {
        for (later, other) in story.seen.iter().filter(|(later, _)| op.ended < later.began) {
            let is_newer = other.stage >= seen.stage && other.refunded >= seen.refunded;
            let is_final = seen.stage == ChargeStage::Closed || seen.payer.is_some();
            let is_same = other.payer == seen.payer;
            verdict.expect(is_newer && (is_same || !is_final), || {
                let (first, second) = (op.index, later.index);
                format!("{charge}: line {second} shows an earlier state than line {first}")
            });
        }
    }
}
