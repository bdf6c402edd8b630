//! Payment passwords. The gateway derives a *proof* from a password and the cluster's secret with a
//! slow hash, and the ledger compares only proofs. The password is never stored or forwarded.

use std::num::NonZeroUsize;
use std::sync::Arc;

use access::{MacKey, Secrets};
use argon2::{Algorithm, Argon2, Params, Version};
use group_commit::Priority;
use ledger::{AccountId, Command, Rejection, Request, Signature, TenantId, Time};
use products::customer::wallet::{RequestDigest, WalletAction};
use products::customer::{Action, Body, Proof};
use products::service_order::is_service_order;
use runtime::{Instant, timeout_at};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tonic::{Code, Status};
use wire::convert::device_keys::{NewDeviceKey, signed_consent};
use wire::convert::{
    Forbidden, Intent, NewPassword, Password, PasswordIntent, PasswordOwner, Refusal, account_name,
    customer_of, new_password, shown_password,
};
use wire::proto::v1;
use wire::status::GatewayLimit;
use wire::{Failure, status};

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::pool::{PerUser, TenantPermit, TenantPool};
use crate::priority;
use crate::reads::ReadOptions;
use crate::write::{Caller, WriteError, WriteResult, Written};

/// The Argon2id cost that OWASP's Password Storage Cheat Sheet recommends: 19 MiB and two passes.
const MEMORY_KIB: u32 = 19 << 10;
const PASSES: u32 = 2;

/// The concurrent hashes of the smallest gateway, so that one check does not delay all others.
const AT_ONCE_MIN: usize = 2;

#[derive(Clone, Debug)]
pub struct Passwords {
    secrets: Secrets,
    secret_for_owners: MacKey,
    room: Arc<TenantPool>,
    /// One hash of each account is in `room` or in its queue, so an account's backlog delays only itself.
    turns: Arc<PerUser<(TenantId, AccountId), Semaphore>>,
}

impl Passwords {
    /// Every gateway of a cluster needs the same secrets.
    #[must_use]
    pub fn new(secrets: impl Into<Secrets>) -> Self {
        let room = Arc::new(TenantPool::new(AT_ONCE_MIN, AT_ONCE_MIN));
        let secrets = secrets.into();
        let secret_for_owners = secrets.current().clone();
        Self { secrets, secret_for_owners, room, turns: Arc::new(PerUser::new()) }
    }

    /// Sets the secret under which owners are stored, in place of the current one. It must never change.
    #[must_use]
    pub fn with_secret_for_owners(self, secret_for_owners: MacKey) -> Self {
        Self { secret_for_owners, ..self }
    }

    /// The stored form of an owner's hash.
    pub(super) fn keyed_owner(&self, hash: u128) -> u128 {
        let mac = self.secret_for_owners.derive(b"owner", &hash.to_be_bytes());
        u128::from_be_bytes(*mac.first_chunk().expect("32 bytes have a first half"))
    }

    /// Allows one hash at a time for every two worker threads. Each takes a core for tens of milliseconds, and [`MEMORY_KIB`].
    /// The threads already fit the gateway's cores and memory, so hashes take at most half of the one and a sixth of the other.
    pub(crate) fn for_workers(self, workers: NonZeroUsize) -> Self {
        let at_once = (workers.get() / 2).max(AT_ONCE_MIN);
        Self { room: Arc::new(TenantPool::new(at_once, at_once)), ..self }
    }

    /// The secret that never rotates. It also keys card fingerprints and the tags of metadata.
    pub(crate) const fn lasting_secret(&self) -> &MacKey {
        &self.secret_for_owners
    }

    /// Every secret that a stored fingerprint or tag may have, the lasting one first. An upgraded cluster has used the password secrets.
    pub(crate) fn stored_secrets(&self) -> impl Iterator<Item = &MacKey> {
        let lasting = self.lasting_secret().fingerprint();
        let others = self.secrets.all_and_retired().filter(move |it| it.fingerprint() != lasting);
        std::iter::once(self.lasting_secret()).chain(others)
    }

    /// These secrets also authenticate payment codes and credentials.
    pub(crate) const fn secrets(&self) -> &Secrets {
        &self.secrets
    }

