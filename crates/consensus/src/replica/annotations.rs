//! Reads the memos and metadata of objects.

mod bulk;

use std::collections::{BTreeMap, BTreeSet};

use ledger::{Annotated, Annotation, ChildScan, ColdName, Parent, StoredAnnotation, TenantId};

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
        mut objects: BTreeSet<Annotated>,
    ) -> Result<BTreeMap<Annotated, Annotation>, ReadError> {
        let mut spans = BTreeMap::new();
        let mut is_marked = |span| *spans.entry(span).or_insert_with(|| self.may_have_child(span));
        objects.retain(|object| object.span().is_none_or(&mut is_marked));
        if objects.is_empty() {
            return Ok(BTreeMap::new());
        }
        let scans: Vec<ChildScan> = objects.iter().map(|object| object.scan()).collect();
        let found = self.children(&scans).await?;
        let annotations = objects.into_iter().zip(found).filter_map(|(object, children)| {
            Some((object, StoredAnnotation::read(&children.first()?.value)?.seen_by(tenant)))
        });
        Ok(annotations.collect())
    }

    /// Whether the parent may have a child record. Reads no disk. `false` is certain.
    fn may_have_child(&self, parent: Parent) -> bool {
        self.with_ledger(|ledger| !ledger.recent_children(&ChildScan::newest(parent)).is_empty())
            || self.shard.checkpoints.cold().maybe(filter_of_name(&ColdName::Newest(parent)))
    }
}
