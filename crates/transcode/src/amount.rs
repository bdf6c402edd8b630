//! `amount: {amount, currency}` as an alternative to `units_minor`.
//!
//! The reader stores the number in `units_minor`, so both forms are the same request and a retry may use either. The message
//! has no place for the currency. It is kept aside, and the gateway checks it before it calls the method.

use prost_reflect::{DynamicMessage, ReflectMessage};
use wire::convert::{Refusal, invalid};
use wire::proto::v1;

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
pub fn currency_of(message: &DynamicMessage) -> Option<String> {
    if let Some(code) = message.get_field_by_name("currency_code") {
        return code.as_str().map(str::to_owned);
    }
    let money = message.descriptor().fields().find(|field| {
        field.kind().as_message().is_some_and(|kind| kind.full_name() == "paycore.v1.Money")
    })?;
    currency_of(message.get_field(&money).as_message()?)
}
