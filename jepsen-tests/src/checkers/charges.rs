//! Checks charges:
//!
//! - A charge has at most one payer, who pays the exact amount.
//! - Refunds never exceed the payment, and a partner never returns more than its share.
//! - A closed charge was never paid.
//! - Every rejection is justified.
//! - The statements show all of this.
//!
//! A request may take effect as soon as the first call with its key has started. A read that starts
//! after the acknowledgement must see it.

mod books;

use std::collections::BTreeMap;

use super::Verdict;
use crate::history::{Answer, Call, ChargeSeen, ChargeStage, End, History, Op};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Pay,
    Close,
    Refund,
    Share,
    ReturnShare,
    Settle,
}

/// One request on a charge, across all calls with its key.
#[derive(Clone, Copy, Debug)]
struct Operation<'a> {
    kind: Kind,
    id: &'a str,
    /// The payer of a payment, or the partner of a share.
    payer: &'a str,
    amount: i64,
    /// The earliest time at which it can have taken effect.
    began: u64,
    /// The latest such time. `u64::MAX` if the outcome is unknown.
    ended: u64,
}

/// Everything that the history has about one charge.
#[derive(Default)]
struct Story<'a> {
    /// The merchant and the amount.
    made: Option<(&'a str, i64)>,
    /// Requests that took effect, or may have.
    operations: Vec<Operation<'a>>,
    /// Rejected requests, with their codes.
    refused: Vec<(Operation<'a>, &'a str)>,
    seen: Vec<(&'a Op, &'a ChargeSeen)>,
}

impl<'a> Story<'a> {
    /// The acknowledged requests of a kind.
    fn done(&self, kind: Kind) -> impl Iterator<Item = &Operation<'a>> {
        self.operations
            .iter()
            .filter(move |operation| operation.kind == kind && operation.ended != u64::MAX)
    }

    /// The requests of a kind that may have taken effect before a time.
    fn possible(&self, kind: Kind, before: u64) -> impl Iterator<Item = &Operation<'a>> {
        self.operations
            .iter()
            .filter(move |operation| operation.kind == kind && operation.began < before)
    }

    /// Lower and upper bounds on the shared amount during an interval, for one partner or for all.
    fn shared(&self, whose: Option<&str>, began: u64, ended: u64) -> (i64, i64) {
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

    /// Whether a request of this kind was acknowledged before a time.
    fn was_done(&self, kind: Kind, before: u64) -> bool {
        self.done(kind).any(|operation| operation.ended < before)
    }
}

pub(super) fn check(history: &History) -> Verdict {
    let mut verdict =
        Verdict::new("charges", "a charge is paid once, and refunds never exceed the payment");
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
            verdict.found(format!("{charge}: used, but never created"));
            continue;
        };
        adds_up(charge, story, made.1, &mut verdict);
        for (operation, code) in &story.refused {
            verdict.expect(has_reason(story, made.1, operation, code), || {
                format!(
                    "{charge}: {} was refused for no reason: {code}: {operation:?}",
                    operation.id
                )
            });
        }
        for (op, seen) in &story.seen {
            one(story, made, op, seen, &mut verdict);
        }
        grows(charge, story, &mut verdict);
    }
    if history.phase("final").is_some() {
        books::check(history, &stories, &mut verdict);
    }
    verdict
}

/// Adds one key's calls to the story of their charge.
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

