//! Models the cost of service orders, from the outcomes alone.

use std::collections::BTreeMap;

use ledger::{AccountId, Command, OrderId, Posted};
use products::service_order::{Action, charge_of, is_service_order};

use super::{Effects, NOWHERE};
use crate::bank::Bank;

/// What the outcomes show of one order.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ServiceOrder {
    customer: Option<AccountId>,
    /// Its last total, in minor units, once it is completed.
    pub(crate) total: Option<u64>,
    is_paid_elsewhere: bool,
}

impl ServiceOrder {
    /// What the ledger has to collect, in minor units.
    pub(crate) fn cost(self) -> u64 {
        self.total.filter(|_| !self.is_paid_elsewhere).unwrap_or(0)
    }
}

/// The orders that the successful commands refer to. `done` is in log order.
pub(crate) fn service_orders(done: &[(Posted, &Command)]) -> BTreeMap<OrderId, ServiceOrder> {
    let mut orders = BTreeMap::<_, ServiceOrder>::new();
    for (_, command) in done {
        if let Command::Act { order, action } = command
            && is_service_order(*order)
        {
            let order = orders.entry(*order).or_default();
            match Action::read(action).expect("a client encoded it") {
                Action::Confirm(customer) => order.customer = Some(customer),
                Action::Complete { total, .. } | Action::Modify { total, .. } => {
                    order.total = Some(total);
                }
                Action::Sync | Action::SyncPaidAt(_) => order.is_paid_elsewhere = true,
                Action::Cancel(_)
                | Action::Return(_)
                | Action::RequestReturn(_)
                | Action::Collect
                | Action::Pay(_) => {}
            }
        }
    }
    orders
}

impl Effects {
    /// The money passes through the order to its charge. A card's money passes through the wallet first.
    pub(super) fn collect_service_orders(&mut self, done: &[(Posted, &Command)], bank: &Bank) {
        for (id, order) in service_orders(done) {
            self.moves(order.customer.unwrap_or(NOWHERE), id.payee(), order.cost());
            self.moves(id.payee(), charge_of(id).payee(), order.cost());
        }
        for (_, customer, minor) in bank.taken_for_services() {
            self.moves(NOWHERE, customer, minor);
        }
    }
}
