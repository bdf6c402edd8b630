//! The keys and encodings of the records that move from memory into volumes.
//!
//! Outcomes, ended holds and orders, reversal marks and postings never change. They are evicted
//! once a volume holds them durably, and fetched back for a batch that needs them
//! ([`crate::Fetched`]). The key order keeps an account's postings together, oldest first.
//!
//! ```text
//! o tenant subject operation key     an outcome
//! e account index number             an event that an order reported to an account
//! h hold                             an ended hold
//! r shard index position             the mark of a reversed transfer
//! j shard index position             the legs of a multi-leg transfer
//! p account index position line      a posting: one line of a journal on its account
//! i shard index position             a transfer from another shard, by its id there
//! s order                            an ended order
//! x family owner time index number   a child record
//! ```
//!
//! A posting or an event with an empty value is a reference (see `references`).

use std::sync::Arc;

use bincode::{Decode, Encode};

use crate::accounts::hold::Hold;
use crate::codec::Short;
use crate::history::children::Child;
use crate::history::journal::Posting;
use crate::model::amount::Amount;
use crate::model::event::{Event, EventFilter, EventKey, EventPlace};
use crate::model::id::{AccountId, HoldId, OrderId, TenantId, Time, TransferId};
use crate::model::key::{Key, ScopedKey};
use crate::model::posting::{JournalKind, PostingKey};
use crate::orders::order::Order;
use crate::protocol::batch::Leg;
use crate::protocol::child::{Family, Parent, Sequence};
use crate::protocol::outcome::Outcome;
use crate::{codec, hash};

/// Stored bytes that do not decode. The node that reads them stops.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("stored {what} cannot be read: {why}")]
pub struct Corrupt {
    pub what: &'static str,
    pub why: String,
}

impl Corrupt {
    pub(crate) fn new(what: &'static str, why: impl Into<String>) -> Self {
        Self { what, why: why.into() }
    }
}

/// The key of a record that may be in a volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ColdName {
    Outcome(ScopedKey),
    /// An ended hold.
    Hold(HoldId),
    /// The mark that a transfer was reversed.
    Reversal(TransferId),
    /// The legs of a multi-leg transfer.
    Legs(TransferId),
    Posting(PostingKey),
    /// A transfer from another shard, by its id there.
    Incoming(TransferId),
    /// An ended order.
    Order(OrderId),
    Event(EventKey),
    Child(Parent, Sequence),
    /// The newest child of a parent. Its key is the prefix that all the children share.
    Newest(Parent),
}

impl ColdName {
    #[must_use]
    pub fn key(&self) -> Vec<u8> {
        let mut key = Vec::with_capacity(40);
        self.put_key(&mut key);
        key
    }

    #[inline(always)]
    pub(crate) fn put_key(&self, key: &mut Vec<u8>) {
        match self {
            Self::Outcome(scoped) => {
                key.push(b'o');
                key.extend_from_slice(&scoped.tenant.0.to_be_bytes());
                key.extend_from_slice(&scoped.subject.to_be_bytes());
                key.push(scoped.operation as u8);
                key.extend_from_slice(&scoped.key.to_u128().to_be_bytes());
            }
            Self::Hold(hold) => {
                key.push(b'h');
                key.extend_from_slice(&hold.to_u128().to_be_bytes());
            }
            Self::Order(order) => {
                key.push(b's');
                key.extend_from_slice(&order.to_u128().to_be_bytes());
            }
            Self::Newest(parent) => put_parent(*parent, key),
            Self::Child(parent, Sequence { at, index, number }) => {
                put_parent(*parent, key);
                key.extend_from_slice(&at.0.to_be_bytes());
                key.extend_from_slice(&index.to_be_bytes());
                key.extend_from_slice(&number.to_be_bytes());
            }
            Self::Reversal(transfer) => put_transfer(b'r', *transfer, key),
            Self::Legs(transfer) => put_transfer(b'j', *transfer, key),
            Self::Incoming(transfer) => put_transfer(b'i', *transfer, key),
            Self::Event(EventKey { account, place: EventPlace { index, number } }) => {
                key.push(b'e');
                key.extend_from_slice(&account.to_u128().to_be_bytes());
                key.extend_from_slice(&index.to_be_bytes());
                key.extend_from_slice(&number.to_be_bytes());
            }
            Self::Posting(posting) => {
                key.push(b'p');
                key.extend_from_slice(&posting.account.to_u128().to_be_bytes());
                key.extend_from_slice(&posting.index.to_be_bytes());
                key.extend_from_slice(&posting.position.to_be_bytes());
                key.push(posting.line);
            }
        }
    }

