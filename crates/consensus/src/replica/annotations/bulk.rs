//! The annotations of thousands of transfers. Those of one span are neighbours in a volume, so
//! one pass replaces a look-up for each.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ledger::{Annotated, Annotation, ColdName, Parent, TenantId};
use storage::store::{StoreError, Volume};

use crate::group::reads::ReadError;
use crate::replica::Replica;
use crate::shard::cold::filter_of_name;

/// Skipping this many records costs about as much as a seek.
const SKIPPED_MAX: usize = 128;

/// An object, and the range of its keys.
type Wanted = (Annotated, (Vec<u8>, Vec<u8>));

impl Replica {
    /// Like [`Self::annotations`], for objects that are close together in the log.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn bulk_annotations(
        &self,
        tenant: TenantId,
        objects: Vec<Annotated>,
    ) -> Result<BTreeMap<Annotated, Annotation>, ReadError> {
        let (mut spans, mut others) = (BTreeMap::<Parent, Vec<_>>::new(), BTreeSet::new());
        for object in objects {
            if let Some(span) = object.span() {
                spans.entry(span).or_default().push(object);
            } else {
                others.insert(object);
            }
        }
        spans.retain(|span, _| self.may_have_child(*span));
        let others = self.annotations(tenant, others).await?;
        if spans.is_empty() {
            return Ok(others);
        }

        let mut found = Vec::new();
        // Read memory first. A record that is evicted meanwhile is already in a volume.
        for objects in spans.values_mut() {
            objects.sort_unstable();
            objects.dedup();
            objects.retain(|object| {
                let recent = self.with_ledger(|ledger| ledger.recent_children(&object.scan()));
                found.extend(recent.first().map(|child| (*object, Arc::clone(&child.value))));
                recent.is_empty()
            });
        }
        let cold = self.shard.checkpoints.cold();
        let stored = self.shard.offload.run(move || {
            for (span, objects) in spans {
                let wanted: Vec<_> =
                    objects.iter().map(|it| (*it, it.scan().key_range())).collect();
                // An annotation and its span's mark are written by one entry, and so share a volume.
                for volume in cold.candidates(filter_of_name(&ColdName::Newest(span)))? {
                    join(&volume, &wanted, |object, value| found.push((object, value.into())))?;
                }
            }
            Ok(found)
        });
        let stored = stored.await.map_err(|error: StoreError| self.failed(error))?;
        let mut annotations = self.read_annotations(tenant, stored).await?;
        annotations.extend(others);
        Ok(annotations)
    }
}

/// Visits a volume's records in the ranges, which must ascend.
fn join(
    volume: &Arc<Volume>,
    mut wanted: &[Wanted],
    mut visit: impl FnMut(Annotated, &[u8]),
) -> Result<(), StoreError> {
    'seek: while let Some(((_, (from, _)), (_, (_, to)))) = wanted.first().zip(wanted.last()) {
        let mut skipped = 0;
        for record in volume.range(from, to) {
            let (key, value) = record?;
            while let [(_, (_, upper)), later @ ..] = wanted
                && *upper <= key
            {
                wanted = later;
            }
            match wanted.first() {
                Some((object, (lower, _))) if *lower <= key => {
                    visit(*object, &value);
                    skipped = 0;
                }
                _ if skipped == SKIPPED_MAX => continue 'seek,
                _ => skipped = skipped.saturating_add(1),
            }
        }
        break;
    }
    Ok(())
}
