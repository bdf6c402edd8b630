//! Reads the filters that lists share.

use std::collections::HashMap;

use ledger::lists::Window;
use ledger::{AccountId, Direction, Sequence};
use prost_types::Timestamp;

use crate::convert::{Refusal, TenantContext, invalid, named_account, page_size, read_bound};
use crate::proto::v1;

/// The value of a filter, if it is set.
///
/// # Errors
/// [`Refusal::InvalidField`] if it is empty. A caller that has lost an id must not get every customer's rows.
pub fn text_filter<'a>(
    field: &'static str,
    value: Option<&'a str>,
) -> Result<Option<&'a str>, Refusal> {
    if value == Some("") {
        return Err(Refusal::field(field, "is empty; send a value, or leave the filter out"));
    }
    Ok(value)
}

/// The account that a list is filtered by, if any.
///
/// # Errors
/// If the name is empty, or is not that of an account.
pub fn account_filter(
    name: Option<&str>,
    context: TenantContext<'_>,
) -> Result<Option<AccountId>, Refusal> {
    text_filter("account", name)?.map(|name| named_account("account", name, context)).transpose()
}

/// The key and value that a list is filtered by, if any.
///
/// # Errors
/// [`Refusal::InvalidField`] if there is more than one pair.
pub fn metadata_pair(metadata: &HashMap<String, String>) -> Result<Option<(&str, &str)>, Refusal> {
    if metadata.len() > 1 {
        let description = format!("has {} pairs; filter by one pair", metadata.len());
        return Err(Refusal::field("metadata", description));
    }
    Ok(metadata.iter().next().map(|(key, value)| (key.as_str(), value.as_str())))
}

/// The window of a query's first page.
pub(super) fn window(query: &v1::ListQuery) -> Result<Window, Refusal> {
    let after = bound("since_time", query.since_time.as_ref())?.unwrap_or(Sequence::MIN);
    let before = bound("until_time", query.until_time.as_ref())?.unwrap_or(Sequence::MAX);
    if let Some(until) = query.until_time.filter(|_| before < after) {
        let description = format!("{until} is before the start of the range; use a later time");
        return Err(Refusal::field("until_time", description));
    }
    let direction =
        if query.oldest_first { Direction::OldestFirst } else { Direction::NewestFirst };
    let limit = u16::try_from(page_size(query.page_size)?).unwrap_or(u16::MAX);
    Ok(Window { after, before, direction, limit })
}

pub(super) fn bound(
    field: &'static str,
    time: Option<&Timestamp>,
) -> Result<Option<Sequence>, Refusal> {
    let Some(time) = time else { return Ok(None) };
    let at = read_bound(time).ok_or_else(|| {
        let value = format!("{} s and {} ns", time.seconds, time.nanos);
        Refusal::field(field, invalid::number(value, "a time from 1970 on"))
    })?;
    Ok(Some(Sequence::start_of(at)))
}
