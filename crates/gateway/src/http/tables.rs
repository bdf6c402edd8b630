//! Tables of fees and limits, as they apply at a time.

use actix_web::{HttpRequest, HttpResponse};
use serde::Serialize;
use utoipa::ToSchema;
use wire::proto::v1;

use super::extract::{Call, Id, Parameters};
use super::outcome::Answer;
use super::views::time;

/// A versioned configuration table, such as fees or limits.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Table {
    /// The table name.
    name: String,
    /// True if no published table is in effect. `content` then holds the defaults. For `charges`, the defaults are the
    /// gateway's current configuration, whatever time was requested.
    is_built_in: bool,
    /// When the table takes effect. Absent for a built-in table.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false, format = DateTime)]
    effective_time: String,
    /// The version of the change that published it; 0 when it is built in.
    version: u64,
    /// The table's content, as a JSON document.
    content: String,
    /// The effective values at the requested time, as a JSON document: `content` merged over the built-in defaults.
    /// Absent for tables that paycore itself does not use.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    applied_content: String,
}

impl From<v1::Table> for Table {
    fn from(table: v1::Table) -> Self {
        Self {
            name: table.name,
            is_built_in: table.is_built_in,
            effective_time: time(table.effective_time),
            version: table.version,
            content: table.content,
            applied_content: table.applied_content,
        }
    }
}

/// Read a table
///
/// Returns the table in effect at a past, present or future time, given what has been published. `cards`, `payments`,
/// `bank_days` and `charges` fall back to built-in values. Operators only.
#[utoipa::path(
    get, path = "/v1/tables/{id}", tag = "Tables",
    params(
        ("id" = String, Path, pattern = "^[0-9A-Za-z_.-]{1,64}$", description = "The table name"),
        ("at" = Option<String>, Query, format = DateTime, description = "The time. Defaults to now"),
    ),
    responses((status = 200, description = "The table", body = Table)),
)]
pub(super) async fn show_table(call: Call, id: Id, request: HttpRequest) -> Answer {
    let mut parameters = Parameters::read(&request, &["at"])?;
    let asked = v1::GetTableRequest { name: id.0, at_time: parameters.time("at")? };
    call.charge()?;
    call.grant.check_operates()?;
    let found = call.doors.table(&asked, call.deadline).await?;
    Ok(HttpResponse::Ok().json(Table::from(found)))
}
