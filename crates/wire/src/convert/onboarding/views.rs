//! Services, their findings and their events as the API shows them.

use ledger::{Currency, Order, Time};
use products::service::{
    AbnormalOrder, Anomaly, Body, Breaker, BreakerState, Mode, OrderCounts, ServiceEvent,
};
use prost_types::Timestamp;

use super::names::service_name;
use crate::convert::envelopes::money;
use crate::convert::{account_name, counter_name, timestamp};
use crate::proto::v1;

#[must_use]
pub fn service(record: &Order, now: Time, position: v1::Position) -> Option<v1::Service> {
    let body = Body::read(record)?;
    let (terms, gray) = (body.terms, body.gray);
    let OrderCounts { admitted, paid, collection_failed, defaulted, cancelled, flagged } =
        body.orders;
    Some(v1::Service {
        name: service_name(record.id),
        merchant_account: account_name(terms.merchant),
        code: terms.code,
        title: terms.title,
        icp_licence: terms.licence,
        mode: i32::from(match terms.policy.mode {
            Mode::DepositFree => v1::ServiceMode::DepositFree,
            Mode::UseFirst => v1::ServiceMode::UseFirst,
        }),
        threshold: terms.policy.threshold.into(),
        risk_cap: Some(money(record.currency, terms.policy.risk_cap.minor())),
        stage: body.stage as i32,
        note: body.note,
        contract: body.contract,
        tester_accounts: body.testers.into_iter().map(account_name).collect(),
        waived: body.is_waived,
        sandbox: body.sandbox.map(|run| v1::SandboxGate {
            passed: run.passed,
            calls: run.calls,
            failures: run.failures,
            gate_met: run.meets_gate(),
        }),
        gray: Some(v1::GrayRelease {
            one_in: gray.one_in,
            users_needed: gray.users_needed,
            users: gray.users,
            conversions: gray.conversions,
            gate_met: gray.meets_gate(),
        }),
        breaker: body.breaker.map(|it| breaker(&it, now)),
        orders: Some(v1::ServiceOrderCounts {
            admitted,
            paid,
            collection_failed,
            defaulted,
            cancelled,
            flagged,
        }),
        create_time: Some(timestamp(body.created_at)),
        position: Some(position),
    })
}

fn breaker(breaker: &Breaker, now: Time) -> v1::CircuitBreaker {
    let (state, half_open_time) = match breaker.state(now) {
        BreakerState::Closed => (v1::BreakerState::Closed, None),
        BreakerState::Open(until) => (v1::BreakerState::Open, Some(timestamp(until))),
        BreakerState::HalfOpen => (v1::BreakerState::HalfOpen, None),
    };
    let settings = v1::BreakerSettings {
        min_calls: Some(breaker.settings.min_calls),
        failure_percent: Some(breaker.settings.failure_percent),
        window_seconds: Some(breaker.settings.window_seconds),
        open_seconds: Some(breaker.settings.open_seconds),
        probes: Some(breaker.settings.probes),
    };
    v1::CircuitBreaker { state: state.into(), half_open_time, settings: Some(settings) }
}

#[must_use]
pub fn abnormal_order(
    finding: AbnormalOrder,
    currency: Currency,
    at: Timestamp,
) -> v1::AbnormalOrder {
    v1::AbnormalOrder {
        order: counter_name(finding.order.payee()),
        customer_account: account_name(finding.customer),
        amount: Some(money(currency, finding.amount)),
        anomaly: i32::from(match finding.anomaly {
            Anomaly::CollectionFailed => v1::Anomaly::CollectionFailed,
            Anomaly::Defaulted => v1::Anomaly::Defaulted,
            Anomaly::NearRiskCap => v1::Anomaly::NearRiskCap,
            Anomaly::Burst => v1::Anomaly::Burst,
        }),
        create_time: Some(at),
    }
}

pub(in crate::convert) fn event_word(event: &ServiceEvent) -> String {
    let change = match event {
        ServiceEvent::Entered(stage) => stage.name(),
        ServiceEvent::Configured => "configured",
        ServiceEvent::SandboxRecorded => "sandbox_recorded",
        ServiceEvent::BreakerOpened => "breaker_opened",
        ServiceEvent::BreakerClosed => "breaker_closed",
        ServiceEvent::OrderFlagged(_) => "order_flagged",
    };
    format!("service.{change}")
}

pub(in crate::convert) fn event(
    shown: v1::Event,
    event: ServiceEvent,
    currency: Currency,
) -> v1::Event {
    let ServiceEvent::OrderFlagged(finding) = event else { return shown };
    let abnormal_order = shown.time.map(|at| abnormal_order(finding, currency, at));
    v1::Event { abnormal_order, ..shown }
}
