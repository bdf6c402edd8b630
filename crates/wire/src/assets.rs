//! Keeps tenants' own assets from gRPC clients that cannot read them.
//!
//! A released Rust client fails a whole page at the first currency code that is not in ISO 4217. So
//! lists of accounts, holds and transfers, audits and snapshots leave assets out, unless the call has
//! the [`HEADER`]. Events are never left out: such a client reads them without their amounts.

use ledger::Currency;

use crate::proto::v1;

/// The request header by which a gRPC client declares that it can read assets. Its value is
/// ignored.
pub const HEADER: &str = "paycore-assets";

pub trait Row {
    /// Whether any of its amounts is in an asset.
    fn has_asset(&self) -> bool;
}

/// Drops the rows that have an asset, unless the caller reads them.
pub fn retain_readable(rows: &mut Vec<impl Row>, reads_assets: bool) {
    rows.retain(|row| reads_assets || !row.has_asset());
}

fn is_asset(code: &str) -> bool {
    Currency::from_code(code).is_ok_and(Currency::is_asset)
}

impl Row for Option<v1::Money> {
    fn has_asset(&self) -> bool {
        self.as_ref().is_some_and(|money| is_asset(&money.currency_code))
    }
}

impl Row for v1::Account {
    fn has_asset(&self) -> bool {
        self.posted.has_asset()
    }
}

impl Row for v1::Hold {
    fn has_asset(&self) -> bool {
        self.amount.has_asset()
    }
}

impl Row for v1::TransferDetails {
    fn has_asset(&self) -> bool {
        self.legs.iter().any(|leg| leg.amount.has_asset())
    }
}

impl Row for v1::AuditSum {
    fn has_asset(&self) -> bool {
        is_asset(&self.currency_code)
    }
}
