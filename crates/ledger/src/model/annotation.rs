//! A caller's memo and metadata. The ledger stores them, and interprets nothing but card numbers.
//!
//! An [`Annotation`] is within its limits by construction, also when it is decoded. Its pairs are
//! sorted by key, so equal annotations have equal bytes and equal fingerprints.

use std::borrow::Cow;
use std::collections::BTreeMap;

use bincode::de::Decoder;
use bincode::error::DecodeError;
use bincode::{Decode, Encode};

use crate::model::card_numbers;

/// The longest memo, in bytes of UTF-8: 85 Chinese characters.
pub const MEMO_BYTES_MAX: usize = 256;

/// The most metadata pairs of one object. Each costs an index record.
pub const METADATA_PAIRS_MAX: usize = 20;

/// The most bytes of all keys and values together, so that they fit one cross-shard record.
pub const METADATA_BYTES_MAX: usize = 2_048;

/// The metadata key that names the payroll or import of a line.
pub const BATCH_KEY: &str = "batch";

/// The pairs that an erasure leaves. paycore's own programs recognise their payments by them: without
/// its mark, a booked wire could be taken for another one.
const REFERENCE_KEYS: [&str; 4] =
    [BATCH_KEY, "bank_booking", "bank_payout", "wechatpay.out_refund_no"];

/// A memo for people, and metadata for programs. Either may be empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Encode)]
pub struct Annotation {
    memo: String,
    metadata: BTreeMap<String, String>,
}

/// Why a memo or metadata is invalid. The message follows the name of the [field](Self::field).
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AnnotationError {
    #[error("has {0} bytes; use at most {MEMO_BYTES_MAX}")]
    MemoTooLong(usize),
    #[error("has {0} pairs; send at most {METADATA_PAIRS_MAX}")]
    TooManyPairs(usize),
    #[error("has {0} bytes of keys and values; send at most {METADATA_BYTES_MAX}")]
    MetadataTooLong(usize),
    /// A key could not be written as `key=value` in a filter or on the command line.
    #[error("has a key that is empty or contains `=`; rename that key")]
    InvalidKey,
}

impl AnnotationError {
    /// The field at fault: `memo` or `metadata`.
    #[must_use]
    pub const fn field(self) -> &'static str {
        match self {
            Self::MemoTooLong(_) => "memo",
            Self::TooManyPairs(_) | Self::MetadataTooLong(_) | Self::InvalidKey => "metadata",
        }
    }
}

impl Annotation {
    /// Checks a memo and metadata against the limits.
    ///
    /// # Errors
    /// The first limit that is exceeded. Nothing is truncated.
    pub fn new(memo: String, metadata: BTreeMap<String, String>) -> Result<Self, AnnotationError> {
        if memo.len() > MEMO_BYTES_MAX {
            return Err(AnnotationError::MemoTooLong(memo.len()));
        }
        if metadata.len() > METADATA_PAIRS_MAX {
            return Err(AnnotationError::TooManyPairs(metadata.len()));
        }
        if metadata.keys().any(|key| key.is_empty() || key.contains('=')) {
            return Err(AnnotationError::InvalidKey);
        }
        match metadata_bytes(&metadata) {
            ..=METADATA_BYTES_MAX => Ok(Self { memo, metadata }),
            bytes => Err(AnnotationError::MetadataTooLong(bytes)),
        }
    }

    /// The memo; empty if there is none.
    #[must_use]
    pub fn memo(&self) -> &str {
        &self.memo
    }

    #[must_use]
    pub const fn metadata(&self) -> &BTreeMap<String, String> {
        &self.metadata
    }

    #[must_use]
    pub fn get(&self, key: &str) -> Option<&str> {
        self.metadata.get(key).map(String::as_str)
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.memo.is_empty() && self.metadata.is_empty()
    }

    /// The bytes of the memo, the keys and the values together.
    #[must_use]
    pub fn text_bytes(&self) -> usize {
        self.memo.len().saturating_add(metadata_bytes(&self.metadata))
    }

    #[must_use]
    pub fn without_metadata(self) -> Self {
        Self { metadata: BTreeMap::new(), ..self }
    }

    /// The pairs that an erasure removes, in the order of their keys.
    pub fn personal_pairs(&self) -> impl Iterator<Item = (&String, &String)> {
        self.metadata.iter().filter(|(key, _)| Self::is_personal(key))
    }

    /// Whether an erasure removes a pair with this key.
    #[must_use]
    pub fn is_personal(key: &str) -> bool {
        !REFERENCE_KEYS.contains(&key)
    }

    /// Whether an erasure would change it.
    #[must_use]
    pub fn has_personal_text(&self) -> bool {
        !self.memo.is_empty() || self.personal_pairs().next().is_some()
    }

    /// Keeps only what an erasure leaves.
    pub fn erase(&mut self) {
        self.memo = String::new();
        self.metadata.retain(|key, _| !Self::is_personal(key));
    }

    /// Splits it into what an erasure leaves, and the rest.
    pub(crate) fn split_references(&self) -> (Self, Cow<'_, Self>) {
        if self.metadata.is_empty() {
            return (Self::default(), Cow::Borrowed(self));
        }
        let mut rest = self.clone();
        let references = REFERENCE_KEYS.iter().filter_map(|key| rest.metadata.remove_entry(*key));
        let metadata = references.collect();
        (Self { memo: String::new(), metadata }, Cow::Owned(rest))
    }

    /// Undoes [`Self::split_references`].
    pub(crate) fn with_references(mut self, references: Self) -> Self {
        self.metadata.extend(references.metadata);
        self
    }

    /// Masks the card numbers in another text, as in a memo.
    pub fn mask_like_memo(text: &mut String) {
        card_numbers::mask_memo(text);
    }

    /// The key of a value that may be a card's number, and that masking could corrupt.
    #[must_use]
    pub fn doubtful_card_key(&self) -> Option<&str> {
        let mut pairs = self.metadata.iter();
        pairs
            .find(|(key, value)| card_numbers::is_in_doubt(key, value))
            .map(|(key, _)| key.as_str())
    }

    pub(crate) fn may_have_card_number(&self) -> bool {
        self.metadata.values().chain([&self.memo]).any(|it| card_numbers::has_enough_digits(it))
    }

    /// No length changes, so it stays within its limits.
    pub(crate) fn mask_card_numbers(&mut self) {
        card_numbers::mask_memo(&mut self.memo);
        for (key, value) in &mut self.metadata {
            card_numbers::mask_value(key, value);
        }
    }

    pub(crate) fn with_memo_of(self, other: &Self) -> Self {
        Self { memo: other.memo.clone(), ..self }
    }

    /// A copy with a batch name under [`BATCH_KEY`]. Fails if the metadata has no room for the
    /// pair.
    pub fn with_batch(&self, batch: &str) -> Result<Self, AnnotationError> {
        let Self { memo, mut metadata } = self.clone();
        metadata.insert(BATCH_KEY.to_owned(), batch.to_owned());
        Self::new(memo, metadata)
    }
}

fn metadata_bytes(metadata: &BTreeMap<String, String>) -> usize {
    metadata.keys().chain(metadata.values()).map(String::len).sum()
}

impl<C> Decode<C> for Annotation {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let (memo, metadata) = Decode::decode(decoder)?;
        Self::new(memo, metadata)
            .map_err(|why| DecodeError::OtherString(format!("{} {why}", why.field())))
    }
}

bincode::impl_borrow_decode!(Annotation);
