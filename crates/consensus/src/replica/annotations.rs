//! Reads the memos and metadata of objects.

mod bulk;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ledger::{Annotated, Annotation, ChildScan, ColdName, Parent, Sequence, TenantId};

use crate::group::reads::ReadError;
use crate::replica::Replica;
use crate::shard::cold::filter_of_name;

impl Replica {
    /// The annotations of those objects that have one, as a tenant sees them. The caller has
    /// checked that the tenant may see the objects.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn annotations(
        &self,
        tenant: TenantId,
        objects: BTreeSet<Annotated>,
    ) -> Result<BTreeMap<Annotated, Annotation>, ReadError> {
        self.annotations_before(tenant, objects, Sequence::MAX).await
    }

    /// [`Self::annotations`] as they were at an earlier place in the log.
    ///
    /// # Errors
    /// As [`Self::annotations`].
    pub async fn annotations_before(
        &self,
        tenant: TenantId,
        mut objects: BTreeSet<Annotated>,
        before: Sequence,
    ) -> Result<BTreeMap<Annotated, Annotation>, ReadError> {
        objects.retain(self.may_be_annotated());
        if objects.is_empty() {
            return Ok(BTreeMap::new());
        }
        let scans: Vec<ChildScan> =
            objects.iter().map(|object| ChildScan { before, ..object.scan() }).collect();
        let found = self.children(&scans).await?;
        let found = objects.into_iter().zip(found);
        let stored =
            found.filter_map(|(object, mut children)| Some((object, children.pop()?.value)));
        let stored: Vec<_> = stored.collect();
        self.read_annotations(tenant, stored).await
    }

    /// A filter that rules out most transfers without an annotation, and reads no disk.
    pub fn may_be_annotated(&self) -> impl FnMut(&Annotated) -> bool {
        let mut spans = BTreeMap::new();
        move |object: &Annotated| {
            let is_marked = |span| *spans.entry(span).or_insert_with(|| self.may_have_child(span));
            object.span().is_none_or(is_marked)
        }
    }

    async fn read_annotations(
        &self,
        tenant: TenantId,
        stored: Vec<(Annotated, Arc<[u8]>)>,
    ) -> Result<BTreeMap<Annotated, Annotation>, ReadError> {
        let hidden = self.hidden_objects(&stored).await?;
        let read = stored.into_iter().filter_map(|(object, value)| {
            let mut annotation = self.with_ledger(|it| it.read_annotation(&value))?.seen_by(tenant);
            if hidden.contains(&object) {
                annotation.erase();
            }
            Some((object, annotation))
        });
        Ok(read.collect())
    }

    /// Whether the parent may have a child record. Reads no disk. `false` is certain.
    fn may_have_child(&self, parent: Parent) -> bool {
        self.with_ledger(|ledger| !ledger.recent_children(&ChildScan::newest(parent)).is_empty())
            || self.shard.checkpoints.cold().maybe(filter_of_name(&ColdName::Newest(parent)))
    }
}
