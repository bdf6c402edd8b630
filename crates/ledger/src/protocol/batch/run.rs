//! Runs of payments in the log, from feature level 5.
//!
//! A channel's consecutive payments mostly differ only in their transfer, accounts and amount. The first is an ordinary record,
//! and those that follow take a third of its bytes. A run decodes to the requests that the records would, each with a position
//! of its own, so apply does not know of runs.
//!
//! ```text
//! run    2^15 + count 2 · then `count` items
//! item   steps since the payment before 4 · position 2 · debit 16 · credit 16 · amount 8
//! ```
//!
//! No record is long enough to begin like a run. So whatever reads single records, such as a gateway's frame, refuses one.

use super::{BatchError, Command, RECORD_BYTES_MAX, Request, put_record};
use crate::model::amount::Amount;
use crate::model::id::{AccountId, TenantId};
use crate::model::key::Key;
use crate::protocol::message::Message;
use crate::protocol::message::payment::Payment;

const MARK: u16 = 1 << 15;

const _: () = assert!(RECORD_BYTES_MAX < MARK as usize, "a length is no mark");

const ITEM_BYTES: usize = 46;

type Item = [u8; ITEM_BYTES];

/// A request that delivers a payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Delivery {
    key: Key,
    tenant: TenantId,
    books: AccountId,
    from: u16,
    acked: u64,
    number: u64,
    payment: Payment,
}

impl Delivery {
    fn of(Request { key, tenant, command }: &Request) -> Option<Self> {
        let Command::Deliver { books, from, acked, message: Some((number, Message::Pay(payment))) } =
            *command
        else {
            return None;
        };
        Some(Self { key: *key, tenant: *tenant, books, from, acked, number, payment })
    }

    #[inline(always)]
    pub(super) const fn request(&self) -> Request {
        let Self { key, tenant, books, from, acked, number, payment } = *self;
        let message = Some((number, Message::Pay(payment)));
        Request { key, tenant, command: Command::Deliver { books, from, acked, message } }
    }

    /// Becomes the channel's next delivery.
    #[inline(always)]
    pub(super) fn advance(&mut self, item: &Item) -> Option<()> {
        let (steps, rest) = item.split_first_chunk()?;
        let (position, rest) = rest.split_first_chunk()?;
        let (debit, rest) = rest.split_first_chunk()?;
        let (credit, rest) = rest.split_first_chunk()?;
        let Payment { transfer, .. } = &mut self.payment;
        transfer.index = transfer.index.checked_add(u32::from_le_bytes(*steps).into())?;
        transfer.position = u16::from_le_bytes(*position);
        self.payment.debit = AccountId::from_u128(u128::from_le_bytes(*debit));
        self.payment.credit = AccountId::from_u128(u128::from_le_bytes(*credit));
        self.payment.amount = Amount::checked(u64::from_le_bytes(*rest.first_chunk()?))?;
        self.number = self.number.checked_add(1)?;
        Some(())
    }

    /// The item that decodes to this delivery after another, if there is one.
    fn item_after(&self, mut before: Self) -> Option<Item> {
        let Payment { transfer, debit, credit, amount, .. } = self.payment;
        let steps =
            u32::try_from(transfer.index.checked_sub(before.payment.transfer.index)?).ok()?;
        let mut item = [0; ITEM_BYTES];
        let mut rest = item.as_mut_slice();
        let mut put = |field: &[u8]| {
            rest.split_off_mut(..field.len()).map(|place| place.copy_from_slice(field))
        };
        put(&steps.to_le_bytes())?;
        put(&transfer.position.to_le_bytes())?;
        put(&debit.to_u128().to_le_bytes())?;
        put(&credit.to_u128().to_le_bytes())?;
        put(&amount.minor().to_le_bytes())?;
        before.advance(&item)?;
        (before == *self).then_some(item)
    }
}

/// Takes the run that follows a request from the front of `bytes`, if there is one.
#[inline]
pub(super) fn split<'a>(
    request: &Request,
    bytes: &mut &'a [u8],
) -> Result<Option<(Delivery, &'a [Item])>, BatchError> {
    let Some((head, rest)) = bytes.split_first_chunk() else { return Ok(None) };
    let Some(count) = u16::from_le_bytes(*head).checked_sub(MARK) else { return Ok(None) };
    let Some(first) = Delivery::of(request) else { return Ok(None) };
    let len = usize::from(count).saturating_mul(ITEM_BYTES);
    let (items, rest) = rest.split_at_checked(len).ok_or(BatchError::Short)?;
    *bytes = rest;
    Ok(Some((first, items.as_chunks().0)))
}

/// Encodes requests for the log, and joins each channel's payments into runs.
#[derive(Debug, Default)]
pub struct RunWriter {
    bytes: Vec<u8>,
    last: Option<Delivery>,
    /// Where the last record ends, and so where its run begins.
    record_end: usize,
}

