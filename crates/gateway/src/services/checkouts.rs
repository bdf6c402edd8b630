//! The `Checkouts` service, and the addresses at which a charge is paid.

use access::{Token, TokenKind};
use ledger::{Account, AccountId, Rejection, Setting, TenantId};
use products::customer::Body;
use products::customer::access::Profile;
use products::handle::{Handle, holder};
use runtime::Instant;
use tonic::{Request, Response, Status};
use url::{Host, Url};
use wire::convert::credentials::{self, AccessChange};
use wire::convert::{CODE, Refusal, account_name, charge_id, invalid, named_account};
use wire::proto::v1;
use wire::proto::v1::checkouts_server::Checkouts;
use wire::status;

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::reads::ReadOptions;
use crate::write::Caller;

/// How long a checkout link outlives its charge, so that a late visitor still sees the result.
const LINK_GRACE_S: u64 = 24 * 60 * 60;

impl Api {
    /// Adds the ways to pay an unpaid charge.
    pub(crate) fn with_checkout(&self, tenant: TenantId, charge: v1::Charge) -> v1::Charge {
        let is_unpaid = charge.state() == v1::ChargeState::Unpaid;
        let Some(id) = charge_id("name", &charge.name).ok().filter(|_| is_unpaid) else {
            return charge;
        };
        let expires_s = charge.expire_time.and_then(|time| u64::try_from(time.seconds).ok());
        let ends = expires_s.unwrap_or_default().saturating_add(LINK_GRACE_S).saturating_mul(1_000);
        let subject = id.order().to_u128();
        let link = Token { kind: TokenKind::CheckoutLink, tenant, subject, id: ends };
        let checkout_url = self.passwords.as_ref().map(|passwords| {
            let secret = link.secret(passwords.secrets());
            format!("{}/wallet#/checkout/{id}?link={secret}", self.public_url)
        });
        let code_url = format!("{CODE}{}", charge.name);
        v1::Charge { checkout_url: checkout_url.unwrap_or_default(), code_url, ..charge }
    }

    async fn payee(
        &self,
        grant: &Grant,
        id: AccountId,
        deadline: Instant,
    ) -> Result<v1::Payee, Status> {
        let (account, _) =
            self.reads.account_by_id(grant.tenant, id, ReadOptions::fresh(deadline)).await?;
        let is_hidden = account.closed
            && is_stranger(grant, id)
            && self.reads.known(grant.context())?.is_on(Setting::RetireClosedWallets, grant.tenant)
            && self.reads.is_paid_out(&account, deadline).await?;
        let record = self.customer_record(grant.tenant, id, deadline).await?;
        Ok(show_payee(self, grant, &account, record.as_ref().filter(|_| !is_hidden)))
    }

    async fn payee_by_handle(
        &self,
        grant: &Grant,
        handle: &Handle,
        deadline: Instant,
    ) -> Result<Option<v1::Payee>, Status> {
        let (tenant, options) = (grant.tenant, ReadOptions::fresh(deadline));
        let entry = self.reads.own_order(tenant, handle.entry(tenant), options).await?;
        let Some(id) = entry.as_ref().and_then(holder) else { return Ok(None) };
        let (account, _) = self.reads.account_by_id(tenant, id, options).await?;
        let record = self.customer_record(tenant, id, deadline).await?;
        // While a handle changes, both entries name the wallet, and its record decides.
        let is_found = record.as_ref().and_then(Body::handle) == Some(handle)
            && !(account.closed && is_stranger(grant, id));
        Ok(is_found.then(|| show_payee(self, grant, &account, record.as_ref())))
    }
}

fn is_stranger(grant: &Grant, account: AccountId) -> bool {
    grant.token_kind().is_some() && !grant.owns(&account_name(account))
}

fn show_payee(api: &Api, grant: &Grant, account: &Account, record: Option<&Body>) -> v1::Payee {
    let cut_off = api.follower.known().credential_cut_off(grant.tenant);
    let Profile { display_name, return_url } =
        record.map(|it| it.profile(cut_off)).unwrap_or_default();
    let handle = record.and_then(Body::handle).filter(|_| !is_stranger(grant, account.id));
    v1::Payee {
        account: account_name(account.id),
        display_name,
        currency_code: account.currency.code().to_string(),
        return_url,
        handle: handle.map(Handle::as_str).unwrap_or_default().to_owned(),
    }
}

