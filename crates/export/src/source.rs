//! Reads a shard's postings from the cluster.

use std::collections::BTreeMap;
use std::rc::Rc;

use ledger::{AccountId, Currency, EventId, EventPlace, Time, TransferId};
use prost::Message as _;
use serde::{Deserialize, Serialize};
use wire::proto::v1;

use crate::Error;

/// A blocking call of `ExportPostings`.
pub type Source<'a> =
    &'a dyn Fn(v1::ExportPostingsRequest) -> Result<v1::ExportPostingsResponse, client::Error>;

/// A posting's place on its shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Cursor {
    pub(crate) time_ms: u64,
    index: u64,
    number: u32,
}

impl Cursor {
    pub(crate) const fn event(self, shard: u16) -> EventId {
        let Self { time_ms, index, number } = self;
        EventId { shard, place: EventPlace { index, number }, at: Time(time_ms) }
    }
}

pub(crate) struct Posting {
    pub(crate) shard: u16,
    pub(crate) cursor: Cursor,
    /// In days since 1970, like `value_date`.
    pub(crate) booking_date: u16,
    pub(crate) value_date: u16,
    pub(crate) transfer: TransferId,
    pub(crate) reverses: Option<TransferId>,
    pub(crate) kind: Rc<str>,
    pub(crate) account: AccountId,
    pub(crate) counterparty: AccountId,
    pub(crate) currency: Currency,
    /// Negative for a debit.
    pub(crate) amount: i64,
    pub(crate) balance: i64,
    pub(crate) annotation: Rc<Annotation>,
}

impl Posting {
    pub(crate) fn text_bytes(&self) -> u64 {
        self.annotation.memo.len().saturating_add(self.annotation.metadata.len()) as u64
    }
}

#[derive(Default)]
pub(crate) struct Annotation {
    pub(crate) memo: String,
    /// A JSON object, or empty.
    pub(crate) metadata: String,
}

pub(crate) struct Page {
    pub(crate) postings: Vec<Posting>,
    pub(crate) has_more: bool,
    pub(crate) time_ms: u64,
    pub(crate) shards: u16,
    pub(crate) tenant: u32,
    pub(crate) erasure_index: u64,
}

impl Page {
    pub(crate) fn read(
        source: Source<'_>,
        shard: u16,
        after: Option<Cursor>,
    ) -> Result<Self, Error> {
        let after = after.map(|Cursor { time_ms, index, number }| v1::ExportCursor {
            time_ms,
            index,
            number,
        });
        let response = source(v1::ExportPostingsRequest { shard: shard.into(), after })?;
        Ok(Self::decode(shard, &response).ok_or(client::Error::Unreadable("page of postings"))?)
    }

    /// The page after a posting, or `None` if the cluster does not have that posting.
    pub(crate) fn after(
        source: Source<'_>,
        shard: u16,
        cursor: Cursor,
    ) -> Result<Option<Self>, Error> {
        match Self::read(source, shard, Some(cursor)) {
            Err(error) if error.is_cursor_lost() => Ok(None),
            result => result.map(Some),
        }
    }

    fn decode(shard: u16, response: &v1::ExportPostingsResponse) -> Option<Self> {
        let page = v1::ExportedPostings::decode(response.postings.as_slice()).ok()?;
        let kinds: Vec<Rc<str>> = page.kinds.into_iter().map(Rc::from).collect();
        let currencies: Vec<_> =
            page.currencies.iter().map(|it| Currency::from_code(it).ok()).collect();
        let annotations: Vec<_> = page.annotations.into_iter().map(annotation).collect();
        let empty = Rc::default();
        let id = |high, low| AccountId::from_u128(u128::from(high) << 64 | u128::from(low));
        let postings = page.rows.iter().map(|row| {
            let v1::ExportCursor { time_ms, index, number } = row.cursor?;
            let annotation =
                row.annotation.map_or(Some(&empty), |it| annotations.get(it as usize))?;
            Some(Posting {
                shard,
                cursor: Cursor { time_ms, index, number },
                booking_date: row.booking_date.try_into().ok()?,
                value_date: row.value_date.unwrap_or(row.booking_date).try_into().ok()?,
                transfer: transfer(row.transfer?)?,
                reverses: row.reverses.and_then(transfer),
                kind: Rc::clone(kinds.get(row.kind as usize)?),
                account: id(row.account_high, row.account_low),
                counterparty: id(row.counterparty_high, row.counterparty_low),
                currency: (*currencies.get(row.currency as usize)?)?,
                amount: row.amount,
                balance: row.balance,
                annotation: Rc::clone(annotation),
            })
        });
        Some(Self {
            postings: postings.collect::<Option<_>>()?,
            has_more: response.has_more,
            time_ms: response.time_ms,
            shards: response.shards.try_into().ok()?,
            tenant: response.tenant,
            erasure_index: response.erasure_index,
        })
    }
}

fn annotation(v1::ExportedAnnotation { memo, metadata }: v1::ExportedAnnotation) -> Rc<Annotation> {
    let pairs: BTreeMap<_, _> =
        metadata.as_chunks().0.iter().map(|[key, value]| (key, value)).collect();
    let metadata =
        if pairs.is_empty() { String::new() } else { serde_json::json!(pairs).to_string() };
    Rc::new(Annotation { memo, metadata })
}

fn transfer(
    v1::ExportedTransferId { shard, index, position }: v1::ExportedTransferId,
) -> Option<TransferId> {
    Some(TransferId { shard: shard.try_into().ok()?, index, position: position.try_into().ok()? })
}
