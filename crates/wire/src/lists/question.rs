//! The list queries that a gateway sends to a shard, and the rows that it gets back.

use bincode::{Decode, Encode};
use bytes::{Buf, Bytes};
use ledger::lists::{Selection, Slice};
use ledger::{
    AccountId, ObjectType, OrderId, Parent, Sequence, TenantId, Time, codec, metadata_index,
};
use prost::Message;
use strum::IntoEnumIterator as _;

use crate::convert::lending::LineWork;
use crate::proto::cluster::ListRows;

/// A shard's answer ends with the row that reaches this size.
const REPLY_BYTES: usize = 1 << 20;

/// Room for a typical row, so that an answer's buffer rarely grows.
const ROW_BYTES: usize = 288;

/// A list with its filters. Encoded: variants are only added at the end.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum List {
    /// Accounts, holds, orders or refunds.
    Objects(ObjectList),
    Events(EventList),
    /// Credit lines, as rows of the portfolio report at a time.
    Portfolio(ObjectList, Time),
    /// Credit lines that have this work for the lender at a time.
    LineWork(ObjectList, LineWork, Time),
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ObjectList {
    /// The tenant, kind, states and account.
    pub selection: Selection,
    /// The public enum value that a row must show. It differs from the indexed state while a timer is late.
    pub shown_state: Option<i32>,
    /// The metadata pair that a row must have.
    pub metadata: Option<MetadataFilter>,
    /// The charge that a refund must belong to.
    pub charge: Option<OrderId>,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct MetadataFilter {
    pub key: String,
    pub value: String,
    /// The index of the list's objects that have or had the pair.
    pub index: Parent,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct EventList {
    pub tenant: TenantId,
    /// Restricts the list to one account.
    pub account: Option<AccountId>,
    pub without_postings: bool,
}

impl List {
    /// The same list at a given time. Days overdue must keep counting while a shard is idle and its
    /// log time stands still.
    #[must_use]
    pub const fn at(mut self, now: Time) -> Self {
        if let Self::Portfolio(_, time) | Self::LineWork(_, _, time) = &mut self {
            *time = now;
        }
        self
    }

    /// The list as it is read from each index that `indexes` gives for its metadata pair. Without a pair it has one form.
    pub fn for_each_index(
        &self,
        indexes: impl Fn(TenantId, ObjectType, &str, &str) -> Vec<Parent>,
    ) -> Vec<Self> {
        let Self::Objects(list @ ObjectList { metadata: Some(pair), .. }) = self else {
            return vec![self.clone()];
        };
        let (tenant, MetadataFilter { key, value, index }) = (list.selection.tenant, pair);
        let kind =
            ObjectType::iter().find(|kind| metadata_index(tenant, *kind, key, value) == *index);
        let form = |index| {
            Self::Objects(ObjectList {
                metadata: Some(MetadataFilter { index, ..pair.clone() }),
                ..list.clone()
            })
        };
        kind.map_or_else(|| vec![*index], |kind| indexes(tenant, kind, key, value))
            .into_iter()
            .map(form)
            .collect()
    }

    /// An id on the only shard that can have rows, if the filters imply one.
    #[must_use]
    pub fn home(&self) -> Option<AccountId> {
        match self {
            Self::Objects(list) => list.charge.map(OrderId::payee),
            Self::Events(list) => list.account,
            Self::Portfolio(..) | Self::LineWork(..) => None,
        }
    }
}

impl ListRows {
    /// Encodes as many rows as one answer may have.
    #[must_use]
    pub fn new(slice: Slice<impl Message>) -> Self {
        Self::write(slice, |_, row, bytes| row.encode_raw(bytes))
    }

    /// Like [`Self::new`], where `put` appends a row's message.
    pub fn write<T>(slice: Slice<T>, mut put: impl FnMut(Sequence, T, &mut Vec<u8>)) -> Self {
        let (count, mut scanned_to) = (slice.rows.len(), slice.scanned_to);
        let mut bytes = Vec::with_capacity(count.saturating_mul(ROW_BYTES));
        let mut spans = Vec::with_capacity(count);
        for (position, row) in slice.rows {
            let start = bytes.len();
            codec::put_cold(&position, &mut bytes);
            put(position, row, &mut bytes);
            spans.push(start..bytes.len());
            if bytes.len() >= REPLY_BYTES {
                scanned_to = Some(position);
                break;
            }
        }
        let (bytes, mut end) = (Bytes::from(bytes), Vec::new());
        codec::put_cold(&scanned_to, &mut end);
        let rows = spans.into_iter().map(|span| bytes.slice(span)).collect();
        Self { rows, scanned_to: end.into() }
    }

    /// Decodes the rows; `None` if one is malformed.
    #[must_use]
    pub fn read<T: Message + Default>(self) -> Option<Slice<T>> {
        let Slice { rows, scanned_to } = self.encoded()?;
        let rows = rows.into_iter().map(|(position, row)| Some((position, T::decode(&*row).ok()?)));
        Some(Slice { rows: rows.collect::<Option<_>>()?, scanned_to })
    }

    /// The rows' positions and their encoded messages; `None` if a position is malformed.
    #[must_use]
    pub fn encoded(self) -> Option<Slice<Bytes>> {
        let rows = self.rows.into_iter().map(|mut bytes| {
            let (position, len): (Sequence, _) = codec::take_cold(&bytes).ok()?;
            bytes.advance(len);
            Some((position, bytes))
        });
        let scanned_to = codec::get_cold(&self.scanned_to).ok()?;
        Some(Slice { rows: rows.collect::<Option<_>>()?, scanned_to })
    }
}