    /// Waits for the account's turn, and then for room to hash.
    async fn admit(
        &self,
        tenant: TenantId,
        account: AccountId,
        priority: Priority,
        deadline: Instant,
    ) -> Result<(OwnedSemaphorePermit, TenantPermit), Status> {
        let turn = self.turns.get((tenant, account), || Semaphore::new(1)).acquire_owned();
        let turn = timeout_at(deadline, turn).await.ok().and_then(Result::ok);
        let turn = turn.ok_or_else(|| status::exceeded(GatewayLimit::AccountPasswords, None))?;
        let room = timeout_at(deadline, self.room.acquire_at(tenant, priority)).await;
        Ok((turn, room.map_err(|_| status::exceeded(GatewayLimit::GatewayPasswords, None))?))
    }

    /// A password's proof under each secret, the current one first.
    async fn proofs(
        &self,
        tenant: TenantId,
        account: AccountId,
        password: Password,
        priority: Priority,
        deadline: Instant,
    ) -> Result<Vec<Proof>, Status> {
        let room = self.admit(tenant, account, priority, deadline).await?;
        let secrets = self.secrets.clone();
        let made = tokio::task::spawn_blocking(move || {
            let hash = hash(tenant, account, &password);
            drop(room);
            let proof = |secret: &access::MacKey| Proof(secret.derive(b"payment password", &hash));
            secrets.all_and_retired().map(proof).collect()
        });
        made.await.map_err(|_| status::failure(Failure::Draining, None))
    }
}

/// The salt is unique to the account, so equal passwords have different hashes.
fn hash(TenantId(tenant): TenantId, account: AccountId, password: &Password) -> [u8; 32] {
    let salt = [&account.to_u128().to_be_bytes()[..], &tenant.to_be_bytes()].concat();
    let params = Params::new(MEMORY_KIB, PASSES, 1, Some(32)).expect("within Argon2's bounds");
    let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, params);
    let mut hash = [0; 32];
    let made = argon2.hash_password_into(password.reveal().as_bytes(), &salt, &mut hash);
    made.expect("a salt of 20 bytes, and so short a password");
    hash
}

/// One form of the request for each proof.
fn requests(
    owner: PasswordOwner,
    proofs: &[Proof],
    action: impl Fn(Proof) -> Action,
    now: Time,
) -> Vec<PasswordIntent> {
    proofs.iter().map(|proof| owner.asks(&action(*proof), now)).collect()
}

impl Api {
    /// Sets a payment password. An operator's reset does not need the current one.
    pub(crate) async fn set_password(
        &self,
        grant: &Grant,
        asked: &v1::SetPasswordRequest,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        let passwords = self.passwords()?;
        let NewPassword { owner, old, new } =
            new_password(asked, grant.context()).map_err(refused)?;
        let session = grant.credential().map(|(_, id)| id);
        if old.is_none() && session.is_some_and(|id| !id.can_set_first_password()) {
            return Err(refused(Refusal::PermissionDenied(Forbidden::FirstPassword)));
        }
        let has_old = old.is_some();
        self.make_customer(grant, &asked.idempotency_key, &asked.account, &caller).await?;
        let olds: Vec<_> = match old {
            Some(old) => {
                let proofs =
                    self.shown_proofs(owner, old, Priority::Payment, caller.deadline).await?;
                proofs.into_iter().map(Some).collect()
            }
            // Anyone but the operator sends a dummy proof, which fails if a password is set.
            None => vec![grant.check_operates().is_err().then_some(Proof::NONE)],
        };
        let news: Vec<_> = match new {
            Some(new) => {
                let proofs = passwords.proofs(
                    owner.tenant,
                    owner.account,
                    new,
                    Priority::Payment,
                    caller.deadline,
                );
                // No recent attempt has stored a password under a retired secret.
                proofs.await?.into_iter().take(passwords.secrets.all().count()).map(Some).collect()
            }
            None => vec![None],
        };
        // Below `Feature::FirstPasswords` the ledger would take any old password, if there is none.
        if has_old && session.is_some() {
            let record = self.customer_record(owner.tenant, owner.account, caller.deadline).await?;
            if record.and_then(|record| record.password).is_none() {
                return Err(status::rejection(&Rejection::PasswordNotSet, false));
            }
        }
        let now = self.now(caller.deadline).await?;
        let pairs = olds.iter().flat_map(|old| news.iter().map(move |new| (*old, *new)));
        let changes = pairs.map(|(old, new)| {
            let mut change = owner.changes(old, new, now);
            if old.is_none() {
                change.now = grant.attribute(change.now);
            }
            change
        });
        let changes: Vec<_> = changes.collect();
        let deadline = caller.deadline;
        let is_reset = olds == [None] && self.replaces_password(owner, &news, deadline).await?;
        if is_reset && !asked.reset {
            let why = "missing, and the account has a password; send it (--change), or set `reset` (--reset), which also ends the wallet's sessions, authorizations, card autopays and plans";
            return Err(refused(Refusal::field("old_password", why)));
        }
        // A thief may have authorized a service. The retry of a reset is no reset, so that withdraws them beforehand too.
        if is_reset {
            Box::pin(self.withdraw_services(grant, owner.account, deadline)).await?;
        }
        let posted = self.ask_once(changes, caller).await?;
        if is_reset || (has_old && !olds.iter().any(|old| news.contains(old))) {
            // The password has changed, so no other error would be true.
            let withdrawn = Box::pin(self.withdraw_services(grant, owner.account, deadline)).await;
            withdrawn.map_err(|_| status::failure(Failure::OutcomeUnknown, None))?;
        }
        Ok(posted)
    }

