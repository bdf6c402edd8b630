//! The rows of refunds, which are child records of their charges.

use ledger::lists::Window;
use ledger::{Annotated, Child, Direction, IndexEntry, OrderId, Products, Sequence};
use products::Business;
use products::merchant::{REFUNDS, Refund, refunds_of};
use wire::convert;
use wire::proto::v1;

use super::objects::{Reader, Rows};

impl Reader<'_> {
    pub(super) async fn refunds(&self) -> Rows<v1::Refund> {
        let records = self.refund_records().await?;
        let ids: Vec<_> = records.rows.iter().map(|(_, (charge, _))| *charge).collect();
        let mut charges = self.replica.orders(&ids).await?.into_iter();
        let refunds = records.filter_map(|_, (_, child)| {
            let charge = charges.next()??;
            let listing = Business.of(charge.id)?.child_listing(&charge, REFUNDS)?;
            let is_wanted = self.list.selection.matches(charge.tenant, listing);
            annotated(&child).filter(|_| is_wanted).zip(convert::refund(&charge, &child))
        });
        self.annotate(refunds, |row, memo, metadata| v1::Refund { memo, metadata, ..row }).await
    }

    async fn refund_records(&self) -> Rows<(OrderId, Child)> {
        if let Some(charge) = self.list.charge {
            // Even a cursor would tell another tenant that the charge has refunds.
            let order = self.replica.order(charge).await?;
            if order.is_none_or(|order| order.tenant != self.list.selection.tenant) {
                return Ok(self.window.slice(Vec::new()));
            }
            let children = self.children(refunds_of(charge)).await?;
            return Ok(children.filter_map(|_, child| Some((charge, child))));
        }
        // A metadata entry names the refund's transfer. Any other entry has the refund's own sequence.
        let entries = match &self.list.metadata {
            Some(pair) => self.children(pair.index).await?.filter_map(|_, child| {
                let IndexEntry { object, subject } = IndexEntry::read(&child.value)?;
                Some((OrderId::from_u128(subject), Some(object)))
            }),
            None => self.ids().await?.filter_map(|_, id| Some((OrderId::from_u128(id), None))),
        };
        let scans = entries.rows.iter().map(|&(at, (id, _))| log_entry(at).scan(refunds_of(id)));
        let scans: Vec<_> = scans.collect();
        let mut found = self.replica.readable_children(&scans).await?.into_iter();
        Ok(entries.filter_map(|position, (charge, object)| {
            let is_meant = |child: &Child| match object {
                Some(_) => annotated(child) == object,
                None => child.sequence == position,
            };
            Some((charge, found.next()?.into_iter().find(is_meant)?))
        }))
    }
}

fn annotated(refund: &Child) -> Option<Annotated> {
    Refund::read(&refund.value).map(|refund| Annotated::Transfer(refund.transfer))
}

/// Everything that was written in the same log entry as a position.
fn log_entry(Sequence { at, index, .. }: Sequence) -> Window {
    let [after, before] =
        [index.saturating_sub(1), index].map(|index| Sequence { at, index, number: u32::MAX });
    Window { after, before, direction: Direction::OldestFirst, limit: u16::MAX }
}