impl RunWriter {
    /// Appends a request. `may_join` is whether its sender has [`crate::Feature::PaymentRuns`].
    ///
    /// # Errors
    /// As [`put_record`].
    pub fn push(&mut self, request: &Request, may_join: bool) -> Result<(), BatchError> {
        let next = Delivery::of(request).filter(|_| may_join);
        let item = next.zip(self.last).and_then(|(next, last)| next.item_after(last));
        if item.and_then(|item| self.join(&item)).is_none() {
            put_record(request, &mut self.bytes)?;
            self.record_end = self.bytes.len();
        }
        self.last = next;
        Ok(())
    }

    /// `None` if the run is full.
    fn join(&mut self, item: &Item) -> Option<()> {
        if self.bytes.len() == self.record_end {
            self.bytes.extend_from_slice(&MARK.to_le_bytes());
        }
        let head = self.bytes.get_mut(self.record_end..)?.first_chunk_mut()?;
        *head = u16::from_le_bytes(*head).checked_add(1)?.to_le_bytes();
        self.bytes.extend_from_slice(item);
        Some(())
    }

    #[must_use]
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::model::amount::Currency;
    use crate::model::id::{Time, TransferId};
    use crate::model::posting::JournalKind;
    use crate::protocol::batch::{read_requests, records};
    use crate::protocol::message::payment::Origin;

    /// Deliveries that mostly continue each other. Each `change` below 9 breaks the run in another way.
    fn deliveries(changes: &[(u8, u16, u128)]) -> Vec<Request> {
        let account = AccountId::from_u128;
        let payment = Payment {
            transfer: TransferId { shard: 1, index: 1 << 20, position: 0 },
            debit: account(1),
            credit: account(2),
            amount: Amount::from_minor(1).unwrap(),
            currency: Currency::CNY,
            kind: JournalKind::Transfer,
            leg: 0,
            is_whole: true,
            reverses: None,
            origin: None,
            financing: None,
            value_date: None,
            sent_on: None,
        };
        let (key, tenant, books) = (Key::from_u128(0), TenantId(0), account(0));
        let mut it = Delivery { key, tenant, books, from: 1, acked: 0, number: 0, payment };
        let next = |&(change, position, id): &(u8, u16, u128)| {
            let Payment { transfer, origin, .. } = &mut it.payment;
            it.number = it.number.wrapping_add(1);
            (transfer.index, transfer.position) = (transfer.index.wrapping_add(1), position);
            match change {
                0 => it.number = it.number.wrapping_add(1),
                1 => it.acked = it.acked.wrapping_add(1),
                2 => it.books = account(id),
                3 => it.from = it.from.wrapping_add(1),
                4 => transfer.index = transfer.index.wrapping_add(1 << 32),
                5 => transfer.index = transfer.index.wrapping_sub(2),
                6 => *origin = Some(Origin { tenant, agreed_at: Time(position.into()) }),
                7 => it.payment.is_whole ^= true,
                8 => return Request { key, tenant, command: Command::Close { account: books } },
                _ => {}
            }
            (it.payment.debit, it.payment.credit) = (account(id), account(!id));
            it.payment.amount = Amount::from_minor(u64::from(position) | 1).unwrap();
            it.request()
        };
        changes.iter().map(next).collect()
    }

    fn written(requests: &[Request], may_join: bool) -> Vec<u8> {
        let mut writer = RunWriter::default();
        requests.iter().for_each(|request| writer.push(request, may_join).unwrap());
        writer.bytes
    }

    fn read(bytes: &[u8], max: usize) -> Result<Vec<Request>, BatchError> {
        let mut requests = Vec::new();
        read_requests(bytes, max, |request, _| requests.push(request)).map(|_| requests)
    }

    proptest! {
        #[test]
        fn runs_decode_to_the_requests_of_their_records(
            changes in prop::collection::vec((0..30_u8, any::<u16>(), any::<u128>()), 1..40),
        ) {
            let requests = deliveries(&changes);
            let bytes = written(&requests, true);
            prop_assert_eq!(read(&bytes, requests.len().saturating_sub(1)), Err(BatchError::TooLarge));
            prop_assert_eq!(read(bytes.split_last().unwrap().1, requests.len()), Err(BatchError::Short));
            prop_assert_eq!(read(&bytes, requests.len()), Ok(requests));
        }
    }

    #[test]
    fn only_a_sender_with_the_feature_joins_payments() {
        let requests = deliveries(&[(9, 1, 1); 5]);
        let (first, joined) = (written(&requests[..1], true), written(&requests, true));
        assert_eq!(written(&requests, false).len(), 5 * first.len());
        assert_eq!(joined.len(), first.len() + 2 + 4 * ITEM_BYTES);
        assert!(records(&joined).any(|record| record.is_err()), "a frame may hold no run");
        assert_eq!(read(&joined[first.len()..], 9), Err(BatchError::TooLarge), "it has no head");
    }
}
