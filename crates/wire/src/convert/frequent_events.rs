//! Encodes postings and the events of envelopes without building a `v1::Event`, which has dozens of other fields. They are nearly all
//! of a busy feed. The bytes equal those of the generic path.

use ledger::{AccountId, Currency, Event, EventId};
use products::{EventKind, WholeEvent};
use prost::encoding::{WireType, encode_key, encode_varint, int32, message};

use super::answers::timestamp;
use super::envelopes::money;
use super::events::word;
use super::names::{account_name, counter_name, transfer_name};
use super::posting_kind::PostingKind;

/// The numbers of `v1::Event`'s fields.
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
}

/// Appends an event that has no metadata and no value date. Returns `false`, and appends nothing, if it is of another kind.
pub(super) fn put(
    (id, event): (EventId, &Event),
    (account, currency): (AccountId, Currency),
    memo: &str,
    to: &mut Vec<u8>,
) -> bool {
    let whole = EventKind::read_whole(&event.what).filter(|it| it.number.is_empty());
    let Some(WholeEvent { kind, details: None, .. }) = whole else { return false };
    let (subject, amount) = match kind {
        EventKind::Posted { transfer, amount, .. } => (transfer_name(transfer), amount),
        EventKind::EnvelopeCreated { total: amount }
        | EventKind::EnvelopePaid { total: amount }
        | EventKind::EnvelopeOpened { share: amount }
        | EventKind::EnvelopeEmptied { total: amount } => {
            (counter_name(event.order.payee()), amount.minor())
        }
        _ => return false,
    };
    let [mut shard, mut index, mut number, mut at] = [itoa::Buffer::new(); 4];
    let (shard, index) = (shard.format(id.shard), index.format(id.place.index));
    let (number, at) = (number.format(id.place.number), at.format(id.at.0));
    put_text(field::ID, &["evt_", shard, "-", index, "-", number, "-", at], to);
    put_text(field::TYPE, &["paycore.", &word(&kind), ".v1"], to);
    put_text(field::SUBJECT, &[&subject], to);
    put_text(field::ACCOUNT, &[&account_name(account)], to);
    message::encode(field::TIME, &timestamp(event.at), to);
    message::encode(field::AMOUNT, &money(currency, amount), to);
    if let EventKind::Posted { kind, counter, balance, .. } = kind {
        put_text(field::COUNTER_ACCOUNT, &[&counter_name(counter)], to);
        if let Ok(balance) = super::reads::money(currency, balance) {
            message::encode(field::BALANCE, &balance, to);
        }
        int32::encode(field::KIND, &PostingKind::of(kind, counter).listed.into(), to);
    }
    if !memo.is_empty() {
        put_text(field::MEMO, &[memo], to);
    }
    true
}

fn put_text(field: u32, pieces: &[&str], to: &mut Vec<u8>) {
    encode_key(field, WireType::LengthDelimited, to);
    encode_varint(pieces.iter().map(|piece| piece.len() as u64).sum(), to);
    pieces.iter().for_each(|piece| to.extend_from_slice(piece.as_bytes()));
}

#[cfg(test)]
mod tests {
    use ledger::{Amount, EventPlace, JournalKind, OrderId, Time, TransferId, codec};
    use prost::Message;

    use super::*;
    use crate::proto::v1;

    #[test]
    fn the_bytes_are_those_of_the_generic_path() {
        let (account, counter) = (AccountId::from_u128(7), AccountId::from_u128(9));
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
        let at = Time(1_767_225_600_123);
        let id = EventId { shard: 3, place: EventPlace { index: 70_001, number: 65_537 }, at };
        for (kind, memo) in kinds.iter().flat_map(|kind| [(kind, ""), (kind, "新年快乐")]) {
            let (mut what, mut bytes) = (Vec::new(), Vec::new());
            codec::put_hot(kind, &mut what);
            let event = Event { order: OrderId::from_u128(11), at, what: what.into() };
            assert!(put((id, &event), (account, Currency::CNY), memo, &mut bytes), "{kind:?}");
            let generic = crate::convert::event((id, &event), (account, Currency::CNY));
            let generic = v1::Event { memo: memo.to_owned(), ..generic };
            assert_eq!(bytes, generic.encode_to_vec(), "{generic:?}");
        }
    }
}
