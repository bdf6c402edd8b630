//! An account's restricted credentials, and the profile that payers see.
//!
//! A gateway authenticates a credential's secret by itself, and then checks here that the
//! credential is still valid. No secret is stored.
//!
//! Invariant: a step that removes a credential before it expires has [`Effect::Revoked`], since
//! gateways cache credentials until they hear of that. One from before its tenant's
//! [cut-off](ledger::Directory::credential_cut_off) has ended already.

use std::fmt;
use std::str::FromStr;

use bincode::{Decode, Encode};
use ledger::{AccountId, Effect, Order, Present, Rejection, Step, Time};

pub use ledger::CredentialKind;

use super::body::Body;
use super::old_access::OldKey;
use crate::event::EventKind;
use crate::handle::Handle;

/// Maximum credentials of one kind per account. Every payment from the account reads them along
/// with its record.
pub const CREDENTIALS_MAX: usize = 16;

/// The maximum lifetime of a session.
pub const SESSION_MS_MAX: u64 = 24 * 60 * 60 * 1_000;

/// The longest label or display name, in bytes.
pub const NAME_BYTES_MAX: usize = 64;

pub const RETURN_URL_BYTES_MAX: usize = 512;

/// The bits that are zero in the id of a session that may set the first password. Any other id
/// has that form once in two billion, and only the tenant's idempotency key selects an id.
const FIRST_PASSWORD_MASK: u64 = 0xffff_ffff;

/// Identifies a credential within its account. The lowest bit is its kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct CredentialId(pub u64);

impl CredentialId {
    #[must_use]
    pub const fn new(kind: CredentialKind, nonce: u64) -> Self {
        match kind {
            CredentialKind::Session => Self(nonce & !1),
            CredentialKind::MerchantKey => Self(nonce | 1),
        }
    }

    /// A session that may set the wallet's first password. The id carries that right, because the
    /// secret authenticates it and every feature level stores it.
    #[must_use]
    pub const fn for_first_password(nonce: u64) -> Self {
        Self(nonce & !FIRST_PASSWORD_MASK)
    }

    #[must_use]
    pub const fn can_set_first_password(self) -> bool {
        self.0 & FIRST_PASSWORD_MASK == 0
    }

    #[must_use]
    pub const fn kind(self) -> CredentialKind {
        if self.0 & 1 == 0 { CredentialKind::Session } else { CredentialKind::MerchantKey }
    }
}

impl fmt::Display for CredentialId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "cred_{:016x}", self.0)
    }
}

impl FromStr for CredentialId {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let digits = text.strip_prefix("cred_").filter(|digits| digits.len() == 16);
        let digits = digits.filter(|digits| digits.bytes().all(|byte| byte.is_ascii_hexdigit()));
        digits.and_then(|digits| u64::from_str_radix(digits, 16).ok()).map(Self).ok_or(())
    }
}

/// A customer session or a merchant key.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Credential {
    pub id: CredentialId,
    pub label: String,
    pub created: Time,
    pub expires: Option<Time>,
}

impl Credential {
    fn is_valid(&self, now: Time) -> bool {
        self.expires.is_none_or(|expires| now < expires)
    }
}

/// What payers see of an account. An empty field is not set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Profile {
    /// The name to show before a payment.
    pub display_name: String,
    /// The URL that a checkout returns to.
    pub return_url: String,
}

/// This module's part of a customer's record.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Access {
    /// Oldest first.
    credentials: Vec<Credential>,
    profile: Profile,
}

/// A change to an account's credentials or profile.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum AccessAction {
    /// Adds a credential. At the limit, a new session evicts the oldest, so that a customer can
    /// always sign in.
    Issue {
        id: CredentialId,
        label: String,
        /// The lifetime. Required for a session.
        ttl_ms: Option<u64>,
    },
    Revoke(CredentialId),
    /// Sets the given fields of the [`Profile`].
    SetProfile {
        display_name: Option<String>,
        return_url: Option<String>,
    },
    /// Sets or removes the handle by which payers find the wallet.
    SetHandle(Option<Handle>),
    /// Counts a lookup of a handle by one of the wallet's sessions. It does not say which handle.
    CountLookup,
    /// Gives a merchant key from before a restore all its rights again.
    Confirm(CredentialId),
}

