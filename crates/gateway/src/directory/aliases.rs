//! A tenant's aliases in the gateway's copy of the directory.

use std::time::Duration;

use ledger::directory::{Name, Record};
use ledger::{AccountId, Command, Directory, Feature, Rejection, TenantId};
use tonic::Status;
use wire::convert::{AliasMoves, Intent, Refusal, account_name, invalid, is_former_account};
use wire::proto::v1;
use wire::{Failure, status};

use crate::api::{Api, refused};
use crate::write::WriteResult;

const PAGE_SIZE_DEFAULT: usize = 100;
const PAGE_SIZE_MAX: usize = 1_000;

/// Records of all kinds and tenants that one page examines. The same thread also carries payments.
const EXAMINED_MAX: usize = 2_000;

/// A gateway has a change by then: from its poll of the leader, or else by asking the other nodes.
const SPREAD: Duration = Duration::from_secs(2);

/// One page, in the order of creation. Its token is the version of the last record examined.
pub(super) fn page(
    directory: &Directory,
    tenant: TenantId,
    asked: &v1::ListAliasesRequest,
) -> Result<v1::ListAliasesResponse, Refusal> {
    let size = match usize::try_from(asked.page_size) {
        Ok(0) => PAGE_SIZE_DEFAULT,
        Ok(size) => size.min(PAGE_SIZE_MAX),
        Err(_) => {
            return Err(Refusal::field("page_size", invalid::number(asked.page_size, "0 or more")));
        }
    };
    let mut last: u64 = match asked.page_token.as_str() {
        "" => 0,
        token => token.parse().map_err(|_| Refusal::PageTokenInvalid)?,
    };
    let mut page = v1::ListAliasesResponse::default();
    for (examined, (version, name, record)) in directory.changes(last).enumerate() {
        if examined == EXAMINED_MAX || page.aliases.len() == size {
            page.next_page_token = last.to_string();
            break;
        }
        if let (Name::Alias(owner, alias), Record::Alias(account)) = (name, record)
            && *owner == tenant
            && !is_former_account(alias)
        {
            let alias = format!("acc_{alias}");
            page.aliases.push(v1::Alias { alias, account: account_name(*account) });
        }
        last = version;
    }
    Ok(page)
}

impl Api {
    /// Records the account from which `put` would take its alias. This comes first, so that no gateway sees the move without it.
    pub(super) async fn record_former_account(
        &self,
        put: &Intent,
        deadline: runtime::Instant,
    ) -> Result<(), Status> {
        self.follower.look(deadline).await?;
        let (directory, moves) = (self.follower.known(), self.access.alias_moves.get());
        if let Some(record) = moves.record_before(put, &directory).map_err(refused)? {
            // The account may just have been erased.
            self.writer.send(record, deadline).await.or_ignore(Rejection::AccountClosed)?;
        }
        Ok(())
    }

    /// Waits until no gateway reads the former account of an alias that `put` has moved.
    pub(super) async fn await_move(
        &self,
        put: &Intent,
        deadline: runtime::Instant,
    ) -> Result<(), Status> {
        self.follower.look(deadline).await?;
        if !self.access.alias_moves.get().is_move(put) {
            return Ok(());
        }
        runtime::timeout_at(deadline, runtime::sleep(SPREAD)).await.map_err(|_| {
            let cause = "the alias has moved, but other gateways need two seconds to see that; repeat this with a longer timeout";
            status::failure_because(Failure::OutcomeUnknown, cause)
        })
    }

    /// Records the aliases of an account that is about to be erased, so that a retry by one of them still finds its keys.
    pub(crate) async fn record_erased_account(
        &self,
        tenant: TenantId,
        account: AccountId,
        deadline: runtime::Instant,
    ) -> Result<(), Status> {
        if !self.reads.has(Feature::ErasedTrails, &[], deadline).await? {
            return Ok(());
        }
        self.follower.look(deadline).await?;
        let (directory, secret) = (self.follower.known(), self.reads.pair_tags.trail_secret());
        let records = AliasMoves::record_erased(secret, tenant, account, &directory);
        for record in records.map_err(refused)? {
            let Command::Direct { name, .. } = &record.request.command else { continue };
            if directory.get(name).is_none() {
                self.writer.send(record, deadline).await?;
            }
        }
        Ok(())
    }

    /// A tenant's aliases of an account, each with whether it is deleted.
    pub async fn aliases_of(
        &self,
        tenant: TenantId,
        account: AccountId,
        deadline: runtime::Instant,
    ) -> Result<Vec<(String, bool)>, Status> {
        self.follower.look(deadline).await?;
        let directory = self.follower.known();
        let own = directory.aliases_of(account).filter_map(|name| {
            let Name::Alias(owner, alias) = name else { return None };
            (*owner == tenant && !is_former_account(alias))
                .then(|| (format!("acc_{alias}"), directory.get(name).is_none()))
        });
        Ok(own.collect())
    }
}

#[cfg(test)]
mod tests {
    use ledger::Slot;

    use super::*;

    #[test]
    fn pages_have_each_of_a_tenants_aliases_once_and_none_of_anothers() {
        let mut directory = Directory::default();
        for version in 1..=2_500_u64 {
            let tenant = TenantId(if version % 1_200 == 0 { 7 } else { 8 });
            let name = Name::Alias(tenant, format!("n{version}"));
            directory.take(
                name,
                version,
                Record::Alias(AccountId::in_slot(1, Slot::new(0).unwrap())),
            );
        }
        for page_size in [0, 1] {
            let mut asked = v1::ListAliasesRequest { page_size, page_token: String::new() };
            let mut pages = Vec::new();
            while pages.is_empty() || !asked.page_token.is_empty() {
                let page = page(&directory, TenantId(7), &asked).unwrap();
                pages.push(page.aliases.into_iter().map(|it| it.alias).collect::<Vec<_>>());
                asked.page_token = page.next_page_token;
            }
            assert_eq!(pages.concat(), ["acc_n1200", "acc_n2400"]);
            assert!(pages.len() > 1, "one page examined every record");
        }
    }
}
