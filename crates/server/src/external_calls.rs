//! A shard leader's external calls: requests to banks, and webhook deliveries.

use std::sync::Arc;

use futures::FutureExt;
use futures::future::BoxFuture;
use ledger::{AccountKind, EventId, Order, Time};
use products::ExternalResult;
use products::endpoint::Lane;
use products::repayment::Origin;
use shard::ExternalCalls;
use wire::proto::v1::Event;

use crate::webhooks::Sender;
use app::config::Topology;
use app::exit::Failure;
use bank::Banks;

#[derive(Clone, Debug)]
struct Runner {
    banks: Banks,
    /// `None` if webhooks are not configured.
    sender: Option<Sender>,
}

/// `None` if the topology has neither banks nor webhooks. Fails if a secret cannot be read.
pub(crate) fn external_calls(
    topology: &Topology,
) -> Result<Option<Arc<dyn ExternalCalls>>, Failure> {
    let banks = Banks::new(topology)?;
    let sender = topology.callbacks()?.zip(topology.webhook_transport()?);
    let sender = sender.map(|(keys, transport)| Sender::new(keys, transport)).transpose()?;
    let has_any = !banks.is_empty() || sender.is_some();
    Ok(has_any.then(|| Arc::new(Runner { banks, sender }) as Arc<dyn ExternalCalls>))
}

impl ExternalCalls for Runner {
    fn run(
        &self,
        order: Order,
        lane: Lane,
        events: Vec<(EventId, Event)>,
        origin: Origin,
        now: Time,
    ) -> BoxFuture<'static, Vec<ExternalResult>> {
        let Self { banks, sender } = self.clone();
        async move {
            match sender {
                Some(sender) if order.kind() == AccountKind::Endpoint => {
                    sender.send(order, lane, events, now).await
                }
                Some(_) | None => banks.run(&order, origin, now).await,
            }
        }
        .boxed()
    }
}
