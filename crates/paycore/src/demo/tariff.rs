//! The demo's repayment tariff: 5,000.00 a month are free, and the rest costs 0.1%.

use app::exit::Failure;
use client::Client;
use ledger::{Rejection, Time};
use wire::convert::timestamp;
use wire::proto::v1::{PublishTableRequest, Table};

/// A symlink to the file in `examples/`, because a package can only contain files inside its crate.
const TABLE: &str = include_str!("cards-quota.json");

/// Publishes the tariff as an initial table. Data that an earlier demo created keeps its tariff.
pub(super) async fn publish(gateway: &str) -> Result<(), Failure> {
    let table = Table {
        name: "cards".to_owned(),
        effective_time: Some(timestamp(Time(0))),
        content: TABLE.to_owned(),
        ..Table::default()
    };
    let idempotency_key = "paycore demo: tariff".to_owned();
    let request =
        PublishTableRequest { idempotency_key, table: Some(table), previous_version: None };
    let published = Client::connect_lazy(format!("http://{gateway}"))?.publish_table(request).await;
    let Err(error) = published else { return Ok(()) };
    match error.rejection() {
        Some(Rejection::TableTooSoon { .. } | Rejection::KeyReused) => Ok(()),
        _ => Err(error.into()),
    }
}
