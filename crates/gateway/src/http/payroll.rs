//! Payroll: a named batch of transfers from one account.

use actix_web::HttpResponse;
use serde::Deserialize;
use utoipa::ToSchema;
use wire::limits::{BATCH_REQUESTS_MAX, MESSAGE_BYTES_MAX};
use wire::proto::v1;

use super::amounts::{AmountFields, Amounts, CurrencyOf};
use super::batch::{Outcomes, Room};
use super::extract::{Body, Call, Document};
use super::json::{Bounded, object, optional_minor};
use super::outcome::{Answer, Outcome};
use super::place::Place;
use super::requests::Money;

/// Pays many wallets from one account.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct Payroll {
    /// The payer.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    payer_account: String,
    /// The batch's name: 1 to 64 bytes, without white space.
    #[serde(default)]
    #[schema(required = true, min_length = 1, max_length = 64)]
    batch: String,
    /// The control total. Must equal the sum of the rows in this request.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
    /// 1 to 8,192 rows.
    #[serde(default)]
    #[schema(required = true, value_type = Vec<PayrollRow>, min_items = 1, max_items = 8192)]
    rows: Bounded<PayrollRow, BATCH_REQUESTS_MAX>,
}

impl Amounts for Payroll {
    const LIST: Option<&'static str> = Some("rows");

    fn currency(&self) -> CurrencyOf {
        CurrencyOf::total(self.amount.as_ref())
    }

    fn fields(&mut self) -> impl Iterator<Item = AmountFields<'_>> {
        self.rows.kept.iter_mut().map(|row| (&mut row.units_minor, &mut row.amount))
    }
}

impl Document for Payroll {
    const BYTES_MAX: usize = MESSAGE_BYTES_MAX;
}

/// One transfer of a payroll.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct PayrollRow {
    /// The row's id within the batch, such as an employee number: 1 to 64 bytes, without white space.
    #[serde(default)]
    #[schema(required = true, min_length = 1, max_length = 64)]
    id: String,
    /// The payee.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    account: String,
    /// 1 to 10^15 whole minor units of the batch's currency.
    #[serde(default, deserialize_with = "optional_minor")]
    #[schema(minimum = 1, maximum = 1_000_000_000_000_000_i64)]
    units_minor: Option<i64>,
    /// The amount with its currency, which must match. Send exactly one of `amount` and `units_minor`.
    #[serde(default, deserialize_with = "object")]
    amount: Option<Money>,
}

/// Submit a payroll
///
/// Pays many wallets from one account. Each row is a transfer with the idempotency key `payroll BATCH ID`, as in
/// `paycore payroll`. The payer pays each id in a batch once, however often and in whatever order rows are sent.
///
/// The call fails with `INVALID_FIELD` and pays nothing unless every row is valid, the rows add up to `amount`, and the
/// payer can cover the rows that have no outcome yet. After those checks, each row has its own outcome. Resend failed
/// rows with the same ids; if they were rate limited, resend only those rows. Give a rejected row a new id, unless its
/// code is `KEY_REUSED`.
#[utoipa::path(
    post, path = "/v1/payrolls", tag = "Batches",
    request_body = Payroll,
    responses((status = 200, description = "One outcome for each row, in order", body = Outcomes)),
)]
pub(super) async fn pay_all(call: Call, _room: Room, mut body: Body<Payroll>) -> Answer {
    call.moves()?;
    call.resolve_amounts(&mut body.0, "").await?;
    let Payroll { payer_account, batch, amount, rows } = body.0;
    let row = |PayrollRow { id, account, units_minor, .. }| v1::PayrollRow {
        id,
        account,
        units_minor: units_minor.unwrap_or_default(),
    };
    let (amount, rows) = (amount.map(v1::Money::from), rows.kept.into_iter().map(row).collect());
    let asked = v1::SubmitPayrollRequest { payer_account, batch, amount, rows };
    let outcomes = call.doors.payroll(&call.grant, &asked, call.caller()).await?;
    let show = |(at, outcome)| Outcome::shown(outcome, |_| Place::Body(format!("/rows/{at}")));
    let outcomes = outcomes.into_iter().enumerate().map(show).collect();
    Ok(HttpResponse::Ok().json(Outcomes { outcomes }))
}
