//! After a restore, any debit may pay a payout that the cluster has lost, and any new row may be that payout.
//!
//! So such a debit is booked only once a person has named its rows, and no payout is made until all debits are booked.

use app::exit::Failure;

use super::books::Books;
use super::evidence::may_be_payout;
use super::findings::OVERDUE_DAYS;
use super::gaps;
use super::plan::{Open, Planner, Verdict};
use super::report::{Doubt, Finding, Kind};
use super::settle::refusal;
use crate::day::Day;
use crate::mirror::Mirror;
use crate::payouts::{self, Standing};
use crate::register::{Item, Known, Record, Register, Share, Target};

/// The id of the finding.
pub(super) const ID: &str = "restore";
const ROW: &str = "row:";
const NO_PAYOUT: &str = "no-payout";

pub(super) fn may_be_lost(known: &Known, item: &Item<'_>) -> bool {
    item.amount < 0 && known.watch.lost.is_some_and(|it| item.movement.days.1 >= it.0)
}

/// The day by which the bank has dealt with the lost orders.
pub(super) fn last_day(known: &Known) -> Option<Day> {
    known.watch.lost.map(|it| it.1.plus(OVERDUE_DAYS))
}

pub(super) fn doubt_debits(planner: &mut Planner<'_>) {
    let known = planner.known;
    planner.step(|Open { item, entry, .. }| {
        let why = "it may pay a payout that the restore has lost";
        (may_be_lost(known, item) && entry.is_none_or(may_be_payout))
            .then(|| Verdict::Doubt(Doubt::new(Kind::UnknownPayout, why)))
    });
}

pub(super) fn finding(known: &Known) -> Option<Finding> {
    let detail = format!(
        "the cluster may have lost payouts; run the statements through {}, settle their debits, and dismiss this once the bank has no order left to pay",
        last_day(known)?
    );
    Some(Finding { id: Some(ID.to_owned()), ..Kind::Restored.finding(detail) })
}

/// Lets payouts be made again.
pub(super) fn confirm(
    mirror: &Mirror,
    register: &mut Register<'_>,
    last: Day,
) -> Result<(), Failure> {
    let known = &register.known;
    let obstacle = if known.stretches.values().all(|it| it.days.1 < last) {
        Some(format!("no statement reaches {last}"))
    } else if let Some(gap) = gaps::find(register, mirror.currency).first() {
        Some(format!("a statement is missing ({})", gap.id))
    } else {
        let open = known.open_items().find(|it| may_be_lost(known, it));
        open.map(|it| format!("the debit {} is not settled", it.id))
    };
    if let Some(why) = obstacle {
        return Err(refusal(format!("a lost payout could be made again, because {why}")));
    }
    let watch = known.watch.confirmed();
    register.known.add(Record::Watched(watch));
    Ok(())
}

/// Whether a `--with` is an answer about lost rows.
pub(super) fn is_about_rows(name: &str) -> bool {
    name == NO_PAYOUT || name.starts_with(ROW)
}

/// Keeps the rows that a debit has paid from being paid again. Fails if `with` leaves open which they are.
pub(super) async fn mark_rows(
    mirror: &Mirror,
    (known, books): (&Known, &Books),
    item: &Item<'_>,
    with: &[String],
    shares: &[Share],
) -> Result<(), Failure> {
    let (id, mut rows, mut named) = (item.id, Vec::new(), Vec::new());
    // A mistyped row would leave the right one to be paid again. So a table must have it, or the bank must quote it.
    let mut unproven = Vec::new();
    for name in with {
        if let Some(row) = name.strip_prefix(ROW) {
            let reference = payouts::reference_of_row(mirror, row);
            if row.is_empty() || item.amount > 0 {
                return Err(refusal(format!(
                    "--with: `{ROW}` takes the id of a row that a debit paid"
                )));
            } else if !Standing::read_all(mirror, &reference).await?.is_empty() {
                let cause = format!("--with: the cluster has `{name}`, so name it as {reference}");
                return Err(refusal(cause));
            }
            let other = payouts::paying_item(mirror, &reference).await?.filter(|it| it != id);
            if let Some(other) = other {
                return Err(refusal(format!(
                    "--with: the debit {other} has paid `{name}` already"
                )));
            } else if !payouts::has_waited(mirror, &reference).await? {
                unproven.push((name, reference.clone()));
            }
            rows.push(reference.clone());
            named.push(reference);
        } else if payouts::is_of_our_form(name) {
            named.push(name.clone());
        }
    }
    let is_explained = shares.iter().all(|it| matches!(it.target, Target::Payout(_)));
    if may_be_lost(known, item) && !is_explained && !with.iter().any(|it| is_about_rows(it)) {
        let cause = format!("{id} may pay rows that the restore has lost");
        return Err(
            refusal(cause).with_hint("add --with row:ID for each of them, or --with no-payout")
        );
    }
    let lost = known.unsettled().filter(|it| it.item.as_deref() == Some(id) && item.amount < 0);
    for reference in lost.map(|it| &it.reference).filter(|it| !books.has(it)) {
        if !payouts::is_order(reference) {
            rows.push(reference.clone());
            unproven.retain(|(_, row)| row != reference);
        } else if known.watch.lost.is_some() || !payouts::may_be_purchase_order(reference) {
            if payouts::reference_of_order(mirror, &named).as_ref() == Some(reference) {
                unproven.clear();
                continue;
            }
            let cause =
                format!("{id} pays the lost order {reference}, whose rows could be paid again");
            return Err(refusal(cause).with_hint(
                "run its table again, or name all of its rows in their order with --with row:ID",
            ));
        }
    }
    if let Some((name, _)) = unproven.first() {
        let cause = format!("--with: no table that was run since the restore has `{name}`");
        return Err(refusal(cause)
            .with_hint("check the id, or run its table with `paycore bank payout` first"));
    }
    for reference in rows {
        payouts::mark_as_paid(mirror, &reference, id).await?;
    }
    Ok(())
}
