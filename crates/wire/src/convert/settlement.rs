//! Converts an operator's request to settle a bank's day to a ledger command.

use ledger::{Command, TenantId, Time};
use products::BusinessDate;
use products::repayment::{Bank, SETTLE_DAYS_MAX, settlement};

use super::answers::Made;
use super::derive::settlement_id;
use super::fields::Fields;
use super::invalid;
use super::names::key;
use super::refusal::Refusal;
use super::repayments::Banks;
use super::requests::{Intent, intent};
use crate::proto::v1;

/// Parses a request to settle one side of a bank's day. A bank settles for all tenants at once, so
/// the order is the operator's.
///
/// # Errors
/// If a field is invalid, the bank is unknown or the key is missing. The day must have ended, and
/// be at most [`SETTLE_DAYS_MAX`] days ago.
pub fn bank_settlement(
    asked: &v1::SettleBankDayRequest,
    banks: &Banks,
    now: Time,
) -> Result<Intent, Refusal> {
    let (key, tenant) = (key(&asked.idempotency_key)?, TenantId(0));
    let mut fields = Fields::of(tenant);
    let bank = banks.named(&mut fields, "bank", &asked.bank);
    let age = |date| u64::from(BusinessDate::at(now).days_since(date));
    let date = asked.date.parse().ok().filter(|date| (1..=SETTLE_DAYS_MAX).contains(&age(*date)));
    if date.is_none() {
        let expected = format!("a date 1 to {SETTLE_DAYS_MAX} days ago, as YYYY-MM-DD");
        fields.wrong(
            "date",
            invalid::text(&asked.date, "is not a day that can be settled", expected),
        );
    }
    let money = fields.money(asked.amount.as_ref());
    let ((bank, date), (amount, currency)) = fields.done(bank.zip(date).zip(money))?;

    let side = if asked.is_funding { Bank::Payers } else { Bank::Cards };
    let order = settlement_id(bank.number, side, date, currency);
    let terms = settlement(order, bank.number, side, date, amount).encode();
    let make = intent(key, tenant, Command::Make { order, currency, terms, seed: [0; 32] });
    Ok(Intent { made: Some(Made::Repayment(order.into())), ..make })
}