    /// The inverse of [`Self::key`].
    pub fn parse(key: &[u8]) -> Result<Self, Corrupt> {
        let corrupt = || Corrupt::new("name", "the key is malformed");
        let (kind, rest) = key.split_first().ok_or_else(corrupt)?;
        let mut fields = Fields(rest);
        let name = match kind {
            b'o' => Self::Outcome(ScopedKey {
                tenant: TenantId(u32::from_be_bytes(fields.take().ok_or_else(corrupt)?)),
                subject: u128::from_be_bytes(fields.take().ok_or_else(corrupt)?),
                operation: get("operation", &fields.take::<1>().ok_or_else(corrupt)?)?,
                key: Key::from_u128(u128::from_be_bytes(fields.take().ok_or_else(corrupt)?)),
            }),
            b'h' => Self::Hold(HoldId::from_u128(u128::from_be_bytes(
                fields.take().ok_or_else(corrupt)?,
            ))),
            b's' => Self::Order(OrderId::from_u128(u128::from_be_bytes(
                fields.take().ok_or_else(corrupt)?,
            ))),
            b'r' => Self::Reversal(fields.transfer().ok_or_else(corrupt)?),
            b'j' => Self::Legs(fields.transfer().ok_or_else(corrupt)?),
            b'i' => Self::Incoming(fields.transfer().ok_or_else(corrupt)?),
            b'e' => Self::Event(EventKey {
                account: AccountId::from_u128(u128::from_be_bytes(
                    fields.take().ok_or_else(corrupt)?,
                )),
                place: EventPlace {
                    index: u64::from_be_bytes(fields.take().ok_or_else(corrupt)?),
                    number: u32::from_be_bytes(fields.take().ok_or_else(corrupt)?),
                },
            }),
            b'p' => Self::Posting(PostingKey {
                account: AccountId::from_u128(u128::from_be_bytes(
                    fields.take().ok_or_else(corrupt)?,
                )),
                index: u64::from_be_bytes(fields.take().ok_or_else(corrupt)?),
                position: u16::from_be_bytes(fields.take().ok_or_else(corrupt)?),
                line: u8::from_be_bytes(fields.take().ok_or_else(corrupt)?),
            }),
            b'x' => fields.child().ok_or_else(corrupt)?,
            _ => return Err(corrupt()),
        };
        if fields.0.is_empty() { Ok(name) } else { Err(corrupt()) }
    }
}

struct Fields<'a>(&'a [u8]);

impl Fields<'_> {
    fn take<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (field, rest) = self.0.split_first_chunk::<N>()?;
        self.0 = rest;
        Some(*field)
    }

    fn child(&mut self) -> Option<ColdName> {
        let family = Family(u8::from_be_bytes(self.take()?));
        let parent = Parent { family, owner: u128::from_be_bytes(self.take()?) };
        let sequence = Sequence {
            at: Time(u64::from_be_bytes(self.take()?)),
            index: u64::from_be_bytes(self.take()?),
            number: u32::from_be_bytes(self.take()?),
        };
        Some(ColdName::Child(parent, sequence))
    }

    fn transfer(&mut self) -> Option<TransferId> {
        Some(TransferId {
            shard: u16::from_be_bytes(self.take()?),
            index: u64::from_be_bytes(self.take()?),
            position: u16::from_be_bytes(self.take()?),
        })
    }
}

#[inline]
fn put_parent(parent: Parent, key: &mut Vec<u8>) {
    key.extend_from_slice(&[b'x', parent.family.0]);
    key.extend_from_slice(&parent.owner.to_be_bytes());
}

/// The part of a child record's key that names its parent. `None` for other records.
#[must_use]
pub fn parent_key(key: &[u8]) -> Option<&[u8]> {
    const BYTES: usize = 2 + size_of::<u128>();
    key.get(..BYTES).filter(|prefix| prefix.starts_with(b"x"))
}

#[inline]
fn put_transfer(kind: u8, transfer: TransferId, key: &mut Vec<u8>) {
    key.push(kind);
    key.extend_from_slice(&transfer.shard.to_be_bytes());
    key.extend_from_slice(&transfer.index.to_be_bytes());
    key.extend_from_slice(&transfer.position.to_be_bytes());
}

/// The timestamp in an outcome's idempotency key, if it has one, by the client's clock. A lookup
/// can skip a volume whose keys are all older.
#[must_use]
pub fn made_at(name: &[u8]) -> Option<Time> {
    let key = name.strip_prefix(b"o")?.last_chunk::<16>()?;
    Key::from_u128(u128::from_be_bytes(*key)).time()
}

/// The filter item that all postings of an account share, so that a statement can skip volumes.
#[must_use]
pub fn posting_filter(account: AccountId) -> u64 {
    hash::filter_item(&account.to_u128().to_be_bytes())
}

