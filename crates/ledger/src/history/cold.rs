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
use crate::protocol::outcome::{Outcome, Posted};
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
            Self::Outcome(ScopedKey { key: own, subject, tenant, operation }) => {
                let (tenant, own) = (tenant.0.to_be_bytes(), own.to_u128().to_be_bytes());
                let subject = subject.to_be_bytes();
                put_fields::<38>(&[b"o", &tenant, &subject, &[*operation as u8], &own], key);
            }
            Self::Hold(hold) => put_fields::<17>(&[b"h", &hold.to_u128().to_be_bytes()], key),
            Self::Order(order) => put_fields::<17>(&[b"s", &order.to_u128().to_be_bytes()], key),
            Self::Newest(Parent { family, owner }) => {
                put_fields::<18>(&[&[b'x', family.0], &owner.to_be_bytes()], key);
            }
            Self::Child(Parent { family, owner }, Sequence { at, index, number }) => {
                let (owner, at) = (owner.to_be_bytes(), at.0.to_be_bytes());
                let (index, number) = (index.to_be_bytes(), number.to_be_bytes());
                put_fields::<38>(&[&[b'x', family.0], &owner, &at, &index, &number], key);
            }
            Self::Reversal(transfer) => put_transfer(b'r', *transfer, key),
            Self::Legs(transfer) => put_transfer(b'j', *transfer, key),
            Self::Incoming(transfer) => put_transfer(b'i', *transfer, key),
            Self::Event(EventKey { account, place: EventPlace { index, number } }) => {
                let (account, index) = (account.to_u128().to_be_bytes(), index.to_be_bytes());
                put_fields::<29>(&[b"e", &account, &index, &number.to_be_bytes()], key);
            }
            Self::Posting(PostingKey { account, index, position, line }) => {
                let (account, index) = (account.to_u128().to_be_bytes(), index.to_be_bytes());
                put_fields::<28>(&[b"p", &account, &index, &position.to_be_bytes(), &[*line]], key);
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

/// Appends fields of `N` bytes in all, and checks the capacity once.
#[inline(always)]
fn put_fields<const N: usize>(fields: &[&[u8]], key: &mut Vec<u8>) {
    let mut bytes = [0; N];
    let mut rest = bytes.as_mut_slice();
    for field in fields {
        rest.split_off_mut(..field.len()).expect("the fields have N bytes").copy_from_slice(field);
    }
    debug_assert!(rest.is_empty(), "the fields have N bytes");
    key.extend_from_slice(&bytes);
}

/// The part of a child record's key that names its parent. `None` for other records.
#[inline]
#[must_use]
pub fn parent_key(key: &[u8]) -> Option<&[u8]> {
    const BYTES: usize = 2 + size_of::<u128>();
    key.get(..BYTES).filter(|prefix| prefix.starts_with(b"x"))
}

#[inline(always)]
fn put_transfer(kind: u8, TransferId { shard, index, position }: TransferId, key: &mut Vec<u8>) {
    let (shard, index) = (shard.to_be_bytes(), index.to_be_bytes());
    put_fields::<13>(&[&[kind], &shard, &index, &position.to_be_bytes()], key);
}

/// The timestamp in an outcome's idempotency key, if it has one, by the client's clock. A lookup
/// can skip a volume whose keys are all older.
#[inline]
#[must_use]
pub fn made_at(name: &[u8]) -> Option<Time> {
    let key = name.strip_prefix(b"o")?.last_chunk::<16>()?;
    Key::from_u128(u128::from_be_bytes(*key)).time()
}

/// The filter item that all postings of an account share, so that a statement can skip volumes.
#[inline]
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

    #[inline]
    pub(crate) fn set_posting(&mut self, posting: &Posting) {
        self.set_key(&ColdName::Posting(posting.key));
        Short::append_to(&mut self.value, |value| posting.put_value(value));
    }

    /// [`Self::set`] for an outcome, without the codec if it was posted.
    #[inline]
    pub(crate) fn set_outcome(&mut self, scoped: ScopedKey, kept: &KeptOutcome) {
        let name = ColdName::Outcome(scoped);
        let Ok(posted) = kept.outcome else { return self.set(&name, kept) };
        self.set_key(&name);
        Short::append_to(&mut self.value, |value| kept.put_posted(posted, value));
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
        ColdValue::Child(value) => hash::part(&(name, value_hash(&value))),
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
    hash::part_of!(b'p', *posting)
}

/// The digest contributions of the other records that payments create. Each equals the hash of its
/// [`ColdName`] and [`ColdValue`], whose variants hash as their numbers, but is computed without
/// building them.
#[inline(always)]
pub(crate) fn outcome_part(scoped: &ScopedKey, kept: &KeptOutcome) -> u128 {
    let (ScopedKey { key, subject, tenant, operation }, KeptOutcome { fingerprint, outcome, at }) =
        (scoped, kept);
    hash::part_of!(0_isize, key, subject, tenant, operation, 0_isize, fingerprint, outcome, at)
}

#[inline]
pub(crate) fn incoming_part(transfer: &TransferId, incoming: &Incoming) -> u128 {
    hash::part(&(5_isize, transfer, 5_isize, incoming))
}

#[inline]
pub(crate) fn event_part(key: &EventKey, event: &Event) -> u128 {
    hash::part(&(7_isize, key, 7_isize, event))
}

#[inline(always)]
pub(crate) fn posting_reference_part(key: &PostingKey) -> u128 {
    hash::part_of!(4_isize, key.account, key.index, key.position, key.line, 9_isize)
}

#[inline]
pub(crate) fn event_reference_part(key: &EventKey) -> u128 {
    hash::part(&(7_isize, key, 9_isize))
}

#[inline]
pub(crate) fn child_part(parent: Parent, sequence: Sequence, value_hash: u64) -> u128 {
    let Sequence { at, index, number } = sequence;
    hash::part_of!(8_isize, parent.family, parent.owner, at, index, number, value_hash)
}

/// What the digest takes of a child's value.
#[inline]
pub(crate) fn value_hash(value: &[u8]) -> u64 {
    xxhash_rust::xxh3::xxh3_64(value)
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

impl KeptOutcome {
    /// Appends its encoding, given that this is its outcome.
    #[inline(always)]
    pub(crate) fn put_posted(&self, posted: Posted, to: &mut Short<'_>) {
        to.put_cold(self.fingerprint);
        to.put([0]);
        to.put_transfer(posted.transfer);
        to.put_cold(posted.at.0);
        to.put_cold(self.at.0);
    }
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

/// A posting without its key, as [`Posting::put_value`] writes it.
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
    /// Appends its encoding without the key. `part_of` is appended only if it is present.
    #[inline(always)]
    pub(crate) fn put_value(&self, to: &mut Short<'_>) {
        to.put_cold(self.counter.to_u128());
        to.put_cold(self.amount);
        to.put_cold_signed(self.balance);
        to.put_cold(self.at.0);
        to.put([self.kind as u8, self.reverses.is_some().into()]);
        if let Some(reverses) = self.reverses {
            to.put_transfer(reverses);
        }
        if let Some(part_of) = self.part_of {
            to.put_transfer(part_of);
        }
    }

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
