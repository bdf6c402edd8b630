//! Tells a payer's shard who gets the money of a charge, an offer or a service order, if that account has been reported for fraud.
//!
//! The shard sees only the order's id, and the order may be on another shard. So while a tenant has reports, the gateway reads it.

use futures::{StreamExt, stream};
use ledger::codec::get_hot;
use ledger::directory::{ReportedPayee, Reporter};
use ledger::{AccountId, AccountKind, Amount, Command, Order, OrderId, TenantId};
use products::customer::Action;
use products::customer::wallet::WalletAction;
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
    /// The accounts that get the money of one of a tenant's orders, each with its amount. An envelope that names none has its claims.
    pub(crate) async fn payees_of(
        &self,
        tenant: TenantId,
        id: OrderId,
        deadline: Instant,
    ) -> Result<Vec<(AccountId, Amount)>, Status> {
        let order = self.own_order(tenant, id, ReadOptions::fresh(deadline)).await?;
        Ok(order.as_ref().map(payees).unwrap_or_default())
    }
}

fn payees(order: &Order) -> Vec<(AccountId, Amount)> {
    let is = |kind: AccountKind| order.id.product() == Some(kind.into());
    if is(AccountKind::Charge) {
        let terms = merchant::Body::of(order).terms;
        vec![(terms.merchant, terms.amount)]
    } else if is(AccountKind::Offer) {
        let terms = offer::Body::of(order).terms;
        vec![(terms.receiver, terms.amount)]
    } else if let Some(body) = service_order::Body::read(order) {
        vec![(body.terms.merchant, body.terms.risk_fund)]
    } else if is(AccountKind::Envelope) {
        let envelope = envelope::Body::of(order).envelope;
        if let Division::Directed(named) = envelope.division() {
            named.iter().map(|it| (it.receiver, it.amount)).collect()
        } else {
            envelope.opened().map(|it| (it.receiver, it.amount)).collect()
        }
    } else {
        Vec::new()
    }
}

/// The service order to which a request gives a customer's consent.
fn consented(command: &Command) -> Option<OrderId> {
    let Command::Act { order, action } = command.bare() else { return None };
    let action = get_hot(action).ok().filter(|_| order.kind() == Some(AccountKind::Customer))?;
    let Action::Wallet(WalletAction::Consent(_, request) | WalletAction::SignedConsent(request)) =
        action
    else {
        return None;
    };
    Some(request.order_id()).filter(|id| service_order::is_service_order(*id))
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
        let paid = parts(intent).into_iter().flat_map(|it| it.payees).filter_map(hides_payee);
        let ids: Vec<_> = paid.chain(consented(&intent.request.command)).collect();
        for id in ids {
            let order = match self.reads.own_order(tenant, id, ReadOptions::fresh(deadline)).await {
                Ok(order) => order,
                Err(why) => return *request = Err(Halt::unread(&why)),
            };
            // The consent to an order that is confirmed already is for paying a debt.
            let is_debt =
                |it: &Order| service_order::Body::read(it).is_some_and(|it| it.confirmed.is_some());
            let found = order.iter().filter(|it| !is_debt(it)).flat_map(payees);
            named.extend(found.map(|(payee, amount)| ReportedPayee { order: id, payee, amount }));
        }
        let directory = self.reads.directory_copy();
        named
            .retain(|it: &ReportedPayee| directory.is_reported(tenant, it.payee, directory.told()));
        if !named.is_empty() {
            intent.request.attach(|it| it.reported_payees = Some(named));
        }
    }
}