    /// Whether the account has a password that is none of these. So neither a first password nor its retry is a reset.
    async fn replaces_password(
        &self,
        owner: PasswordOwner,
        news: &[Option<Proof>],
        deadline: Instant,
    ) -> Result<bool, Status> {
        let record = self.customer_record(owner.tenant, owner.account, deadline).await?;
        let stored = record.and_then(|record| record.password);
        Ok(stored.is_some_and(|it| !news.iter().flatten().any(|new| it.has_proof(*new))))
    }

    /// The proofs of a password that a customer entered. If the ledger has one of them, it comes
    /// first.
    async fn shown_proofs(
        &self,
        PasswordOwner { tenant, account, .. }: PasswordOwner,
        password: Password,
        priority: Priority,
        deadline: Instant,
    ) -> Result<Vec<Proof>, Status> {
        if self.findings.lacks_password_secret() {
            return Err(refused(Refusal::NotConfigured("passwords.also_accept")));
        }
        let mut proofs =
            self.passwords()?.proofs(tenant, account, password, priority, deadline).await?;
        if proofs.len() > 1 {
            let read = self.reads.order(
                tenant.into(),
                customer_of(tenant, account),
                ReadOptions::fresh(deadline),
            );
            let stored = match read.await {
                Ok((order, ..)) => Body::of(&order).password,
                Err(status) if status.code() == Code::NotFound => None,
                Err(status) => return Err(status),
            };
            proofs.sort_by_key(|proof| !stored.is_some_and(|stored| stored.has_proof(*proof)));
        }
        Ok(proofs)
    }

    pub(crate) async fn check_password(
        &self,
        grant: &Grant,
        asked: &v1::CheckPasswordRequest,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        self.passwords()?;
        let (owner, password) = shown_password(asked, grant.context()).map_err(refused)?;
        self.ask_with_password(owner, password, Action::Prove, caller).await
    }

    /// Carries out a request, after recording the owner's consent to it if there is a password.
    pub(crate) async fn write_with_consent(
        &self,
        grant: &Grant,
        intent: Intent,
        account: AccountId,
        password: &str,
        caller: Caller,
    ) -> Written {
        if !password.is_empty() {
            Box::pin(self.record_consent(grant, &intent, account, password, &caller)).await?;
        } else if caller.signature.is_some() {
            Box::pin(self.record_signed_consent(grant, &intent, account, &caller)).await?;
        }
        self.writer.write(Ok(intent), caller).await
    }

    /// A service order asks its customer's record for the consent later, when the signature no longer counts.
    async fn record_signed_consent(
        &self,
        grant: &Grant,
        Intent { request, .. }: &Intent,
        account: AccountId,
        caller: &Caller,
    ) -> Result<(), WriteError> {
        let signed =
            caller.signature().and_then(Signature::verified).filter(|it| it.wallet == account);
        let (Command::Act { order, action }, Some(signed)) = (request.command.bare(), signed)
        else {
            return Ok(());
        };
        if !is_service_order(*order) || self.is_answered(grant, request, caller.deadline).await? {
            return Ok(());
        }
        let consent = signed_consent(request, RequestDigest::new(*order, action), signed);
        let caller =
            Caller { signature: caller.signature.clone(), ..Caller::from(caller.deadline) };
        self.writer.send(consent, caller).await.map(drop)
    }

