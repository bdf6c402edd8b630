//! The `amount` or the `legs` of a request that reverses or posts a part of a transaction.
//!
//! An index counts the legs as they are read. One that is miscounted, or taken from a request whose legs were renumbered, would move
//! another account's money. So the leg's accounts must confirm it, unless there only ever was one leg.

use ledger::batch::LEGS_MAX;
use ledger::{Amount, Currency, Portion, TransactionLeg};

use super::legs::read_money;
use crate::convert::fields::Fields;
use crate::convert::{Refusal, account_name, invalid};
use crate::proto::v1;

/// An element of a request's `legs`.
pub(super) struct Chosen<'a> {
    leg: u32,
    amount: Option<&'a v1::Money>,
    /// The payer and the payee that the caller expects. Either may be empty.
    accounts: [&'a str; 2],
}

impl<'a> From<&'a v1::LegPost> for Chosen<'a> {
    fn from(v1::LegPost { leg, amount, debit_account, credit_account }: &'a v1::LegPost) -> Self {
        Self { leg: *leg, amount: amount.as_ref(), accounts: [debit_account, credit_account] }
    }
}

impl<'a> From<&'a v1::LegReversal> for Chosen<'a> {
    fn from(chosen: &'a v1::LegReversal) -> Self {
        let v1::LegReversal { leg, amount, debit_account, credit_account } = chosen;
        Self { leg: *leg, amount: amount.as_ref(), accounts: [debit_account, credit_account] }
    }
}

/// The legs that a request names without both of their accounts: each one's place in `legs`, and its index.
#[derive(Clone, Debug)]
pub struct BareIndexes(Vec<(usize, u32)>);

impl BareIndexes {
    pub(super) fn of<'a>(chosen: impl Iterator<Item = Chosen<'a>>) -> Self {
        let bare = chosen.enumerate().filter(|(_, it)| it.accounts.contains(&""));
        Self(bare.map(|(place, it)| (place, it.leg)).collect())
    }

    #[must_use]
    pub fn of_post(request: &v1::PostTransactionRequest) -> Self {
        Self::of(request.legs.iter().map(Chosen::from))
    }

    /// The refusal of the first index, for an original that has or had several legs.
    #[must_use]
    pub fn refusal(&self) -> Option<Refusal> {
        let (place, index) = self.0.first()?;
        let why = format!(
            "{index} is ambiguous without the leg's accounts; read the original, \
             and send the leg's index there with its `debit_account` and `credit_account`"
        );
        Some(Refusal::field(format!("legs[{place}].leg"), why))
    }
}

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
    for (place, Chosen { leg, amount, accounts }) in chosen.iter().enumerate() {
        let found = u8::try_from(*leg).ok().and_then(|it| Some((it, legs.get(usize::from(it))?)));
        let Some((number, original)) = found else {
            let expected = format!("0 to {}", legs.len().saturating_sub(1));
            fields.wrong(format!("legs[{place}].leg"), invalid::number(leg, expected));
            return None;
        };
        let sides = [("debit_account", original.debit), ("credit_account", original.credit)];
        for ((field, own), name) in sides.into_iter().zip(accounts).filter(|it| !it.1.is_empty()) {
            let path = format!("legs[{place}].{field}");
            if fields.account(path.clone(), name).is_some_and(|named| named != own) {
                let cause = format!("is not in leg {leg}, which has {}", account_name(own));
                let expected = "the index that the leg has when you read the transaction";
                fields.wrong(path, invalid::text(name, &cause, expected));
            }
        }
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
