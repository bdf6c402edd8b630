//! The fields of a request, named by JSON pointer as in an error's `detail`.

use std::fmt::Display;

use client::{Amount, Currency, Money};
use serde_json::{Value, json};

use crate::error::{ApiError, Code, Result};

/// Maximum characters of an invalid value that an error quotes.
const SHOWN_CHARS_MAX: usize = 64;

/// A request's body, query or path parameters.
pub(crate) struct Input {
    pub(crate) location: &'static str,
    pub(crate) fields: Value,
}

impl Input {
    /// A field, unless it is absent, null or empty. SDKs send all three for "not set".
    pub(crate) fn get(&self, field: &str) -> Option<&Value> {
        self.fields.pointer(field).filter(|value| !value.is_null() && value.as_str() != Some(""))
    }

    /// The error for a field. `issue` completes a sentence that begins with its value.
    pub(crate) fn wrong(&self, field: &str, issue: impl Display) -> ApiError {
        let (value, issue) = (self.get(field), issue.to_string());
        let message = match value {
            Some(value) => format!("{field}: {:.SHOWN_CHARS_MAX$} {issue}", value.to_string()),
            None => format!("{field} {issue}"),
        };
        ApiError::new(Code::PARAM_ERROR, message).with_detail(
            json!({ "field": field, "value": value, "issue": issue, "location": self.location }),
        )
    }

    /// An optional field. `read` gives `None` for a value that is not `wanted`.
    pub(crate) fn optional<'a, T>(
        &'a self,
        field: &str,
        wanted: impl Display,
        read: impl FnOnce(&'a Value) -> Option<T>,
    ) -> Result<Option<T>> {
        let wrong = || self.wrong(field, format_args!("is not {wanted}"));
        self.get(field).map(|value| read(value).ok_or_else(wrong)).transpose()
    }

    pub(crate) fn require<T>(&self, field: &str, value: Option<T>) -> Result<T> {
        value.ok_or_else(|| self.wrong(field, "is required"))
    }

    pub(crate) fn optional_text(&self, field: &str, chars_max: usize) -> Result<Option<&str>> {
        self.optional(field, format_args!("a text of up to {chars_max} characters"), |value| {
            value.as_str().filter(|text| text.chars().count() <= chars_max)
        })
    }

    pub(crate) fn text(&self, field: &str, chars_max: usize) -> Result<&str> {
        self.require(field, self.optional_text(field, chars_max)?)
    }

    /// One of the merchant's own numbers, such as `out_trade_no`.
    pub(crate) fn number(&self, field: &str, chars_max: usize) -> Result<&str> {
        self.number_with(field, chars_max, "_-|*")
    }

    pub(crate) fn number_with(&self, field: &str, chars_max: usize, symbols: &str) -> Result<&str> {
        let number = self.text(field, chars_max)?;
        if number.chars().all(|it| it.is_ascii_alphanumeric() || symbols.contains(it)) {
            return Ok(number);
        }
        Err(self.wrong(field, format_args!("may hold only letters, digits and {symbols}")))
    }

    pub(crate) fn choice(&self, field: &str, choices: &[&str]) -> Result<Option<&str>> {
        self.optional(field, choices.join(" or "), |value| {
            value.as_str().filter(|text| choices.contains(text))
        })
    }

    pub(crate) fn flag(&self, field: &str) -> Result<Option<bool>> {
        self.optional(field, "true or false", Value::as_bool)
    }

    /// Refuses a flag that would change where the money goes, and so must not be ignored.
    pub(crate) fn unsupported(&self, field: &str) -> Result<()> {
        match self.flag(field)? {
            Some(true) => Err(self.wrong(field, "is not supported")),
            Some(false) | None => Ok(()),
        }
    }

    pub(crate) fn whole<T: TryFrom<u64>>(&self, field: &str) -> Result<Option<T>> {
        self.optional(field, "a whole number in range", |value| value.as_u64()?.try_into().ok())
    }

    pub(crate) fn money(&self, field: &str) -> Result<Money> {
        let amount = self.optional(field, "a whole number of fen from 1 to 10^15", |value| {
            Amount::from_minor(value.as_u64()?).ok()
        })?;
        Ok(Money { amount: self.require(field, amount)?, currency: Currency::CNY })
    }
}
