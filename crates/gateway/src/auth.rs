//! Who calls, for which tenant, and what the caller may do.
//!
//! A listener asks [`Access::grant`] once for each call, with what the caller sent; nothing behind it knows of keys.
//! What a [`Grant`] allows is checked before anything is proposed: a tenant's accounts are then the ledger's own affair,
//! which knows no other tenant's.

mod attribution;
mod restricted;

use std::sync::Arc;
use std::time::Duration;

use access::keyring::{KeyEntry, Keyring, Scope, Scopes};
use access::{ApiKey, Bucket, KeyMac, TokenKind};
use ledger::{Authority, Command, Directory, TenantId};
use wire::audit_log::Fingerprint;
use wire::convert::{
    CredentialFault, Forbidden, Intent, Refusal, TenantContext, ToIntent, credit, invalid, scores,
};

pub(crate) use self::attribution::is_privileged;
pub use self::restricted::Admitted;
use self::restricted::Restriction;
use crate::cached::Cached;
use crate::keys::Keys;
use crate::outer::Outer;

/// Where a caller's key stands: `Bearer pk_…`.
pub const AUTHORIZATION: &str = "authorization";

/// Where the operator says for which tenant a call is. Others need not say it, and may name themselves only.
pub const TENANT: &str = "paycore-tenant";

/// Whom a gateway lets in.
#[derive(Clone, Debug)]
pub struct Access {
    /// Who has one of these keys. Without keys whoever reaches the gateway is the operator: for one that only its own
    /// machine reaches.
    pub(crate) keys: Option<Keys>,
    /// What callers' aliases stand for.
    pub(crate) directory: Cached<Arc<Directory>>,
    /// Turns true after `directory` has been filled for the first time.
    pub(crate) is_directory_read: Cached<bool>,
}

/// What a caller may do.
#[derive(Clone, Debug)]
pub struct Grant {
    /// The tenant for which the call acts.
    pub tenant: TenantId,
    scopes: Scopes,
    /// The keyring that knew the API key, and its hash there.
    key: Option<(Arc<Keyring>, KeyMac)>,
    /// The restricted credential that the caller has instead of a key.
    restriction: Option<Arc<Restriction>>,
    certificate: Option<Fingerprint>,
    reason: String,
    bucket: Option<Arc<Bucket>>,
    /// `None` until the gateway has read it.
    directory: Option<Arc<Directory>>,
}

impl Access {
    /// What the caller may do who sent these headers.
    ///
    /// # Errors
    /// [`Refusal::Unauthenticated`] without a key that is good here, [`Refusal::PermissionDenied`] when it names a
    /// tenant that is not its own or has a restricted credential, [`Refusal::InvalidField`] when what it names is no tenant, and
    /// [`Refusal::DirectoryUnread`] for a key that may be in a directory that has not been read yet.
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
                certificate: None,
                reason: String::new(),
                bucket: None,
                directory: self.known(),
            });
        };
        let missing = Refusal::Unauthenticated(CredentialFault::Missing);
        let key = read_bearer(authorization.ok_or(missing)?)
            .ok_or(Refusal::Unauthenticated(CredentialFault::Malformed))?;
        self.judge(keys, |keyring| keyring.mac(&key), named)
    }

    /// The same grant again: for a stream that outlives a key, or a change of what it may do.
    ///
    /// # Errors
    /// As [`Self::grant`].
    pub(crate) fn renew(&self, grant: &Grant) -> Result<Grant, Refusal> {
        match (&self.keys, &grant.key) {
            (Some(keys), Some((_, mac))) => {
                let renewed = self.judge(keys, |_| *mac, Some(grant.tenant))?;
                Ok(Grant { reason: grant.reason.clone(), ..renewed })
            }
            (None, _) | (Some(_), None) => Ok(Grant { directory: self.known(), ..grant.clone() }),
        }
    }

    fn known(&self) -> Option<Arc<Directory>> {
        self.is_directory_read.get().then(|| self.directory.get())
    }

    fn judge(
        &self,
        keys: &Keys,
        mac: impl FnOnce(&Keyring) -> KeyMac,
        named: Option<TenantId>,
    ) -> Result<Grant, Refusal> {
        // In this order, so that the keyring is at least as new as the directory.
        let (directory, keyring) = (self.known(), keys.now());
        let mac = mac(&keyring);
        let unknown = match directory {
            Some(_) => Refusal::Unauthenticated(CredentialFault::Unknown),
            None => Refusal::DirectoryUnread,
        };
        let key: &KeyEntry = keyring.find(&mac).ok_or(unknown)?;
        if !key.is_good_at(runtime::wall_time()) {
            return Err(Refusal::Unauthenticated(CredentialFault::Expired));
        }
        let tenant = named.unwrap_or(key.tenant);
        if tenant != key.tenant && !key.scopes.allow(Scope::Admin) {
            return Err(Refusal::PermissionDenied(Forbidden::OtherTenant));
        }
        // Whoever sends is who uses up the gateway, on whosever behalf.
        let bucket = keyring.bucket(key.tenant);
        let (scopes, key) = (key.scopes.clone(), Some((keyring, mac)));
        Ok(Grant {
            tenant,
            scopes,
            key,
            restriction: None,
            certificate: None,
            reason: String::new(),
            bucket,
            directory,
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
        match &self.directory {
            Some(directory) => TenantContext::new(self.tenant, directory),
            None => TenantContext::before_directory(self.tenant),
        }
    }

    /// Whether the caller may ask for what changes something.
    ///
    /// # Errors
    /// [`Refusal::PermissionDenied`].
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

    /// Whether the caller may make the tenant's lending decisions.
    ///
    /// # Errors
    /// [`Refusal::PermissionDenied`].
    pub(crate) fn check_lends(&self) -> Result<(), Refusal> {
        if self.scopes.allow(Scope::Lender) {
            return Ok(());
        }
        Err(Refusal::PermissionDenied(Forbidden::Lenders))
    }

    /// Whether the caller may ask what concerns the whole cluster.
    ///
    /// # Errors
    /// [`Refusal::PermissionDenied`].
    pub(crate) fn check_operates(&self) -> Result<(), Refusal> {
        if self.scopes.allow(Scope::Admin) {
            return Ok(());
        }
        Err(Refusal::PermissionDenied(Forbidden::Operators))
    }

    /// Reads a request on the caller's behalf.
    ///
    /// # Errors
    /// When it cannot be read, or the caller may not ask for it.
    pub fn read<T: ToIntent>(&self, wanted: &T) -> Result<Intent, Refusal> {
        self.allow(wanted.to_intent(self.context())?)
    }

    /// Counts one request against the tenant's rate; or says how long to wait. An HTTP request counts once, whatever
    /// methods it calls.
    pub fn charge_one(&self) -> Result<(), Duration> {
        self.bucket
            .as_ref()
            .filter(|_| Outer::current().is_none())
            .map_or(Ok(()), |bucket| bucket.take_one())
    }

    /// Counts requests against the tenant's rate. So many of them, the first ones, may go on.
    pub fn charge(&self, requests: usize) -> usize {
        self.bucket.as_ref().map_or(requests, |bucket| bucket.take(requests))
    }

    /// Checks the commands that need more than the method's scope, and attributes the privileged ones.
    ///
    /// Opening balances and judicial freezes are the operator's. A purchase at the lender's price is both a decision and a
    /// payment, so it needs both scopes.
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

    /// The widest scope of the caller.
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
