//! Service orders, authorizations and their events, as readers see them.

use ledger::{Currency, Order, ServiceOrderState, Time};
use products::customer;
use products::service_order::{
    Body, Change, Collection, Item, RiskFundKind, ServiceOrderEvent, authorization,
};

use crate::convert::envelopes::money;
use crate::convert::names::read_service_order;
use crate::convert::{account_name, charge_name, service_name, service_order_name, timestamp};
use crate::proto::v1;

/// The view of a service order at a log time. `None` for any other order.
#[must_use]
pub fn service_order(order: &Order, now: Time, position: v1::Position) -> Option<v1::ServiceOrder> {
    let body = Body::read(order)?;
    let money = |minor| money(order.currency, minor);
    let charge = body.charge(order.id);
    let kind = match body.terms.kind {
        RiskFundKind::Deposit => v1::RiskFundKind::Deposit,
        RiskFundKind::Advance => v1::RiskFundKind::Advance,
        RiskFundKind::CashDeposit => v1::RiskFundKind::CashDeposit,
        RiskFundKind::EstimatedCost => v1::RiskFundKind::EstimateOrderCost,
    };
    Some(v1::ServiceOrder {
        name: service_order_name(order.id.into()),
        service: service_name(body.terms.service),
        merchant_account: account_name(body.terms.merchant),
        customer_account: body.customer().map(account_name).unwrap_or_default(),
        state: service_order_state(body.state(now)).into(),
        risk_fund: Some(money(body.terms.risk_fund.minor())),
        risk_fund_kind: kind.into(),
        deposit_paid: body.is_deposit_paid,
        score_decision: body
            .decision
            .filter(|it| it.id != 0)
            .map(|it| it.name())
            .unwrap_or_default(),
        score_refusal: body
            .decision
            .and_then(|it| it.refused)
            .map(|class| class.name().to_owned())
            .unwrap_or_default(),
        pay_later: body.terms.is_pay_later,
        requested_return: body.requested_return.map(money),
        total: body.collection.map(|it| money(it.total)),
        collection: body.collection.map(|it| collection(it, &body)),
        charge: charge.map(|id| charge_name(id.into())).unwrap_or_default(),
        create_time: Some(timestamp(body.created_at)),
        confirm_time: body.confirmed.map(|(_, at)| timestamp(at)),
        complete_time: body.collection.map(|it| timestamp(it.completed_at)),
        end_time: body.ended_at.map(timestamp),
        position: Some(position),
        out_order_no: body.terms.out_order_no,
        description: body.terms.description,
        items: body.terms.lines.items.into_iter().map(item).collect(),
        discounts: body.terms.lines.discounts.into_iter().map(item).collect(),
        reason: body.reason,
    })
}

#[must_use]
pub const fn service_order_state(state: ServiceOrderState) -> v1::ServiceOrderState {
    match state {
        ServiceOrderState::Created => v1::ServiceOrderState::Created,
        ServiceOrderState::Confirmed => v1::ServiceOrderState::Confirmed,
        ServiceOrderState::Completed => v1::ServiceOrderState::Completed,
        ServiceOrderState::Done => v1::ServiceOrderState::Done,
        ServiceOrderState::Revoked => v1::ServiceOrderState::Revoked,
        ServiceOrderState::Expired => v1::ServiceOrderState::Expired,
    }
}

fn item(Item { name, minor, description, count }: Item) -> v1::ServiceItem {
    v1::ServiceItem { name, amount_minor: minor.cast_signed(), description, count }
}

fn collection(collection: Collection, body: &Body) -> v1::ServiceCollection {
    let is_waiting = body.ended_at.is_none() && !body.is_collecting();
    v1::ServiceCollection {
        due_time: Some(timestamp(collection.due_at)),
        attempts: collection.attempts,
        in_progress: body.is_collecting(),
        next_attempt_time: is_waiting.then(|| timestamp(collection.next_attempt)),
        overdue_day: collection.overdue_day,
        defaulted: collection.is_defaulted,
        paid_by: body.paid_by.map(|by| by.to_string()).unwrap_or_default(),
    }
}

