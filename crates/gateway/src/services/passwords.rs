//! Payment passwords: what the ledger compares is made here, slowly, of a password and the cluster's secret. Nobody else is told the
//! password, and nothing keeps it.

use std::sync::Arc;

use access::MacKey;
use argon2::{Algorithm, Argon2, Params, Version};
use ledger::{AccountId, Command, Rejection, TenantId};
use products::customer::wallet::{RequestDigest, WalletAction};
use products::customer::{Action, Proof};
use runtime::{Instant, timeout_at};
use tonic::Status;
use wire::convert::{
    Intent, NewPassword, Password, PasswordIntent, PasswordOwner, Refusal, account_name,
    new_password, shown_password,
};
use wire::proto::v1;
use wire::status::Said;
use wire::{Failure, status};

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::call::Caller;
use crate::pool::TenantPool;
use crate::services::payments::is_rejected;

/// What one look at a password costs, as OWASP's Password Storage Cheat Sheet has it for Argon2id: 19 MiB, twice.
const MEMORY_KIB: u32 = 19 << 10;
const PASSES: u32 = 2;

/// Passwords that are worked on at once: each takes a core for some hundredths of a second.
const AT_ONCE: usize = 2;

/// Makes proofs of passwords.
#[derive(Clone, Debug)]
pub struct Passwords {
    secret: MacKey,
    room: Arc<TenantPool>,
}

impl Passwords {
    /// Proofs that only whoever has this secret can make: the same one at every gateway of the cluster.
    #[must_use]
    pub fn new(secret: MacKey) -> Self {
        Self { secret, room: Arc::new(TenantPool::new(AT_ONCE, AT_ONCE)) }
    }

    /// What other things are made under that are as good as a password for a while.
    pub(crate) const fn secret(&self) -> &MacKey {
        &self.secret
    }

    async fn proof(
        &self,
        owner: (TenantId, AccountId),
        password: Password,
        deadline: Instant,
    ) -> Result<Proof, Failure> {
        let room = timeout_at(deadline, self.room.acquire(owner.0)).await;
        let room = room.map_err(|_| Failure::Overloaded)?;
        let secret = self.secret.clone();
        let made = tokio::task::spawn_blocking(move || {
            let proof = Proof(secret.derive(b"payment password", &hash(owner, &password)));
            drop(room);
            proof
        });
        made.await.map_err(|_| Failure::Draining)
    }
}

/// No two accounts have the same salt, so equal passwords do not look alike.
fn hash((TenantId(tenant), account): (TenantId, AccountId), password: &Password) -> [u8; 32] {
    let salt = [&account.to_u128().to_be_bytes()[..], &tenant.to_be_bytes()].concat();
    let params = Params::new(MEMORY_KIB, PASSES, 1, Some(32)).expect("within Argon2's bounds");
    let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, params);
    let mut hash = [0; 32];
    let made = argon2.hash_password_into(password.reveal().as_bytes(), &salt, &mut hash);
    made.expect("a salt of 20 bytes, and so short a password");
    hash
}

/// Says what it means for a call that the account has no customer record.
pub(crate) fn no_record_as(
    meaning: Rejection,
    result: Result<v1::Posted, Status>,
) -> Result<v1::Posted, Status> {
    if is_rejected(&result) == Some(Rejection::OrderNotFound.code()) {
        return Err(status::rejection(&meaning, false));
    }
    result
}

fn is_level_too_low(status: &Status) -> bool {
    matches!(Said::read(status), Said::Coded { entry, .. } if entry.code == Failure::LevelTooLow.code())
}

impl Api {
    /// Sets a payment password. An operator needs not know the one so far.
    pub(crate) async fn set_password(
        &self,
        grant: &Grant,
        asked: &v1::SetPasswordRequest,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        let passwords = self.passwords()?;
        let NewPassword { owner, old, new } =
            new_password(asked, grant.context()).map_err(refused)?;
        let about = (asked.idempotency_key.as_str(), asked.account.as_str());
        self.make_customer(grant, about, &caller).await?;
        let made = async |password: Option<Password>| match password {
            None => Ok(None),
            Some(password) => {
                let whose = (owner.tenant, owner.account);
                let proof = passwords.proof(whose, password, caller.deadline).await;
                proof.map(Some).map_err(|failure| status::failure(failure, None))
            }
        };
        let old = match made(old).await? {
            // Where there is one, no proof is a wrong one.
            None if grant.check_operates().is_err() => Some(Proof([0; 32])),
            old => old,
        };
        let new = made(new).await?;
        let now = self.now(caller.deadline).await?;
        let mut change = owner.changes(old, new, now);
        if old.is_none() {
            change.now = grant.attribute(change.now);
        }
        self.ask_once(change, caller).await
    }

