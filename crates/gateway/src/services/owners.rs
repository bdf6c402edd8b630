//! Tells the products who owns a wallet.
//!
//! The `owner` of a new account is only written to disk, so that it costs no memory. The rules about a
//! person read customer records, which are in memory. So before a wallet first pays as a customer, gets credit or a
//! score, or is paid by a credit line of its own slot, the gateway copies its owner into its customer record.
//!
//! That record outlives an erasure, so it gets the owner's MAC. A gateway without the secret links no wallet.

use std::collections::BTreeMap;

use ledger::{AccountId, AccountKind, Command, Feature, OrderId, OwnerRecord, Rejection, TenantId};
use products::{customer, merchant};
use runtime::Instant;
use tonic::{Code, Status};
use wire::convert::{Intent, customer_of, named_account, owner_intents};
use wire::proto::v1::outcome::Result as Outcome;
use wire::status::DecodedStatus;
use wire::{Failure, status};

use crate::api::Api;
use crate::auth::Grant;
use crate::reads::ReadOptions;
use crate::write::Caller;

pub(super) fn is_owner_conflict(status: &Status) -> bool {
    matches!(DecodedStatus::read(status), DecodedStatus::Coded { entry, .. } if entry.code == Rejection::OwnerConflict.code())
}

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
        let owners = self.reads.owners(grant.tenant, accounts, deadline).await?;
        self.link(grant.tenant, owners, deadline).await
    }

    /// Links a wallet that has not used its limits yet, so that it shares them from its first payment on. Returns whether it had a
    /// customer record.
    pub(crate) async fn link_new_customer(
        &self,
        grant: &Grant,
        account: AccountId,
        deadline: Instant,
    ) -> Result<bool, Status> {
        let record = self.reads.find_customer(grant.context(), account, deadline).await?;
        if record.as_ref().is_none_or(|it| customer::Body::of(it).may_lack_owner()) {
            Box::pin(self.link_owners(grant, vec![account], deadline)).await?;
        }
        Ok(record.is_some())
    }

    /// Links the account that pays an envelope, an offer or a charge, because an account with an owner is a customer's, and has limits.
    pub(crate) async fn link_spender(
        &self,
        grant: &Grant,
        Intent { request, .. }: &Intent,
        caller: &Caller,
    ) -> Result<(), Status> {
        let Command::Transfer { debit, currency, .. } = *request.command.bare() else {
            return Ok(());
        };
        // Only a protected wallet signs or has sessions, and its password has linked it.
        if caller.signature.is_some() || grant.credential().is_some() {
            return Ok(());
        }
        let (tenant, deadline, known) =
            (grant.tenant, caller.deadline, &self.router.payees.spenders);
        // Without the secret, an owner only chooses an account's slot.
        if self.passwords.is_none() || known.get(tenant, debit.to_u128(), Instant::now()).is_some()
        {
            return Ok(());
        }
        let owners = self.reads.owners(tenant, vec![debit], deadline).await?;
        if owners.is_empty() || self.is_linked(tenant, debit, deadline).await? {
            known.note(tenant, debit.to_u128(), currency, Instant::now());
            return Ok(());
        }
        // A retry gets its outcome, even if the account could not be linked.
        if self.reads.is_known(&request.scoped_key(), deadline).await? {
            return Ok(());
        }
        Box::pin(self.link(tenant, owners, deadline)).await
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
        let mut owners = self.reads.owners(grant.tenant, vec![borrower, payee], deadline).await?;
        let own = owners.get(&borrower).map(|it| it.owner);
        owners.retain(|_, it| own.is_none_or(|own| own == it.owner));
        self.link(grant.tenant, owners, deadline).await
    }

    /// Attaches the MAC of the owner that an action names by its `hash`.
    ///
    /// # Errors
    /// `NOT_CONFIGURED` if the gateway has no secret, once the ledger stores MACs.
    pub(super) async fn key_owner(
        &self,
        action: &mut Intent,
        hash: u128,
        deadline: Instant,
    ) -> Result<(), Status> {
        if self.passwords.is_some() || self.reads.has(Feature::KeyedOwners, &[], deadline).await? {
            let keyed = self.passwords()?.keyed_owner(hash);
            action.request.attach(|it| it.owner = Some(keyed));
        }
        Ok(())
    }

    async fn is_linked(
        &self,
        tenant: TenantId,
        account: AccountId,
        deadline: Instant,
    ) -> Result<bool, Status> {
        let record = customer_of(tenant, account);
        match self.reads.order(tenant.into(), record, ReadOptions::fresh(deadline)).await {
            Ok((record, ..)) => Ok(customer::Body::of(&record).owner.is_some()),
            Err(why) if why.code() == Code::NotFound => Ok(false),
            Err(why) => Err(why),
        }
    }

    /// Both requests have fixed keys, so linking a wallet again costs only two replays.
    async fn link(
        &self,
        tenant: TenantId,
        owners: BTreeMap<AccountId, OwnerRecord>,
        deadline: Instant,
    ) -> Result<(), Status> {
        let (mut makes, mut links) = (Vec::new(), Vec::new());
        for (account, record) in owners {
            // Existing borrowers must not be refused for want of the secret.
            if self.passwords.is_none() && self.is_linked(tenant, account, deadline).await? {
                continue;
            }
            let (make, mut link) = owner_intents(tenant, account, record);
            self.key_owner(&mut link, record.owner, deadline).await?;
            makes.push(make);
            links.push(link);
        }
        for step in [makes, links].into_iter().filter(|it| !it.is_empty()) {
            let requests = step.into_iter().map(Ok).collect();
            for outcome in self.writer.write_batch(requests, None, deadline.into()).await? {
                match outcome.result {
                    Some(Outcome::Rejected(why)) if why.code == Rejection::OwnerConflict.code() => {
                        return Err(status::rejection(&Rejection::OwnerConflict, false));
                    }
                    // Either the record exists, or the wallet is closed and the caller's own
                    // request will report that.
                    Some(
                        Outcome::Posted(_)
                        | Outcome::Rejected(_)
                        | Outcome::KeyInUse(_)
                        | Outcome::PartlyPaid(_),
                    ) => {}
                    Some(Outcome::Failed(_)) | None => {
                        return Err(status::failure(Failure::NoLeader, None));
                    }
                }
            }
        }
        Ok(())
    }
}
