//! Customer sessions, merchant keys and payee profiles: their requests and responses.

use ledger::{AccountId, Command, Key, TenantId, Time};
use products::customer::access::{
    AccessAction, Credential, CredentialId, CredentialKind, NAME_BYTES_MAX, RETURN_URL_BYTES_MAX,
    SESSION_MS_MAX,
};
use products::customer::{Action, Body, OldKey};
use products::handle::{HANDLE_FORMS, Handle};
use prost_types::{Duration, Timestamp};

use super::fields::Fields;
use super::requests::whole_ms;
use super::wallets::ttl;
use super::{
    Intent, Refusal, TenantContext, account_name, customer_of, intent, invalid, key, timestamp,
};
use crate::proto::v1;

const SESSION_MS_DEFAULT: u64 = 30 * 60 * 1_000;

/// The maximum lifetime of a merchant key that expires.
const KEY_MS_MAX: u64 = 3_660 * SESSION_MS_MAX;

/// Room for several ids and aliases.
const ROUTE_BYTES_MAX: usize = 256;

const CREDENTIALS: &str = "/credentials/";

/// A valid request to change an account's credentials or profile.
#[derive(Clone, Debug)]
pub struct AccessChange {
    pub account: AccountId,
    pub action: AccessAction,
    key: Key,
    tenant: TenantId,
}

/// What the requests for a session and for a merchant key have in common.
#[derive(Clone, Copy, Debug)]
pub struct NewCredential<'a> {
    pub kind: CredentialKind,
    /// The idempotency key, from which the credential's id is derived.
    pub idempotency_key: &'a str,
    /// The account's name.
    pub account: &'a str,
    pub ttl: Option<&'a Duration>,
    pub label: &'a str,
    pub can_set_first_password: bool,
}

impl AccessChange {
    pub fn issue(
        new: NewCredential<'_>,
        context: TenantContext<'_>,
    ) -> Result<(Self, CredentialId), Refusal> {
        let (key, tenant) = (key(new.idempotency_key)?, context.tenant);
        let mut fields = Fields::of(context);
        let account = fields.account("account", new.account);
        let ttl_ms = match (new.kind, new.ttl) {
            (CredentialKind::Session, None) => Some(Some(SESSION_MS_DEFAULT)),
            (CredentialKind::MerchantKey, None) => Some(None),
            (CredentialKind::Session, life) => {
                ttl(&mut fields, life, SESSION_MS_MAX, "24 hours").map(Some)
            }
            (CredentialKind::MerchantKey, life) => {
                ttl(&mut fields, life, KEY_MS_MAX, "3,660 days").map(Some)
            }
        };
        let label = text(&mut fields, "label", new.label, NAME_BYTES_MAX);
        let (account, ttl_ms) = fields.done(account.zip(ttl_ms))?;
        let hash = super::payments::derived(b"paycore/cred", &[key.to_u128()]).to_u128();
        let nonce = u64::try_from(hash >> 64).unwrap_or_default();
        let id = if new.can_set_first_password {
            CredentialId::for_first_password(nonce)
        } else {
            CredentialId::new(new.kind, nonce)
        };
        Ok((Self { account, action: AccessAction::Issue { id, label, ttl_ms }, key, tenant }, id))
    }

    pub fn revoke(
        asked: &v1::RevokeCredentialRequest,
        context: TenantContext<'_>,
    ) -> Result<(Self, CredentialId), Refusal> {
        let (key, tenant) = (key(&asked.idempotency_key)?, context.tenant);
        let (account, id) = credential_name(&asked.name, context)?;
        Ok((Self { account, action: AccessAction::Revoke(id), key, tenant }, id))
    }

    pub fn confirm(
        asked: &v1::ConfirmMerchantKeyRequest,
        context: TenantContext<'_>,
    ) -> Result<Self, Refusal> {
        let (key, tenant) = (key(&asked.idempotency_key)?, context.tenant);
        let (account, id) = credential_name(&asked.name, context)?;
        if id.kind() != CredentialKind::MerchantKey {
            let why = format!("{id} is a session, which a restore ends; create a new one");
            return Err(Refusal::field("name", why));
        }
        Ok(Self { account, action: AccessAction::Confirm(id), key, tenant })
    }

    /// Parses a request to change a payee's profile. The caller validates the URL.
    pub fn set_payee(
        asked: &v1::SetPayeeRequest,
        context: TenantContext<'_>,
    ) -> Result<Self, Refusal> {
        let (key, tenant) = (key(&asked.idempotency_key)?, context.tenant);
        let mut fields = Fields::of(context);
        let account = fields.account("account", &asked.account);
        let mut read = |field, value: Option<&str>, bytes_max| {
            value.map(|value| text(&mut fields, field, value, bytes_max))
        };
        let display_name = read("display_name", asked.display_name.as_deref(), NAME_BYTES_MAX);
        let return_url = read("return_url", asked.return_url.as_deref(), RETURN_URL_BYTES_MAX);
        if display_name.is_none() && return_url.is_none() {
            fields.wrong("display_name", "is missing; send it, `return_url`, or both");
        }
        let action = AccessAction::SetProfile { display_name, return_url };
        Ok(Self { account: fields.done(account)?, action, key, tenant })
    }

