//! The accounts that an alias has referred to in the runs of one import namespace or payroll batch,
//! as numbered bookmarks.
//!
//! Idempotency keys depend on accounts. After an alias has moved, a paid row is found only under
//! the alias's former account.

use std::collections::BTreeSet;

use app::context::{Aliases, bare};
use app::exit::{self, Failure};
use ledger::AccountId;
use sha2::{Digest, Sha256};

use crate::history::{History, Written, hex};

/// Maximum accounts in one trail. Every run reads them all.
const ACCOUNTS_MAX: usize = 100;

pub struct AliasTrail {
    pub(crate) alias: String,
    /// The alias's current account.
    pub(crate) account: AccountId,
    /// The alias's other accounts, in earlier runs or on this machine.
    pub former: BTreeSet<AccountId>,
    /// The bookmark to write, if the present account is not recorded yet.
    next: Option<String>,
}

impl AliasTrail {
    /// Reads the trail of a name that now means `account`. Only names of the form `acc_NAME` have one.
    pub async fn read(
        history: &impl History,
        aliases: &Aliases,
        scope: &str,
        name: &str,
        account: AccountId,
    ) -> Result<Option<Self>, Failure> {
        if wire::convert::read_alias(name).is_none() {
            return Ok(None);
        }
        let alias = bare(name).to_owned();
        let hash = hex(Sha256::new().chain_update(format!("{alias} {scope}")));
        let mut former = BTreeSet::<AccountId>::new();
        let mut free = None;
        for number in 0..ACCOUNTS_MAX {
            let name = format!("alias/{hash}/{number}");
            let Some(bookmark) = history.bookmark(&name).await? else {
                free = Some(name);
                break;
            };
            former.extend(bookmark.content.parse::<AccountId>().ok());
        }
        let is_recorded = former.remove(&account);
        if !is_recorded && free.is_none() {
            let message = format!(
                "`{alias}` has meant {ACCOUNTS_MAX} accounts to earlier runs, which is the limit"
            );
            return Err(Failure::usage(message).with_hint("use the account's id"));
        }
        // Earlier releases and feature level 1 recorded nothing.
        let given = aliases.given(&alias).into_iter().rev().take(ACCOUNTS_MAX);
        former.extend(given.filter(|given| *given != account));
        Ok(Some(Self { alias, account, former, next: free.filter(|_| !is_recorded) }))
    }

    /// Records the present account. A run does this before it pays.
    pub async fn record(&self, history: &impl History) -> Result<(), Failure> {
        let Some(name) = &self.next else { return Ok(()) };
        if history.write(name, &self.account.to_string()).await? != Written::Conflict {
            return Ok(());
        }
        let message = format!(
            "`{}` has just meant another account to another run; this run paid nothing",
            self.alias
        );
        Err(Failure::new(exit::TEMPORARY, message).with_hint("run the same command again"))
    }
}
