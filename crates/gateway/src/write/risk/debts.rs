//! Requests that pay a debt without stating the amount. The gateway reads the line or the service
//! order, so that the engine learns what will be debited.

use ledger::{Command, Feature, Order, OrderId, TenantId, Time};
use products::credit::line::{Account, Autopay, Operation};
use products::credit::order::{self as credit, Servicing};
use products::service_order::{self, Source};
use runtime::Instant;
use tonic::{Code, Status};
use wire::convert::Intent;

use super::{Part, RiskCheck};
use crate::reads::ReadOptions;

/// A request to pay what an order says is owed.
#[derive(Clone, Copy)]
pub(crate) struct DebtPayment {
    tenant: TenantId,
    order: OrderId,
    kind: Kind,
}

#[derive(Clone, Copy)]
enum Kind {
    /// A card pays off a line, or settles or prepays a plan.
    Credit(Operation),
    /// A card will pay a line's bills.
    CreditAutopay,
    ServiceOrder(Source),
}

impl DebtPayment {
    pub(crate) fn of(Intent { request, .. }: &Intent) -> Option<Self> {
        let Command::Act { order, action } = request.command.bare() else { return None };
        let kind = if credit::is_line(*order) {
            Kind::of_line(&credit::Action::read(action)?.0)?
        } else if service_order::is_service_order(*order)
            && let Ok(service_order::Action::Pay(source)) = service_order::Action::read(action)
        {
            Kind::ServiceOrder(source)
        } else {
            return None;
        };
        Some(Self { tenant: request.tenant, order: *order, kind })
    }
}

impl Kind {
    fn of_line(action: &credit::Action) -> Option<Self> {
        use credit::Action::{Prepay, Service, SetAutopay, Settle};
        if let SetAutopay { autopay, card: Some(_) } = action {
            return (*autopay != Autopay::Off).then_some(Self::CreditAutopay);
        }
        let is_by_card = matches!(
            action,
            Settle { card: Some(_), .. }
                | Prepay { card: Some(_), .. }
                | Service(Servicing::PayOff { card: Some(_), .. })
        );
        action.operation().filter(|_| is_by_card).map(Self::Credit)
    }
}

impl RiskCheck {
    /// What to ask the engine. `None` if the order has no payer.
    pub(super) async fn debt_part(
        &self,
        payment: DebtPayment,
        deadline: Instant,
    ) -> Result<Option<Part>, Status> {
        let DebtPayment { tenant, order: id, kind } = payment;
        let order = match self.reads.order(tenant.into(), id, ReadOptions::fresh(deadline)).await {
            Ok((order, ..)) => order,
            Err(status) if status.code() == Code::NotFound => return Ok(None),
            Err(status) => return Err(status),
        };
        Ok(match kind {
            Kind::Credit(operation) => {
                // Log time stands still while a shard is idle, but interest does not.
                let shard = self.router.shards().shard(id.slot());
                let clock = self.reads.clock(shard, None, deadline).await?;
                repayment(&order, operation, Time(clock.now_ms))
            }
            Kind::CreditAutopay => credit::Body::read(&order).map(|line| Part {
                by: "autopay",
                payer: line.account,
                payees: Vec::new(),
                minor: None,
                currency: None,
            }),
            Kind::ServiceOrder(source) => service_payment(&order, source),
        })
    }
}

/// The amount is zero if the line would refuse the operation, as it does when a retry comes.
fn repayment(order: &Order, operation: Operation, now: Time) -> Option<Part> {
    let credit::Body { account, line, .. } = credit::Body::as_of(
        order,
        now,
        0,
        Feature::JudgedDebtPayments.level(),
        products::LastRestore::default(),
    )?;
    let outcome = line.apply(line.today(), operation);
    Some(Part {
        by: "card",
        payer: account,
        payees: Vec::new(),
        minor: Some(outcome.map_or(0, |it| it.debited(Account::BankInbound))),
        currency: Some(order.currency),
    })
}

fn service_payment(order: &Order, source: Source) -> Option<Part> {
    let body = service_order::Body::read(order)?;
    Some(Part {
        by: if source == Source::Credit { "credit" } else { "payment" },
        payer: body.customer()?,
        payees: vec![order.id.payee()],
        minor: Some(body.collection.map_or(body.terms.risk_fund.minor(), |it| it.total)),
        currency: Some(order.currency),
    })
}
