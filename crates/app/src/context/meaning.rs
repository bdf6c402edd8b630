//! Decides which account a name means.
//!
//! A local alias counts only in the cluster and tenant that own its account.
//!
//! | the cluster's alias | no local alias that counts | a local alias for another account |
//! | --- | --- | --- |
//! | names an account | that account | an error |
//! | was deleted | unknown | an error |
//! | never existed | unknown | the local account |

use client::{AliasState, Client, Error, Freshness};
use ledger::AccountId;
use wire::convert::read_alias;

use super::{Aliases, bare};
use crate::exit::Failure;

/// The account that a name means, if any, or why that is unclear.
pub type Meaning = Result<Option<AccountId>, Failure>;

impl Aliases {
    /// Resolves `text` without the cluster. Returns `None` if it could be an alias.
    pub fn literal_meaning(&self, text: &str) -> Option<Meaning> {
        let id: Option<AccountId> = bare(text).parse().ok();
        let may_be_alias = id.is_none() && (self.contains(text) || read_alias(text).is_some());
        (!may_be_alias).then_some(Ok(id))
    }

    /// Resolves an id or an alias, with or without the `accounts/` prefix.
    ///
    /// # Errors
    /// When the call to the cluster fails.
    pub async fn meaning(&self, client: &Client, text: &str) -> Result<Meaning, Error> {
        if let Some(meaning) = self.literal_meaning(text) {
            return Ok(meaning);
        }
        let name = bare(text);
        let local = match self.local(name) {
            Ok(local) => local,
            Err(failure) => return Ok(Err(failure)),
        };
        let state = match read_alias(name) {
            Some(_) => client.alias_state(name).await?,
            None => AliasState::Unknown,
        };
        let in_cluster = if let AliasState::Account(id) = state { Some(id) } else { None };
        let Some(local) = local.filter(|local| Some(*local) != in_cluster) else {
            return Ok(Ok(in_cluster));
        };
        if !self.belongs_to(client, name, local).await? {
            return Ok(Ok(in_cluster));
        }
        let conflict = match state {
            AliasState::Unknown => return Ok(Ok(Some(local))),
            AliasState::Deleted => "was deleted".to_owned(),
            AliasState::Account(other) => format!("is {other}"),
        };
        let path = self.path.display();
        let message = format!(
            "`{name}` {conflict} in the cluster, but is {local} in {path}; nothing was sent"
        );
        let meant = in_cluster.unwrap_or(local);
        let hint = format!(
            "use an account id; or, if you mean {meant}, run `paycore alias put {name} {meant}`"
        );
        Ok(Err(Failure::coded("INVALID_FIELD", message).with_hint(hint)))
    }

    /// Whether the account of a local alias is in this client's cluster and tenant.
    pub async fn belongs_to(
        &self,
        client: &Client,
        alias: &str,
        account: AccountId,
    ) -> Result<bool, Error> {
        let labels = self.labels.iter().filter(|it| it.alias == alias && it.account == account);
        let times: Vec<_> = labels.filter_map(|label| label.opened_at).collect();
        // The owner and the opening time never change, so any replica that has the account can answer.
        for freshness in [Freshness::StaleOk, Freshness::Linearizable] {
            match client.account(account, freshness).await {
                Ok(found) => return Ok(times.is_empty() || times.contains(&found.opened_at)),
                Err(error) if error.code() == Some("ACCOUNT_NOT_FOUND") => {}
                Err(error) => return Err(error),
            }
        }
        Ok(false)
    }
}
