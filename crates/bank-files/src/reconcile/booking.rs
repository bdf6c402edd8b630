//! Carries out decisions and status reports. Every step can be repeated.

use std::collections::BTreeMap;

use app::exit::Failure;
use client::Request;

use super::books::MARK;
use super::item::Item;
use super::report::{Finding, Kind, Report};
use crate::formats::{Status, StatusReport, Verdict};
use crate::mirror::{Mirror, damaged, each, is_final};
use crate::payouts::{Payout, Progress, claim_name, select};
use crate::register::{Action, Decision};

enum Outcome {
    Steps(Vec<Progress>),
    /// No money has moved, and none will under this decision.
    Failed(Kind, String),
}

/// Returns the decisions to withdraw.
pub(super) async fn carry_out(
    mirror: &Mirror,
    mut work: Vec<(&Item<'_>, &Decision)>,
    report: &mut Report,
) -> Result<Vec<Decision>, Failure> {
    // A day's wires may fund its charges, and its returns follow their payouts.
    let turn = |(item, it): &(&Item<'_>, &Decision)| {
        (item.entry.date(), (it.amount > 0) == matches!(it.action, Action::Settle { .. }))
    };
    work.sort_by_key(turn);
    let mut failed = Vec::new();
    for group in work.chunk_by(|one, next| turn(one) == turn(next)) {
        let outcomes =
            each(group, async |(_, decision)| Box::pin(execute(mirror, decision)).await).await?;
        for (&(movement, decision), outcome) in group.iter().zip(outcomes) {
            let (id, amount) = (Some(decision.item.clone()), Some(decision.amount));
            let finding =
                |kind, why: &str| Finding { id: id.clone(), amount, ..movement.finding(kind, why) };
            let steps = match outcome {
                Outcome::Steps(steps) => steps,
                Outcome::Failed(kind, why) => {
                    report.findings.push(finding(kind, &why));
                    failed.push(decision.clone());
                    continue;
                }
            };
            report.matched += usize::from(steps.iter().all(|step| *step == Progress::Unchanged));
            for step in steps {
                match (step, &decision.action) {
                    (Progress::Unchanged, _) => {}
                    (Progress::Blocked(why), _) => {
                        report.findings.push(finding(Kind::NotBooked, &why));
                    }
                    (Progress::Done, Action::Book { .. }) => report.booked += 1,
                    (Progress::Done, _) if decision.amount < 0 => report.payouts_paid += 1,
                    (Progress::Done, _) => report.payouts_returned += 1,
                }
            }
        }
    }
    Ok(failed)
}

async fn execute(mirror: &Mirror, decision: &Decision) -> Result<Outcome, Failure> {
    let Decision { item, attempt, amount, action } = decision;
    match action {
        Action::Match { .. } => Ok(Outcome::Steps(Vec::new())),
        Action::Book { account, memo, value_date } => {
            let account = account.parse().map_err(|_| damaged(item))?;
            let (debit, credit) =
                if *amount > 0 { (mirror.id, account) } else { (account, mirror.id) };
            let mut request = Request::transfer(debit, credit, mirror.money(*amount)?)
                .with_memo(memo)
                .with_metadata([(MARK, item)])
                .with_key(mirror.key(&format!("{item}/{attempt}")));
            if let Some(date) = *value_date {
                request = request.with_value_date(date.into());
            }
            Ok(Outcome::Steps(vec![match mirror.client.send(&request).await {
                Ok(posted) if posted.replayed => Progress::Unchanged,
                Ok(_) => Progress::Done,
                Err(why) if is_final(&why) => {
                    return Ok(Outcome::Failed(Kind::NotBooked, mirror.explain(why)?));
                }
                Err(why) => Progress::Blocked(mirror.explain(why)?),
            }]))
        }
        Action::Settle { reference } => {
            let payouts =
                select(mirror, Payout::all(mirror, reference).await?, item, *amount).await?;
            let taken = format!("another entry has settled {reference}");
            let steps = each(payouts, async |payout| {
                if !mirror.put(&claim_name(&payout.reference, *amount), item).await? {
                    return Ok(None);
                }
                Box::pin(payout.settle(mirror, *amount)).await.map(Some)
            });
            let steps = steps.await?;
            if steps.iter().all(Option::is_none) {
                return Ok(Outcome::Failed(Kind::Different, taken));
            }
            Ok(Outcome::Steps(
                steps
                    .into_iter()
                    .map(|it| it.unwrap_or_else(|| Progress::Blocked(taken.clone())))
                    .collect(),
            ))
        }
    }
}

/// Posts or releases the payouts of a status report, and returns what it could not act on.
pub(super) async fn answer(
    mirror: &Mirror,
    file: &str,
    statuses: &StatusReport,
    report: &mut Report,
) -> Result<Vec<Finding>, Failure> {
    let finding = |kind: Kind, status: &Status, why: &str| Finding {
        id: Some(status.reference.clone()),
        source: Some(format!("{file}, line {}", status.line)),
        ..kind.finding(format!("{why} ({})", format!("{} {}", status.code, status.reason).trim()))
    };
    let (order, mut findings, mut work) = (&statuses.order, Vec::new(), BTreeMap::new());
    let members = Payout::all(mirror, &order.reference).await?;
    if members.is_empty() && statuses.payments.is_empty() {
        findings.push(finding(Kind::OnlyAtBank, order, "no payment order has this id"));
    }
    let listed =
        each(&statuses.payments, async |it| Payout::all(mirror, &it.reference).await).await?;
    for (status, payouts) in statuses.payments.iter().zip(listed) {
        if payouts.is_empty() {
            findings.push(finding(Kind::OnlyAtBank, status, "no payout has this reference"));
        }
        work.extend(payouts.into_iter().map(|payout| (payout.reference.clone(), (payout, status))));
    }
    // A bank may name only one payment of an order that it received twice.
    let duplicate = statuses.payments.iter().find(|it| it.verdict() == Verdict::Duplicate);
    let rest = duplicate.filter(|_| order.verdict() == Verdict::Rejected).unwrap_or(order);
    for payout in members {
        work.entry(payout.reference.clone()).or_insert((payout, rest));
    }
    let steps = each(work.values(), async |(payout, status)| {
        Box::pin(payout.answer(mirror, status.verdict())).await
    });
    for ((_, status), step) in work.values().zip(steps.await?) {
        match step {
            Progress::Unchanged => {}
            Progress::Blocked(why) => findings.push(finding(Kind::Different, status, &why)),
            Progress::Done if status.verdict() == Verdict::Settled => report.payouts_paid += 1,
            Progress::Done => report.payouts_released += 1,
        }
    }
    Ok(findings)
}