#[must_use]
pub fn service_authorization(
    body: authorization::Body,
    currency: Currency,
    now: Time,
) -> v1::ServiceAuthorization {
    v1::ServiceAuthorization {
        account: account_name(body.parties.customer),
        service: service_name(body.parties.service),
        authorized: body.is_granted(now),
        day_max: body.day_max().map(|max| money(currency, max.minor())),
        day_left: body.day_left(now).map(|left| money(currency, left)),
        expire_time: body.expires_at().map(timestamp),
        authorization_code: body.code,
        authorize_time: body.granted_at.map(timestamp),
        withdraw_time: body.withdrawn_at.map(timestamp),
        open_orders: body.open_orders.into_iter().map(|id| service_order_name(id.into())).collect(),
        ..Default::default()
    }
}

#[must_use]
pub fn funding_order(customer: &customer::Body, level: u32) -> v1::FundingOrder {
    let needs_holder = ledger::Feature::VerifiedCollection.is_on_at(level);
    let sources = customer.funding_order(needs_holder).iter().map(ToString::to_string).collect();
    v1::FundingOrder { account: account_name(customer.account), sources }
}

/// Adds the details of an event. `shown` has the merchant's number as its `out_trade_no`.
pub(in crate::convert) fn event(
    mut shown: v1::Event,
    event: ServiceOrderEvent,
    currency: Currency,
) -> v1::Event {
    let mut details = v1::ServiceOrderEvent {
        service: service_name(event.service),
        merchant_account: account_name(event.merchant),
        customer_account: event.customer.map(account_name).unwrap_or_default(),
        out_order_no: std::mem::take(&mut shown.out_trade_no),
        ..v1::ServiceOrderEvent::default()
    };
    match event.change {
        Change::Confirmed { is_deposit_paid } => details.deposit_paid = is_deposit_paid,
        Change::CollectionFailed(attempt) => details.attempt = attempt,
        Change::Overdue(day) => details.overdue_day = day,
        Change::Paid(by) => {
            let charge =
                read_service_order(&shown.subject).ok().and_then(|id| by.charge(id.order()));
            details.charge = charge.map(|id| charge_name(id.into())).unwrap_or_default();
            details.paid_by = by.to_string();
        }
        Change::Granted | Change::Withdrawn => {
            shown.subject = format!("{}/{}", details.customer_account, details.service);
            details.authorization_code = std::mem::take(&mut details.out_order_no);
        }
        Change::Created
        | Change::Completed
        | Change::Modified
        | Change::Returned
        | Change::ReturnRequested
        | Change::Defaulted
        | Change::Waived
        | Change::Revoked
        | Change::Expired => {}
    }
    let amount = event.minor.map(|minor| money(currency, minor));
    v1::Event { amount, service_order: Some(details), ..shown }
}

pub(in crate::convert) const fn event_word(change: Change) -> &'static str {
    match change {
        Change::Created => "service_order.created",
        Change::Confirmed { .. } => "service_order.confirmed",
        Change::Completed => "service_order.completed",
        Change::Modified => "service_order.modified",
        Change::ReturnRequested => "service_order.return_requested",
        Change::Returned => "service_order.returned",
        Change::CollectionFailed(_) => "service_order.collection_failed",
        Change::Overdue(_) => "service_order.overdue",
        Change::Defaulted => "service_order.defaulted",
        Change::Paid(_) => "service_order.paid",
        Change::Waived => "service_order.waived",
        Change::Revoked => "service_order.revoked",
        Change::Expired => "service_order.expired",
        Change::Granted => "service_authorization.granted",
        Change::Withdrawn => "service_authorization.withdrawn",
    }
}