    /// Whether a request would replay, and so leave a consent unused.
    pub(super) async fn is_answered(
        &self,
        grant: &Grant,
        request: &Request,
        deadline: Instant,
    ) -> Result<bool, Status> {
        let own = self.reads.payment_key(request.scoped_key(), grant.sender(), deadline).await?;
        self.reads.is_known(&own, deadline).await
    }

    async fn record_consent(
        &self,
        grant: &Grant,
        intent: &Intent,
        account: AccountId,
        password: &str,
        caller: &Caller,
    ) -> Result<(), WriteError> {
        let deadline = caller.deadline;
        let key = intent.request.scoped_key();
        let Command::Act { order, action } = intent.request.command.bare() else { return Ok(()) };
        if self.is_answered(grant, &intent.request, deadline).await? {
            return Ok(());
        }
        let check = v1::CheckPasswordRequest {
            // Two orders may use the same key, and each needs a consent of its own.
            idempotency_key: format!("{:x}/{:x}", key.subject, key.key.to_u128()),
            account: account_name(account),
            password: password.to_owned(),
        };
        let (owner, password) = shown_password(&check, grant.context()).map_err(refused)?;
        let proofs = self.shown_proofs(owner, password, Priority::Merchant, deadline).await?;
        let now = self.now(deadline).await?;
        let digest = RequestDigest::new(*order, action);
        let consent = |proof| Action::Wallet(WalletAction::Consent(proof, digest));
        let operator = grant.operator_write("CheckPasswordRequest");
        // With the password, a signature confirms a key from before a restore.
        let caller = Caller { operator, signature: caller.signature.clone(), ..deadline.into() };
        let result = self.ask_once(requests(owner, &proofs, consent, now), caller).await;
        result.or_missing(Rejection::PasswordNotSet).map(drop)
    }

    /// Sends an action that carries the proof of a password.
    pub(crate) async fn ask_with_password(
        &self,
        owner: PasswordOwner,
        password: Password,
        action: impl Fn(Proof) -> Action,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        let priority = priority::of_customer(&action(Proof([0; 32])));
        let proofs = self.shown_proofs(owner, password, priority, caller.deadline).await?;
        let now = self.now(caller.deadline).await?;
        let asked = requests(owner, &proofs, action, now);
        Ok(self.ask_once(asked, caller).await.or_missing(Rejection::PasswordNotSet)?)
    }

    /// Enrols a device's key. Its id depends on the proof that the ledger has, which comes first.
    pub(crate) async fn enrol(
        &self,
        grant: &Grant,
        new: &NewDeviceKey,
        caller: Caller,
    ) -> Result<v1::DeviceKey, Status> {
        let proofs = self
            .shown_proofs(new.owner, new.password.clone(), Priority::Payment, caller.deadline)
            .await?;
        let now = self.now(caller.deadline).await?;
        let mut forms =
            requests(new.owner, &proofs, |proof| Action::Wallet(new.action(proof)), now);
        for form in &mut forms {
            form.now = grant.attribute(form.now.clone());
        }
        let posted = self.ask_once(forms, caller).await.or_missing(Rejection::PasswordNotSet)?;
        Ok(new.created(*proofs.first().expect("there is always a current secret"), &posted))
    }

    /// Sends the first form of a request, unless an earlier attempt used another form.
    async fn ask_once(&self, forms: Vec<PasswordIntent>, caller: Caller) -> Written {
        let mut intents = Vec::new();
        for PasswordIntent { now, before } in forms {
            intents.push(now);
            intents.extend(before);
        }
        let mut intents = intents.into_iter();
        let first = intents.next().expect("there is always a current secret");
        for earlier in intents {
            if self.reads.is_known(&earlier.request.scoped_key(), caller.deadline).await? {
                return self.writer.write(Ok(earlier), caller).await;
            }
        }
        let result = self.writer.write(Ok(first), caller).await;
        if matches!(result.rejection(), Some(Rejection::PasswordWrong { .. })) {
            // The password may have been set under a secret that this gateway lacks.
            self.findings.doubt();
        }
        result
    }

    pub(crate) fn passwords(&self) -> Result<&Passwords, Status> {
        self.passwords.as_ref().ok_or_else(|| refused(Refusal::NotConfigured("passwords")))
    }
}

