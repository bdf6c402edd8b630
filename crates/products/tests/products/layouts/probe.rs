//! Finds the fields and enum variants of a stored type by watching its decoder.
//!
//! With fixed-size integers each field is one read, and an enum's tag has four bytes. The error
//! for an impossible tag names the enum and its variants, so no list of variants is kept by hand.
//! Numbered fields and presence bits are found with an impossible byte, and count as variants.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::ops::Range;

use bincode::de::read::Reader;
use bincode::error::{AllowedEnumVariants, DecodeError};
use bincode::{Decode, Encode};
use ledger::codec;

use crate::hex;

pub(super) trait Stored: Debug {
    /// Its bytes in hex, with fixed-size and with variable-size integers.
    fn encodings(&self) -> [String; 2];
}

impl<T: Encode + Debug> Stored for T {
    fn encodings(&self) -> [String; 2] {
        let (mut fixed, mut variable) = (Vec::new(), Vec::new());
        codec::put_hot(self, &mut fixed);
        codec::put_cold(self, &mut variable);
        [hex::write(&fixed), hex::write(&variable)]
    }
}

pub(super) struct Decoded {
    pub(super) value: Result<Box<dyn Stored>, DecodeError>,
    /// Every read. The last one may reach beyond the bytes.
    pub(super) fields: Vec<Range<usize>>,
    /// How often the decoder peeked at the last byte. It does so once for each numbered field.
    peeks: usize,
}

impl Decoded {
    fn reads_beyond(&self, prefix: &[u8]) -> bool {
        self.fields.last().is_some_and(|field| field.end > prefix.len())
    }
}

pub(super) type Decoder = fn(&[u8]) -> Decoded;

pub(super) fn decode<T: Decode<()> + Stored + 'static>(bytes: &[u8]) -> Decoded {
    let config = bincode::config::standard().with_fixed_int_encoding().with_limit::<65_536>();
    let mut tracer = Tracer { bytes, at: 0, fields: Vec::new(), peeks: 0 };
    let value = match bincode::decode_from_reader::<T, _, _>(&mut tracer, config) {
        Ok(value) => Ok(Box::new(value) as Box<dyn Stored>),
        Err(error) => Err(error),
    };
    Decoded { value, fields: tracer.fields, peeks: tracer.peeks }
}

struct Tracer<'a> {
    bytes: &'a [u8],
    at: usize,
    fields: Vec<Range<usize>>,
    peeks: usize,
}

impl Reader for Tracer<'_> {
    fn read(&mut self, into: &mut [u8]) -> Result<(), DecodeError> {
        let field = self.bytes.get(self.at..self.at + into.len());
        self.consume(into.len());
        into.copy_from_slice(field.ok_or(DecodeError::UnexpectedEnd { additional: into.len() })?);
        Ok(())
    }

    fn peek_read(&mut self, length: usize) -> Option<&[u8]> {
        self.peeks += usize::from(self.at + 1 == self.bytes.len());
        self.bytes.get(self.at..self.at + length)
    }

    fn consume(&mut self, length: usize) {
        self.fields.push(self.at..self.at + length);
        self.at += length;
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Variant {
    of: &'static str,
    /// The enum's number of variants, which tells enums of one name apart.
    count: usize,
    pub(super) tag: u32,
}

/// The variants that the four-byte field after `prefix` can name. Empty if the field is not an enum
/// tag.
pub(super) fn variants_after(decode: Decoder, prefix: &[u8]) -> Vec<Variant> {
    let probed = decode(&[prefix, &[0xff; 4]].concat()).value;
    let Err(DecodeError::UnexpectedVariant { type_name: of, allowed, .. }) = probed else {
        return Vec::new();
    };
    let mut tags = match allowed {
        AllowedEnumVariants::Range { min, max } => (*min..=*max).collect(),
        AllowedEnumVariants::Allowed(tags) => tags.to_vec(),
        other => panic!("{of} allows {other:?}"),
    };
    // The rejections are a kind of their own, and would multiply every record that holds one.
    if of == "Rejection" && !prefix.is_empty() {
        tags.truncate(1);
    }
    tags.iter().map(|&tag| Variant { of, count: tags.len(), tag }).collect()
}

/// A byte that says which fields follow.
pub(super) enum Marker {
    /// The numbers of the fields that can still come, in their stored order.
    Numbers(Vec<u8>),
    /// How many presence bits it has.
    Bits(u8),
}

/// `None` if the byte after `prefix` is an ordinary field, or the record cannot go on.
pub(super) fn marker_after(decode: Decoder, prefix: &[u8]) -> Option<Marker> {
    let probe = |byte: u8| decode(&[prefix, &[byte]].concat());
    let has_unknown_bit =
        |it: &Decoded| matches!(it.value, Err(DecodeError::Other("unknown optional field")));
    let impossible = probe(u8::MAX);
    if has_unknown_bit(&impossible) {
        return (0..8).find(|bit| has_unknown_bit(&probe(1 << bit))).map(Marker::Bits);
    }
    if impossible.peeks == 0 || impossible.reads_beyond(prefix) {
        return None;
    }
    let numbers = (1..u8::MAX).filter(|&number| probe(number).reads_beyond(prefix));
    let mut numbers: Vec<_> = numbers.take(impossible.peeks).collect();
    numbers.sort_by_cached_key(|&number| probe(number).peeks);
    (!numbers.is_empty()).then_some(Marker::Numbers(numbers))
}

/// The variants of all enums that the samples contain, and the subset that the samples use.
#[derive(Default)]
pub(super) struct Coverage {
    known: BTreeSet<Variant>,
    pub(super) used: BTreeSet<Variant>,
}

impl Coverage {
    /// Returns whether the sample uses a new variant.
    pub(super) fn add(&mut self, decode: Decoder, sample: &[u8]) -> bool {
        let before = self.used.len();
        let fields = decode(sample).fields;
        let single_bytes = fields.iter().filter(|field| field.len() == 1).map(|field| field.start);
        for at in single_bytes.chain([sample.len()]) {
            if let Some(marker) = marker_after(decode, &sample[..at]) {
                self.add_marker(marker, sample.get(at).copied().unwrap_or(0));
            }
        }
        for field in fields.into_iter().filter(|field| field.len() == 4) {
            let variants = variants_after(decode, &sample[..field.start]);
            let tag = &sample[field];
            self.used.extend(variants.iter().find(|variant| variant.tag.to_le_bytes() == tag));
            self.known.extend(variants);
        }
        self.used.len() > before
    }

    fn add_marker(&mut self, marker: Marker, byte: u8) {
        let mut add = |of, count: u8, tag: u8, is_used: bool| {
            let variant = Variant { of, count: count.into(), tag: tag.into() };
            self.known.insert(variant);
            self.used.extend(is_used.then_some(variant));
        };
        match marker {
            Marker::Numbers(all) => {
                all.into_iter().for_each(|it| add("numbered field", 0, it, it == byte));
            }
            Marker::Bits(count) => {
                (0..count).for_each(|it| add("presence bit", count, it, byte >> it & 1 == 1));
            }
        }
    }

    pub(super) fn missing(&self) -> Vec<Variant> {
        self.known.difference(&self.used).copied().collect()
    }
}