    /// Says whether a payment password is right.
    pub(crate) async fn check_password(
        &self,
        grant: &Grant,
        asked: &v1::CheckPasswordRequest,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        self.passwords()?;
        let shown = shown_password(asked, grant.context()).map_err(refused)?;
        self.ask_with_password(shown, Action::Prove, caller).await
    }

    /// Carries out a request, after recording the owner's consent to it if there is a password.
    pub(crate) async fn carry_out_with_consent(
        &self,
        grant: &Grant,
        intent: Intent,
        account: AccountId,
        password: &str,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        if !password.is_empty() {
            Box::pin(self.record_consent(grant, &intent, account, password, caller.deadline))
                .await?;
        }
        self.carry_out(Ok(intent), caller).await
    }

    async fn record_consent(
        &self,
        grant: &Grant,
        intent: &Intent,
        account: AccountId,
        password: &str,
        deadline: Instant,
    ) -> Result<(), Status> {
        let key = intent.request.scoped_key();
        let Command::Act { order, action } = intent.request.command.bare() else { return Ok(()) };
        // A retry replays, and would leave the consent unused.
        if self.reads.is_known(&key, deadline).await? {
            return Ok(());
        }
        let check = v1::CheckPasswordRequest {
            // Two orders may use the same key, and each needs a consent of its own.
            idempotency_key: format!("{:x}/{:x}", key.subject, key.key.to_u128()),
            account: account_name(account),
            password: password.to_owned(),
        };
        let (owner, password) = shown_password(&check, grant.context()).map_err(refused)?;
        let proof = self.passwords()?.proof((owner.tenant, account), password, deadline).await;
        let proof = proof.map_err(|failure| status::failure(failure, None))?;
        let now = self.now(deadline).await?;
        let consent =
            Action::Wallet(WalletAction::Consent(proof, RequestDigest::new(*order, action)));
        let operator = grant.operator_write("CheckPasswordRequest");
        let caller = Caller { operator, ..Caller::from(deadline) };
        let mut result = self.ask_once(owner.asks(&consent, now), caller).await;
        // The customer's shard decides which rule holds, whatever level this gateway has heard of.
        if result.as_ref().is_err_and(is_level_too_low) {
            result = self.ask_once(owner.asks(&Action::Prove(proof), now), deadline.into()).await;
        }
        no_record_as(Rejection::PasswordNotSet, result).map(drop)
    }

    /// Sends an action that carries the proof of a password.
    pub(crate) async fn ask_with_password(
        &self,
        (owner, password): (PasswordOwner, Password),
        action: impl FnOnce(Proof) -> Action,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        let passwords = self.passwords()?;
        let whose = (owner.tenant, owner.account);
        let proof = passwords.proof(whose, password, caller.deadline).await;
        let proof = proof.map_err(|failure| status::failure(failure, None))?;
        let now = self.now(caller.deadline).await?;
        let asked = owner.asks(&action(proof), now);
        no_record_as(Rejection::PasswordNotSet, self.ask_once(asked, caller).await)
    }

    /// Sends a request under the key that its first attempt had, if there was one.
    async fn ask_once(&self, asked: PasswordIntent, caller: Caller) -> Result<v1::Posted, Status> {
        let PasswordIntent { now, before } = asked;
        if let Some(before) = before
            && self.reads.is_known(&before.request.scoped_key(), caller.deadline).await?
        {
            return self.carry_out(Ok(before), caller).await;
        }
        self.carry_out(Ok(now), caller).await
    }

    pub(crate) fn passwords(&self) -> Result<&Passwords, Status> {
        self.passwords.as_ref().ok_or_else(|| refused(Refusal::NotConfigured("passwords")))
    }
}

#[cfg(test)]
mod tests {
    use wire::proto::v1::CheckPasswordRequest;

    use super::*;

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
            let owner = (TenantId(tenant), AccountId::from_u128(account));
            cluster.proof(owner, read(password).unwrap(), soon()).await.unwrap()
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
