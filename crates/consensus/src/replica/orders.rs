//! Reads of orders, which may be in memory, dormant, or ended and in a volume.

use std::collections::HashMap;

use ledger::{ChildScan, ColdName, ColdValue, Ledger, Order, OrderId};

use crate::group::reads::ReadError;
use crate::replica::Replica;

impl Replica {
    /// An order of any tenant, with its text decrypted.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn order(&self, id: OrderId) -> Result<Option<Order>, ReadError> {
        Ok(self.orders(&[id]).await?.pop().flatten())
    }

    /// [`Self::order`] for each id.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn orders(&self, ids: &[OrderId]) -> Result<Vec<Option<Order>>, ReadError> {
        let mut orders = self.stored_orders(ids).await?;
        self.with_ledger(|ledger| {
            orders.iter_mut().flatten().for_each(|it| ledger.reveal_order(it));
        });
        Ok(orders)
    }

    pub(super) async fn stored_orders(
        &self,
        ids: &[OrderId],
    ) -> Result<Vec<Option<Order>>, ReadError> {
        let mut orders = vec![None; ids.len()];
        loop {
            let sealed = self.with_ledger(Ledger::sealed);
            self.fill_from_memory(ids, &mut orders)?;
            let missing = ids.iter().zip(&orders).filter(|(_, order)| order.is_none());
            let names: Vec<ColdName> = missing
                .flat_map(|(id, _)| [ColdName::Order(*id), ColdName::Newest(id.dormant())])
                .collect();
            if names.is_empty() {
                return Ok(orders);
            }
            let found: HashMap<_, _> = self.look_up(names).await?.into_iter().collect();
            // An order may have been woken while the volumes were read.
            self.fill_from_memory(ids, &mut orders)?;
            for (id, order) in ids.iter().zip(&mut orders).filter(|(_, order)| order.is_none()) {
                if let Some(ColdValue::Child(value)) = found.get(&ColdName::Newest(id.dormant())) {
                    *order = Order::from_dormant(value).map_err(|error| self.corrupt(error))?;
                }
                if let Some(ColdValue::Order(ended)) = found.get(&ColdName::Order(*id)) {
                    order.get_or_insert_with(|| ended.clone());
                }
            }
            // If no history left memory meanwhile, the orders that were not found do not exist.
            if self.with_ledger(Ledger::sealed) == sealed {
                return Ok(orders);
            }
        }
    }

    fn fill_from_memory(
        &self,
        ids: &[OrderId],
        orders: &mut [Option<Order>],
    ) -> Result<(), ReadError> {
        let read = |ledger: &Ledger, id: &OrderId| {
            if let Some(order) = ledger.order(id) {
                return Ok(Some(order.clone()));
            }
            let newest = ledger.recent_children(&ChildScan::newest(id.dormant())).pop();
            newest.map_or(Ok(None), |child| Order::from_dormant(&child.value))
        };
        for (id, order) in ids.iter().zip(orders).filter(|(_, order)| order.is_none()) {
            *order = self.with_ledger(|ledger| read(ledger, id)).map_err(|it| self.corrupt(it))?;
        }
        Ok(())
    }
}
