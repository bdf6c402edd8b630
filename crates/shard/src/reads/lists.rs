//! One shard's part of a list: candidates from one index, then the objects, then the other filters.
//!
//! Rows leave here as public messages, so the gateway merges all lists alike.

mod events;
mod objects;
mod refunds;

use consensus::Replica;
use ledger::lists::{ListKind, Slice, Window};
use ledger::{Ledger, codec};
use products::credit::order::LINES;
use products::lists::{CHARGES, ENVELOPES, REFUNDS, SERVICE_AUTHORIZATIONS, SERVICE_ORDERS};
use wire::Failure;
use wire::limits::PAGE_SIZE_MAX;
use wire::lists::{EventList, List};
use wire::proto::cluster::ListRows;
use wire::proto::v1::Event;

use super::failure;
use events::Events;
use objects::Reader;

pub(super) async fn rows(replica: &Replica, question: &[u8]) -> Result<ListRows, Failure> {
    let (list, window): (List, Window) =
        codec::get_cold(question).map_err(|_| Failure::InvalidRecord)?;
    if !(1..=PAGE_SIZE_MAX + 1).contains(&window.limit.into()) {
        return Err(Failure::InvalidRecord);
    }
    check_ready(replica)?;
    let rows = match &list {
        List::Events(list) => {
            let read = async { Events::read(replica, *list, window).await.map(Events::into_rows) };
            // A tenant's whole history can be read this way, as fast as the node allows.
            if list.account.is_none() {
                replica.group().worker().in_background(Box::pin(read)).await
            } else {
                read.await
            }
        }
        List::Portfolio(list, now) => {
            Reader { replica, list, window }.portfolio(*now).await.map(ListRows::new)
        }
        List::LineWork(list, work, now) => {
            Reader { replica, list, window }.line_work(*work, *now).await.map(ListRows::new)
        }
        List::Objects(list) => {
            let reader = Reader { replica, list, window };
            match list.selection.kind {
                ListKind::ACCOUNTS => reader.accounts().await.map(ListRows::new),
                ListKind::HOLDS => reader.holds().await.map(ListRows::new),
                SERVICE_ORDERS => reader.service_orders().await.map(ListRows::new),
                SERVICE_AUTHORIZATIONS => reader.service_authorizations().await.map(ListRows::new),
                LINES => reader.credit_lines().await.map(ListRows::new),
                products::credit::application::APPLICATIONS => {
                    reader.credit_applications().await.map(ListRows::new)
                }
                products::score::APPEALED => reader.scores().await.map(ListRows::new),
                CHARGES => reader.charges().await.map(ListRows::new),
                products::service::LIST => reader.services().await.map(ListRows::new),
                ENVELOPES => reader.envelopes().await.map(ListRows::new),
                REFUNDS => reader.refunds().await.map(ListRows::new),
                _ => return Err(Failure::InvalidRecord),
            }
        }
    };
    rows.map_err(failure)
}

/// A window of a tenant's events, as far as this replica has applied them.
pub(crate) async fn tenant_events(
    replica: &Replica,
    list: EventList,
    window: Window,
) -> Result<Slice<Event>, Failure> {
    check_ready(replica)?;
    Events::read(replica, list, window).await.map(Events::into_messages).map_err(failure)
}

fn check_ready(replica: &Replica) -> Result<(), Failure> {
    if !replica.with_ledger(Ledger::are_lists_ready) {
        return Err(Failure::ListsNotReady);
    }
    Ok(())
}
