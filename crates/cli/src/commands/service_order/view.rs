//! Shows service orders as receipts, and authorizations as rows.

use client::service_orders::{
    FundingOrder, RiskFundKind, ServiceAuthorization, ServiceCollection, ServiceItem, ServiceOrder,
};
use comfy_table::{CellAlignment, Table, presets};
use serde_json::Value;
use transcode::to_json;
use wire::proto::v1;

use crate::commands::api_view::{View, field, id, money, service_bounds};
use crate::commands::context::CliContext;

pub(super) const ORDER_COLUMNS: [&str; 6] =
    ["CREATED", "MERCHANT", "NUMBER", "CUSTOMER", "STATE", "TOTAL"];
pub(super) const AUTHORIZATION_COLUMNS: [&str; 5] =
    ["CUSTOMER", "SERVICE", "STATE", "CODE", "OPEN ORDERS"];

pub(super) fn order(order: &ServiceOrder, context: &CliContext<'_>) -> View {
    let json = to_json(order);
    let progress = order.collection.as_ref().zip(json.get("collection"));
    let facts = [
        ("for", order.description.clone()),
        ("merchant", account(&order.merchant_account, context)),
        ("customer", account(&order.customer_account, context)),
        risk_fund(order),
        ("score", decision(order)),
        ("payment", progress.map(|(it, json)| payment(it, json)).unwrap_or_default()),
        ("charge", id(&order.charge).to_owned()),
        ("reason", order.reason.clone()),
    ];
    let mut lines = vec![format!(
        "order {} is {} · {}",
        order.out_order_no,
        field(&json, "state"),
        id(&order.name)
    )];
    let facts = facts.iter().filter(|(_, text)| !text.is_empty());
    lines.extend(facts.map(|(label, text)| format!("  {label:<10}{text}")));
    if order.total.is_some() || !order.items.is_empty() {
        lines.push(String::new());
        lines.extend(receipt(order).trim_fmt().lines().map(|line| format!(" {line}")));
    }
    View { json, text: lines.join("\n") }
}

fn decision(order: &ServiceOrder) -> String {
    match (order.score_decision.as_str(), order.score_refusal.as_str()) {
        ("", "") => String::new(),
        (id, "") => format!("granted · {id}"),
        ("", class) => format!("refused, {class}"),
        (id, class) => format!("refused, {class} · {id}"),
    }
}

fn risk_fund(order: &ServiceOrder) -> (&'static str, String) {
    let amount = money(order.risk_fund.as_ref());
    if order.risk_fund_kind() == RiskFundKind::EstimateOrderCost {
        return ("estimate", amount);
    }
    let fate = match (order.confirm_time, order.deposit_paid, order.end_time) {
        (None, ..) => "",
        (_, false, _) => ", waived",
        (_, true, None) => ", paid",
        (_, true, Some(_)) if order.charge.is_empty() => ", returned",
        (_, true, Some(_)) => ", returned less the total",
    };
    ("deposit", format!("{amount}{fate}"))
}

fn payment(collection: &ServiceCollection, json: &Value) -> String {
    let ServiceCollection { attempts, in_progress, overdue_day, defaulted, .. } = *collection;
    let progress = match (collection.paid_by.as_str(), field(json, "next_attempt_time")) {
        ("elsewhere", _) => "paid elsewhere".to_owned(),
        ("", _) if in_progress => format!("attempt {attempts} is in progress"),
        ("", "") => "nothing to pay".to_owned(),
        ("", next) if attempts == 0 => format!("due at {next}"),
        ("", next) => format!("attempt {attempts} failed, next at {next}"),
        (source, _) => format!("paid by {source}"),
    };
    match overdue_day {
        0 => progress,
        _ if defaulted => format!("{progress} · defaulted"),
        day => format!("{progress} · overdue, day {day}"),
    }
}

fn receipt(order: &ServiceOrder) -> Table {
    let line = |item: &ServiceItem, sign: &str| {
        let amount = order
            .risk_fund
            .clone()
            .map(|fund| v1::Money { units_minor: item.amount_minor, ..fund });
        [item.name.clone(), format!("{sign}{}", money(amount.as_ref()))]
    };
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    table.add_rows(order.items.iter().map(|item| line(item, "")));
    table.add_rows(order.discounts.iter().map(|discount| line(discount, "-")));
    table.add_rows(order.total.iter().map(|total| ["Total".to_owned(), money(Some(total))]));
    if let Some(amounts) = table.column_mut(1) {
        amounts.set_cell_alignment(CellAlignment::Right);
    }
    table
}

pub(super) fn order_row(order: &ServiceOrder, context: &CliContext<'_>) -> (Value, [String; 6]) {
    let json = to_json(order);
    let cells = [
        field(&json, "create_time").to_owned(),
        account(&order.merchant_account, context),
        order.out_order_no.clone(),
        account(&order.customer_account, context),
        field(&json, "state").to_owned(),
        money(order.total.as_ref()),
    ];
    (json, cells)
}

pub(super) fn authorization(found: &ServiceAuthorization, context: &CliContext<'_>) -> View {
    let (json, [customer, service, state, _, open]) = authorization_row(found, context);
    View {
        json,
        text: format!(
            "{state} · {customer} · {service} · open orders: {open}{}",
            service_bounds(found)
        ),
    }
}

pub(super) fn authorization_row(
    found: &ServiceAuthorization,
    context: &CliContext<'_>,
) -> (Value, [String; 5]) {
    let state = match found.withdraw_time {
        Some(_) if found.withdraw_time == found.expire_time => "expired",
        Some(_) => "withdrawn",
        None if found.authorized => "authorized",
        None => "confirms each order",
    };
    let cells = [
        account(&found.account, context),
        id(&found.service).to_owned(),
        state.to_owned(),
        found.authorization_code.clone(),
        found.open_orders.len().to_string(),
    ];
    (to_json(found), cells)
}

pub(super) fn funding(found: &FundingOrder) -> View {
    View { json: to_json(found), text: found.sources.join(", then ") }
}

/// An account's alias or id. Empty for no account.
fn account(name: &str, context: &CliContext<'_>) -> String {
    id(name).parse().map(|account| context.name(account)).unwrap_or_default()
}
