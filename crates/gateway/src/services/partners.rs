//! Checks the partners of a profit share that the charge's shard cannot see.

use futures::future::try_join_all;
use ledger::{AccountId, Command, Order, TenantId};
use runtime::Instant;
use tonic::{Code, Status};
use wire::convert::{Refusal, named_account};
use wire::proto::v1;

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::reads::ReadOptions;

impl Api {
    /// Refuses a share that could only become unclaimed funds. A frozen partner is paid later, so it passes.
    pub(super) async fn check_partners(
        &self,
        grant: &Grant,
        shares: &[v1::ChargeShare],
        request: &ledger::Request,
        deadline: Instant,
    ) -> Result<(), Status> {
        let Command::Act { order, .. } = *request.command.bare() else { return Ok(()) };
        let shards = self.router.shards();
        let partners = shares.iter().enumerate().filter_map(|(index, share)| {
            let id = named_account("account", &share.account, grant.context()).ok()?;
            (shards.shard(id.slot()) != shards.shard(order.slot())).then_some((index, id))
        });
        let partners: Vec<(usize, AccountId)> = partners.collect();
        if partners.is_empty() {
            return Ok(());
        }
        let charge =
            self.reads.own_order(grant.tenant, order, ReadOptions::fresh(deadline)).await?;
        let Some(charge) = charge else { return Ok(()) };
        let checks: Vec<_> =
            partners.iter().map(|(_, id)| self.can_take_share(&charge, *id, deadline)).collect();
        let verdicts = try_join_all(checks).await?;
        if let Some(((index, id), _)) = partners.iter().zip(verdicts).find(|(_, can)| !can)
            && !self.reads.is_known(&request.scoped_key(), deadline).await?
        {
            let why = format!(
                "{id} is not an open account in {}; correct the partner",
                charge.currency.code()
            );
            return Err(refused(Refusal::field(format!("shares[{index}].account"), why)));
        }
        Ok(())
    }

    async fn can_take_share(
        &self,
        charge: &Order,
        partner: AccountId,
        deadline: Instant,
    ) -> Result<bool, Status> {
        if let Some(verdict) = self.verdict_in(charge.tenant, charge, partner, deadline).await? {
            return Ok(verdict);
        }
        self.follower.look(deadline).await?;
        let paired: Vec<TenantId> = self.follower.known().paired_with(charge.tenant).collect();
        for tenant in paired {
            if let Some(verdict) = self.verdict_in(tenant, charge, partner, deadline).await? {
                return Ok(verdict);
            }
        }
        // Without isolation, the partner may belong to any tenant.
        Ok(!self.follower.known().isolates_tenants())
    }

    /// `None` if the tenant has no such account.
    async fn verdict_in(
        &self,
        tenant: TenantId,
        charge: &Order,
        partner: AccountId,
        deadline: Instant,
    ) -> Result<Option<bool>, Status> {
        match self.reads.account_by_id(tenant, partner, ReadOptions::fresh(deadline)).await {
            Ok((account, _)) => Ok(Some(!account.closed && account.currency == charge.currency)),
            Err(status) if status.code() == Code::NotFound => Ok(None),
            Err(status) => Err(status),
        }
    }
}
