//! The output of `paycore wallet`. Its JSON matches the HTTP API.

mod security;

use client::{Authorization, Protection, StandingAuthorization};
use serde_json::Value;
use transcode::to_json;
use wire::proto::v1::{self, AuthorizedKind};

pub(super) use crate::commands::api_view::{View, id};
use crate::commands::api_view::{field, money};

impl View {
    pub(super) fn bound(one: &Authorization) -> Self {
        let json = to_json(one);
        let (method, until) = (field(&json, "method"), field(&json, "expire_time"));
        let replayed = if one.replayed { " (replayed)" } else { "" };
        let mut lines = vec![format!("{}  by {method}, until {until}{replayed}", id(&one.name))];
        lines.extend(one.payments.iter().map(|payment| {
            let way = if payment.kind() == AuthorizedKind::TopUp { "from" } else { "to" };
            let credit = match payment.instalments {
                Some(plan) => format!(", on credit in {} instalments", plan.periods),
                None if payment.credit_line.is_empty() => String::new(),
                None => ", on credit".to_owned(),
            };
            format!("  {} {way} {}{credit}", money(payment.amount.as_ref()), id(&payment.payee))
        }));
        Self { json, text: lines.join("\n") }
    }

    pub(super) fn standing(one: &StandingAuthorization) -> Self {
        let json = to_json(one);
        let detail = if one.credit_line.is_empty() { id(&one.payee) } else { "on credit" };
        let scope = format!("{} {detail}", field(&json, "scope"));
        let each = money(one.payment_max.as_ref());
        let mut text = format!("{}  {}: up to {each} each", id(&one.name), scope.trim_end());
        if one.day_max.is_some() {
            let (left, max) = (money(one.day_left.as_ref()), money(one.day_max.as_ref()));
            text = format!(
                "{text}, {left} of {max} left today, until {}",
                field(&json, "expire_time")
            );
        } else if field(&json, "scope") == "bills" {
            text = format!("{text} month, until {}", field(&json, "expire_time"));
        }
        Self { json, text }
    }

    pub(super) fn protection(all: &Protection) -> Self {
        let mut lines = vec![state(all.is_protected).to_owned()];
        let json = to_json(all);
        let methods = json.get("enabled_methods").and_then(Value::as_array).into_iter().flatten();
        lines.extend(methods.filter_map(Value::as_str).map(|it| format!("{it} is enabled")));
        lines.extend(all.authorizations.iter().map(|one| Self::bound(one).text));
        lines.extend(all.standing_authorizations.iter().map(|one| Self::standing(one).text));
        lines.extend(all.device_keys.iter().map(|key| {
            format!(
                "{}  device key {:?}, since {}{}",
                id(&key.name),
                key.label,
                field(&to_json(key), "create_time"),
                if key.needs_confirmation { ", unconfirmed since a restore" } else { "" }
            )
        }));
        lines.extend(all.limits.iter().map(|v1::WalletLimit { name, max, left, .. }| {
            format!("{name:<18} {:>16} left of {}", money(left.as_ref()), money(max.as_ref()))
        }));
        Self { json, text: lines.join("\n") }
    }

    pub(super) fn defaults(is_protected: bool) -> Self {
        let text = format!("new accounts are {}", state(is_protected));
        Self { json: to_json(&v1::WalletDefaults { is_protected, ..Default::default() }), text }
    }
}

const fn state(is_protected: bool) -> &'static str {
    if is_protected { "protected" } else { "not protected" }
}
