//! The calls that request and download a bill.

use std::io::Write as _;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use flate2::Compression;
use flate2::write::GzEncoder;
use jiff::Timestamp;
use jiff::civil::Date;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::sync::Semaphore;

use super::funds;
use super::trade::{self, Selection};
use crate::call::{Call, Reply};
use crate::error::{ApiError, Code, Result};
use crate::listener::Merchant;

/// SDKs recognize downloads by this path.
pub(crate) const DOWNLOAD_PATH: &str = "/v3/billdownload/file";

/// The lifetime of a download URL, as the format specifies.
const TOKEN_LIFE_S: i64 = 300;

/// Limits concurrent builds, because bills are built in memory.
static BUILDS: Semaphore = Semaphore::const_new(4);

#[derive(Clone, Copy, Serialize, Deserialize)]
enum Kind {
    Trade(Selection),
    Funds,
}

/// Names a bill. It grants nothing: a download is signed like any request, and gives the signer's own bill.
#[derive(Serialize, Deserialize)]
struct Token {
    kind: Kind,
    date: String,
    is_compressed: bool,
    expires_s: i64,
}

pub(crate) async fn request_trade(call: Call) -> Result<Reply> {
    let selection = call.input.optional("/bill_type", "ALL, SUCCESS or REFUND", |value| {
        Selection::deserialize(value).ok()
    })?;
    request(&call, Kind::Trade(selection.unwrap_or(Selection::All))).await
}

pub(crate) async fn request_funds(call: Call) -> Result<Reply> {
    call.input.choice("/account_type", &["BASIC"])?;
    request(&call, Kind::Funds).await
}

async fn request(Call { listener, merchant, input, .. }: &Call, kind: Kind) -> Result<Reply> {
    let date = input.optional("/bill_date", "a date such as 2027-03-01", |value| {
        Date::strptime("%Y-%m-%d", value.as_str()?).ok().filter(|date| date.year() > 1970)
    })?;
    let date = input.require("/bill_date", date)?.to_string();
    let is_compressed = input.choice("/tar_type", &["GZIP"])?.is_some();
    let bill = build(merchant, kind, &date).await?;
    let expires_s = Timestamp::now().as_second().saturating_add(TOKEN_LIFE_S);
    let token = json!(Token { kind, date, is_compressed, expires_s });
    let token = URL_SAFE_NO_PAD.encode(token.to_string());
    Ok(Reply::Json(json!({
        "hash_type": "SHA1",
        "hash_value": hex::encode(digest(&SHA1_FOR_LEGACY_USE_ONLY, &bill)),
        "download_url": format!("{}{DOWNLOAD_PATH}?token={token}", listener.url),
    })))
}

pub(crate) async fn download(Call { merchant, input, .. }: Call) -> Result<Reply> {
    let token = input.optional("/token", "a token of the last five minutes", |value| {
        let bytes = URL_SAFE_NO_PAD.decode(value.as_str()?).ok()?;
        let token: Token = serde_json::from_slice(&bytes).ok()?;
        (Timestamp::now().as_second() <= token.expires_s).then_some(token)
    })?;
    let token = input.require("/token", token)?;
    let bytes = build(&merchant, token.kind, &token.date).await?;
    if !token.is_compressed {
        return Ok(Reply::File { content_type: "text/plain; charset=utf-8", bytes });
    }
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    let compressed = encoder.write_all(&bytes).and_then(|()| encoder.finish());
    let bytes = compressed.expect("writing to memory does not fail");
    Ok(Reply::File { content_type: "application/x-gzip", bytes })
}

async fn build(merchant: &Merchant, kind: Kind, date: &str) -> Result<Vec<u8>> {
    let _permit = BUILDS.try_acquire().map_err(|_| {
        ApiError::new(Code::FREQUENCY_LIMITED, "other bills are being built; try again shortly")
    })?;
    let bill = match kind {
        Kind::Trade(selection) => trade::build(merchant, date, selection).await?,
        Kind::Funds => funds::build(merchant, date).await?,
    };
    bill.ok_or_else(|| ApiError::new(Code::NO_STATEMENT_EXIST, format!("{date} has no entries")))
}
