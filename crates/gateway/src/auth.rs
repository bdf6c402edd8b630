//! Authentication and authorization: identifies the caller, its tenant and its permissions.
//!
//! Each call's headers go through [`Access::grant`] once, which returns a [`Grant`]. Later code
//! sees only the grant, never the API key. The grant's scopes are checked before a request is
//! proposed. Account ownership is not checked here: every request carries its tenant, and the
//! ledger enforces tenant isolation.

mod attribution;
mod restricted;
mod signed;

use std::sync::Arc;
use std::time::Duration;

use access::keyring::{KeyEntry, Keyring, Scope, Scopes};
use access::{ApiKey, Bucket, KeyMac, TokenKind};
use ledger::{Authority, Command, Directory, TenantId};
use wire::audit_log::Fingerprint;
use wire::convert::{
    AliasMoves, CredentialFault, Forbidden, Intent, MovedAliases, Refusal, TenantContext, ToIntent,
    credit, invalid, scores,
};

pub(crate) use self::attribution::is_privileged;
pub use self::restricted::Admitted;
use self::restricted::Restriction;
pub use self::signed::SignedCall;
use crate::cached::Cached;
use crate::directory::Follower;
use crate::keys::Keys;
use crate::outer::Outer;

/// The header with the caller's credential: `Bearer pk_…`.
pub const AUTHORIZATION: &str = "authorization";

/// The header with which the operator acts for another tenant. Other callers may omit it, or name
/// their own tenant.
pub const TENANT: &str = "paycore-tenant";

#[derive(Clone, Debug)]
pub struct Access {
    /// The valid API keys. With `None`, every caller is the operator, which is meant for a gateway
    /// that only its own machine can reach.
    pub(crate) keys: Option<Keys>,
    /// The directory, for resolving aliases.
    pub(crate) directory: Cached<Arc<Directory>>,
    /// At least as new as `directory`, if it is read after that.
    pub(crate) alias_moves: Cached<Arc<AliasMoves>>,
    /// Turns true after `directory` has been filled for the first time.
    pub(crate) is_directory_read: Cached<bool>,
    /// True while `directory` may lack old revocations.
    misses_revocations: Cached<bool>,
}

/// An authenticated caller, with its tenant, scopes and rate limit.
#[derive(Clone, Debug)]
pub struct Grant {
    /// The tenant for which the call acts.
    pub tenant: TenantId,
    scopes: Scopes,
    /// The keyring that authenticated the API key, and the key's hash in it.
    key: Option<(Arc<Keyring>, KeyMac)>,
    /// The restricted credential that the caller has instead of a key.
    restriction: Option<Arc<Restriction>>,
    signature: Option<SignedCall>,
    certificate: Option<Fingerprint>,
    reason: String,
    bucket: Option<Arc<Bucket>>,
    /// `None` until the gateway has read the directory.
    directory: Option<Arc<Directory>>,
    /// Taken after `directory`. `None` if no alias of the tenant has moved.
    moved_aliases: Option<Arc<MovedAliases>>,
}

impl Access {
    pub(crate) fn new(
        keys: Option<Keys>,
        directory: Cached<Arc<Directory>>,
        follower: &Follower,
    ) -> Self {
        let is_directory_read = Cached::new(follower.is_read());
        let misses_revocations = Cached::new(follower.is_unsure());
        let alias_moves = Cached::new(follower.alias_moves());
        Self { keys, directory, alias_moves, is_directory_read, misses_revocations }
    }

    /// Authenticates a caller from the values of its [`AUTHORIZATION`] and [`TENANT`] headers.
    ///
    /// # Errors
    /// - [`Refusal::Unauthenticated`] if the key is missing, malformed, unknown or expired.
    /// - [`Refusal::PermissionDenied`] for a restricted credential, or if a key without the admin
    ///   scope names another tenant.
    /// - [`Refusal::InvalidField`] if the tenant header is not a tenant id.
    /// - [`Refusal::DirectoryUnread`] or [`Refusal::RevocationsUnread`] if the key may be revoked without the gateway's knowledge.
    /// - [`Refusal::KeyFileBroken`] for a key of the key file, if that cannot be read.
    pub fn grant(
        &self,
        authorization: Option<&[u8]>,
        tenant: Option<&[u8]>,
    ) -> Result<Grant, Refusal> {
        if authorization.and_then(TokenKind::of_header).is_some() {
            return Err(Refusal::PermissionDenied(Forbidden::Closed));
        }
        let named = tenant.map(read_tenant).transpose()?;
        let Some(keys) = &self.keys else {
            return Ok(Grant {
                tenant: named.unwrap_or_default(),
                scopes: [Scope::Admin].into_iter().collect(),
                key: None,
                restriction: None,
                signature: None,
                certificate: None,
                reason: String::new(),
                bucket: None,
                directory: self.known(),
                moved_aliases: self.watch_aliases(named.unwrap_or_default()),
            });
        };
        let missing = Refusal::Unauthenticated(CredentialFault::Missing);
        let key = read_bearer(authorization.ok_or(missing)?)
            .ok_or(Refusal::Unauthenticated(CredentialFault::Malformed))?;
        self.judge(keys, |keyring| keyring.mac(&key), named)
    }

