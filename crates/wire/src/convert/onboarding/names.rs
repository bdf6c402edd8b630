//! The names of services.

use ledger::OrderId;
use products::service::{is_code, record_id};

use crate::convert::fields::Fields;
pub use crate::convert::names::ServiceId;
use crate::convert::{Refusal, TenantContext, invalid};
use crate::proto::v1;

const SERVICES: &str = "services/";

/// `services/svc_…`
#[must_use]
pub fn service_name(id: OrderId) -> String {
    format!("{SERVICES}{}", ServiceId::from(id))
}

/// Reads a service's name, with or without its collection.
pub fn named_service(field: &'static str, name: &str) -> Result<OrderId, Refusal> {
    let id = name.strip_prefix(SERVICES).unwrap_or(name).parse().map(ServiceId::order);
    id.map_err(|error| Refusal::field(field, invalid::id(name, &error)))
}

pub fn service_by_code(
    asked: &v1::FindServiceRequest,
    context: TenantContext<'_>,
) -> Result<OrderId, Refusal> {
    let mut fields = Fields::of(context);
    let merchant = fields.account("merchant_account", &asked.merchant_account);
    check_code(&mut fields, &asked.code);
    Ok(record_id(context.tenant, fields.done(merchant)?, &asked.code))
}

pub(super) fn check_code(fields: &mut Fields<'_>, code: &str) {
    if !is_code(code) {
        let expected = "1 to 32 letters, digits, hyphens or underscores";
        fields.wrong("code", invalid::text(code, "is not a service code", expected));
    }
}
