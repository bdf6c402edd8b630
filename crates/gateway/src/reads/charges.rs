//! Reads of charges and refunds.

use std::collections::BTreeSet;

use futures::future::try_join_all;
use ledger::{Annotated, Child, ChildScan, Direction, OrderId, Rejection};
use products::merchant::{NumberedRefund, Refund, refunds_of};
use runtime::Instant;
use tonic::{Code, Status};
use wire::convert::{self, ChargeId, RefundId, TenantContext};
use wire::proto::v1;
use wire::status;

use super::{Reads, read};
use crate::api::refused;
use crate::reads::ReadOptions;

impl Reads {
    pub(crate) async fn charge(
        &self,
        context: TenantContext<'_>,
        asked: &v1::GetChargeRequest,
        deadline: Instant,
    ) -> Result<v1::Charge, Status> {
        let id = convert::charge_id("name", &asked.name).map_err(refused)?;
        self.charge_by_id(context, id, ReadOptions { stale_ok: asked.stale_ok, deadline }).await
    }

    pub(crate) async fn charge_by_id(
        &self,
        context: TenantContext<'_>,
        id: ChargeId,
        ReadOptions { stale_ok, deadline }: ReadOptions,
    ) -> Result<v1::Charge, Status> {
        let ((order, now, position), annotation) =
            self.annotated_order(context, id.order(), ReadOptions { stale_ok, deadline }).await?;
        let (memo, metadata) = convert::annotation_fields(&annotation);
        Ok(v1::Charge { memo, metadata, ..convert::charge(&order, now, position) })
    }

    pub(crate) async fn refund(
        &self,
        context: TenantContext<'_>,
        id: RefundId,
        deadline: Instant,
    ) -> Result<v1::Refund, Status> {
        let (charge, ..) =
            match self.order(context, id.charge().order(), ReadOptions::fresh(deadline)).await {
                Err(status) if status.code() == Code::NotFound => return Err(no_refund()),
                found => found?,
            };
        let (refund, child) = self.refund_record(id, deadline).await?;
        let objects = [Annotated::Transfer(refund.transfer)];
        let annotations =
            self.annotations(refund.transfer.shard, context.tenant, &objects, deadline).await?;
        let (memo, metadata) = convert::annotation_fields(read(annotations.first())?);
        Ok(v1::Refund { memo, metadata, ..read(convert::refund(&charge, &child))? })
    }

    /// Asks every shard that has a bucket of the merchant.
    pub(crate) async fn find_refund(
        &self,
        context: TenantContext<'_>,
        asked: &v1::FindRefundRequest,
        deadline: Instant,
    ) -> Result<v1::Refund, Status> {
        let number = convert::refund_number(asked, context).map_err(refused)?;
        let (scans, shards) = ([ChildScan::newest(number.parent())], self.router.shards());
        let homes: BTreeSet<u16> =
            number.merchant.all_buckets().map(|bucket| shards.shard(bucket.slot())).collect();
        let reads = homes.into_iter().map(|shard| self.children(shard, &scans, deadline));
        let found = try_join_all(reads).await?.into_iter().flatten().flatten().next();
        let used = read(NumberedRefund::read(&found.ok_or_else(no_refund)?.value))?;
        self.refund(context, RefundId::new(used.charge.into(), used.transfer), deadline).await
    }

    /// Finds a refund among its charge's refunds, of which there are at most 50. The caller has
    /// checked the charge's tenant.
    pub(crate) async fn refund_record(
        &self,
        id: RefundId,
        deadline: Instant,
    ) -> Result<(Refund, Child), Status> {
        let charge = id.charge().order();
        let scan = ChildScan::new(refunds_of(charge), Direction::NewestFirst, u16::MAX);
        let children = self.children(self.shard_of_charge(charge), &[scan], deadline).await?;
        let decode = |child: Child| Some((Refund::read(&child.value)?, child));
        let mut refunds = children.into_iter().flatten().filter_map(decode);
        let found = refunds.find(|(refund, _)| RefundId::new(id.charge(), refund.transfer) == id);
        found.ok_or_else(no_refund)
    }

    pub(crate) fn shard_of_charge(&self, charge: OrderId) -> u16 {
        self.router.shards().shard(charge.slot())
    }
}

fn no_refund() -> Status {
    status::rejection(&Rejection::RefundNotFound, false)
}
