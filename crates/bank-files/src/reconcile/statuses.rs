//! Acts on what the bank says about payouts ahead of the statement: status reports, and notified debits.

use std::collections::{BTreeMap, BTreeSet};

use app::exit::Failure;

use super::evidence::may_be_payout;
use super::notifications::payments;
use super::report::{Finding, Kind, Report};
use super::rules::Rules;
use crate::formats::{Status, StatusReport, Verdict};
use crate::mirror::{Mirror, each};
use crate::payouts::{Milestone, Progress, Standing, is_of_our_form};
use crate::register::Unknown;
use crate::statement::Statement;
use crate::text::are_other_accounts;

/// What a status report could not be acted on for.
#[derive(Default)]
pub(super) struct Unanswered {
    pub(super) findings: Vec<Finding>,
    pub(super) unknown: Vec<Unknown>,
}

/// Posts or releases the payouts of a status report. `all` has the reports of the run.
pub(super) async fn answer(
    mirror: &Mirror,
    (file, statuses): (&str, &StatusReport),
    all: &[(&str, &StatusReport)],
    report: &mut Report,
) -> Result<Unanswered, Failure> {
    let order = &statuses.order;
    let members = Standing::read_all(mirror, &order.reference).await?;
    let listed =
        each(&statuses.payments, async |it| Standing::read_all(mirror, &it.reference).await)
            .await?;
    let mut left = unanswered(mirror, file, statuses, &members, &listed);
    let work = verdicts(mirror, statuses, members, listed);
    let mut orders: BTreeSet<_> = work.values().map(|(it, ..)| it.payout.order.as_str()).collect();
    let is_related = |other: &StatusReport| {
        orders.contains(other.order.reference.as_str())
            || other.payments.iter().any(|it| work.contains_key(&it.reference))
    };
    let mut is_accepted =
        all.iter().any(|(_, it)| *it != statuses && it.accepts() && is_related(it));
    for it in &orders {
        is_accepted |= Milestone::Accepted.is_reached(mirror, it).await?;
    }
    let steps = each(work.values(), async |(it, status, verdict)| {
        if it.is_released()
            && status.is_acceptance()
            && !status.is_mixed()
            && Milestone::Rejected.is_reached(mirror, it.reference()).await?
            && !Milestone::Dismissed.is_reached(mirror, it.reference()).await?
        {
            return Ok(Progress::blocked(
                "another report has released it; dismiss this once the bank confirms that it will not pay",
            ));
        }
        let day = statuses.created.map_or(it.due, |day| day.max(it.earliest));
        let verdict = match verdict {
            Verdict::Rejected if is_accepted && it.is_held() => {
                Verdict::Unclear("the bank has also accepted its order")
            }
            other => *other,
        };
        Box::pin(it.answer(mirror, verdict, &status.code, day)).await
    });
    for ((it, status, verdict), step) in work.values().zip(steps.await?) {
        match step.obstacle {
            Some(why) => {
                let id = Some(it.reference().to_owned());
                left.findings.push(Finding { id, ..finding(file, status, Kind::Different, &why) });
            }
            None if !step.is_new => {}
            None if *verdict == Verdict::Settled => report.payouts_paid += 1,
            None => report.payouts_released += 1,
        }
    }
    // This comes last, so that a report which accepts a part of an order can release the rest.
    orders.extend(Some(order.reference.as_str()).filter(|it| is_of_our_form(it)));
    let milestone = if statuses.accepts() { Milestone::Accepted } else { Milestone::Received };
    each(orders, async |it| milestone.reach(mirror, it).await).await?;
    Ok(left)
}

