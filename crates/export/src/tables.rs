//! The tables' columns. They are released: a test compares them with the manual.

use ledger::{AccountId, AccountKind, Currency, OrderId};
use serde::{Deserialize, Serialize};

use crate::format::Column;
use crate::format::Value::{Date, Integer, Json, Money, Sum, Text, Time};
use crate::source::Posting;

pub(crate) struct Table<R: 'static> {
    pub(crate) name: &'static str,
    pub(crate) columns: &'static [Column<R>],
}

pub(crate) const NAMES: [&str; 3] = [POSTINGS.name, TRANSFERS.name, BALANCES.name];

const ID: Column<Posting> = ("posting_id", Text(|it| it.cursor.event(it.shard).to_string()));
const TRANSFER: Column<Posting> = ("transfer_id", Text(|it| it.transfer.to_string()));
const BOOKED_AT: Column<Posting> = ("booked_at", Time(|it| it.cursor.time_ms.cast_signed()));
const BOOKING_DATE: Column<Posting> = ("booking_date", Date(|it| it.booking_date));
const VALUE_DATE: Column<Posting> = ("value_date", Date(|it| it.value_date));
const KIND: Column<Posting> = ("kind", Text(|it| it.kind.to_string()));
const CURRENCY: Column<Posting> = ("currency", Text(|it| it.currency.code().to_owned()));
const REVERSES: Column<Posting> =
    ("reverses", Text(|it| it.reverses.map(|id| id.to_string()).unwrap_or_default()));
const MEMO: Column<Posting> = ("memo", Text(|it| it.annotation.memo.clone()));
const METADATA: Column<Posting> = ("metadata", Json(|it| it.annotation.metadata.clone()));

pub(crate) const POSTINGS: Table<Posting> = Table {
    name: "postings",
    columns: &[
        ID,
        TRANSFER,
        BOOKED_AT,
        BOOKING_DATE,
        VALUE_DATE,
        KIND,
        ("account", Text(|it| it.account.to_string())),
        ("counterparty", Text(|it| party(it.counterparty))),
        CURRENCY,
        ("amount", Money(|it| (it.amount, it.currency))),
        ("amount_minor", Integer(|it| it.amount)),
        ("balance", Money(|it| (it.balance, it.currency))),
        ("balance_minor", Integer(|it| it.balance)),
        REVERSES,
        MEMO,
        METADATA,
    ],
};

/// Has a row for each posting that [`stands_for_leg`].
pub(crate) const TRANSFERS: Table<Posting> = Table {
    name: "transfers",
    columns: &[
        ID,
        TRANSFER,
        BOOKED_AT,
        BOOKING_DATE,
        VALUE_DATE,
        KIND,
        ("payer", Text(|it| party(if it.amount < 0 { it.account } else { it.counterparty }))),
        ("payee", Text(|it| party(if it.amount < 0 { it.counterparty } else { it.account }))),
        CURRENCY,
        ("amount", Money(|it| (it.amount.saturating_abs(), it.currency))),
        ("amount_minor", Integer(|it| it.amount.saturating_abs())),
        REVERSES,
        MEMO,
        METADATA,
    ],
};

pub(crate) const BALANCES: Table<Balance> = Table {
    name: "balances",
    columns: &[
        ("booking_date", Date(|it| it.date)),
        ("account", Text(|it| AccountId::from_u128(it.account).to_string())),
        ("currency", Text(|it| it.currency.0.code().to_owned())),
        ("debits_minor", Sum(|it| it.debits)),
        ("credits_minor", Sum(|it| it.credits)),
        ("balance", Money(|it| (it.closing, it.currency.0))),
        ("balance_minor", Integer(|it| it.closing)),
    ],
};

/// A leg is listed by its debit, or by its credit if no tenant's account was debited.
pub(crate) fn stands_for_leg(posting: &Posting) -> bool {
    posting.amount < 0
        || &*posting.kind == "return"
        || AccountKind::reserves(posting.counterparty)
        || OrderId::credited_by(posting.counterparty).is_some()
}

/// The id of an account or an order, without its collection.
fn party(id: AccountId) -> String {
    if OrderId::credited_by(id).is_none() {
        return id.to_string();
    }
    wire::convert::counter_name(id).rsplit('/').take(1).collect()
}

/// An account's day so far.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Balance {
    date: u16,
    account: u128,
    currency: SavedCurrency,
    debits: i128,
    credits: i128,
    closing: i64,
}

impl Balance {
    pub(crate) const fn empty(first: &Posting) -> Self {
        let (account, currency) = (first.account.to_u128(), SavedCurrency(first.currency));
        Self { date: first.booking_date, account, currency, debits: 0, credits: 0, closing: 0 }
    }

    pub(crate) fn add(&mut self, posting: &Posting) {
        let side = if posting.amount < 0 { &mut self.debits } else { &mut self.credits };
        *side = side.saturating_add(posting.amount.unsigned_abs().into());
        self.closing = posting.balance;
    }
}

#[derive(Clone, Copy)]
struct SavedCurrency(Currency);

impl Serialize for SavedCurrency {
    fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        self.0.number().serialize(to)
    }
}

impl<'de> Deserialize<'de> for SavedCurrency {
    fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Currency::from_number(u16::deserialize(from)?).map(Self).map_err(serde::de::Error::custom)
    }
}
