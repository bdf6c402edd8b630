//! Acts on what the bank says about payouts ahead of the statement: status reports, and notified debits.

use std::collections::BTreeMap;

use app::exit::Failure;

use super::report::{Finding, Kind, Report};
use crate::formats::{Status, StatusReport, Verdict};
use crate::mirror::{Mirror, each};
use crate::payouts::{Milestone, Standing, is_of_our_form};
use crate::register::Unknown;
use crate::statement::Statement;

/// What a status report could not be acted on for.
#[derive(Default)]
pub(super) struct Unanswered {
    pub(super) findings: Vec<Finding>,
    pub(super) unknown: Vec<Unknown>,
}

/// Notes that the bank has accepted the order, so that a rejection of it is known to be about a copy.
pub(super) async fn note_acceptance(
    mirror: &Mirror,
    statuses: &StatusReport,
) -> Result<(), Failure> {
    let all = statuses.payments.iter().chain([&statuses.order]);
    let order = &statuses.order.reference;
    if all.into_iter().any(|it| matches!(it.verdict(false), Verdict::Accepted | Verdict::Settled))
        && is_of_our_form(order)
    {
        Milestone::Accepted.reach(mirror, order).await?;
    }
    Ok(())
}

/// Posts or releases the payouts of a status report.
pub(super) async fn answer(
    mirror: &Mirror,
    (file, statuses): (&str, &StatusReport),
    report: &mut Report,
) -> Result<Unanswered, Failure> {
    let finding = |kind: Kind, status: &Status, why: &str| Finding {
        id: Some(status.reference.clone()),
        source: Some(format!("{file}, line {}", status.line)),
        ..kind.finding(format!("{why} ({})", format!("{} {}", status.code, status.reason).trim()))
    };
    let (order, mut left, mut work) = (&statuses.order, Unanswered::default(), BTreeMap::new());
    let is_accepted = is_of_our_form(&order.reference)
        && Milestone::Accepted.is_reached(mirror, &order.reference).await?;
    let members = Standing::read_all(mirror, &order.reference).await?;
    let listed =
        each(&statuses.payments, async |it| Standing::read_all(mirror, &it.reference).await)
            .await?;
    let absent = statuses
        .payments
        .iter()
        .zip(&listed)
        .filter(|(_, found)| found.is_empty())
        .map(|(it, _)| it);
    let is_order_absent =
        members.is_empty() && (listed.is_empty() || is_of_our_form(&order.reference));
    for status in absent.chain(is_order_absent.then_some(order)) {
        if !is_of_our_form(&status.reference) {
            left.findings.push(finding(
                Kind::OnlyAtBank,
                status,
                "no payout or order has this reference",
            ));
        } else if status.verdict(is_accepted) != Verdict::Rejected {
            left.unknown.push(Unknown {
                reference: status.reference.clone(),
                date: mirror.today(),
                item: None,
            });
        }
    }
    for (status, payouts) in statuses.payments.iter().zip(listed) {
        work.extend(payouts.into_iter().map(|it| (it.reference().to_owned(), (it, status))));
    }
    // A bank may name only one payment of an order that it received twice.
    let duplicate =
        statuses.payments.iter().find(|it| it.verdict(is_accepted) == Verdict::Duplicate);
    let rest =
        duplicate.filter(|_| order.verdict(is_accepted) == Verdict::Rejected).unwrap_or(order);
    for it in members {
        work.entry(it.reference().to_owned()).or_insert((it, rest));
    }
    let steps = each(work.values(), async |(it, status)| {
        let day = statuses.created.map_or(it.due, |day| day.max(it.earliest));
        Box::pin(it.answer(mirror, status.verdict(is_accepted), day)).await
    });
    for ((it, status), step) in work.values().zip(steps.await?) {
        match step.obstacle {
            Some(why) => {
                let id = Some(it.reference().to_owned());
                left.findings.push(Finding { id, ..finding(Kind::Different, status, &why) });
            }
            None if !step.is_new => {}
            None if status.verdict(is_accepted) == Verdict::Settled => report.payouts_paid += 1,
            None => report.payouts_released += 1,
        }
    }
    Ok(left)
}

/// Posts the holds of the payouts whose own debit a notification shows. The statement's entry claims them later.
pub(super) async fn post_notified(
    mirror: &Mirror,
    statement: &Statement,
    report: &mut Report,
) -> Result<(), Failure> {
    let all = statement.entries.iter().flat_map(|it| it.parts.iter().chain([it]));
    let debits = all.filter(|it| it.amount < 0 && is_of_our_form(&it.end_to_end));
    let posted =
        each(
            debits,
            async |entry| match &Standing::read_all(mirror, &entry.end_to_end).await?[..] {
                [it] if it.amount() == -entry.amount => {
                    Ok(Box::pin(it.answer(mirror, Verdict::Settled, entry.date())).await?.is_new)
                }
                _ => Ok(false),
            },
        );
    report.payouts_paid += posted.await?.into_iter().filter(|it| *it).count();
    Ok(())
}
