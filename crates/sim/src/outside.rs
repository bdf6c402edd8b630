//! The targets of leaders' external calls: the bank and the webhook receiver.

use futures::FutureExt;
use futures::future::BoxFuture;
use ledger::{AccountKind, EventId, Order, Time};
use products::ExternalResult;
use products::endpoint::Lane;
use shard::ExternalCalls;
use wire::proto::v1::Event;

use crate::bank::Bank;
use crate::receiver::Receiver;

/// Handles to both. Clones share their state.
#[derive(Clone, Debug)]
pub(crate) struct Outside {
    pub(crate) bank: Bank,
    pub(crate) receiver: Receiver,
}

impl ExternalCalls for Outside {
    fn run(
        &self,
        order: Order,
        lane: Lane,
        events: Vec<(EventId, Event)>,
        _origin: products::repayment::Origin,
        _now: Time,
    ) -> BoxFuture<'static, Vec<ExternalResult>> {
        let Self { bank, receiver } = self.clone();
        async move {
            if order.kind() == AccountKind::Endpoint {
                receiver.run(&order, lane, events).await
            } else if order.kind() == AccountKind::Customer {
                bank.send_bills(&order).await
            } else {
                bank.run(&order).await
            }
        }
        .boxed()
    }
}
