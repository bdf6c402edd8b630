//! Finds the payouts that an entry may pay or return.

use std::collections::BTreeSet;

use app::exit::Failure;
use client::HoldState;

use super::item::Item;
use super::matching::{Candidate, DAYS_APART_MAX};
use crate::mirror::{Mirror, each};
use crate::payouts::{Payout, references_in, select};
use crate::register::{Action, Known};

/// How long after its execution date a payout can be recognised in a return without a reference.
const RETURN_DAYS_MAX: i16 = 14;

/// If the item names a payout or order: the action that settles it, or why it does not fit.
pub(super) async fn by_reference(
    mirror: &Mirror,
    item: &Item<'_>,
) -> Result<Option<Result<Action, String>>, Failure> {
    let (amount, mut misfit) = (item.entry.amount, None);
    for reference in references_in(item.entry) {
        let payouts = Payout::all(mirror, &reference).await?;
        if payouts.is_empty() {
            continue;
        }
        let total = mirror.currency.display(payouts.iter().map(|it| it.terms.amount).sum());
        // A batch may quote its first payout, but a payout that does not fit must not pass for another of its order.
        if select(mirror, payouts, &item.id, amount).await?.len() > usize::from(misfit.is_some()) {
            return Ok(Some(Ok(Action::Settle { reference })));
        }
        misfit.get_or_insert(format!("{reference} is for {total}: the amount differs, another entry has settled it, or a pain.002 is missing"));
        if reference == item.entry.end_to_end {
            break;
        }
    }
    Ok(misfit.map(Err))
}

/// The payouts and orders that the open items could match by amount and date.
pub(super) async fn candidates(
    mirror: &Mirror,
    known: &Known,
    open: &[Item<'_>],
) -> Result<Vec<Candidate>, Failure> {
    let mut candidates = Vec::new();
    for (sign, days) in [(-1, DAYS_APART_MAX), (1, RETURN_DAYS_MAX)] {
        let entries = open.iter().map(|item| item.entry).filter(|it| it.end_to_end.is_empty());
        let entries = entries.filter(|it| it.amount.signum() == sign && it.is_return == (sign > 0));
        for (order, date) in &known.orders {
            let dates = *date..=date.plus(days);
            if !entries.clone().any(|entry| dates.contains(&entry.date())) {
                continue;
            }
            let waiting = each(Payout::all(mirror, order).await?, async |payout| {
                let is_released = payout.read_hold(mirror).await?.state == HoldState::Voided;
                Ok((!is_released && !payout.is_claimed(mirror, sign).await?).then_some(payout))
            });
            let waiting: Vec<_> = waiting.await?.into_iter().flatten().collect();
            let candidate = |reference: &String, amount: i128, party_account: &str| Candidate {
                name: reference.clone(),
                action: Action::Settle { reference: reference.clone() },
                amount: sign * amount,
                dates: dates.clone(),
                references: BTreeSet::new(),
                account: None,
                party_account: party_account.to_owned(),
            };
            candidates.extend(
                waiting
                    .iter()
                    .map(|it| candidate(&it.reference, it.terms.amount, &it.terms.payee.account)),
            );
            if waiting.len() > 1 {
                candidates.push(candidate(
                    order,
                    waiting.iter().map(|it| it.terms.amount).sum(),
                    "",
                ));
            }
        }
    }
    Ok(candidates)
}
