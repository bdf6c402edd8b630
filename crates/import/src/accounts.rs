//! Finds and opens the accounts that a file refers to.
//!
//! A derived id depends only on the namespace and the name, so two tenants can derive the same one.
//! The first to open it keeps it. Every other tenant gets an id that also depends on its number.

use std::collections::BTreeMap;

use app::context::Aliases;
use app::exit::Failure;
use ledger::AccountId;
use spreadsheet::shown;

use super::job::Import;
use super::keys::Keys;
use super::plan::{NamedAccount, Origin, Plan};
use super::settle::{RetryDeadline, settle};
use super::sink::{PaymentSink, Task, TaskKind, Verdict};
use super::tally::is_there;
use super::template::tenant_account_id;
use crate::history::{History, all};

/// Maps the id in a row to the id in the ledger, for each account that may be used.
pub(super) type Accounts = BTreeMap<AccountId, AccountId>;

/// The plan's derived accounts that the tenant already has.
pub(super) async fn find_derived(history: &impl History, plan: &Plan) -> Result<Accounts, Failure> {
    let derived = plan.accounts.iter().filter(|(_, account)| account.origin != Origin::Existing);
    find_owned(history, derived.map(|(id, _)| *id).collect()).await
}

/// The derived ids for which the tenant has an account.
pub(super) async fn find_owned(
    history: &impl History,
    derived: Vec<AccountId>,
) -> Result<Accounts, Failure> {
    let mut found: Accounts =
        history.owned(&derived).await?.into_iter().map(|id| (id, id)).collect();
    let tenant = history.tenant().await?;
    let missing = derived.into_iter().filter(|id| !found.contains_key(id));
    let (named, own): (Vec<_>, Vec<_>) =
        missing.map(|id| (id, tenant_account_id(id, tenant))).unzip();
    let owned = history.owned(&own).await?;
    found.extend(named.into_iter().zip(own).filter(|(_, id)| owned.contains(id)));
    Ok(found)
}

impl Import {
    /// Resolves the ids and aliases of existing accounts. Returns their ids by placeholder.
    pub(super) async fn find_existing(
        &self,
        history: &impl History,
        plan: &Plan,
    ) -> Result<Accounts, Failure> {
        let existing =
            plan.accounts.iter().filter(|(_, account)| account.origin == Origin::Existing);
        let found =
            all(existing.map(async |(placeholder, NamedAccount { name, row, section, .. })| {
                let id = self.resolve(history, name).await?.ok_or_else(|| {
                    let cause = format!(
                        "the {section} `{}` is neither an account id nor an alias of this tenant",
                        shown(name)
                    );
                    self.source.error_at(
                        *row,
                        cause,
                        "correct it, or create the alias with `paycore alias put`",
                    )
                })?;
                Ok((*placeholder, id))
            }));
        Ok(found.await?.into_iter().collect())
    }

    async fn resolve(
        &self,
        history: &impl History,
        name: &str,
    ) -> Result<Option<AccountId>, Failure> {
        let none = Aliases::default();
        history.meaning(self.job.aliases.as_ref().unwrap_or(&none), name).await?
    }
}

/// Opens a batch of accounts. An account that is reported as opened, or as already existing,
/// belongs to the tenant.
pub(super) async fn open(
    sink: &impl PaymentSink,
    history: &impl History,
    keys: &Keys,
    mut tasks: Vec<Task>,
    patience: &RetryDeadline,
) -> Result<Vec<(Task, Verdict)>, Failure> {
    let mut done = Vec::new();
    while !tasks.is_empty() {
        let settled = settle(sink, std::mem::take(&mut tasks), patience).await;
        let taken: Vec<_> = settled.iter().filter_map(taken_id).collect();
        let owned = history.owned(&taken).await?;
        let tenant = if owned.len() < taken.len() { Some(history.tenant().await?) } else { None };
        for result in settled {
            let is_foreign = taken_id(&result).is_some_and(|id| !owned.contains(&id));
            let (TaskKind::Open { named, account, currency, opening }, true) =
                (result.0.what, is_foreign)
            else {
                done.push(result);
                continue;
            };
            let tenant = tenant.filter(|_| account == named).ok_or_else(|| {
                Failure::coded(
                    "ACCOUNT_EXISTS",
                    format!("{account} belongs to another tenant; nothing was paid"),
                )
                .with_hint("choose another namespace in the map")
            })?;
            let account = tenant_account_id(named, tenant);
            tasks.push(Task::new(
                keys.open(account),
                TaskKind::Open { named, account, currency, opening },
            ));
        }
    }
    Ok(done)
}

fn taken_id((task, verdict): &(Task, Verdict)) -> Option<AccountId> {
    match (task.what, verdict) {
        (TaskKind::Open { account, .. }, Verdict::Rejected { code, .. }) if is_there(code) => {
            Some(account)
        }
        _ => None,
    }
}
