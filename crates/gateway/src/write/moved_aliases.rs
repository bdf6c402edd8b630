//! Makes a call pay once, although an alias that it names has moved to another account.
//!
//! The key's scope moves with the alias. So the same key in the scope of each former account is a [rival](super::rival_keys), and a
//! gateway that has not seen the move yet meets its fence. If a former account has used the key, a transfer replays that outcome.
//! Any other request gets `KEY_REUSED`, because the ids in it and in its answer follow from the account.

use std::collections::{BTreeMap, BTreeSet};

use futures::{StreamExt, stream};
use ledger::{AccountId, Command, Directory, Feature, Operation, Rejection, ScopedKey, TenantId};
use products::closure::Wallet;
use products::credit::order::line_ids;
use wire::convert::{self, FormerAccounts, Intent, Refusal, TenantContext};

use super::call::{Caller, Sender};
use super::credit_sources::{rival_transfer, sources};
use super::error::{Halt, WriteError};
use super::pipeline::Writer;
use super::rival_keys::{AT_ONCE, Fence, Rival};
use crate::reads::read;

/// For the subject of a key, the same subject of each former account.
struct FormerSubjects(BTreeMap<u128, Vec<u128>>);

impl FormerSubjects {
    fn new(accounts: &FormerAccounts, tenant: TenantId, directory: &Directory) -> Self {
        let subjects = |account: AccountId| {
            let own = [convert::customer_of(tenant, account), Wallet { tenant, account }.closure()];
            let orders = own.into_iter().chain(line_ids(directory, tenant, account));
            Vec::from_iter(orders.map(|it| it.to_u128()).chain([account.to_u128()]))
        };
        let mut all = BTreeMap::<u128, Vec<u128>>::new();
        for (account, formers) in accounts {
            let present = subjects(*account);
            for former in formers {
                for (subject, former) in present.iter().zip(subjects(*former)) {
                    all.entry(*subject).or_default().push(former);
                }
            }
        }
        Self(all)
    }

    fn keys(&self, key: ScopedKey) -> impl Iterator<Item = ScopedKey> {
        let subjects = self.0.get(&key.subject).into_iter().flatten();
        subjects.map(move |subject| ScopedKey { subject: *subject, ..key })
    }

    fn rivals(&self, intent: &Intent, directory: &Directory) -> Vec<Rival> {
        let (command, own) = (&intent.request.command, intent.request.scoped_key());
        // A retry may list the legs in another order, and so have any of its payers first.
        let payers = intent.request.other_payers();
        let payers: BTreeSet<_> =
            payers.map(|it| ScopedKey { subject: it.to_u128(), ..own }).collect();
        let other_scope = command.attachments().and_then(|it| it.other_key);
        let sources = sources(intent, directory);
        let transfer = rival_transfer(intent, &sources);
        let others = sources.into_iter().chain(transfer).chain(other_scope);
        let scopes: BTreeSet<_> = payers.iter().copied().chain(others).chain([own]).collect();
        let former: BTreeSet<_> = scopes.iter().flat_map(|key| self.keys(*key)).collect();
        if former.is_empty() {
            return Vec::new();
        }
        let may_pay =
            own.operation != Operation::Act || matches!(command.bare(), Command::Act { .. });
        let fence = may_pay.then_some(Fence::MovedAlias);
        // A fence there would stop this very request, or its retry in another order.
        let fenced = former.iter().filter(|key| !scopes.contains(key));
        // Only the ledger can tell this request's own fences from another use of its payers' keys.
        let is_left_to_ledger = |key: &ScopedKey| {
            Feature::OtherPayers.is_on_at(directory.level()) && payers.contains(key)
        };
        let read = payers.iter().chain(former.intersection(&scopes)).copied();
        let read: BTreeSet<_> = read.filter(|key| *key != own && !is_left_to_ledger(key)).collect();
        let fenced = fenced.map(|key| Rival { key: *key, fence });
        fenced.chain(read.into_iter().map(|key| Rival { key, fence: None })).collect()
    }
}

impl Writer {
    /// Replaces each request whose key a former account has used.
    pub(super) async fn check_former_accounts(
        &self,
        requests: &mut [Result<Intent, Halt>],
        caller: &Caller,
    ) {
        let Some(first) = requests.iter().flatten().next() else { return };
        let (accounts, tenant) = (caller.former_accounts(), first.request.tenant);
        let directory = self.reads.directory_copy();
        let subjects = FormerSubjects::new(&accounts, tenant, &directory);
        let mut checks = Vec::new();
        for request in requests {
            let rivals =
                request.as_ref().map(|it| subjects.rivals(it, &directory)).unwrap_or_default();
            if !rivals.is_empty() {
                checks.push(self.check_request(request, rivals, caller));
            }
        }
        stream::iter(checks).buffer_unordered(AT_ONCE).collect::<()>().await;
    }

    async fn check_request(
        &self,
        request: &mut Result<Intent, Halt>,
        rivals: Vec<Rival>,
        caller: &Caller,
    ) {
        let Ok(intent) = request else { return };
        let used = self.used_rival(intent.request.scoped_key(), &rivals, caller.deadline).await;
        let replay = match used {
            Ok(None) => return,
            Ok(Some(used)) => self.replay_under(used, intent, caller).await,
            Err(why) => Err(why),
        };
        *request = replay.map_err(Halt::from);
    }

    /// The same transfer from the former account whose key is `used`. The ledger replays it, or answers `KEY_REUSED`.
    async fn replay_under(
        &self,
        used: ScopedKey,
        intent: &Intent,
        caller: &Caller,
    ) -> Result<Intent, WriteError> {
        let (command, deadline) = (&intent.request.command, caller.deadline);
        let sender = caller.sender.unwrap_or(Sender::API_KEY);
        let Command::Transfer { credit, amount, currency, .. } = *command.bare() else {
            return Err(Rejection::KeyReused.into());
        };
        // A credential has no right to the former account. And under a spare key that is still free, the transfer would run.
        if used.operation != Operation::Transfer
            || sender.credential.is_some()
            || !self
                .reads
                .is_known(&self.reads.payment_key(used, sender, deadline).await?, deadline)
                .await?
        {
            return Err(Rejection::KeyReused.into());
        }
        let (mut replay, debit) = (intent.clone(), AccountId::from_u128(used.subject));
        replay.request.command = Command::Transfer { debit, credit, amount, currency };
        replay.request.attach(|it| {
            *it = command.attachments().cloned().unwrap_or_default();
            (it.creation, it.other_key) = (None, None);
        });
        Ok(replay)
    }

    /// Fails with `KEY_REUSED` if the key has created its charge for a former account of `merchant`. `make` yields the request that
    /// creates the charge for the account with a name.
    pub(crate) async fn check_former_merchants(
        &self,
        merchant: &str,
        context: TenantContext<'_>,
        make: impl Fn(String) -> Result<Option<Intent>, Refusal> + Send + Sync,
        caller: &Caller,
    ) -> Result<(), WriteError> {
        let merchant = convert::named_account("merchant_account", merchant, context)?;
        let Some(formers) = caller.former_accounts().remove(&merchant) else { return Ok(()) };
        let key = |account| -> Result<ScopedKey, WriteError> {
            Ok(read(make(convert::account_name(account))?)?.request.scoped_key())
        };
        let mut rivals = Vec::new();
        for former in formers {
            rivals.push(Rival { key: key(former)?, fence: None });
        }
        let own = key(merchant)?;
        match self.used_rival(own, &rivals, caller.deadline).await? {
            Some(_) => Err(Rejection::KeyReused.into()),
            None => Ok(()),
        }
    }
}
