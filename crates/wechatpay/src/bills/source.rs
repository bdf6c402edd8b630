//! Reads one of the ledger's daily bills.

use std::pin::pin;

use client::{BillKind, Money};
use futures::TryStreamExt as _;
use serde::de::DeserializeOwned;

use crate::error::{ApiError, Code, Result};
use crate::format::{IN_BILLS, china_time, parse_time};
use crate::listener::Merchant;

/// Bounds the memory of one bill. It is enough for about 50,000 orders with their settlements.
const BYTES_MAX: usize = 48 << 20;

/// Each row needs reads of its charge and its refund.
pub(super) const READS_AT_ONCE: usize = 64;

pub(super) async fn rows<T: DeserializeOwned>(
    merchant: &Merchant,
    date: &str,
    kind: BillKind,
) -> Result<Vec<T>> {
    let parts = merchant.client.bill(merchant.account, (date, kind)).await.map_err(ApiError::from);
    // The date is well formed, so it can be invalid only because the day has not ended.
    let mut parts = pin!(parts.map_err(|error| match error.code {
        Code::PARAM_ERROR => error.with_code(Code::STATEMENT_CREATING),
        _ => error,
    })?);
    let mut text = String::new();
    while let Some(part) = parts.try_next().await? {
        text.push_str(&part.csv);
        if text.len() > BYTES_MAX {
            let message =
                format!("the bill exceeds {BYTES_MAX} bytes; use `paycore bill download`");
            return Err(ApiError::new(Code::INVALID_REQUEST, message));
        }
        if part.end.is_some() {
            let rows = csv::Reader::from_reader(text.as_bytes()).into_deserialize();
            return rows.map(|row| row.map_err(|_| ApiError::unreadable("bill"))).collect();
        }
    }
    Err(ApiError::unreadable("bill, which ended early"))
}

/// A cell with a positive amount, in fen.
pub(super) fn fen(cell: &str) -> Result<u64> {
    let money = Money::parse(cell, client::Currency::CNY);
    Ok(money.map_err(|_| ApiError::unreadable("bill amount"))?.amount.minor())
}

/// A cell with a time, as the format writes it.
pub(super) fn time(cell: &str) -> Result<String> {
    Ok(china_time(parse_time(cell).ok_or_else(|| ApiError::unreadable("bill time"))?, IN_BILLS))
}