/// Checks that the acknowledged requests are consistent with each other.
fn adds_up(charge: &str, story: &Story<'_>, asked: i64, verdict: &mut Verdict) {
    let pays: Vec<&Operation<'_>> = story.done(Kind::Pay).collect();
    verdict.expect(pays.len() <= 1 && pays.iter().all(|pay| pay.amount == asked), || {
        format!("{charge}: expected one payment of {asked}, found {pays:?}")
    });
    let is_closed = story.done(Kind::Close).next().is_some();
    verdict.expect(pays.is_empty() || !is_closed, || format!("{charge}: both closed and paid"));
    let back = story.done(Kind::Refund).map(|refund| refund.amount).fold(0, i64::saturating_add);
    verdict.expect(back <= asked, || format!("{charge}: {back} refunded of {asked}"));
    for back in story.done(Kind::ReturnShare) {
        let (_, most) = story.shared(Some(back.payer), 0, back.ended);
        verdict.expect(back.amount <= most, || {
            format!("{charge}: {back:?} exceeds the share of {most}")
        });
    }
    let after = [Kind::Refund, Kind::Share, Kind::Settle];
    for later in after.into_iter().flat_map(|kind| story.done(kind)) {
        let was_paid = story.possible(Kind::Pay, later.ended).next().is_some();
        verdict.expect(was_paid, || format!("{charge}: {later:?} precedes any payment"));
    }
}

/// Whether requests that may have taken effect justify a rejection.
fn has_reason(story: &Story<'_>, asked: i64, operation: &Operation<'_>, code: &str) -> bool {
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
            let (_, others) = story.shared(None, operation.began, operation.ended);
            let all = others.saturating_add(operation.amount);
            let refunds = story.possible(Kind::Refund, operation.ended).map(|refund| refund.amount);
            all > cap(asked)
                || refunds.fold(all, i64::saturating_add) > asked.saturating_sub(fee(asked))
        }
        (Kind::ReturnShare, "order_not_payable" | "returned") => {
            story.shared(Some(operation.payer), operation.began, operation.ended).0
                < operation.amount
        }
        (Kind::Refund, "refund_exceeded") => {
            let others = story.possible(Kind::Refund, operation.ended).map(|refund| refund.amount);
            others.fold(operation.amount, i64::saturating_add) > asked
        }
        // After the settlement, the merchant pays refunds from its own balance.
        (Kind::Share | Kind::Settle, "sharing_finished") => may(Kind::Settle),
        // Before the settlement, the merchant covers the part that was shared.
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

/// The limit on profit sharing: 30 %.
const fn cap(asked: i64) -> i64 {
    asked.saturating_mul(3) / 10
}

/// The maximum merchant fee: 0.6 %, rounded up.
const fn fee(asked: i64) -> i64 {
    asked.saturating_mul(6).saturating_add(999) / 1_000
}

/// A read must show everything acknowledged before it, and nothing that was not requested.
fn one(
    story: &Story<'_>,
    (merchant, asked): (&str, i64),
    op: &Op,
    seen: &ChargeSeen,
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
    verdict.expect(fits, || format!("line {index}: {seen:?} contradicts earlier requests"));

    let is_paid = matches!(seen.stage, ChargeStage::Paid | ChargeStage::Settled);
    let is_payer = |payer: &String| {
        let mut pays = story.possible(Kind::Pay, op.ended);
        let told = story.done(Kind::Pay).next();
        pays.any(|pay| pay.payer == payer && pay.amount == asked)
            && told.is_none_or(|pay| pay.payer == payer)
    };
    verdict
        .expect(seen.payer.as_ref().map_or(!is_paid, |payer| is_paid && is_payer(payer)), || {
            format!("line {index}: {seen:?} has the wrong payer")
        });

    let sum = |amount: i64, refund: &Operation<'_>| amount.saturating_add(refund.amount);
    let told = story.done(Kind::Refund).filter(|refund| refund.ended < op.began).fold(0, sum);
    let most = story.possible(Kind::Refund, op.ended).fold(0, sum);
    verdict.expect((told..=most).contains(&seen.refunded), || {
        format!("line {index}: expected refunds of {told} to {most}, found {seen:?}")
    });
    let (least, most) = story.shared(None, op.began, op.ended);
    verdict.expect((least..=most).contains(&seen.shared), || {
        format!("line {index}: expected shares of {least} to {most}, found {seen:?}")
    });
}

/// A later read must not show an earlier state.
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
