//! Finds the payout that a row is already, or holds the money for a new one.

use app::exit::Failure;
use client::HoldState;

use super::order::{Details, Payout, Terms};
use super::party::Party;
use super::rows::Row;
use super::{ids, references};
use crate::cluster::{Command, Hold, Outcome};
use crate::mirror::{ATTEMPTS_MAX, Mirror, damaged};

/// The payout that has the row's id, in any spelling or encoding. Fails if it pays something else.
pub(super) async fn find(mirror: &Mirror, row: &Row) -> Result<Option<Payout>, Failure> {
    let (id, own) = (&row.terms.id, row.reference.clone());
    let others = ids::other_spellings(id).into_iter().chain(row.other_readings.clone());
    let others = others.map(|it| references::of_payout(mirror, &it));
    let mut conflict = None;
    for reference in [own].into_iter().chain(others) {
        let Some(payout) = Payout::find(mirror, &reference).await? else { continue };
        match check_unchanged(mirror, &payout.terms, &mirror.cluster.hold(&payout.hold).await?, row)
        {
            Ok(()) => return Ok(Some(payout)),
            Err(why) => conflict = conflict.or(Some(why)),
        }
    }
    conflict.map_or(Ok(None), Err)
}

fn check_unchanged(mirror: &Mirror, terms: &Terms, hold: &Hold, row: &Row) -> Result<(), Failure> {
    // Once a payout has ended, a table may gain an address or a reference. Until then, the user may think that they reach the bank.
    let essence = |it: Details| match hold.state {
        HoldState::Active => it,
        _ => Details { payee: Party { address: None, ..it.payee }, reference: String::new(), ..it },
    };
    let stored = terms.details(hold).map(essence);
    if (&terms.payer, terms.amount) == (&row.terms.payer, row.terms.amount)
        && stored.as_ref().is_none_or(|it| *it == essence(row.details.clone()))
    {
        return Ok(());
    }
    let Terms { id, payer, amount, .. } = terms;
    let amount = mirror.currency.display(*amount);
    let payee =
        stored.map(|Details { payee: Party { name, account, address, .. }, memo, reference }| {
            let town = address.map_or_else(|| "no address".to_owned(), |it| it.town);
            format!(
                " to {name} ({town}), {account}, quoting `{}`",
                format!("{reference} {memo}").trim()
            )
        });
    let cause =
        format!("the id `{id}` already pays {amount} from {payer}{}", payee.unwrap_or_default());
    Err(Failure::coded("KEY_REUSED", cause)
        .with_hint("restore or remove the row; a new id would make a second payment"))
}

/// The payout, still without an order, or why its money is not held.
pub(super) async fn hold(mirror: &Mirror, row: &Row) -> Result<Result<Payout, String>, Failure> {
    for attempt in 0..ATTEMPTS_MAX {
        let name = format!("{}/terms/{attempt}", row.reference);
        let terms = mirror.agree(&name, row.terms.clone()).await?;
        let payer = terms.payer.parse().map_err(|_| damaged(&name))?;
        let text = terms.label("Payout", &row.reference, Some(&row.details));
        let id =
            match mirror.send(&name, Command::Hold { payer, amount: terms.amount, text }).await? {
                Outcome::Posted { id, .. } => id,
                Outcome::Rejected { is_replayed: true, .. } => continue,
                Outcome::Rejected { why, .. } | Outcome::Refused { why } => return Ok(Err(why)),
            };
        let hold = mirror.cluster.hold(&id).await?;
        return Ok(match check_unchanged(mirror, &terms, &hold, row) {
            Err(why) => Err(why.message().to_owned()),
            Ok(()) if hold.state != HoldState::Active => {
                Err("its hold has ended; give it a new id".to_owned())
            }
            Ok(()) => Ok(Payout {
                reference: row.reference.clone(),
                terms,
                hold: id,
                order: String::new(),
            }),
        });
    }
    Ok(Err(format!("its hold was rejected {ATTEMPTS_MAX} times; give it a new id")))
}
