//! Bank settlement 清算. On the next day, the totals of a bank's daily file move between its clearing
//! accounts and the reserve.
//!
//! ```text
//! card debits    Dr reserve, Cr bank receivable
//! payouts        Dr bank payable, Cr reserve
//! ```
//!
//! Each side of a day is one order. Its id is derived from the bank, the day and the currency, so
//! it is booked once. The order is on one shard, regardless of which shards booked the payments.
//! The balance of a bank's clearing accounts, summed over all shards, is what the bank has not
//! settled yet.

use ledger::{
    AccountId, AccountKind, Amount, Clearing, Currency, Movement, Order, OrderId, RETENTION_MS,
    Rejection, Step, Time, codec,
};

use super::course::Bank;
use super::order::{BankCard, Body, DAY_MS, Terms};
use crate::event::repayment::Kind;
use crate::model::calendar::BusinessDate;

/// How many days back a day can be settled. The ledger must still retain an earlier settlement of
/// that day.
pub const SETTLE_DAYS_MAX: u64 = RETENTION_MS / DAY_MS - 1;

/// The terms of the order that settles one side of a bank's day. The date is stored in the card
/// token's field.
#[must_use]
pub fn settlement(
    order: OrderId,
    bank: u16,
    side: Bank,
    date: BusinessDate,
    amount: Amount,
) -> Terms {
    let day = Some(BankCard { bank, card: date.to_string(), window_ms: 1 });
    let (from, to) = if side == Bank::Payers { (day, None) } else { (None, day) };
    let (kind, account) = (Kind::Settlement, AccountId::in_slot(0, order.slot()));
    Terms { kind, account, amount, fee: 0, from, to, payee: None, counted: None }
}

/// Whether an existing order is a settlement with exactly these terms.
pub(super) fn is_settled_as(order: &Order, currency: Currency, terms: &[u8]) -> bool {
    let settled = Body::of(order).terms;
    settled.kind == Kind::Settlement
        && order.currency == currency
        && codec::get_hot::<Terms>(terms).is_ok_and(|asked| asked == settled)
}

/// Rejects a future day, and a day whose settlement may no longer be retained.
pub(super) fn check(Terms { from, to, payee, .. }: &Terms, now: Time) -> Result<(), Rejection> {
    let today = BusinessDate::at(now);
    let date = from.as_ref().or(to.as_ref()).and_then(|day| day.card.parse::<BusinessDate>().ok());
    let is_recent = |date| date <= today && u64::from(today.days_since(date)) <= SETTLE_DAYS_MAX;
    if payee.is_none() && date.is_some_and(is_recent) {
        return Ok(());
    }
    Err(Rejection::InvalidCommand)
}

pub(super) fn settled(Terms { from, to, amount, .. }: &Terms) -> Step {
    let taken =
        from.iter().map(|day| (AccountKind::Reserve(day.bank), AccountKind::BankIn(day.bank)));
    let paid =
        to.iter().map(|day| (AccountKind::BankOut(day.bank), AccountKind::Reserve(day.bank)));
    let clear =
        |(debit, credit)| Clearing { debit: Some(debit), credit: Some(credit), amount: *amount };
    Step::END.post(Movement::clear(taken.chain(paid).map(clear)))
}
