//! A fast path for decoding the record that delivers a transfer or a share from another group. The
//! codec would check bounds and limits on each of its twenty fields.

use crate::model::amount::{Amount, Currency};
use crate::model::id::{AccountId, TenantId, Time, TransferId};
use crate::model::key::Key;
use crate::model::posting::JournalKind;
use crate::model::value_date::ValueDate;
use crate::protocol::batch::{Command, Request};
use crate::protocol::message::Message;
use crate::protocol::message::payment::{Origin, Payment};

/// The numbers of the command and of the message.
const DELIVER: u32 = 11;
const PAY: u32 = 0;

/// The length of the record before the payment's optional fields.
const FIXED_BYTES: usize = 124;

/// The bits that mark two of those fields.
const HAS_ORIGIN: u8 = 1 << 1;
const HAS_SENT_ON: u8 = 1 << 4;

/// `None` leaves the record to the codec.
#[inline]
pub(super) fn get(record: &[u8]) -> Option<Request> {
    let (fixed, optional) = record.split_first_chunk::<FIXED_BYTES>()?;
    let from = &mut fixed.as_slice();
    let key = Key::from_u128(u128::from_le_bytes(take(from)?));
    let tenant = TenantId(u32::from_le_bytes(take(from)?));
    if u32::from_le_bytes(take(from)?) != DELIVER {
        return None;
    }
    let (books, sender) = (account(from)?, u16::from_le_bytes(take(from)?));
    let (acked, [has_message]) = (u64::from_le_bytes(take(from)?), take(from)?);
    let number = u64::from_le_bytes(take(from)?);
    if has_message != 1 || u32::from_le_bytes(take(from)?) != PAY {
        return None;
    }
    let message = Some((number, Message::Pay(payment(from, optional)?)));
    Some(Request { key, tenant, command: Command::Deliver { books, from: sender, acked, message } })
}

#[inline(always)]
fn payment(from: &mut &[u8], mut optional: &[u8]) -> Option<Payment> {
    let transfer = TransferId {
        shard: u16::from_le_bytes(take(from)?),
        index: u64::from_le_bytes(take(from)?),
        position: u16::from_le_bytes(take(from)?),
    };
    let (debit, credit) = (account(from)?, account(from)?);
    let amount = Amount::checked(u64::from_le_bytes(take(from)?))?;
    let currency = Currency::by_number(u16::from_le_bytes(take(from)?))?;
    let kind = u32::from_le_bytes(take(from)?);
    let kinds = [JournalKind::Transfer, JournalKind::Order];
    let kind = kinds.into_iter().find(|it| *it as u32 == kind)?;
    let [leg, is_whole @ ..=1, tag] = take(from)? else { return None };
    let mut origin = None;
    if tag == HAS_ORIGIN | HAS_SENT_ON {
        let tenant = TenantId(u32::from_le_bytes(take(&mut optional)?));
        origin = Some(Origin { tenant, agreed_at: Time(u64::from_le_bytes(take(&mut optional)?)) });
    } else if tag != HAS_SENT_ON {
        return None;
    }
    let days = u16::from_le_bytes(optional.try_into().ok()?);
    (days > 0).then(|| Payment {
        transfer,
        debit,
        credit,
        amount,
        currency,
        kind,
        leg,
        is_whole: is_whole == 1,
        reverses: None,
        origin,
        financing: None,
        value_date: None,
        sent_on: Some(ValueDate::from_days(days.into())),
    })
}

#[inline(always)]
fn account(from: &mut &[u8]) -> Option<AccountId> {
    Some(AccountId::from_u128(u128::from_le_bytes(take(from)?)))
}

#[inline(always)]
fn take<const N: usize>(from: &mut &[u8]) -> Option<[u8; N]> {
    let (field, rest) = from.split_first_chunk()?;
    *from = rest;
    Some(*field)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::codec;

    prop_compose! {
        fn deliveries()(
            (key, tenant, books, from, acked, number) in any::<(u128, u32, u128, u16, u64, u64)>(),
            (shard, index, position, debit, credit) in any::<(u16, u64, u16, u128, u128)>(),
            (leg, is_whole, origin) in any::<(u8, bool, Option<(u32, u64)>)>(),
            minor in 1..1_000_000_u64,
            days in 1..300_u64,
        ) -> Request {
            let payment = Payment {
                transfer: TransferId { shard, index, position },
                debit: AccountId::from_u128(debit),
                credit: AccountId::from_u128(credit),
                amount: Amount::from_minor(minor).unwrap(),
                currency: Currency::CNY,
                kind: if is_whole { JournalKind::Transfer } else { JournalKind::Order },
                leg,
                is_whole,
                reverses: None,
                origin: origin.map(|(it, at)| Origin { tenant: TenantId(it), agreed_at: Time(at) }),
                financing: None,
                value_date: None,
                sent_on: Some(ValueDate::from_days(days)),
            };
            let (books, message) = (AccountId::from_u128(books), Some((number, Message::Pay(payment))));
            let command = Command::Deliver { books, from, acked, message };
            Request { key: Key::from_u128(key), tenant: TenantId(tenant), command }
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]

        #[test]
        fn the_codec_reads_the_same_also_from_damaged_bytes(request in deliveries(), noise: u8) {
            let mut record = Vec::new();
            codec::put_hot(&request, &mut record);
            prop_assert_eq!(get(&record), Some(request));
            let mut damaged = vec![[record.as_slice(), &[noise]].concat()];
            for place in 0..record.len() {
                damaged.push(record[..place].to_vec());
                for byte in [0, 1, 2, noise] {
                    let mut changed = record.clone();
                    changed[place] = byte;
                    damaged.push(changed);
                }
            }
            for record in damaged {
                if let Some(read) = get(&record) {
                    prop_assert_eq!(Some(read), codec::get_hot(&record).ok());
                }
            }
        }
    }
}
