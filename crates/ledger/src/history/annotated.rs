//! How annotations are stored: as child records, so that no object grows in memory.
//!
//! | Family | Parent | Children |
//! | --- | --- | --- |
//! | Annotations | An [`Annotated`] object | Its [`StoredAnnotation`]. Only an account has several versions. |
//! | Metadata index | A tenant, an [`ObjectType`], a key and a value | An [`IndexEntry`] for each object |
//! | Spans | A span of one shard's log | Empty. They say that some transfer in the span is annotated. |
//!
//! A hash of a wallet's pair would outlive its erasure, and confirm a guess. So such a pair is indexed by its [`PairTag`] instead.
//!
//! Spans spare a statement of plain transfers one look-up for each line.

use bincode::{Decode, Encode};
use strum::EnumIter;

use crate::codec;
use crate::history::children::{ChildScan, Direction};
use crate::model::account_kind::AccountKind;
use crate::model::annotation::Annotation;
use crate::model::id::{OrderId, TenantId, TransferId};
use crate::privacy::{Author, Cipher};
use crate::protocol::batch::PairTag;
use crate::protocol::child::{Family, Parent};
use crate::protocol::message::privacy::Person;
use crate::protocol::message::{Annotated, StoredAnnotation};

const OF_TRANSFER: Family = Family(30);
const OF_HOLD: Family = Family(31);
/// Accounts and orders never share an id.
const OF_PAYEE: Family = Family(32);
const METADATA_INDEX: Family = Family(33);
const SPANS: Family = Family(34);

/// Begins an encrypted annotation. No tenant's number is encoded so.
const ENCRYPTED: &[u8] = &[0xff];

/// Begins the list of a payment's other parties, which can precede [`ENCRYPTED`]. No tenant's number is encoded so either.
const PARTIES: u8 = 0xfe;

/// An empty memo and no pairs, encoded.
const NO_REFERENCES: &[u8] = &[0, 0];

/// A span has 65,536 log entries, so that most pages of a statement fall into a few spans.
const SPAN_BITS: u32 = 16;

impl Annotated {
    /// An order, if it is of a kind that has annotations.
    #[must_use]
    pub fn order(order: OrderId) -> Option<Self> {
        ObjectType::of_order(order).map(|_| Self::Order(order))
    }

    #[must_use]
    pub fn parent(self) -> Parent {
        let (family, owner) = match self {
            Self::Transfer(transfer) => (OF_TRANSFER, transfer.packed()),
            Self::Hold(hold) => (OF_HOLD, hold.to_u128()),
            Self::Account(account) | Self::Opening(account) => (OF_PAYEE, account.to_u128()),
            Self::Order(order) => (OF_PAYEE, order.to_u128()),
        };
        Parent { family, owner }
    }

    /// The transfer whose annotation a parent holds.
    #[must_use]
    pub fn transfer_of(parent: Parent) -> Option<TransferId> {
        (parent.family == OF_TRANSFER).then(|| TransferId::unpacked(parent.owner))
    }

    #[must_use]
    pub fn scan(self) -> ChildScan {
        let is_first = matches!(self, Self::Opening(_));
        let direction = if is_first { Direction::OldestFirst } else { Direction::NewestFirst };
        ChildScan::new(self.parent(), direction, 1)
    }

    /// A transfer's span. If the span has no child, the transfer has no annotation.
    #[must_use]
    pub fn span(self) -> Option<Parent> {
        let Self::Transfer(TransferId { shard, index, .. }) = self else { return None };
        let owner = TransferId { shard, index: index >> SPAN_BITS, position: 0 }.packed();
        Some(Parent { family: SPANS, owner })
    }
}

impl StoredAnnotation {
    #[must_use]
    pub fn read(value: &[u8]) -> Option<Self> {
        codec::get_cold(value).ok()
    }

    #[must_use]
    pub fn bytes(&self) -> Vec<u8> {
        let mut value = Vec::with_capacity(64);
        codec::put_cold(self, &mut value);
        value
    }

