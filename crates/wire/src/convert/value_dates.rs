//! Value dates in requests, and the shard queries and responses of reads by value date.

use ledger::directory::{Name, Record};
use ledger::value_dates::StatementCursor;
use ledger::{AccountId, Currency, ValueDate, ValueDateError, codec};

use super::context::TenantContext;
use super::directory::direct;
use super::invalid;
use super::names::{account_name, key};
use super::page::PageToken;
use super::reads::{money, named_account, page_size};
use super::refusal::Refusal;
use super::requests::{Intent, ToIntent};
use crate::proto::{cluster, v1};

/// Parses a required date field.
pub fn value_date(field: &'static str, text: &str) -> Result<ValueDate, Refusal> {
    text.parse().map_err(|why| {
        let form = "YYYY-MM-DD, such as 2026-12-31";
        let (cause, expected) = match why {
            ValueDateError::Form => ("is not a date", form),
            ValueDateError::NoSuchDay => ("is not a day of the calendar", form),
            ValueDateError::OutOfRange => ("is out of range", "1970-01-02 to 2149-06-06"),
        };
        Refusal::field(field, invalid::text(text, cause, expected))
    })
}

/// Parses a date field that may be empty.
pub fn optional_date(field: &'static str, text: &str) -> Result<Option<ValueDate>, Refusal> {
    (!text.is_empty()).then(|| value_date(field, text)).transpose()
}

/// Formats an optional date. Empty if there is none.
#[must_use]
pub fn value_date_text(date: Option<ValueDate>) -> String {
    date.map(|date| date.to_string()).unwrap_or_default()
}

/// A date as it travels inside the cluster: days since 1970, or 0 for none.
#[must_use]
pub fn put_day(date: Option<ValueDate>) -> u32 {
    date.map_or(0, |date| date.days().into())
}

/// Reads what [`put_day`] wrote.
#[must_use]
pub fn get_day(days: u32) -> Option<ValueDate> {
    (days > 0).then(|| ValueDate::from_days(days.into()))
}

impl Intent {
    /// Attaches the `value_date` field of a request, unless it is empty.
    #[inline]
    pub(super) fn dated(mut self, text: &str) -> Result<Self, Refusal> {
        if !text.is_empty() {
            self.attach_date(text)?;
        }
        Ok(self)
    }

    #[cold]
    fn attach_date(&mut self, text: &str) -> Result<(), Refusal> {
        let date = value_date("value_date", text)?;
        if !self.request.command.bare().takes_value_date() {
            return Err(Refusal::field("value_date", "a payment to an order has none; omit it"));
        }
        self.request.attach(|attachments| attachments.value_date = Some(date));
        Ok(())
    }
}

impl ToIntent for v1::ClosePeriodRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let (key, tenant) = (key(&self.idempotency_key)?, context.into().tenant);
        let date = value_date("closed_through", &self.closed_through)?;
        Ok(direct(key, tenant, Name::ClosedThrough(tenant), Record::Date(date)))
    }
}

fn question(
    account: AccountId,
    context: TenantContext<'_>,
    to: ValueDate,
) -> cluster::DatedQuestion {
    cluster::DatedQuestion {
        account: account.to_u128().to_be_bytes().to_vec().into(),
        tenant: context.tenant.0,
        to: put_day(Some(to)),
        ..Default::default()
    }
}

impl v1::GetDayBalancesRequest {
    /// The account, and the query for its shard.
    pub fn question(
        &self,
        context: TenantContext<'_>,
    ) -> Result<(AccountId, cluster::DatedQuestion), Refusal> {
        let account = named_account("account", &self.account, context)?;
        Ok((account, question(account, context, value_date("date", &self.date)?)))
    }

    /// Builds the response from the balances by value date and as booked.
    pub fn response(
        &self,
        account: AccountId,
        currency: Currency,
        [value, booked]: [i128; 2],
        position: v1::Position,
    ) -> Result<v1::DayBalances, Refusal> {
        Ok(v1::DayBalances {
            account: account_name(account),
            date: self.date.clone(),
            value_balance: Some(money(currency, value)?),
            booked_balance: Some(money(currency, booked)?),
            position: Some(position),
        })
    }
}

impl v1::ListValuePostingsRequest {
    /// The account, and the query for its shard.
    pub fn question(
        &self,
        context: TenantContext<'_>,
    ) -> Result<(AccountId, cluster::DatedQuestion), Refusal> {
        let account = named_account("parent", &self.parent, context)?;
        let from = optional_date("from", &self.from)?;
        let to = optional_date("to", &self.to)?.unwrap_or(ValueDate::MAX);
        if from > Some(to) {
            let why = invalid::text(&self.from, "is after `to`", format_args!("{to} or earlier"));
            return Err(Refusal::field("from", why));
        }
        let PageToken { cursor, .. } = PageToken::read(&self.page_token, account)?;
        if !cursor.is_empty() && codec::get_cold::<StatementCursor>(&cursor).is_err() {
            return Err(Refusal::PageTokenInvalid);
        }
        let (from, limit, cursor) = (put_day(from), page_size(self.page_size)?, cursor.into());
        Ok((
            account,
            cluster::DatedQuestion { from, limit, cursor, ..question(account, context, to) },
        ))
    }
}

/// Copies the value date and the value balance from a shard's posting to the API's.
pub fn add_value_date(
    shown: &mut v1::Posting,
    sent: &cluster::Posting,
    currency: Currency,
) -> Result<(), Refusal> {
    shown.value_date = value_date_text(get_day(sent.value_date));
    let balance = sent.value_balance.as_ref().try_into().ok().map(i128::from_be_bytes);
    shown.value_balance = balance.map(|balance| money(currency, balance)).transpose()?;
    Ok(())
}
