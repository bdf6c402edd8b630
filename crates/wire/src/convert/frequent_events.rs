//! Encodes postings and the events of envelopes without building a `v1::Event`, which has dozens of other fields. They are nearly all
//! of a busy feed. The bytes equal those of the generic path.

use ledger::{AccountId, Currency, Event, EventId};
use products::EventKind;
use prost::Message;
use prost::encoding::{WireType, encode_key, encode_varint, int32, int64};

use super::answers::timestamp;
use super::events::word;
use super::names::{put_account_name, put_counter_name, spell_transfer_name};
use super::posting_kind::PostingKind;

/// The numbers of `v1::Event`'s fields, and then of `v1::Money`'s.
mod field {
    pub(super) const ID: u32 = 1;
    pub(super) const TYPE: u32 = 2;
    pub(super) const SUBJECT: u32 = 3;
    pub(super) const ACCOUNT: u32 = 4;
    pub(super) const TIME: u32 = 5;
    pub(super) const AMOUNT: u32 = 6;
    pub(super) const COUNTER_ACCOUNT: u32 = 14;
    pub(super) const BALANCE: u32 = 15;
    pub(super) const KIND: u32 = 16;
    pub(super) const MEMO: u32 = 30;

    pub(super) const CURRENCY_CODE: u32 = 1;
    pub(super) const UNITS_MINOR: u32 = 2;
}

/// Appends an event that has only its kind, and perhaps a memo. Returns `false`, and appends nothing, if it is of another kind.
pub(super) fn put(
    (id, event): (EventId, &Event),
    kind: &EventKind,
    (account, currency): (AccountId, Currency),
    memo: &str,
    to: &mut Vec<u8>,
) -> bool {
    let (transfer, amount) = match *kind {
        EventKind::Posted { transfer, amount, .. } => (Some(transfer), amount),
        EventKind::EnvelopeCreated { total: amount }
        | EventKind::EnvelopePaid { total: amount }
        | EventKind::EnvelopeOpened { share: amount }
        | EventKind::EnvelopeEmptied { total: amount } => (None, amount.minor()),
        _ => return false,
    };
    put_short(field::ID, to, |to| {
        put_number(b"evt_", id.shard, to);
        put_number(b"-", id.place.index, to);
        put_number(b"-", id.place.number, to);
        put_number(b"-", id.at.0, to);
    });
    put_short(field::TYPE, to, |to| {
        to.extend_from_slice(b"paycore.");
        to.extend_from_slice(word(kind).as_bytes());
        to.extend_from_slice(b".v1");
    });
    put_short(field::SUBJECT, to, |to| match transfer {
        Some(id) => spell_transfer_name(id, |piece| to.extend_from_slice(piece.as_bytes())),
        None => put_counter_name(event.order.payee(), to),
    });
    put_short(field::ACCOUNT, to, |to| put_account_name(account, to));
    put_short(field::TIME, to, |to| timestamp(event.at).encode_raw(to));
    let code = currency.code();
    put_money(field::AMOUNT, code, amount.into(), to);
    if let EventKind::Posted { kind, counter, balance, .. } = *kind {
        put_short(field::COUNTER_ACCOUNT, to, |to| put_counter_name(counter, to));
        put_money(field::BALANCE, code, balance, to);
        int32::encode(field::KIND, &PostingKind::of(kind, counter).listed.into(), to);
    }
    if !memo.is_empty() {
        encode_key(field::MEMO, WireType::LengthDelimited, to);
        encode_varint(memo.len() as u64, to);
        to.extend_from_slice(memo.as_bytes());
    }
    true
}

/// Appends a field of fewer than 128 bytes. Its length takes one byte, and so need not be known in advance.
#[inline(always)]
fn put_short(field: u32, to: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) {
    encode_key(field, WireType::LengthDelimited, to);
    let start = to.len();
    to.push(0);
    write(to);
    if let Some([length, value @ ..]) = to.get_mut(start..) {
        *length = i8::try_from(value.len()).expect("names and numbers are short").cast_unsigned();
    }
}

#[inline(always)]
fn put_number(before: &[u8], number: impl itoa::Integer, to: &mut Vec<u8>) {
    to.extend_from_slice(before);
    to.extend_from_slice(itoa::Buffer::new().format(number).as_bytes());
}

/// Appends a `v1::Money`, unless the amount does not fit one.
#[inline(always)]
fn put_money(field: u32, code: &str, minor: i128, to: &mut Vec<u8>) {
    let Ok(minor) = i64::try_from(minor) else { return };
    put_short(field, to, |to| {
        put_short(field::CURRENCY_CODE, to, |to| to.extend_from_slice(code.as_bytes()));
        if minor != 0 {
            int64::encode(field::UNITS_MINOR, &minor, to);
        }
    });
}

#[cfg(test)]
mod tests {
    use ledger::{AccountKind, Amount, EventPlace, JournalKind, OrderId, Time, TransferId, codec};

    use super::*;
    use crate::proto::v1;

    #[test]
    fn the_bytes_are_those_of_the_generic_path() {
        let account = AccountId::from_u128(7);
        let order = |kind| OrderId::new(kind, 11 << 20, account.slot());
        compare(account, OrderId::from_u128(11), Time(1_767_225_600_123));
        compare(account, order(AccountKind::Envelope), Time(1_767_225_600_000));
        compare(account, order(AccountKind::Charge), Time(0));
    }

    fn compare(account: AccountId, order: OrderId, at: Time) {
        let counter = order.payee();
        let transfer = TransferId { shard: 3, index: 1 << 40, position: 12 };
        let posted = |kind, is_credit, balance| EventKind::Posted {
            transfer,
            kind,
            is_credit,
            counter,
            amount: 888,
            balance,
        };
        let amount = Amount::from_minor(666).unwrap();
        let kinds = [
            posted(JournalKind::Opening, true, 888),
            posted(JournalKind::Transfer, false, 0),
            posted(JournalKind::Order, true, -5),
            posted(JournalKind::Transaction, true, i128::MAX),
            EventKind::EnvelopeCreated { total: amount },
            EventKind::EnvelopePaid { total: amount },
            EventKind::EnvelopeOpened { share: amount },
            EventKind::EnvelopeEmptied { total: amount },
        ];
        let id = EventId { shard: 3, place: EventPlace { index: 70_001, number: 65_537 }, at };
        for (kind, memo) in kinds.iter().flat_map(|kind| [(kind, ""), (kind, "新年快乐")]) {
            let (mut what, mut bytes) = (Vec::new(), Vec::new());
            codec::put_hot(kind, &mut what);
            let event = Event { order, at, what: what.into() };
            assert!(
                put((id, &event), kind, (account, Currency::CNY), memo, &mut bytes),
                "{kind:?}"
            );
            let generic = crate::convert::event((id, &event), (account, Currency::CNY));
            let generic = v1::Event { memo: memo.to_owned(), ..generic };
            assert_eq!(bytes, generic.encode_to_vec(), "{generic:?}");
        }
    }
}
