//! Memos and metadata, either included in a shard's reply or read separately.

use ledger::{Annotated, Annotation, Child, StoredAnnotation, TenantId};
use runtime::Instant;
use tonic::Status;
use wire::convert::Annotations;
use wire::proto::cluster::ReadReply;

use super::{Reads, read};

impl Reads {
    pub(crate) async fn annotation_of_account(
        &self,
        tenant: TenantId,
        id: ledger::AccountId,
        deadline: Instant,
    ) -> Result<Annotation, Status> {
        Ok(self.annotated_account(tenant, id, super::ReadOptions::fresh(deadline)).await?.1)
    }

    /// The annotation of each object of a shard, or an empty one. The caller has checked that the
    /// tenant may see the objects.
    pub(crate) async fn annotations(
        &self,
        shard: u16,
        tenant: TenantId,
        objects: &[Annotated],
        deadline: Instant,
    ) -> Result<Vec<Annotation>, Status> {
        let scans: Vec<_> = objects.iter().map(|object| object.scan()).collect();
        let found = self.children(shard, &scans, deadline).await?;
        found.iter().map(|children| of_children(children, tenant)).collect()
    }
}

/// The annotation that an object's scan has found, or an empty one.
pub(super) fn of_children(children: &[Child], tenant: TenantId) -> Result<Annotation, Status> {
    match children.first() {
        Some(child) => read(StoredAnnotation::read(&child.value)).map(|it| it.seen_by(tenant)),
        None => Ok(Annotation::default()),
    }
}

/// The annotations that came with a page.
pub(super) fn of_page(reply: &ReadReply) -> Result<Annotations, Status> {
    read(Annotations::read(&reply.annotations))
}

/// The annotation that came with an account, a hold or an order, or an empty one.
pub(super) fn of_object(reply: &ReadReply) -> Result<Annotation, Status> {
    Ok(of_page(reply)?.0.into_values().next().unwrap_or_default())
}
