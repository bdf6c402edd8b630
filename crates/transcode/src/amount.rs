//! `amount: {amount, currency}` as an alternative to `units_minor`.
//!
//! The reader stores the number in `units_minor`, so both forms are the same request and a retry may use either. The message
//! has no place for the currency. It is kept aside, and the gateway checks it before it calls the method.

use wire::convert::{Refusal, invalid};
use wire::proto::v1;

use crate::field::{Cardinality, Field};
use crate::message::AnyMessage;

/// An `amount` that was sent in place of `units_minor`.
#[derive(Debug)]
pub struct SentAmount {
    /// The JSON pointer of the object that has it.
    pub parent: String,
    pub money: v1::Money,
    /// Whether the object has `units_minor` too.
    pub has_both: bool,
}

impl SentAmount {
    /// Checks the amount against the currency of the request or resource. An empty currency is left
    /// for the method to refuse.
    ///
    /// # Errors
    /// If both forms were sent, the number is out of range, or the currency differs.
    pub fn check(&self, currency: &str) -> Result<(), Refusal> {
        let v1::Money { units_minor, currency_code } = &self.money;
        let is_valid = |minor| ledger::Amount::from_minor(minor).is_ok();
        let (field, why) = if self.has_both {
            ("", "cannot be combined with `units_minor`; send only one".to_owned())
        } else if !u64::try_from(*units_minor).is_ok_and(is_valid) {
            ("/amount", invalid::required_number(units_minor, "1 to 10^15 minor units"))
        } else if currency_code != currency && !currency.is_empty() {
            let cause = format!("differs from {:?}", invalid::excerpt(currency));
            let expected = "the currency of the request, or of the resource that it names";
            ("/currency", invalid::text(currency_code, &cause, expected))
        } else {
            return Ok(());
        };
        Err(Refusal::field(format!("{}/amount{field}", self.parent), why))
    }
}

/// A message's `currency_code`, or that of its first `Money` field. `None` if its type has neither.
#[must_use]
pub fn currency_of(message: &AnyMessage) -> Option<String> {
    if let Some(code) = message.table.field_named("currency_code") {
        return message.text_of(code).map(str::to_owned);
    }
    let is_money = |field: &&Field| {
        field.cardinality != Cardinality::Map
            && field.table().is_some_and(|it| it.descriptor.full_name() == "paycore.v1.Money")
    };
    let money = message.table.fields.iter().filter(is_money).min_by_key(|field| field.number)?;
    let value = message.last(money).unwrap_or(money.empty());
    currency_of(&message.child(money, value).filter(|_| money.cardinality == Cardinality::Single)?)
}
