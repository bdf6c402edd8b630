//! Builds samples field by field, from the first value that the decoder accepts.
//!
//! Every optional, appended or numbered field is present, every collection has one element, and
//! numbers depend on their offset. So samples that use every variant also show every field.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use bincode::error::DecodeError;

use super::probe::{Coverage, Decoder, Marker, marker_after, variants_after};

/// Far more than it takes to reach the most deeply nested variant by chance.
const ATTEMPTS: u32 = 100_000;

/// The samples that complete a kind's coverage.
pub(super) fn samples(kind: &str, decode: Decoder, coverage: Option<Coverage>) -> Vec<Vec<u8>> {
    let (is_new, mut coverage) = (coverage.is_none(), coverage.unwrap_or_default());
    let mut samples = Vec::new();
    for seed in 0..ATTEMPTS {
        let sample = sample(decode, &coverage, seed);
        let sample = sample.unwrap_or_else(|| panic!("a field of {kind} accepts no candidate"));
        if coverage.add(decode, &sample) || (is_new && seed == 0) {
            samples.push(sample);
        }
        if coverage.missing().is_empty() {
            return samples;
        }
    }
    panic!("no sample of {kind} reaches {:?}", coverage.missing());
}

fn sample(decode: Decoder, coverage: &Coverage, seed: u32) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    loop {
        if let Some(marker) = marker_after(decode, &bytes) {
            bytes.push(match marker {
                Marker::Numbers(numbers) => numbers[0],
                Marker::Bits(count) => (1 << count) - 1,
            });
            continue;
        }
        // The extra byte makes an appended field present.
        let fields = decode(&[&bytes[..], &[0]].concat()).fields;
        let Some(next) = fields.iter().find(|field| field.end > bytes.len()) else {
            return Some(bytes);
        };
        let tag = (next.len() == 4).then(|| choose_tag(decode, &bytes, coverage, seed)).flatten();
        let values = tag.map_or_else(|| candidates(next.len(), next.start), |tag| vec![tag.into()]);
        let mut longer = values.into_iter().map(|value| {
            let field = value.to_le_bytes().into_iter().cycle().take(next.len());
            bytes.iter().copied().chain(field).collect::<Vec<u8>>()
        });
        bytes = longer.find(|bytes| {
            matches!(decode(bytes).value, Ok(_) | Err(DecodeError::UnexpectedEnd { .. }))
        })?;
    }
}

/// An unused variant if there is one, and otherwise any.
fn choose_tag(decode: Decoder, prefix: &[u8], coverage: &Coverage, seed: u32) -> Option<u32> {
    let hash = |tag| BuildHasherDefault::<DefaultHasher>::new().hash_one((seed, prefix.len(), tag));
    let variants = variants_after(decode, prefix).into_iter();
    variants.min_by_key(|it| (coverage.used.contains(it), hash(it.tag))).map(|it| it.tag)
}

fn candidates(width: usize, offset: usize) -> Vec<u128> {
    let offset = u128::try_from(offset).unwrap();
    match width {
        // A letter; three or two presence bits; a version; `true` or `Some`.
        1 => vec![97 + offset % 26, 7, 3, 2, 1],
        // A number; a currency.
        2 => vec![2_000 + offset, 156],
        4 => vec![20_000 + offset],
        // A number; a length.
        8 => vec![1_000_000 + offset, 1],
        _ => vec![(0xa1 << 112) + offset],
    }
}