/// The half-open key range of an account's postings.
#[must_use]
pub fn posting_range(account: AccountId) -> (Vec<u8>, Vec<u8>) {
    let first = PostingKey { account, index: 0, position: 0, line: 0 };
    let last = PostingKey { account, index: u64::MAX, position: u16::MAX, line: u8::MAX };
    let mut upper = ColdName::Posting(last).key();
    upper.push(0);
    (ColdName::Posting(first).key(), upper)
}

/// The non-empty, half-open key ranges of an account's events strictly between two places: its
/// reports, and its postings if the filter includes them.
#[must_use]
pub fn event_ranges(
    account: AccountId,
    after: EventPlace,
    before: EventPlace,
    filter: EventFilter,
) -> Vec<(Vec<u8>, Vec<u8>)> {
    let ends = [after.next(), before];
    let reports = ends.map(|place| ColdName::Event(EventKey { account, place }));
    let postings = ends.map(|place| ColdName::Posting(place.first_posting(account)));
    let wanted = std::iter::once(reports).chain((filter == EventFilter::All).then_some(postings));
    let ranges = wanted.map(|[lower, upper]| (lower.key(), upper.key()));
    ranges.filter(|(lower, upper)| lower < upper).collect()
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ColdRecord {
    pub key: Vec<u8>,
    pub value: Vec<u8>,
}

impl ColdRecord {
    /// Overwrites this record, reusing its buffers. The value has no version byte, because the
    /// volume has one.
    #[inline]
    pub(crate) fn set(&mut self, name: &ColdName, content: &impl Encode) {
        self.set_key(name);
        codec::put_cold(content, &mut self.value);
    }

    #[inline]
    pub(crate) fn set_child(&mut self, parent: Parent, sequence: Sequence, value: &[u8]) {
        self.set_key(&ColdName::Child(parent, sequence));
        self.value.extend_from_slice(value);
    }

    /// Encodes a posting. `part_of` is appended only if it is present.
    #[inline]
    pub(crate) fn set_posting(&mut self, posting: &Posting) {
        let Posting { key, counter, amount, balance, at, kind, reverses, part_of } = *posting;
        let mut value = Short::new();
        value.put_cold(counter.to_u128());
        value.put_cold(amount);
        value.put_cold_signed(balance);
        value.put_cold(at.0);
        value.put([kind as u8, reverses.is_some().into()]);
        if let Some(reverses) = reverses {
            value.put_transfer(reverses);
        }
        if let Some(part_of) = part_of {
            value.put_transfer(part_of);
        }
        self.set_short(&ColdName::Posting(key), &mut value);
    }

    /// [`Self::set`] for an outcome, without the codec if it was posted.
    #[inline]
    pub(crate) fn set_outcome(&mut self, scoped: ScopedKey, kept: &KeptOutcome) {
        let name = ColdName::Outcome(scoped);
        let Ok(posted) = kept.outcome else { return self.set(&name, kept) };
        let mut value = Short::new();
        value.put_cold(kept.fingerprint);
        value.put([0]);
        value.put_transfer(posted.transfer);
        value.put_cold(posted.at.0);
        value.put_cold(kept.at.0);
        self.set_short(&name, &mut value);
    }

    #[inline(always)]
    fn set_short(&mut self, name: &ColdName, value: &mut Short) {
        self.set_key(name);
        value.move_to(&mut self.value);
    }

    /// Overwrites this record with one that has no value.
    #[inline(always)]
    pub(crate) fn set_key(&mut self, name: &ColdName) {
        self.key.clear();
        self.value.clear();
        name.put_key(&mut self.key);
    }
}

pub fn cold_digest(key: &[u8], value: &[u8]) -> Result<u128, Corrupt> {
    let name = ColdName::parse(key)?;
    Ok(match ColdValue::read(&name, value)? {
        ColdValue::Posting(posting) => posting_part(&posting),
        ColdValue::Child(value) => child_part(name, &value),
        other @ (ColdValue::Outcome(_)
        | ColdValue::Hold(_)
        | ColdValue::Reversal(_)
        | ColdValue::Legs(..)
        | ColdValue::Reference
        | ColdValue::Incoming(_)
        | ColdValue::Order(_)
        | ColdValue::Event(_)) => hash::part(&(name, other)),
    })
}

/// A posting's contribution to the digest. It contains its key, so the key is not hashed
/// separately.
#[inline(always)]
pub(crate) fn posting_part(posting: &Posting) -> u128 {
    hash::part(&(b'p', posting))
}

/// The digest contributions of the other records that payments create. Each equals the hash of its
/// [`ColdName`] and [`ColdValue`], whose variants hash as their numbers, but is computed without
/// building them.
#[inline]
pub(crate) fn outcome_part(scoped: &ScopedKey, kept: &KeptOutcome) -> u128 {
    hash::part(&(0_isize, scoped, 0_isize, kept))
}

#[inline]
pub(crate) fn incoming_part(transfer: &TransferId, incoming: &Incoming) -> u128 {
    hash::part(&(5_isize, transfer, 5_isize, incoming))
}

#[inline]
pub(crate) fn event_part(key: &EventKey, event: &Event) -> u128 {
    hash::part(&(7_isize, key, 7_isize, event))
}

#[inline]
pub(crate) fn posting_reference_part(key: &PostingKey) -> u128 {
    hash::part(&(4_isize, key, 9_isize))
}

#[inline]
pub(crate) fn event_reference_part(key: &EventKey) -> u128 {
    hash::part(&(7_isize, key, 9_isize))
}

#[inline]
pub(crate) fn child_part(name: ColdName, value: &[u8]) -> u128 {
    hash::part(&(name, xxhash_rust::xxh3::xxh3_64(value)))
}

/// The stored result of an executed request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, Hash)]
pub struct KeptOutcome {
    /// The hash of the request's business fields.
    pub fingerprint: u128,
    pub outcome: Outcome,
    /// The log time of the outcome.
    pub at: Time,
}

/// What is needed to reverse a single-leg transfer from another shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, Hash)]
pub struct Incoming {
    /// The payer, on the other shard.
    pub debit: AccountId,
    pub credit: AccountId,
    pub amount: Amount,
    pub kind: JournalKind,
    /// This shard's log time.
    pub at: Time,
}

/// A posting without its key, as [`ColdRecord::set_posting`] writes it.
#[derive(Clone, Copy, Debug, Decode)]
struct PostingBody {
    counter: AccountId,
    amount: u64,
    balance: i128,
    at: Time,
    kind: JournalKind,
    reverses: Option<TransferId>,
}

impl Posting {
    pub fn from_cold(key: &[u8], value: &[u8]) -> Result<Self, Corrupt> {
        let ColdName::Posting(key) = ColdName::parse(key)? else {
            return Err(Corrupt::new("posting", "the key is of another kind"));
        };
        let corrupt =
            |error: bincode::error::DecodeError| Corrupt::new("posting", error.to_string());
        let (body, length): (PostingBody, _) = codec::take_cold(value).map_err(corrupt)?;
        let part_of = match value.get(length..) {
            None | Some([]) => None,
            Some(name) => Some(codec::get_cold(name).map_err(corrupt)?),
        };
        Ok(Self {
            key,
            counter: body.counter,
            amount: body.amount,
            balance: body.balance,
            at: body.at,
            kind: body.kind,
            reverses: body.reverses,
            part_of,
        })
    }
}

impl Child {
    pub fn from_cold(key: &[u8], value: &[u8]) -> Result<Self, Corrupt> {
        let ColdName::Child(_, sequence) = ColdName::parse(key)? else {
            return Err(Corrupt::new("child record", "the key is of another kind"));
        };
        Ok(Self { sequence, value: value.into() })
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum ColdValue {
    Outcome(KeptOutcome),
    Hold(Hold),
    /// The transfer that reversed this one.
    Reversal(TransferId),
    /// A transfer's legs, log time and kind.
    Legs(Vec<Leg>, Time, JournalKind),
    Posting(Posting),
    Incoming(Incoming),
    Order(Order),
    Event(Event),
    Child(Arc<[u8]>),
    /// A posting that is read from its journal, or an event that is read from its posting.
    Reference,
}

impl ColdValue {
    pub fn read(name: &ColdName, value: &[u8]) -> Result<Self, Corrupt> {
        Ok(match name {
            ColdName::Outcome(_) => Self::Outcome(get("outcome", value)?),
            ColdName::Hold(_) => Self::Hold(get("hold", value)?),
            ColdName::Reversal(_) => Self::Reversal(get("reversal", value)?),
            ColdName::Legs(_) => {
                let (legs, at, kind) = get("legs", value)?;
                Self::Legs(legs, at, kind)
            }
            ColdName::Posting(_) | ColdName::Event(_) if value.is_empty() => Self::Reference,
            ColdName::Posting(_) => Self::Posting(Posting::from_cold(&name.key(), value)?),
            ColdName::Incoming(_) => Self::Incoming(get("incoming", value)?),
            ColdName::Order(_) => Self::Order(get("order", value)?),
            ColdName::Event(_) => Self::Event(get("event", value)?),
            ColdName::Child(..) | ColdName::Newest(_) => Self::Child(value.into()),
        })
    }
}

fn get<T: Decode<()>>(what: &'static str, value: &[u8]) -> Result<T, Corrupt> {
    codec::get_cold(value).map_err(|error| Corrupt::new(what, error.to_string()))
}