    /// Checks a grant again against the current keys. Streams need this, because a key can expire,
    /// be revoked or change its scopes while they are open.
    ///
    /// # Errors
    /// As [`Self::grant`].
    pub(crate) fn renew(&self, grant: &Grant) -> Result<Grant, Refusal> {
        match (&self.keys, &grant.key) {
            (Some(keys), Some((_, mac))) => {
                let renewed = self.judge(keys, |_| *mac, Some(grant.tenant))?;
                Ok(Grant { reason: grant.reason.clone(), ..renewed })
            }
            (None, _) | (Some(_), None) => Ok(Grant {
                directory: self.known(),
                moved_aliases: self.watch_aliases(grant.tenant),
                ..grant.clone()
            }),
        }
    }

    fn known(&self) -> Option<Arc<Directory>> {
        self.is_directory_read.get().then(|| self.directory.get())
    }

    fn watch_aliases(&self, tenant: TenantId) -> Option<Arc<MovedAliases>> {
        self.alias_moves.get().watch(tenant)
    }

    fn judge(
        &self,
        keys: &Keys,
        mac: impl FnOnce(&Keyring) -> KeyMac,
        named: Option<TenantId>,
    ) -> Result<Grant, Refusal> {
        // Read the directory first, so that the keyring is at least as new.
        let (is_unsure, directory) = (self.misses_revocations.get(), self.known());
        if directory.is_none() {
            return Err(Refusal::DirectoryUnread);
        }
        if is_unsure {
            return Err(Refusal::RevocationsUnread);
        }
        let keyring = keys.now();
        let mac = mac(&keyring);
        let unknown = Refusal::Unauthenticated(CredentialFault::Unknown);
        let key: &KeyEntry = keyring.find(&mac).ok_or(unknown)?;
        if keyring.is_file_broken() && keys.is_in_file(&key.name) {
            return Err(Refusal::KeyFileBroken);
        }
        if !key.is_good_at(runtime::wall_time()) {
            return Err(Refusal::Unauthenticated(CredentialFault::Expired));
        }
        let tenant = named.unwrap_or(key.tenant);
        if tenant != key.tenant && !key.scopes.allow(Scope::Admin) {
            return Err(Refusal::PermissionDenied(Forbidden::OtherTenant));
        }
        // The rate limit counts against the caller's own tenant, even when it acts for another.
        let bucket = keyring.bucket(key.tenant);
        let (scopes, key) = (key.scopes.clone(), Some((keyring, mac)));
        Ok(Grant {
            tenant,
            scopes,
            key,
            restriction: None,
            signature: None,
            certificate: None,
            reason: String::new(),
            bucket,
            directory,
            moved_aliases: self.watch_aliases(tenant),
        })
    }
}

/// Whether a key that has only the scope `lender` may send a command.
#[cold]
fn is_decision(command: &Command) -> bool {
    credit::is_lenders(command) && !credit::is_purchase(command) || scores::decides_appeal(command)
}

fn read_bearer(header: &[u8]) -> Option<ApiKey> {
    let (scheme, key) = std::str::from_utf8(header).ok()?.split_once(' ')?;
    ApiKey::read(key.trim()).filter(|_| scheme.eq_ignore_ascii_case("bearer"))
}

fn read_tenant(header: &[u8]) -> Result<TenantId, Refusal> {
    let read = std::str::from_utf8(header).ok().and_then(|text| text.parse().ok());
    read.map(TenantId).ok_or_else(|| {
        let sent = String::from_utf8_lossy(header);
        Refusal::field(TENANT, invalid::text(&sent, "is not a tenant id", "a number such as 7"))
    })
}