#[cfg(test)]
mod tests {
    use wire::status::DecodedStatus;

    use wire::proto::v1::CheckPasswordRequest;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn an_account_takes_one_place_and_a_refusal_names_its_limit() {
        let passwords = Passwords::new(MacKey::random().unwrap());
        let admit = |account| {
            let deadline = Instant::now().checked_add(std::time::Duration::from_secs(10)).unwrap();
            passwords.admit(TenantId(1), AccountId::from_u128(account), Priority::Payment, deadline)
        };
        let refusal = |limit: GatewayLimit| DecodedStatus::read(&status::exceeded(limit, None));
        let first = admit(1).await.unwrap();
        let again = admit(1).await.unwrap_err();
        assert_eq!(DecodedStatus::read(&again), refusal(GatewayLimit::AccountPasswords));
        let _second = admit(2).await.unwrap();
        let third = admit(3).await.unwrap_err();
        assert_eq!(DecodedStatus::read(&third), refusal(GatewayLimit::GatewayPasswords));
        drop(first);
        drop(admit(3).await.unwrap());
    }

    #[tokio::test(start_paused = true)]
    async fn a_checkouts_password_passes_those_of_sends() {
        let (passwords, began) = (Passwords::new(MacKey::random().unwrap()), Instant::now());
        let hash = std::time::Duration::from_millis(25);
        let check = async |account| {
            let priority = if account == 127 { Priority::Merchant } else { Priority::Bulk };
            let deadline = began.checked_add(std::time::Duration::from_secs(10)).unwrap();
            let _room = passwords
                .admit(TenantId(1), AccountId::from_u128(account), priority, deadline)
                .await
                .unwrap();
            runtime::sleep(hash).await;
            began.elapsed()
        };
        let took = futures::future::join_all((0..=127).map(check)).await;
        assert_eq!(took[127], hash.saturating_mul(2));
        assert_eq!(took.into_iter().max(), Some(hash.saturating_mul(64)));
    }

    #[tokio::test(start_paused = true)]
    async fn half_as_many_hashes_as_workers_run_at_once() {
        for (workers, at_once) in [(1, 2), (5, 2), (6, 3), (64, 32)] {
            let passwords = Passwords::new(MacKey::random().unwrap())
                .for_workers(NonZeroUsize::new(workers).unwrap());
            let deadline = Instant::now().checked_add(std::time::Duration::from_secs(1)).unwrap();
            let admit = |it| {
                passwords.admit(TenantId(1), AccountId::from_u128(it), Priority::Payment, deadline)
            };
            let admitted = futures::future::join_all((0..100).map(admit)).await;
            assert_eq!(admitted.iter().flatten().count(), at_once);
        }
    }

    #[tokio::test]
    async fn a_proof_belongs_to_a_password_an_account_and_a_cluster() {
        let read = |password: &str| {
            let asked = CheckPasswordRequest {
                idempotency_key: "k".into(),
                account: "acc_01920000000070008000000000000000".into(),
                password: password.into(),
            };
            shown_password(&asked, TenantId(1)).map(|(_, password)| password)
        };
        let clusters = [0, 1].map(|_| Passwords::new(MacKey::random().unwrap()));
        let soon = || Instant::now().checked_add(std::time::Duration::from_secs(60)).unwrap();
        let proof = async |cluster: &Passwords, tenant, account, password| {
            let (tenant, account) = (TenantId(tenant), AccountId::from_u128(account));
            cluster
                .proofs(tenant, account, read(password).unwrap(), Priority::Payment, soon())
                .await
                .unwrap()
        };
        let first = proof(&clusters[0], 1, 1, "834159").await;
        assert_eq!(proof(&clusters[0], 1, 1, "834159").await, first);
        assert_ne!(proof(&clusters[0], 1, 1, "834158").await, first);
        assert_ne!(proof(&clusters[0], 2, 1, "834159").await, first);
        assert_ne!(proof(&clusters[0], 1, 2, "834159").await, first);
        assert_ne!(proof(&clusters[1], 1, 1, "834159").await, first);
        for bad in ["", "12345", "12345\n", &"1".repeat(65)] {
            let refused = read(bad).unwrap_err();
            assert!(bad.is_empty() || !format!("{refused:?}").contains(bad), "{refused:?}");
        }
        assert_eq!(format!("{:?}", read("834159").unwrap()), "Password(…)");
    }
}
