//! The `amount` or the `legs` of a request that reverses or posts a part of a transaction.

use ledger::batch::LEGS_MAX;
use ledger::{Amount, Currency, Portion, TransactionLeg};

use super::legs::read_money;
use crate::convert::fields::Fields;
use crate::convert::invalid;
use crate::proto::v1;

/// A leg's index, and the amount to take of it.
type Chosen<'a> = (u32, Option<&'a v1::Money>);

pub(super) fn read_portion(
    fields: &mut Fields<'_>,
    amount: Option<&v1::Money>,
    chosen: &[Chosen<'_>],
    legs: &[TransactionLeg],
) -> Option<Portion> {
    let first = legs.first()?;
    let (field, why) = match (amount, chosen) {
        (None, _) if chosen.len() > LEGS_MAX => ("legs", invalid::list(chosen.len(), LEGS_MAX)),
        (None, _) => return read_chosen(fields, chosen, legs).map(Portion::Legs),
        (Some(_), []) if legs.iter().all(|leg| leg.debit == first.debit) => {
            return read_in(fields, "amount", amount, first.currency).map(Portion::Amount);
        }
        (Some(_), []) => (
            "amount",
            "the legs have different payers; give an amount for each leg in `legs`".to_owned(),
        ),
        (Some(_), _) => ("amount", "cannot be combined with `legs`; omit one of them".to_owned()),
    };
    fields.wrong(field, why);
    None
}

fn read_chosen(
    fields: &mut Fields<'_>,
    chosen: &[Chosen<'_>],
    legs: &[TransactionLeg],
) -> Option<Vec<(u8, Amount)>> {
    let mut read = Vec::with_capacity(chosen.len());
    for (place, (leg, amount)) in chosen.iter().enumerate() {
        let found = u8::try_from(*leg).ok().and_then(|it| Some((it, legs.get(usize::from(it))?)));
        let Some((number, original)) = found else {
            let expected = format!("0 to {}", legs.len().saturating_sub(1));
            fields.wrong(format!("legs[{place}].leg"), invalid::number(leg, expected));
            return None;
        };
        let path = format!("legs[{place}].amount");
        read.push((number, read_in(fields, &path, *amount, original.currency)?));
    }
    Some(read)
}

/// Reads an amount that must be in the given currency.
fn read_in(
    fields: &mut Fields<'_>,
    path: &str,
    money: Option<&v1::Money>,
    expected: Currency,
) -> Option<Amount> {
    let (amount, currency) = read_money(fields, path, money)?;
    if currency != expected {
        let why = invalid::text(currency.code(), "is not the original's currency", expected);
        fields.wrong(format!("{path}.currency_code"), why);
    }
    Some(amount)
}
