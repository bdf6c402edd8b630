//! A fast path for encoding and decoding a transfer's record. Nearly all records are transfers and
//! have a fixed length, so this skips the codec's bounds check on each field.

use crate::model::amount::{Amount, Currency};
use crate::model::id::{AccountId, TenantId};
use crate::model::key::Key;
use crate::protocol::batch::{Command, Request};

/// The command's number.
const TRANSFER: u32 = 4;

/// The record's length.
const BYTES: usize = 66;

/// Appends the same bytes as the codec. Returns `None` and appends nothing for any other request.
pub(super) fn put(request: &Request, to: &mut Vec<u8>) -> Option<()> {
    let Request { key, tenant, command } = request;
    let Command::Transfer { debit, credit, amount, currency } = command else { return None };
    let mut record = [0; BYTES];
    let mut rest = record.as_mut_slice();
    let mut put = |field: &[u8]| {
        let (place, behind) = std::mem::take(&mut rest).split_at_mut(field.len());
        place.copy_from_slice(field);
        rest = behind;
    };
    put(&key.to_u128().to_le_bytes());
    put(&tenant.0.to_le_bytes());
    put(&TRANSFER.to_le_bytes());
    put(&debit.to_u128().to_le_bytes());
    put(&credit.to_u128().to_le_bytes());
    put(&amount.minor().to_le_bytes());
    put(&currency.number().to_le_bytes());
    to.extend_from_slice(&record);
    Some(())
}

/// `None` if the record is not a valid transfer.
#[inline]
pub(super) fn get(record: &[u8]) -> Option<Request> {
    let record: &[u8; BYTES] = record.try_into().ok()?;
    let (key, rest) = record.split_first_chunk()?;
    let (tenant, rest) = rest.split_first_chunk()?;
    let (command, rest) = rest.split_first_chunk()?;
    let (debit, rest) = rest.split_first_chunk()?;
    let (credit, rest) = rest.split_first_chunk()?;
    let (amount, rest) = rest.split_first_chunk()?;
    let currency = rest.first_chunk()?;
    if u32::from_le_bytes(*command) != TRANSFER {
        return None;
    }
    let command = Command::Transfer {
        debit: AccountId::from_u128(u128::from_le_bytes(*debit)),
        credit: AccountId::from_u128(u128::from_le_bytes(*credit)),
        amount: Amount::from_minor(u64::from_le_bytes(*amount)).ok()?,
        currency: Currency::from_number(u16::from_le_bytes(*currency)).ok()?,
    };
    let key = Key::from_u128(u128::from_le_bytes(*key));
    Some(Request { key, tenant: TenantId(u32::from_le_bytes(*tenant)), command })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::codec;

    proptest! {
        /// The fast path and the codec agree on any bytes, in both directions.
        #[test]
        fn the_codec_reads_and_writes_the_same(
            fields in any::<(u128, u32, u128, u128)>(),
            command in prop_oneof![8 => Just(TRANSFER), 1 => 0..20_u32],
            amount in prop_oneof![4 => 1..1_000_000_u64, 1 => any::<u64>()],
            currency in prop_oneof![4 => Just(156), 2 => Just(840), 1 => any::<u16>()],
            length in prop_oneof![8 => Just(BYTES), 1 => 0..BYTES],
        ) {
            let (key, tenant, debit, credit) = fields;
            let mut record = Vec::new();
            codec::put_hot(&((key, tenant, command), (debit, credit, amount, currency)), &mut record);
            prop_assert_eq!(record.len(), BYTES);
            record.truncate(length);
            let meant = codec::get_hot::<Request>(&record).ok();
            let meant = meant.filter(|read| matches!(read.command, Command::Transfer { .. }));
            prop_assert_eq!(&get(&record), &meant);
            if let Some(request) = meant {
                let mut written = Vec::new();
                prop_assert_eq!(put(&request, &mut written), Some(()));
                prop_assert_eq!(written, record);
            }
        }
    }
}