    /// Its stored form. An encrypted one has any `parties` and its references in plain, and then the ciphertext of the rest and of
    /// any `tags`.
    pub(crate) fn protected(
        &self,
        author: &Author,
        tags: &[PairTag],
        parties: &[Person],
    ) -> Vec<u8> {
        if author.cipher == Cipher::Plain {
            return self.bytes();
        }
        let (references, personal) = self.annotation.split_references();
        let references = Self { tenant: self.tenant, annotation: references };
        let Some(key) = &author.key else { return references.bytes() };
        let (mut plain, mut value) = (Vec::with_capacity(64), Vec::with_capacity(128));
        codec::put_cold::<Annotation>(&personal, &mut plain);
        plain.extend(tags.iter().flat_map(|tag| tag.0));
        if let Ok(count @ 1..) = u8::try_from(parties.len()) {
            value.extend([PARTIES, count]);
            value.extend(parties.iter().flat_map(|party| party.0));
        }
        value.extend_from_slice(ENCRYPTED);
        codec::put_cold(&references, &mut value);
        key.encrypt(&plain, &mut value);
        value
    }

    /// Whether a stored form lists the wallets other than its author whose erasure hides it.
    #[must_use]
    pub fn names_parties(value: &[u8]) -> bool {
        value.first() == Some(&PARTIES)
    }

    pub(crate) fn parties(value: &[u8]) -> impl Iterator<Item = Person> {
        split_parties(value).0.iter().copied().map(Person)
    }

    /// The ciphertext of [`Self::encrypted`]. Most annotations have no references to decode.
    pub(crate) fn ciphertext(value: &[u8]) -> Option<&[u8]> {
        let rest = split_parties(value).1.strip_prefix(ENCRYPTED)?;
        let (_, length) = codec::take_cold::<TenantId>(rest).ok()?;
        rest.get(length..)?.strip_prefix(NO_REFERENCES).or_else(|| Some(Self::encrypted(value)?.1))
    }

    /// The references and the ciphertext in a stored form, unless that is plain.
    #[must_use]
    pub fn encrypted(value: &[u8]) -> Option<(Self, &[u8])> {
        let value = split_parties(value).1.strip_prefix(ENCRYPTED)?;
        let (references, length) = codec::take_cold(value).ok()?;
        Some((references, value.get(length..)?))
    }

    /// What a tenant may see: the memo is for both sides of a payment, the metadata for its author.
    #[must_use]
    pub fn seen_by(self, tenant: TenantId) -> Annotation {
        if tenant == self.tenant { self.annotation } else { self.annotation.without_metadata() }
    }
}

fn split_parties(value: &[u8]) -> (&[[u8; 10]], &[u8]) {
    let [PARTIES, count, rest @ ..] = value else { return (&[], value) };
    let length = usize::from(*count).saturating_mul(size_of::<Person>());
    let (parties, rest) = rest.split_at_checked(length).unwrap_or_default();
    (parties.as_chunks().0, rest)
}

/// The kinds of object that can be found by their metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, EnumIter)]
pub enum ObjectType {
    /// Has an index entry for each time it gained a pair, and may have lost the pair since.
    Account,
    /// A transfer of one or more legs, or a posted hold.
    Transfer,
    Hold,
    Charge,
    Refund,
    Envelope,
}

impl ObjectType {
    pub(crate) fn of_order(order: OrderId) -> Option<Self> {
        let kind = order.kind()?;
        let charge = (kind == AccountKind::Charge).then_some(Self::Charge);
        charge.or((kind == AccountKind::Envelope).then_some(Self::Envelope))
    }
}

/// The parent of the [`IndexEntry`] of every object with this pair.
#[must_use]
pub fn metadata_index(tenant: TenantId, kind: ObjectType, key: &str, value: &str) -> Parent {
    Parent::named(METADATA_INDEX, &(tenant, kind, key, value))
}

impl PairTag {
    /// Like [`metadata_index`], for the objects that are indexed by this tag.
    #[must_use]
    pub fn index(self, tenant: TenantId, kind: ObjectType) -> Parent {
        // No pair has an empty key.
        Parent::named(METADATA_INDEX, &(tenant, kind, "", self))
    }
}

/// An object in the metadata index. Only the shard that ran its request has the entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct IndexEntry {
    pub object: Annotated,
    /// The subject of its request: the payer or the hold of a transfer, or the charge of a refund.
    pub subject: u128,
}

impl IndexEntry {
    #[must_use]
    pub fn read(value: &[u8]) -> Option<Self> {
        codec::get_cold(value).ok()
    }
}