/// Parses an address to which a browser may be sent: `https`, or `http` on loopback, without a user
/// name.
pub fn web_address(text: &str) -> Result<Url, String> {
    let is_safe = |url: &Url| {
        let is_local = match url.host() {
            Some(Host::Domain(name)) => name == "localhost",
            Some(Host::Ipv4(address)) => address.is_loopback(),
            Some(Host::Ipv6(address)) => address.is_loopback(),
            None => false,
        };
        (url.scheme() == "https" || url.scheme() == "http" && is_local)
            && url.username().is_empty()
            && url.password().is_none()
    };
    Url::parse(text).ok().filter(is_safe).ok_or_else(|| {
        let expected = "https://HOST/PATH, or http:// on loopback, without a user name";
        invalid::text(text, "is not a secure web address", expected)
    })
}

/// The merchant's return URL, with the charge added as query parameters.
fn return_url(merchant: &v1::Payee, charge: &v1::Charge) -> Option<String> {
    let mut url = web_address(&merchant.return_url).ok()?;
    url.query_pairs_mut().append_pair("charge", charge.name.trim_start_matches("charges/"));
    if !charge.out_trade_no.is_empty() {
        url.query_pairs_mut().append_pair("out_trade_no", &charge.out_trade_no);
    }
    Some(url.into())
}

#[tonic::async_trait]
impl Checkouts for Api {
    async fn set_payee(
        &self,
        call: Request<v1::SetPayeeRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let asked = call.get_ref();
        let change = AccessChange::set_payee(asked, grant.context()).map_err(refused)?;
        if !asked.return_url().is_empty() {
            web_address(asked.return_url())
                .map_err(|why| refused(Refusal::field("return_url", why)))?;
        }
        self.change_access(&grant, &asked.idempotency_key, &change, caller).await.map(Response::new)
    }

    async fn get_payee(
        &self,
        call: Request<v1::GetPayeeRequest>,
    ) -> Result<Response<v1::Payee>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        let id =
            named_account("account", &call.get_ref().account, grant.context()).map_err(refused)?;
        self.payee(&grant, id, deadline).await.map(Response::new)
    }

    async fn set_handle(
        &self,
        call: Request<v1::SetHandleRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let asked = call.get_ref();
        let change = AccessChange::set_handle(asked, grant.context()).map_err(refused)?;
        self.change_access(&grant, &asked.idempotency_key, &change, caller).await.map(Response::new)
    }

    async fn find_payee(
        &self,
        call: Request<v1::FindPayeeRequest>,
    ) -> Result<Response<v1::Payee>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        let handle = credentials::handle(&call.get_ref().handle).map_err(refused)?;
        // The ledger counts first, so concurrent lookups cannot exceed the budget.
        if let Some((wallet, _)) = grant.credential() {
            self.writer
                .send(AccessChange::count_lookup(grant.tenant, wallet).intent(), deadline)
                .await?;
        }
        let found = self.payee_by_handle(&grant, &handle, deadline).await?;
        found.map(Response::new).ok_or_else(|| status::rejection(&Rejection::HandleNotFound, false))
    }

    async fn get_checkout(
        &self,
        call: Request<v1::GetCheckoutRequest>,
    ) -> Result<Response<v1::Checkout>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        let id = charge_id("charge", &call.get_ref().charge).map_err(refused)?;
        let charge =
            self.reads.charge_by_id(grant.context(), id, ReadOptions::fresh(deadline)).await?;
        let merchant =
            named_account("charge", &charge.merchant_account, grant.context()).map_err(refused)?;
        let merchant = self.payee(&grant, merchant, deadline).await?;
        let is_settled = charge.state() == v1::ChargeState::Settled;
        Ok(Response::new(v1::Checkout {
            return_url: return_url(&merchant, &charge).unwrap_or_default(),
            merchant: Some(v1::Payee { handle: String::new(), ..merchant }),
            state: if is_settled { v1::ChargeState::Paid.into() } else { charge.state },
            is_paid_by_caller: grant.owns(&charge.payer_account),
            charge: charge.name,
            amount: charge.amount,
            memo: charge.memo,
            out_trade_no: charge.out_trade_no,
            expire_time: charge.expire_time,
        }))
    }
}
