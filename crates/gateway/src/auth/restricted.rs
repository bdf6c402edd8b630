//! Callers with a restricted credential: a customer session, a merchant key or a checkout link.
//!
//! [`Access::grant`] refuses them, so every method is closed to them by default. A listener opens one call at a time: it gets a
//! grant from [`Api::verify`], checks the request against the method's rule, and hands the grant to the method as [`Admitted`].

use std::sync::Arc;

use access::keyring::Scope;
use access::{Token, TokenKind};
use ledger::{AccountId, CredentialKind, Time};
use products::customer::CardId;
use products::customer::access::CredentialId;
use runtime::Instant;
use tonic::{Code, Status};
use wire::convert::credentials::stored_credential;
use wire::convert::{CredentialFault, Forbidden, Refusal, charge_id, named_account};
use wire::proto::v1;
use wire::status::{self, GatewayLimit};

use super::{Access, Grant, read_tenant};
use crate::api::{Api, refused};
use crate::leases::{Miss, Moment, Rights};
use crate::reads::ReadOptions;
use crate::write::Sender;

/// A request extension: the listener has checked that this caller may send this request. No remote caller can set it.
#[derive(Clone, Debug)]
pub struct Admitted(pub Grant);

/// A restricted credential that was valid when the call began.
#[derive(Debug)]
pub(super) struct Restriction {
    token: Token,
    rights: Rights,
}

impl Api {
    /// Authenticates a restricted credential, counts the call against its rate limit, and checks that it is still valid.
    ///
    /// # Errors
    /// `UNAUTHENTICATED`, `RATE_LIMITED`, or the failure of a read.
    pub async fn verify(
        &self,
        authorization: &[u8],
        tenant: Option<&[u8]>,
        deadline: Instant,
    ) -> Result<Grant, Status> {
        let unauthenticated = |fault| refused(Refusal::Unauthenticated(fault));
        let token = self.passwords.as_ref().and_then(|it| Token::read(authorization, it.secrets()));
        let token = token.ok_or_else(|| unauthenticated(CredentialFault::UnknownToken))?;
        if tenant
            .map(read_tenant)
            .transpose()
            .map_err(refused)?
            .is_some_and(|it| it != token.tenant)
        {
            return Err(refused(Refusal::PermissionDenied(Forbidden::OtherTenant)));
        }
        let too_fast = |wait| status::exceeded(GatewayLimit::CredentialRate, Some(wait));
        self.token_limits.take_one(&token).map_err(too_fast)?;
        let now = self.now(deadline).await?;
        let rights = if token.kind == TokenKind::CheckoutLink {
            (now < Time(token.id)).then_some(Rights::All)
        } else {
            self.rights(&token, now, deadline).await?
        };
        let Some(rights) = rights else {
            return Err(unauthenticated(Box::pin(self.why_ended(&token, deadline)).await?));
        };
        let grant = self.access.restricted(Restriction { token, rights });
        // Only a valid session counts, so that a revoked one cannot use up its owner's share.
        if let (TokenKind::Session, Some(bucket)) = (token.kind, &grant.bucket) {
            let too_fast = |wait| status::exceeded(GatewayLimit::WalletRate, Some(wait));
            bucket.take_from_share(AccountId::from_u128(token.subject)).map_err(too_fast)?;
        }
        Ok(grant)
    }

    /// What a session or a merchant key may do. `None` if it has expired or was revoked.
    pub(crate) async fn rights(
        &self,
        token: &Token,
        now: Time,
        deadline: Instant,
    ) -> Result<Option<Rights>, Status> {
        match self.leases.check(token, Moment { instant: Instant::now(), time: now }) {
            Ok(rights) => Ok(Some(rights)),
            // Boxed, so that other calls do not carry the state of a read.
            Err(miss) => Box::pin(self.confirm(token, now, miss, deadline)).await,
        }
    }

    async fn confirm(
        &self,
        token: &Token,
        now: Time,
        miss: Miss,
        deadline: Instant,
    ) -> Result<Option<Rights>, Status> {
        let account = AccountId::from_u128(token.subject);
        let answer = self.reads.credentials(token.tenant, account, miss.after, deadline).await?;
        if let Some(lease) = &answer.lease {
            self.leases.renew(token, miss, &answer.credentials, lease);
        }
        let found = answer.credentials.iter().find(|it| it.id == token.id && now.0 < it.expires_ms);
        Ok(found.map(Rights::of))
    }

