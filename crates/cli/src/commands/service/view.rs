//! The output of `paycore service`. Its JSON matches the HTTP API.

use app::exit::Failure;
use app::output::one_line;
use client::{AbnormalOrder, ListPage, Service};
use transcode::to_json;
use wire::proto::v1;

use crate::commands::api_view::{View, field, id, money};
use crate::commands::context::CliContext;
use crate::commands::list::flags::ListFlags;

pub(super) fn service(service: &Service, context: &CliContext<'_>) -> Result<(), Failure> {
    let json = to_json(service);
    let waived = if service.waived { " (gates waived)" } else { "" };
    let (mode, cap) = (field(&json, "mode"), money(service.risk_cap.as_ref()));
    let testers: Vec<_> = service.tester_accounts.iter().map(|it| account(it, context)).collect();
    let gray = service.gray.filter(|it| it.users > 0 || service.stage() == v1::ServiceStage::Gray);
    let rows = [
        ("service", format!("{}  {}", short_name(service, context), id(&service.name))),
        ("title", service.title.clone()),
        ("stage", format!("{}{waived}", field(&json, "stage"))),
        ("note", service.note.clone()),
        ("policy", format!("{mode} from score {}, up to {cap}", service.threshold)),
        ("licence", service.icp_licence.clone()),
        ("contract", service.contract.clone()),
        ("testers", testers.join(", ")),
        ("sandbox", service.sandbox.map(sandbox).unwrap_or_default()),
        ("gray", gray.map(gray_release).unwrap_or_default()),
        ("breaker", service.breaker.map(breaker).unwrap_or_default()),
        ("orders", service.orders.filter(|it| it.admitted > 0).map(orders).unwrap_or_default()),
    ];
    let filled = rows.iter().filter(|(_, value)| !value.is_empty());
    let lines: Vec<_> =
        filled.map(|(label, value)| format!("{label:<9} {}", one_line(value))).collect();
    context.screen().show(&View { json, text: lines.join("\n") })
}

pub(super) fn services(page: &ListPage<Service>, context: &CliContext<'_>) -> Result<(), Failure> {
    let header = ["id", "service", "stage", "mode", "threshold", "risk cap"];
    ListFlags::show(context.screen(), page, header, |service| {
        let json = to_json(service);
        let cells = [
            id(&service.name).to_owned(),
            short_name(service, context),
            field(&json, "stage").to_owned(),
            field(&json, "mode").to_owned(),
            service.threshold.to_string(),
            money(service.risk_cap.as_ref()),
        ];
        (json, cells)
    })
}

pub(super) fn abnormal_orders(
    page: &ListPage<AbnormalOrder>,
    context: &CliContext<'_>,
) -> Result<(), Failure> {
    let header = ["time", "anomaly", "order", "customer", "amount"];
    ListFlags::show(context.screen(), page, header, |finding| {
        let json = to_json(finding);
        let cells = [
            field(&json, "create_time").to_owned(),
            field(&json, "anomaly").to_owned(),
            id(&finding.order).to_owned(),
            account(&finding.customer_account, context),
            money(finding.amount.as_ref()),
        ];
        (json, cells)
    })
}

fn sandbox(v1::SandboxGate { passed, calls, failures, gate_met }: v1::SandboxGate) -> String {
    format!("{passed} scenarios passed, {failures} of {calls} calls failed: {}", gate(gate_met))
}

fn gray_release(gray: v1::GrayRelease) -> String {
    let v1::GrayRelease { one_in, users_needed, users, conversions, gate_met } = gray;
    let gate = gate(gate_met);
    format!("1 customer in {one_in}; {users} of {users_needed} users, {conversions} paid: {gate}")
}

fn breaker(breaker: v1::CircuitBreaker) -> String {
    let settings = breaker.settings.unwrap_or_default();
    format!(
        "{}; opens for {} s when {}% of at least {} collections fail in {} s",
        field(&to_json(&breaker), "state"),
        settings.open_seconds(),
        settings.failure_percent(),
        settings.min_calls(),
        settings.window_seconds(),
    )
}

fn orders(counts: v1::ServiceOrderCounts) -> String {
    let v1::ServiceOrderCounts { admitted, paid, collection_failed, defaulted, cancelled, flagged } =
        counts;
    format!(
        "{admitted} admitted, {paid} paid, {cancelled} cancelled, {collection_failed} failed to collect, \
         {defaulted} defaulted; {flagged} flagged"
    )
}

const fn gate(is_met: bool) -> &'static str {
    if is_met { "gate met" } else { "gate not met" }
}

fn short_name(service: &Service, context: &CliContext<'_>) -> String {
    format!("{}/{}", account(&service.merchant_account, context), service.code)
}

fn account(name: &str, context: &CliContext<'_>) -> String {
    id(name).parse().map_or_else(|_| name.to_owned(), |account| context.name(account))
}
