//! The compact pages of `ExportPostings`.

use bytes::Bytes;
use ledger::{
    AccountId, Annotation, Currency, Posting, Sequence, TenantId, Time, TransferId, ValueDate,
};
use prost::Message as _;

use super::posting_kind::PostingKind;
use crate::proto::v1;

/// With this much text and 8,192 rows, a page still fits into a gRPC message.
const TEXT_BYTES_MAX: usize = 1 << 20;

/// A page that a shard is filling.
#[derive(Debug, Default)]
pub struct ExportPage<'a> {
    shard: u16,
    rows: Vec<v1::ExportedPosting>,
    kinds: Vec<PostingKind>,
    currencies: Vec<Currency>,
    annotations: Vec<&'a Annotation>,
    text_bytes: usize,
}

impl<'a> ExportPage<'a> {
    #[must_use]
    pub fn new(shard: u16, capacity: usize) -> Self {
        Self { shard, rows: Vec::with_capacity(capacity), ..Self::default() }
    }

    #[must_use]
    pub const fn is_full(&self) -> bool {
        self.text_bytes >= TEXT_BYTES_MAX
    }

    /// `None` if an amount exceeds 64 bits, which the limits of a tenant's account rule out.
    #[must_use]
    pub fn push(
        &mut self,
        posting: &Posting,
        currency: Currency,
        value_date: Option<ValueDate>,
        annotation: Option<&'a Annotation>,
    ) -> Option<()> {
        // Neighbours often share one: both sides of a transfer, or the rows of an import.
        if let Some(new) = annotation.filter(|it| self.annotations.last() != Some(it)) {
            self.text_bytes = self.text_bytes.saturating_add(new.text_bytes());
            self.annotations.push(new);
        }
        let last_annotation = self.annotations.len().saturating_sub(1).try_into().ok()?;
        let Sequence { at, index, number } = posting.sequence();
        let (account_high, account_low) = halves(posting.key.account);
        let (counterparty_high, counterparty_low) = halves(posting.counter);
        let amount = i64::try_from(posting.amount).ok()?;
        self.rows.push(v1::ExportedPosting {
            cursor: Some(v1::ExportCursor { time_ms: at.0, index, number }),
            account_high,
            account_low,
            counterparty_high,
            counterparty_low,
            amount: if posting.key.is_credit() { amount } else { amount.checked_neg()? },
            balance: posting.balance.try_into().ok()?,
            booking_date: ValueDate::at(at).days().into(),
            value_date: value_date.map(|date| date.days().into()),
            transfer: Some(transfer(posting.transfer(self.shard))),
            reverses: posting.reverses.map(transfer),
            kind: intern(&mut self.kinds, PostingKind::of_posting(posting))?,
            currency: intern(&mut self.currencies, currency)?,
            annotation: annotation.map(|_| last_annotation),
        });
        Some(())
    }

    /// Encodes the whole response.
    #[must_use]
    pub fn finish(
        self,
        tenant: TenantId,
        shards: u16,
        now: Time,
        erasure_index: u64,
        has_more: bool,
    ) -> Bytes {
        let annotations = self.annotations.iter().map(|it| v1::ExportedAnnotation {
            memo: it.memo().to_owned(),
            metadata: it.metadata().iter().flat_map(<[_; 2]>::from).cloned().collect(),
        });
        let postings = v1::ExportedPostings {
            rows: self.rows,
            kinds: self.kinds.into_iter().map(PostingKind::name).collect(),
            currencies: self.currencies.iter().map(|it| it.code().to_owned()).collect(),
            annotations: annotations.collect(),
        };
        let response = v1::ExportPostingsResponse {
            postings: postings.encode_to_vec(),
            has_more,
            time_ms: now.0,
            shards: shards.into(),
            tenant: tenant.0,
            erasure_index,
        };
        response.encode_to_vec().into()
    }
}

fn intern<T: PartialEq>(known: &mut Vec<T>, value: T) -> Option<u32> {
    let index = known.iter().position(|it| *it == value).unwrap_or(known.len());
    if index == known.len() {
        known.push(value);
    }
    index.try_into().ok()
}

#[expect(clippy::cast_possible_truncation, reason = "the other half has the remaining bits")]
const fn halves(id: AccountId) -> (u64, u64) {
    ((id.to_u128() >> 64) as u64, id.to_u128() as u64)
}

fn transfer(TransferId { shard, index, position }: TransferId) -> v1::ExportedTransferId {
    v1::ExportedTransferId { shard: shard.into(), index, position: position.into() }
}