    /// Reads the caller's session or merchant key, if it has one.
    pub(crate) async fn own_credential(
        &self,
        grant: &Grant,
        deadline: Instant,
    ) -> Result<Option<v1::Credential>, Status> {
        let Some((account, id)) = grant.credential() else { return Ok(None) };
        let record = self.customer_record(grant.tenant, account, deadline).await?;
        let found = record.as_ref().and_then(|record| {
            let stored = record.credentials(Time(0)).find(|it| it.id == id)?;
            Some(stored_credential(record, stored))
        });
        found.map(Some).ok_or_else(|| refused(Refusal::Unauthenticated(CredentialFault::Ended)))
    }

    /// Closing can end the session that asked for it, which must still learn the result.
    async fn why_ended(
        &self,
        session: &Token,
        deadline: Instant,
    ) -> Result<CredentialFault, Status> {
        if session.kind != TokenKind::Session {
            return Ok(CredentialFault::Ended);
        }
        let (id, options) = (AccountId::from_u128(session.subject), ReadOptions::fresh(deadline));
        let wallet = match self.reads.account_by_id(session.tenant, id, options).await {
            Ok((wallet, _)) => wallet,
            // A restore can forget a wallet.
            Err(status) if status.code() == Code::NotFound => return Ok(CredentialFault::Ended),
            Err(status) => return Err(status),
        };
        let is_closed = self.reads.is_paid_out(&wallet, deadline).await?;
        Ok(if is_closed { CredentialFault::WalletClosed } else { CredentialFault::Ended })
    }
}

impl Access {
    fn restricted(&self, restriction: Restriction) -> Grant {
        let tenant = restriction.token.tenant;
        Grant {
            tenant,
            scopes: [Scope::Tenant].into_iter().collect(),
            key: None,
            restriction: Some(Arc::new(restriction)),
            signature: None,
            certificate: None,
            reason: String::new(),
            bucket: self.keys.as_ref().and_then(|keys| keys.now().bucket(tenant)),
            directory: self.known(),
            moved_aliases: self.watch_aliases(tenant),
        }
    }
}

impl Grant {
    /// The kind of the caller's restricted credential. `None` for an API key.
    #[must_use]
    pub fn token_kind(&self) -> Option<TokenKind> {
        self.restriction.as_ref().map(|restriction| restriction.token.kind)
    }

    /// Whether the caller has a merchant key from before a restore that its tenant has not confirmed.
    #[must_use]
    pub fn is_unconfirmed(&self) -> bool {
        self.restriction.as_ref().is_some_and(|it| it.rights == Rights::TakesPayments)
    }

    /// Narrows an API key's grant to what a session of the wallet may read.
    #[must_use]
    pub fn into_session_of(mut self, account: AccountId) -> Self {
        let (tenant, subject) = (self.tenant, account.to_u128());
        let token = Token { kind: TokenKind::Session, tenant, subject, id: u64::MAX };
        self.restriction
            .get_or_insert_with(|| Arc::new(Restriction { token, rights: Rights::All }));
        self
    }

    #[must_use]
    pub fn sender(&self) -> Sender {
        let credential = match self.token_kind() {
            Some(TokenKind::Session) => Some(CredentialKind::Session),
            Some(TokenKind::MerchantKey) => Some(CredentialKind::MerchantKey),
            // A link only reads its charge.
            Some(TokenKind::CheckoutLink) | None => None,
        };
        Sender::new(credential)
    }

    /// The account and the id of the caller's session or merchant key.
    pub(crate) fn credential(&self) -> Option<(AccountId, CredentialId)> {
        let token = &self.restriction.as_ref()?.token;
        (token.kind != TokenKind::CheckoutLink)
            .then(|| (AccountId::from_u128(token.subject), CredentialId(token.id)))
    }

    /// Whether a resource name is the restricted caller's account, a resource under it, or a
    /// checkout link's charge.
    #[must_use]
    pub fn owns(&self, name: &str) -> bool {
        let Some(Restriction { token, .. }) = self.restriction.as_deref() else { return false };
        if token.kind == TokenKind::CheckoutLink {
            return charge_id("", name).is_ok_and(|id| id.order().to_u128() == token.subject);
        }
        // A card's id alone means a card of the account that the request names.
        if name.parse::<CardId>().is_ok() {
            return true;
        }
        let mut segments = name.strip_prefix("accounts/").unwrap_or(name).split('/');
        let account = named_account("", segments.next().unwrap_or_default(), self.context());
        account.is_ok_and(|account| account.to_u128() == token.subject)
            && segments.all(|segment| !segment.starts_with("acc_"))
    }
}
