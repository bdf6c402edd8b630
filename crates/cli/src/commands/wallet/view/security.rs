//! What `paycore wallet security` prints.

use app::output::one_line;
use client::{PasswordStatus, RiskDecision, SecurityStatus};
use transcode::to_json;
use wire::proto::v1;

use super::{View, field, id, money};
use crate::commands::api_view::service_bounds;
use crate::commands::tables::when;

impl View {
    pub(in crate::commands::wallet) fn security(status: &SecurityStatus) -> Self {
        let pending = status.card_verification.iter().map(|pending| {
            format!("{}  ·{}, waits for its code", id(&pending.card), pending.last_four)
        });
        let more = status
            .has_more_service_authorizations
            .then(|| "see `paycore service-order authorizations` for more".to_owned());
        let sections = [
            section("freezes", status.freezes.iter().map(|it| freeze(it, status))),
            section("password", status.password.iter().map(password)),
            section("wallet", status.protection.iter().map(|all| Self::protection(all).text)),
            section("services", status.service_authorizations.iter().map(service).chain(more)),
            section("funding", std::iter::once(status.funding_order.join(", then "))),
            section("credit", status.credit_autopays.iter().map(autopay)),
            section("cards", status.cards.iter().map(card).chain(pending)),
            section("risk", status.risk_decisions.iter().map(decision)),
        ];
        Self { json: to_json(status), text: sections.join("\n") }
    }
}

fn section(title: &str, items: impl Iterator<Item = String>) -> String {
    let text = items.collect::<Vec<_>>().join("\n").replace('\n', &format!("\n{:11}", ""));
    format!("{title:11}{}", if text.is_empty() { "none" } else { &text })
}

fn freeze(freeze: &v1::Freeze, status: &SecurityStatus) -> String {
    let json = to_json(freeze);
    let orders = status.freeze_orders.iter().filter(|it| it.authority == freeze.authority);
    let orders = orders.map(|it| format!("  {}: {}", it.reference, field(&to_json(it), "scope")));
    let head = format!("{} by {}", field(&json, "scope"), field(&json, "authority"));
    std::iter::once(head).chain(orders).collect::<Vec<_>>().join("\n")
}

fn password(password: &PasswordStatus) -> String {
    match &password.unlock_time {
        Some(until) => format!("locked until {}", when(Some(until))),
        None if password.is_set => format!("set; attempts left: {}", password.attempts_left),
        None => "not set".to_owned(),
    }
}

fn service(one: &v1::ServiceAuthorization) -> String {
    let state = if one.authorized { "authorized" } else { "not authorized" };
    format!(
        "{}  {state} · open orders: {}{}",
        id(&one.service),
        one.open_orders.len(),
        service_bounds(one)
    )
}

fn autopay(one: &v1::CreditAutopayStatus) -> String {
    let json = to_json(one);
    let source = if one.card.is_empty() { "the wallet" } else { id(&one.card) };
    format!("{}  autopay {} from {source}", id(&one.line), field(&json, "autopay"))
}

fn card(card: &v1::Card) -> String {
    let v1::Card { name, brand, last_four, label, .. } = card;
    let verified = if card.is_verified { "verified" } else { "not verified" };
    format!("{}  {brand} ·{last_four}, holder {verified}  {}", id(name), one_line(label))
}

fn decision(
    RiskDecision { verdict, decide_time, subject, amount, reason }: &RiskDecision,
) -> String {
    let (time, amount) = (when(decide_time.as_ref()), money(amount.as_ref()));
    format!("{time}  {verdict:10}  {subject}  {amount}  {reason}").trim_end().to_owned()
}