impl AccessAction {
    pub(super) fn run(
        self,
        mut body: Body,
        record: &Order,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        let (now, account) = (present.now, body.account);
        let is_retired = body.is_retired(record, present);
        let access = &mut body.access;
        access.drop_expired(now);
        let cut_off = present.directory.credential_cut_off(record.tenant);
        access.credentials.retain(|one| one.created >= cut_off);
        match self {
            Self::Issue { id, label, ttl_ms } => {
                check_length(&label, NAME_BYTES_MAX)?;
                if id.kind() == CredentialKind::Session {
                    ttl_ms.filter(|ms| *ms <= SESSION_MS_MAX).ok_or(Rejection::InvalidCommand)?;
                    if is_retired {
                        return Err(Rejection::AccountClosed);
                    }
                    if !present.is_protected(account) {
                        return Err(Rejection::WalletNotProtected);
                    }
                }
                let expires = ttl_ms.map(|ms| now.plus_ms(ms));
                let has_evicted = access.add(Credential { id, label, created: now, expires })?;
                Ok(body.step().with(has_evicted.then_some(Effect::Revoked(account))))
            }
            Self::SetHandle(new) => body.set_handle(new, record, present),
            Self::CountLookup => body.count_lookup(present),
            Self::Revoke(id) => {
                let place = access.credentials.iter().position(|one| one.id == id);
                access.credentials.remove(place.ok_or(Rejection::CredentialNotFound)?);
                body.drop_unconfirmed(OldKey::Merchant(id));
                Ok(body.step().with(Effect::Revoked(account)))
            }
            Self::Confirm(id) => {
                let mut all = access.credentials.iter();
                all.find(|one| one.id == id).ok_or(Rejection::CredentialNotFound)?;
                let is_news = body.drop_unconfirmed(OldKey::Merchant(id));
                // Gateways have cached it as unconfirmed.
                Ok(body.step().with(is_news.then_some(Effect::Revoked(account))))
            }
            Self::SetProfile { display_name, return_url } => {
                let profile = &mut access.profile;
                if let Some(name) = display_name {
                    check_length(&name, NAME_BYTES_MAX)?;
                    profile.display_name = name;
                }
                if let Some(url) = return_url {
                    check_length(&url, RETURN_URL_BYTES_MAX)?;
                    profile.return_url = url;
                    body.return_url_set_at = if cut_off > Time(0) { now } else { Time(0) };
                }
                Ok(body.step().report(EventKind::CustomerChanged.to(account)))
            }
        }
    }
}

const fn check_length(text: &str, bytes_max: usize) -> Result<(), Rejection> {
    if text.len() <= bytes_max { Ok(()) } else { Err(Rejection::InvalidCommand) }
}

impl Access {
    /// Returns whether it has evicted a session.
    fn add(&mut self, new: Credential) -> Result<bool, Rejection> {
        let kind = new.id.kind();
        let same_kind = || self.credentials.iter().filter(|one| one.id.kind() == kind);
        if same_kind().any(|one| one.id == new.id) {
            return Err(Rejection::InvalidCommand);
        }
        let is_full = same_kind().count() >= CREDENTIALS_MAX;
        if is_full && kind == CredentialKind::MerchantKey {
            return Err(Rejection::TooManyMerchantKeys);
        }
        let ended = same_kind().next().map(|oldest| oldest.id).filter(|_| is_full);
        self.credentials.retain(|one| Some(one.id) != ended);
        self.credentials.push(new);
        Ok(ended.is_some())
    }

    pub(super) fn drop_expired(&mut self, now: Time) {
        self.credentials.retain(|one| one.is_valid(now));
    }

    #[must_use]
    pub(super) fn end_sessions(&mut self, account: AccountId) -> Option<Effect> {
        let before = self.credentials.len();
        self.credentials.retain(|one| one.id.kind() != CredentialKind::Session);
        (self.credentials.len() < before).then_some(Effect::Revoked(account))
    }

    #[must_use]
    pub(super) fn end_all(&mut self, account: AccountId) -> Option<Effect> {
        (!std::mem::take(&mut self.credentials).is_empty()).then_some(Effect::Revoked(account))
    }
}

impl Body {
    /// The credentials that are valid at a time, the oldest first.
    pub fn credentials(&self, now: Time) -> impl Iterator<Item = &Credential> {
        self.access.credentials.iter().filter(move |one| one.is_valid(now))
    }

    /// A return address from before the tenant's cut-off may be a thief's, and is left out.
    #[must_use]
    pub fn profile(&self, cut_off: Time) -> Profile {
        let mut profile = self.access.profile.clone();
        if self.return_url_set_at < cut_off {
            profile.return_url.clear();
        }
        profile
    }
}