    pub fn set_handle(
        asked: &v1::SetHandleRequest,
        context: TenantContext<'_>,
    ) -> Result<Self, Refusal> {
        let (key, tenant) = (key(&asked.idempotency_key)?, context.tenant);
        let account = super::named_account("account", &asked.account, context)?;
        let new = match asked.handle.as_deref() {
            None => {
                return Err(Refusal::field(
                    "handle",
                    "is missing; send it, or an empty one to remove it",
                ));
            }
            Some("") => None,
            Some(text) => Some(handle(text)?),
        };
        Ok(Self { account, action: AccessAction::SetHandle(new), key, tenant })
    }

    /// Counts a session's lookup. The key is always new, because a replay would be a free lookup.
    #[must_use]
    pub fn count_lookup(tenant: TenantId, account: AccountId) -> Self {
        Self { account, action: AccessAction::CountLookup, key: super::untimed_key(), tenant }
    }

    /// The request to the account's record.
    #[must_use]
    pub fn intent(&self) -> Intent {
        let action = Action::Access(self.action.clone()).encode();
        let order = customer_of(self.tenant, self.account);
        intent(self.key, self.tenant, Command::Act { order, action })
    }

    /// The credential that the ledger has issued for this request.
    #[must_use]
    pub fn issued(self, posted: &v1::Posted) -> Option<v1::Credential> {
        let AccessAction::Issue { id, label, ttl_ms } = self.action else { return None };
        let Timestamp { seconds, nanos } = posted.post_time?;
        let created = Time(whole_ms(&Duration { seconds, nanos })?);
        let expires = ttl_ms.map(|ms| created.plus_ms(ms));
        Some(credential(self.account, &Credential { id, label, created, expires }))
    }
}

fn credential_name(
    name: &str,
    context: TenantContext<'_>,
) -> Result<(AccountId, CredentialId), Refusal> {
    let parts = name.split_once(CREDENTIALS);
    let Some((account, Ok(id))) = parts.map(|(account, id)| (account, id.parse())) else {
        let expected = "accounts/acc_…/credentials/cred_ and 16 hexadecimal digits";
        // The error omits the value, because a caller may have sent the secret.
        return Err(Refusal::field("name", format!("is not a credential; expected {expected}")));
    };
    Ok((super::named_account("name", account, context)?, id))
}

/// Reads a route of the wallet. It may come from a crafted link, and goes into an address beside a session's secret.
pub fn wallet_route(route: &str) -> Result<&str, Refusal> {
    let is_plain = |it: u8| it.is_ascii_alphanumeric() || b"_./-".contains(&it);
    if route.is_empty() {
        Ok("/")
    } else if route.starts_with('/')
        && route.len() <= ROUTE_BYTES_MAX
        && route.bytes().all(is_plain)
    {
        Ok(route)
    } else {
        let expected = "`/` and up to 255 letters, digits, `_`, `.`, `/` or `-`";
        Err(Refusal::field("route", invalid::text(route, "is not a route of the wallet", expected)))
    }
}

/// Reads a phone number or handle. The error omits the value, which is personal.
pub fn handle(text: &str) -> Result<Handle, Refusal> {
    let handle = Handle::parse(text).ok_or_else(|| {
        Refusal::field("handle", format!("is malformed; expected {HANDLE_FORMS}"))
    })?;
    // Otherwise the two forms of one number could lead to two wallets.
    if handle.lacks_country_code() {
        return Err(Refusal::field(
            "handle",
            "has no country code; start it with one, such as +86",
        ));
    }
    Ok(handle)
}

/// Reads one line of text. Bidirectional control characters are refused, because they could
/// disguise a name or the amount next to it.
fn text(fields: &mut Fields<'_>, field: &'static str, value: &str, bytes_max: usize) -> String {
    let is_hidden = |letter: char| {
        letter.is_control() || matches!(letter, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
    };
    if value.len() > bytes_max {
        fields.wrong(field, invalid::length(value, &format!("at most {bytes_max} bytes")));
    } else if value.chars().any(is_hidden) {
        fields.wrong(field, "has a control character; send one line of plain text");
    }
    value.to_owned()
}

/// One of a record's credentials.
#[must_use]
pub fn stored_credential(record: &Body, stored: &Credential) -> v1::Credential {
    let needs_confirmation = record.needs_confirmation(OldKey::Merchant(stored.id));
    v1::Credential { needs_confirmation, ..credential(record.account, stored) }
}

fn credential(account: AccountId, credential: &Credential) -> v1::Credential {
    let kind = match credential.id.kind() {
        CredentialKind::Session => v1::CredentialKind::CustomerSession,
        CredentialKind::MerchantKey => v1::CredentialKind::MerchantKey,
    };
    let account = account_name(account);
    v1::Credential {
        can_set_first_password: credential.id.can_set_first_password(),
        name: format!("{account}{CREDENTIALS}{}", credential.id),
        account,
        kind: kind.into(),
        label: credential.label.clone(),
        create_time: Some(timestamp(credential.created)),
        expire_time: credential.expires.map(timestamp),
        needs_confirmation: false,
    }
}
