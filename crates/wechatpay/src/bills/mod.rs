//! Trade and fund bills, translated from the ledger's daily bills.
//!
//! A merchant first asks for a bill's hash and URL, and then downloads it. Nothing is stored in between: a bill uses only facts
//! that never change, so building it again gives the same bytes.

mod download;
mod funds;
mod sheet;
mod source;
mod trade;

pub(crate) use download::{DOWNLOAD_PATH, download, request_funds, request_trade};