impl Grant {
    /// The call's tenant, with its aliases.
    pub fn context(&self) -> TenantContext<'_> {
        let mut context = match &self.directory {
            Some(directory) => {
                TenantContext::new(self.tenant, directory).noting(self.moved_aliases.as_deref())
            }
            None => TenantContext::before_directory(self.tenant),
        };
        context.is_restricted = self.restriction.is_some();
        if self.signature.is_some() { context.signed() } else { context }
    }

    /// Where [`Self::context`] notes the moved aliases that the call names.
    #[must_use]
    pub fn moved_aliases(&self) -> Option<Arc<MovedAliases>> {
        self.moved_aliases.clone()
    }

    /// Notes the aliases that the client has resolved itself.
    pub(crate) fn with_aliases(mut self, header: Option<&[u8]>) -> Result<Self, Refusal> {
        let Some(header) = header else { return Ok(self) };
        let directory = self.directory.as_ref().ok_or(Refusal::DirectoryUnread)?;
        let moved = self.moved_aliases.get_or_insert_default();
        moved.note_header(header, self.tenant, directory, self.restriction.is_some())?;
        Ok(self)
    }

    /// Checks that the caller may write.
    pub fn check_moves(&self) -> Result<(), Refusal> {
        if self.scopes.allow(Scope::Tenant) {
            return Ok(());
        }
        let is_lender = self.scopes.allow(Scope::Lender);
        Err(Refusal::PermissionDenied(if is_lender {
            Forbidden::LenderOnly
        } else {
            Forbidden::ReadOnly
        }))
    }

    /// Checks that the caller may make the tenant's lending decisions.
    pub(crate) fn check_lends(&self) -> Result<(), Refusal> {
        if self.scopes.allow(Scope::Lender) {
            return Ok(());
        }
        Err(Refusal::PermissionDenied(Forbidden::Lenders))
    }

    /// Checks that the caller is the operator.
    pub(crate) fn check_operates(&self) -> Result<(), Refusal> {
        if self.scopes.allow(Scope::Admin) {
            return Ok(());
        }
        Err(Refusal::PermissionDenied(Forbidden::Operators))
    }

    /// Validates a request, converts it to an [`Intent`], and checks that the caller may send it.
    pub fn read<T: ToIntent>(&self, wanted: &T) -> Result<Intent, Refusal> {
        self.allow(wanted.to_intent(self.context())?)
    }

    /// Counts one request against the rate limit. The error is the time to wait. An HTTP request
    /// was counted on arrival, so the methods that it calls are not counted again.
    pub fn charge_one(&self) -> Result<(), Duration> {
        self.bucket
            .as_ref()
            .filter(|_| Outer::current().is_none())
            .map_or(Ok(()), |bucket| bucket.take_one())
    }

    /// Counts a batch against the rate limit. Returns how many of its first requests are admitted.
    pub fn charge(&self, requests: usize) -> usize {
        self.bucket.as_ref().map_or(requests, |bucket| bucket.take(requests))
    }

    /// Checks the commands that need more than the method's scope, and attributes the privileged
    /// ones.
    ///
    /// Only the operator may set opening balances and judicial freezes. A purchase at the lender's
    /// price is both a decision and a payment, so it needs both scopes.
    pub(crate) fn allow(&self, mut intent: Intent) -> Result<Intent, Refusal> {
        let command = intent.request.command.bare();
        let is_lenders = credit::is_lenders(command);
        if is_lenders {
            self.check_lends()?;
        }
        if self.scopes.widest() == Some(Scope::Lender) && !is_decision(command) {
            return Err(Refusal::PermissionDenied(Forbidden::LenderOnly));
        }
        let forbidden = if matches!(command, Command::Open { opening: Some(_), .. }) {
            Some(Forbidden::OpeningBalance)
        } else if let Command::Freeze { authority: Authority::Judicial, .. }
        | Command::Unfreeze { authority: Authority::Judicial, .. } = command
        {
            Some(Forbidden::JudicialFreeze)
        } else {
            None
        };
        match forbidden.filter(|_| !self.scopes.allow(Scope::Admin)) {
            Some(forbidden) => Err(Refusal::PermissionDenied(forbidden)),
            None => {
                if let Some(marked) = self.operator_freeze(command) {
                    *intent.request.command.bare_mut() = marked;
                }
                if is_lenders || is_privileged(intent.request.command.bare()) {
                    return Ok(self.attribute(intent));
                }
                Ok(intent)
            }
        }
    }

    pub(crate) fn scope(&self) -> Option<Scope> {
        self.scopes.widest()
    }

    /// The name of the caller's API key, if the gateway checks keys.
    pub(crate) fn key_name(&self) -> Option<&str> {
        let (keyring, mac) = self.key.as_ref()?;
        keyring.find(mac).map(|key| key.name.as_str())
    }

    /// The command that records a risk freeze or unfreeze as the operator's, if it is one.
    fn operator_freeze(&self, command: &Command) -> Option<Command> {
        let (account, scope) =
            if let Command::Freeze { account, scope, authority: Authority::Risk } = *command {
                (account, Some(scope))
            } else if let Command::Unfreeze { account, authority: Authority::Risk } = *command {
                (account, None)
            } else {
                return None;
            };
        self.scopes.allow(Scope::Admin).then_some(Command::OperatorFreeze { account, scope })
    }
}

#[cfg(test)]
mod tests;
