//! Payroll: converts a named batch to its transfers. Their keys are the same over gRPC, over HTTP
//! and in the CLI.

use std::collections::BTreeSet;

use ledger::{AccountId, Amount, Command, Currency, Key};

use super::context::TenantContext;
use super::fields::Fields;
use super::invalid;
use super::names::key;
use super::refusal::Refusal;
use super::requests::{Intent, intent};
use crate::limits::BATCH_REQUESTS_MAX;
use crate::proto::v1;

/// Maximum bytes of a batch's name and of a row's id, so that both fit one key.
const NAME_BYTES_MAX: usize = 64;
const NAME: &str = "1 to 64 bytes without spaces";

/// A valid payroll. Its lists are in the order of its rows.
#[derive(Debug)]
pub struct NewPayroll {
    pub payer: AccountId,
    pub currency: Currency,
    pub rows: Vec<PayrollRow>,
    pub transfers: Vec<Intent>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PayrollRow {
    pub key: Key,
    pub account: AccountId,
    pub amount: Amount,
}

/// Parses a payroll into one transfer for each row.
///
/// # Errors
/// If any field is invalid. Only the first invalid row is reported, because thousands would not fit
/// a gRPC status.
pub fn new_payroll(
    asked: &v1::SubmitPayrollRequest,
    context: TenantContext<'_>,
) -> Result<NewPayroll, Refusal> {
    let mut fields = Fields::of(context);
    let payer = fields.account("payer_account", &asked.payer_account);
    let money = fields.money(asked.amount.as_ref());
    if payroll_name(&asked.batch).is_err() {
        fields.wrong("batch", invalid::text(&asked.batch, "is not a valid name", NAME));
    }
    if !(1..=BATCH_REQUESTS_MAX).contains(&asked.rows.len()) {
        fields.wrong("rows", invalid::list(asked.rows.len(), BATCH_REQUESTS_MAX));
    }
    let (debit, (total, currency)) = fields.done(payer.zip(money))?;
    let (mut transfers, mut ids, mut sum) = (Vec::new(), BTreeSet::new(), 0_u64);
    let mut rows = Vec::new();
    for (place, row) in asked.rows.iter().enumerate() {
        let mut fields = Fields::of(context);
        if payroll_name(&row.id).is_err() {
            let why = invalid::text(&row.id, "is not a valid id", NAME);
            fields.wrong(format!("rows[{place}].id"), why);
        } else if !ids.insert(&row.id) {
            let why = invalid::text(&row.id, "is a duplicate", "an id that no other row has");
            fields.wrong(format!("rows[{place}].id"), why);
        }
        let credit = fields.account(format!("rows[{place}].account"), &row.account);
        let amount = fields.amount(format!("rows[{place}].units_minor"), row.units_minor);
        let (credit, amount) = fields.done(credit.zip(amount))?;
        sum = sum.saturating_add(amount.minor());
        let key = key(&payroll_key(&asked.batch, &row.id))?;
        rows.push(PayrollRow { key, account: credit, amount });
        let transfer = Command::Transfer { debit, credit, amount, currency };
        let transfer = intent(key, context.tenant, transfer);
        transfers.push(transfer.in_batch(&asked.batch)?);
    }
    if sum != total.minor() {
        return Err(Refusal::field(
            "amount.units_minor",
            format!(
                "is {}, but the rows add up to {sum}; correct the total or the rows",
                total.minor()
            ),
        ));
    }
    Ok(NewPayroll { payer: debit, currency, rows, transfers })
}

/// The idempotency key of a row.
#[must_use]
pub fn payroll_key(batch: &str, id: &str) -> String {
    format!("payroll {batch} {id}")
}

/// The bookmark of one run in a batch's journal, counted from 0.
#[must_use]
pub fn payroll_run(payer: AccountId, batch: &str, number: usize) -> String {
    format!("payroll/{payer}/{batch}/{number}")
}

/// Validates a batch's name or a row's id. Spaces are forbidden, so that different pairs never give
/// the same key.
pub fn payroll_name(text: &str) -> Result<String, &'static str> {
    let is_one = (1..=NAME_BYTES_MAX).contains(&text.len()) && !text.contains(char::is_whitespace);
    is_one.then(|| text.to_owned()).ok_or("a name or id must have 1 to 64 bytes and no spaces")
}
