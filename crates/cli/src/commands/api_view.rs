//! Shows an API message: as text, or as the JSON of the HTTP API.

use app::output::{Paint, Show};
use client::Currency;
use serde::Serialize;
use wire::proto::v1;

use super::views::Amount;

#[derive(Debug, Serialize)]
#[serde(transparent)]
pub(super) struct View {
    pub(super) json: serde_json::Value,
    #[serde(skip)]
    pub(super) text: String,
}

impl Show for View {
    fn text(&self, _: Paint) -> String {
        self.text.clone()
    }
}

/// The last part of a resource name.
pub(super) fn id(name: &str) -> &str {
    name.rsplit('/').next().unwrap_or(name)
}

pub(super) fn field<'a>(json: &'a serde_json::Value, name: &str) -> &'a str {
    json.get(name).and_then(|value| value.as_str()).unwrap_or_default()
}

pub(super) fn money(money: Option<&v1::Money>) -> String {
    let read = |it: &v1::Money| {
        Some(Amount::new(it.units_minor, Currency::from_code(&it.currency_code).ok()?))
    };
    money.and_then(read).map(|amount| amount.to_string()).unwrap_or_default()
}

/// The daily total and the expiry of a service authorization in force, to append to its line.
pub(super) fn service_bounds(found: &v1::ServiceAuthorization) -> String {
    let left = money(found.day_left.as_ref());
    let day =
        found.day_max.iter().map(|max| format!(" · {left} of {} left today", money(Some(max))));
    let until =
        found.expire_time.iter().map(|at| format!(" · until {}", super::tables::when(Some(at))));
    day.chain(until).filter(|_| found.authorized).collect()
}