/// The payments and the order that the cluster lacks.
fn unanswered(
    mirror: &Mirror,
    file: &str,
    StatusReport { order, payments, .. }: &StatusReport,
    members: &[Standing],
    listed: &[Vec<Standing>],
) -> Unanswered {
    let named = payments.iter().zip(listed).filter(|(it, _)| !it.reference.is_empty());
    let is_order_absent =
        members.is_empty() && (named.clone().next().is_none() || is_of_our_form(&order.reference));
    let absent = named.filter(|(_, found)| found.is_empty()).map(|(it, _)| it);
    let mut left = Unanswered::default();
    for status in absent.chain(is_order_absent.then_some(order)) {
        let reference = status.reference.clone();
        if !is_of_our_form(&reference) {
            let why = "no payout or order has this reference";
            left.findings.push(finding(file, status, Kind::OnlyAtBank, why));
        } else if status.verdict() != Verdict::Rejected {
            left.unknown.push(Unknown { reference, date: mirror.today(), item: None });
        }
    }
    left
}

fn finding(file: &str, status: &Status, kind: Kind, why: &str) -> Finding {
    Finding {
        id: Some(status.reference.clone()),
        source: Some(format!("{file}, line {}", status.line)),
        ..kind.finding(format!("{why} ({})", format!("{} {}", status.code, status.reason).trim()))
    }
}

/// What the report says of each payout, by its reference. `listed` has the payouts of each of its lines.
fn verdicts<'a>(
    mirror: &Mirror,
    StatusReport { order, payments, count, .. }: &'a StatusReport,
    members: Vec<Standing>,
    listed: Vec<Vec<Standing>>,
) -> BTreeMap<String, (Standing, &'a Status, Verdict)> {
    let (mut work, mut rest) =
        (BTreeMap::<_, (Standing, &Status, Verdict)>::new(), (order, order.verdict()));
    let is_whole = order.is_about(&order.reference)
        && count.is_none_or(|it| it == members.len())
        && order.may_have_amount(members.iter().map(Standing::amount).sum(), mirror.currency);
    if rest.1 != Verdict::Pending && !is_whole {
        rest.1 = Verdict::CONTRADICTED;
    }
    for (status, payouts) in payments.iter().zip(listed) {
        let verdict = status.verdict();
        // A line that names no payout could be about any. And an order that is paid or rejected as a whole has no exceptions.
        let is_exception =
            verdict != order.verdict() && !matches!(order.verdict(), Verdict::Unclear(_));
        if is_exception && (payouts.len() != 1 || order.verdict() != Verdict::Pending) {
            rest = (status, Verdict::Unclear("a line of the status report may concern it"));
        }
        let Ok([it]) = <[Standing; 1]>::try_from(payouts) else { continue };
        let is_plain = status.may_have_amount(it.amount(), mirror.currency)
            && (verdict == Verdict::Pending || status.is_about(&it.payout.order))
            && it
                .payee
                .as_ref()
                .is_none_or(|payee| !are_other_accounts(&status.account, &payee.account))
            && work.get(it.reference()).is_none_or(|(.., earlier)| *earlier == verdict);
        work.insert(
            it.reference().to_owned(),
            (it, status, if is_plain { verdict } else { Verdict::CONTRADICTED }),
        );
    }
    for it in members {
        work.entry(it.reference().to_owned()).or_insert((it, rest.0, rest.1));
    }
    work
}

/// Posts the holds of the payouts whose own debit a notification shows. The statement's entry claims them later.
pub(super) async fn post_notified(
    mirror: &Mirror,
    rules: &Rules<'_>,
    statement: &Statement,
    report: &mut Report,
) -> Result<(), Failure> {
    let all = statement.entries.iter().flat_map(payments);
    let debits = all.filter(|it| {
        it.amount < 0
            && may_be_payout(it)
            && is_of_our_form(&it.end_to_end)
            && rules.caveat(it).is_none()
    });
    let posted =
        each(
            debits,
            async |entry| match &Standing::read_all(mirror, &entry.end_to_end).await?[..] {
                [it] if it.amount() == -entry.amount => {
                    Ok(Box::pin(it.answer(mirror, Verdict::Settled, "", entry.date()))
                        .await?
                        .is_new)
                }
                _ => Ok(false),
            },
        );
    report.payouts_paid += posted.await?.into_iter().filter(|it| *it).count();
    Ok(())
}
