//! Tells a payer's shard who gets the money of a charge or an offer, if that account has been reported for fraud.
//!
//! The shard sees only the order's id, and the order may be on another shard. So while a tenant has reports, the gateway reads it.

use futures::{StreamExt, stream};
use ledger::directory::Reporter;
use ledger::{AccountId, AccountKind, Command, OrderId, TenantId};
use products::envelope::{self, Division};
use products::{merchant, offer, service_order};
use runtime::Instant;
use tonic::Status;
use wire::convert::Intent;

use super::error::Halt;
use super::pipeline::Writer;
use super::risk::parts;
use crate::reads::{ReadOptions, Reads};

/// The requests of a batch whose orders are read at once.
const READS_MAX: usize = 64;

impl Reads {
    /// The account that gets what is paid to an account or an order, if it is one account.
    pub(crate) async fn final_payee(
        &self,
        tenant: TenantId,
        payee: AccountId,
        deadline: Instant,
    ) -> Result<Option<AccountId>, Status> {
        let Some(id) = OrderId::credited_by(payee) else {
            return Ok((!AccountKind::reserves(payee)).then_some(payee));
        };
        let order = self.own_order(tenant, id, ReadOptions::fresh(deadline)).await?;
        Ok(order.and_then(|order| {
            if id.product() == Some(AccountKind::Charge.into()) {
                Some(merchant::Body::of(&order).terms.merchant)
            } else if let Some(order) = service_order::Body::read(&order) {
                Some(order.terms.merchant)
            } else if id.product() == Some(AccountKind::Offer.into()) {
                Some(offer::Body::of(&order).terms.receiver)
            } else if id.product() == Some(AccountKind::Envelope.into())
                && let Division::Directed(named) = envelope::Body::of(&order).envelope.division()
                && let [only] = named.as_slice()
            {
                Some(only.receiver)
            } else {
                None
            }
        }))
    }
}

fn hides_payee(payee: AccountId) -> Option<OrderId> {
    let is_hiding =
        |id: &OrderId| matches!(id.kind(), Some(AccountKind::Charge | AccountKind::Offer));
    OrderId::of_payee(payee).filter(|id| id.payee() == payee).filter(is_hiding)
}

/// A quick test, which spares other requests a look at the directory.
#[inline]
fn may_hide_payee(command: &Command) -> bool {
    match command.bare() {
        Command::Transfer { credit, .. } => hides_payee(*credit).is_some(),
        Command::MultiTransfer { legs, .. } => {
            legs.iter().any(|leg| hides_payee(leg.credit).is_some())
        }
        Command::Act { order, .. } => {
            order.kind() == Some(AccountKind::Customer) || order.is_lender()
        }
        _ => false,
    }
}

impl Writer {
    #[inline]
    pub(super) fn may_pay_reported(&self, Intent { request, .. }: &Intent) -> bool {
        may_hide_payee(&request.command) && {
            let directory = self.reads.directory_copy();
            let reports = directory.fraud_reports(request.tenant, Reporter::Tenant);
            reports.is_some_and(|it| !it.is_empty())
        }
    }

    pub(super) async fn name_reported_payees(
        &self,
        requests: &mut [Result<Intent, Halt>],
        deadline: Instant,
    ) {
        let mut reads = Vec::new();
        for request in requests {
            if request.as_ref().is_ok_and(|it| self.may_pay_reported(it)) {
                reads.push(self.name_payees(request, deadline));
            }
        }
        stream::iter(reads).buffer_unordered(READS_MAX).collect::<()>().await;
    }

    async fn name_payees(&self, request: &mut Result<Intent, Halt>, deadline: Instant) {
        let Ok(intent) = request else { return };
        let (tenant, mut named) = (intent.request.tenant, Vec::new());
        let orders: Vec<_> =
            parts(intent).into_iter().flat_map(|it| it.payees).filter_map(hides_payee).collect();
        for order in orders {
            match self.reads.final_payee(tenant, order.payee(), deadline).await {
                Ok(payee) => named.extend(payee.map(|payee| (order, payee))),
                Err(why) => return *request = Err(Halt::unread(&why)),
            }
        }
        let directory = self.reads.directory_copy();
        let reports = directory.fraud_reports(tenant, Reporter::Tenant);
        named.retain(|(_, payee)| {
            reports.is_some_and(|it| it.against(*payee, directory.told()).next().is_some())
        });
        if !named.is_empty() {
            intent.request.attach(|it| it.reported_payees = Some(named));
        }
    }
}
