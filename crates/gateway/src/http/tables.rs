//! Tables of fees and limits, as they apply at a time.

use actix_web::{HttpRequest, HttpResponse};
use serde::Serialize;
use utoipa::ToSchema;
use wire::proto::v1;

use super::extract::{Call, Id, Parameters};
use super::outcome::Answer;
use super::views::time;

/// A table.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Table {
    /// Its name.
    name: String,
    /// Whether no published table is in force, so that the content is what applies without one. Of `charges` that is what the gateway is
    /// configured with now, whatever time is asked for.
    is_built_in: bool,
    /// From when on it is in force; absent when it is built in.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false, format = DateTime)]
    effective_time: String,
    /// The version of the change that published it; 0 when it is built in.
    version: u64,
    /// What stands in it: a JSON document.
    content: String,
    /// Every value that applies at the time asked for, as a JSON document: the content, and the built-in values for what it does not name.
    /// Absent of tables that paycore itself does not read.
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
/// The one that was, is or will be in force at a time, as far as is published. Of `cards`, `payments`, `bank_days` and `charges` there is
/// always one: the built-in values, where none is published. Operators only.
#[utoipa::path(
    get, path = "/v1/tables/{id}", tag = "Tables",
    params(
        ("id" = String, Path, pattern = "^[0-9A-Za-z_.-]{1,64}$", description = "Its name"),
        ("at" = Option<String>, Query, format = DateTime, description = "When, in whole milliseconds; now, if absent"),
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
