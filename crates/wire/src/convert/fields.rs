//! Validates a request field by field, and collects all violations.

use std::borrow::Cow;

use ledger::{AccountId, Amount, Authority, Currency, EventId, FreezeScope, HoldId, TransferId};

use products::customer::CardId;

use super::context::{TenantContext, read_alias};
use super::invalid;
use super::names::{self, ChargeId, EnvelopeId, OfferId, RepaymentId};
use super::refusal::{FieldViolation, Refusal};
use crate::proto::v1;

const AMOUNT: &str = "1 to 10^15 minor units";

/// Collects violations, so that one refusal reports them all.
#[derive(Debug)]
pub(super) struct Fields<'a> {
    context: TenantContext<'a>,
    violations: Vec<FieldViolation>,
    /// The first alias that did not resolve.
    unknown: Option<String>,
}

impl<'a> Fields<'a> {
    pub(super) fn of(context: impl Into<TenantContext<'a>>) -> Self {
        Self { context: context.into(), violations: Vec::new(), unknown: None }
    }

    pub(super) fn wrong(
        &mut self,
        field: impl Into<Cow<'static, str>>,
        description: impl Into<Cow<'static, str>>,
    ) {
        self.violations
            .push(FieldViolation { field: field.into(), description: description.into() });
    }

    /// Returns the parsed value, or the refusal if any field was invalid.
    pub(super) fn done<T>(self, read: Option<T>) -> Result<T, Refusal> {
        match read {
            Some(read) if self.violations.is_empty() && self.unknown.is_none() => Ok(read),
            Some(_) | None if self.violations.is_empty() && self.unknown.is_some() => {
                self.context.check_directory()?;
                Err(Refusal::AliasNotFound(self.unknown.unwrap_or_default()))
            }
            Some(_) | None => Err(Refusal::InvalidField(self.violations)),
        }
    }

    pub(super) fn account(
        &mut self,
        field: impl Into<Cow<'static, str>>,
        text: &str,
    ) -> Option<AccountId> {
        let read = self.context.account(text);
        if read.is_err() && read_alias(text).is_some() {
            if self.context.is_signed() {
                self.wrong(
                    field,
                    invalid::text(text, "is an alias", "the account's id in a signed request"),
                );
            } else {
                self.unknown.get_or_insert_with(|| text.to_owned());
            }
            return None;
        }
        self.id(field, text, read)
    }

    /// Parses a card's full name into its account and id.
    pub(super) fn card(&mut self, field: &'static str, text: &str) -> Option<(AccountId, CardId)> {
        let Some((account, card)) = text.rsplit_once("/cards/") else {
            self.wrong(
                field,
                invalid::text(text, "is not a card's full name", "accounts/acc_…/cards/card_…"),
            );
            return None;
        };
        let card = card.parse().map_err(|_| self.wrong(field, invalid::card(card))).ok();
        self.account(field, account).zip(card)
    }

    /// Parses an optional card of the account `of`, by its id or its full name. An empty text gives
    /// `Some(None)`.
    pub(super) fn own_card(
        &mut self,
        field: &'static str,
        text: &str,
        of: Option<AccountId>,
    ) -> Option<Option<CardId>> {
        if text.is_empty() {
            return Some(None);
        }
        if let Ok(card) = text.parse() {
            return Some(Some(card));
        }
        let (account, card) = self.card(field, text)?;
        if of.is_some_and(|of| of != account) {
            self.wrong(
                field,
                invalid::text(text, "belongs to another account", "one of the payer's cards"),
            );
            return None;
        }
        Some(Some(card))
    }

    pub(super) fn hold(&mut self, field: &'static str, text: &str) -> Option<HoldId> {
        self.id(field, text, names::read_hold(text))
    }

    pub(super) fn envelope(&mut self, field: &'static str, text: &str) -> Option<EnvelopeId> {
        self.id(field, text, names::read_envelope(text))
    }

    pub(super) fn offer(&mut self, field: &'static str, text: &str) -> Option<OfferId> {
        self.id(field, text, names::read_offer(text))
    }

    pub(super) fn repayment(&mut self, field: &'static str, text: &str) -> Option<RepaymentId> {
        self.id(field, text, names::read_repayment(text))
    }

    pub(super) fn charge(&mut self, field: &'static str, text: &str) -> Option<ChargeId> {
        self.id(field, text, names::read_charge(text))
    }

    /// Parses an event id that is used as a cursor. An empty text starts before the first event.
    pub(super) fn event(&mut self, field: &'static str, text: &str) -> Option<EventId> {
        if text.is_empty() {
            return Some(EventId::default());
        }
        self.id(field, text, text.parse())
    }

    pub(super) fn transfer(&mut self, field: &'static str, text: &str) -> Option<TransferId> {
        self.id(field, text, names::read_transfer(text))
    }

    fn id<T>(
        &mut self,
        field: impl Into<Cow<'static, str>>,
        text: &str,
        read: Result<T, ledger::IdError>,
    ) -> Option<T> {
        read.map_err(|error| self.wrong(field, invalid::id(text, &error))).ok()
    }

    pub(super) fn currency(&mut self, field: &'static str, code: &str) -> Option<Currency> {
        read_currency(code).or_else(|| {
            self.wrong(field, invalid::currency(code));
            None
        })
    }

    pub(super) fn amount(
        &mut self,
        field: impl Into<Cow<'static, str>>,
        units_minor: i64,
    ) -> Option<Amount> {
        let minor = u64::try_from(units_minor).ok();
        minor.and_then(|minor| Amount::from_minor(minor).ok()).or_else(|| {
            self.wrong(field, invalid::required_number(units_minor, AMOUNT));
            None
        })
    }

    /// An amount with its currency, in the field `amount`.
    pub(super) fn money(&mut self, money: Option<&v1::Money>) -> Option<(Amount, Currency)> {
        let Some(v1::Money { currency_code, units_minor }) = money else {
            self.wrong("amount", "missing; send an amount and its currency");
            return None;
        };
        let currency = self.currency("amount.currency_code", currency_code);
        let amount = self.amount("amount.units_minor", *units_minor);
        amount.zip(currency)
    }

    pub(super) fn scope(&mut self, scope: i32) -> Option<FreezeScope> {
        match v1::FreezeScope::try_from(scope) {
            Ok(v1::FreezeScope::Debit) => Some(FreezeScope::Debit),
            Ok(v1::FreezeScope::All) => Some(FreezeScope::All),
            Ok(v1::FreezeScope::Unspecified) | Err(_) => {
                self.wrong("scope", invalid::choice(scope, "debit or all"));
                None
            }
        }
    }

    pub(super) fn authority(&mut self, authority: i32) -> Option<Authority> {
        match v1::Authority::try_from(authority) {
            Ok(v1::Authority::User) => Some(Authority::User),
            Ok(v1::Authority::Risk) => Some(Authority::Risk),
            Ok(v1::Authority::Judicial) => Some(Authority::Judicial),
            Ok(v1::Authority::Unspecified) | Err(_) => {
                self.wrong("authority", invalid::choice(authority, "user, risk or judicial"));
                None
            }
        }
    }
}

/// Parses a currency code, with a fast path for CNY.
fn read_currency(code: &str) -> Option<Currency> {
    if code == "CNY" {
        return Some(Currency::CNY);
    }
    Currency::from_code(code).ok()
}
