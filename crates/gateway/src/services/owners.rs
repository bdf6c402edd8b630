//! Tells the products who owns a wallet.
//!
//! The `owner` of a new account is only written to disk, so that it costs no memory. The rules about a
//! person read customer records, which are in memory. So before a wallet gets credit or a score, or is
//! paid by a credit line of its own slot, the gateway copies its owner into its customer record.

use std::collections::{BTreeMap, BTreeSet};

use ledger::{
    AccountId, AccountKind, ChildScan, Command, OrderId, OwnerRecord, Rejection, TenantId,
};
use products::merchant;
use runtime::Instant;
use tonic::{Code, Status};
use wire::convert::{Intent, named_account, owner_intents};
use wire::proto::v1::outcome::Result as Outcome;
use wire::{Failure, status};

use crate::api::Api;
use crate::auth::Grant;
use crate::reads::ReadOptions;

impl Api {
    /// Links the wallets that were opened with an `owner`.
    ///
    /// # Errors
    /// `OWNER_CONFLICT` if an owner has too many wallets, or the failure of a read or a write.
    pub(crate) async fn link_owners(
        &self,
        grant: &Grant,
        accounts: Vec<AccountId>,
        deadline: Instant,
    ) -> Result<(), Status> {
        let owners = self.owners(grant.tenant, accounts, deadline).await?;
        self.link(grant.tenant, owners, deadline).await
    }

    /// Like [`Self::link_owners`], for account names. A malformed name is left for its own request
    /// to refuse.
    pub(crate) async fn link_named_owners(
        &self,
        grant: &Grant,
        names: impl IntoIterator<Item = &String>,
        deadline: Instant,
    ) -> Result<(), Status> {
        let read = |name: &String| named_account("account", name, grant.context()).ok();
        let accounts = names.into_iter().filter_map(read).collect();
        self.link_owners(grant, accounts, deadline).await
    }

    /// Links the merchant or account that a borrower pays, if it may be the borrower's own.
    /// `make` is the request that creates the charge, if there is none yet.
    pub(crate) async fn link_payee(
        &self,
        grant: &Grant,
        borrower: AccountId,
        payee: AccountId,
        make: Option<&Intent>,
        deadline: Instant,
    ) -> Result<(), Status> {
        let payee = match (make.map(|it| it.request.command.bare()), OrderId::of_payee(payee)) {
            (Some(Command::Make { order, terms, .. }), _) => merchant::merchant_of(*order, terms),
            (_, None) => Some(payee),
            (_, Some(id))
                if id.slot() == borrower.slot() && id.kind() == Some(AccountKind::Charge) =>
            {
                match self.reads.order(grant.context(), id, ReadOptions::fresh(deadline)).await {
                    Ok((charge, ..)) => Some(merchant::Body::of(&charge).terms.merchant),
                    Err(why) if why.code() == Code::NotFound => None,
                    Err(why) => return Err(why),
                }
            }
            (_, Some(_)) => None,
        };
        let Some(payee) = payee.filter(|it| it.slot() == borrower.slot()) else { return Ok(()) };
        let mut owners = self.owners(grant.tenant, vec![borrower, payee], deadline).await?;
        let own = owners.get(&borrower).map(|it| it.owner);
        owners.retain(|_, it| own.is_none_or(|own| own == it.owner));
        self.link(grant.tenant, owners, deadline).await
    }

    async fn owners(
        &self,
        tenant: TenantId,
        accounts: Vec<AccountId>,
        deadline: Instant,
    ) -> Result<BTreeMap<AccountId, OwnerRecord>, Status> {
        let mut owners = BTreeMap::new();
        let mut by_shard: BTreeMap<u16, BTreeSet<AccountId>> = BTreeMap::new();
        for account in accounts {
            by_shard.entry(self.router.shards().shard(account.slot())).or_default().insert(account);
        }
        for (shard, accounts) in by_shard {
            let scan =
                |account: &AccountId| ChildScan::newest(OwnerRecord::parent(tenant, *account));
            let scans: Vec<_> = accounts.iter().map(scan).collect();
            let found = self.reads.children(shard, &scans, deadline).await?;
            let records = found.iter().map(|it| OwnerRecord::read(&it.first()?.value));
            owners.extend(accounts.into_iter().zip(records).filter_map(|(id, it)| Some((id, it?))));
        }
        Ok(owners)
    }

    /// Both requests have fixed keys, so linking a wallet again costs only two replays.
    async fn link(
        &self,
        tenant: TenantId,
        owners: BTreeMap<AccountId, OwnerRecord>,
        deadline: Instant,
    ) -> Result<(), Status> {
        let intents = owners.into_iter().map(|(account, it)| owner_intents(tenant, account, it));
        let (makes, links): (Vec<_>, Vec<_>) = intents.unzip();
        for step in [makes, links].into_iter().filter(|it| !it.is_empty()) {
            let requests = step.into_iter().map(Ok).collect();
            for outcome in self.writer.write_batch(requests, None, deadline.into()).await? {
                match outcome.result {
                    Some(Outcome::Rejected(why)) if why.code == Rejection::OwnerConflict.code() => {
                        return Err(status::rejection(&Rejection::OwnerConflict, false));
                    }
                    // Either the record exists, or the wallet is closed and the caller's own
                    // request will report that.
                    Some(Outcome::Posted(_) | Outcome::Rejected(_)) => {}
                    Some(Outcome::Failed(_)) | None => {
                        return Err(status::failure(Failure::NoLeader, None));
                    }
                }
            }
        }
        Ok(())
    }
}
