//! Packs records that were read from volumes, for a volume that is rewritten record by record.

use super::{Packed, Packer, Stored};
use crate::collections::small_bytes::SmallBytes;
use crate::history::cold::{ColdName, ColdValue};

type Record = (Vec<u8>, Vec<u8>);

/// Passes ascending keys and values to `take`, in runs where they can be packed.
pub fn repack<E>(
    records: &[Record],
    take: impl FnMut(Stored<'_>) -> Result<(), E>,
) -> Result<(), E> {
    let mut packer = Packer::new(true, take);
    let kind = |(key, value): &Record| (key.first().copied(), value.is_empty());
    for alike in records.chunk_by(|one, next| kind(one) == kind(next)) {
        let is_packed = packer.pack_as(alike, |record| match record {
            (ColdName::Outcome(key), ColdValue::Outcome(kept)) => Some((key, kept)),
            _ => None,
        })? || packer.pack_as(alike, |record| match record {
            (ColdName::Incoming(id), ColdValue::Incoming(incoming)) => Some((id, incoming)),
            _ => None,
        })? || packer.pack_as(alike, |record| match record {
            (_, ColdValue::Posting(posting)) => Some(posting),
            _ => None,
        })? || packer.pack_as_children(alike)?;
        for (key, value) in alike.iter().filter(|_| !is_packed) {
            packer.single(|to| {
                to.key.clone_from(key);
                to.value.clone_from(value);
            })?;
        }
    }
    Ok(())
}

impl<E, F: FnMut(Stored<'_>) -> Result<(), E>> Packer<F> {
    /// Packs the records if all are of one kind, and returns whether they are.
    fn pack_as<T: Packed>(
        &mut self,
        records: &[Record],
        kind: fn((ColdName, ColdValue)) -> Option<T>,
    ) -> Result<bool, E> {
        let read = records.iter().map(|(key, value)| {
            let name = ColdName::parse(key).ok()?;
            kind((name, ColdValue::read(&name, value).ok()?))
        });
        let Some(all) = read.collect::<Option<Vec<T>>>() else { return Ok(false) };
        self.pack(&all).map(|()| true)
    }

    fn pack_as_children(&mut self, records: &[Record]) -> Result<bool, E> {
        let read = records.iter().map(|(key, value)| {
            let Ok(ColdName::Child(parent, sequence)) = ColdName::parse(key) else { return None };
            Some((parent, sequence, SmallBytes::from(value.as_slice())))
        });
        let Some(all) = read.collect::<Option<Vec<_>>>() else { return Ok(false) };
        let rows: Vec<_> = all.iter().map(|(parent, key, value)| (parent, key, value)).collect();
        self.pack_children(&rows).map(|()| true)
    }
}
