//! Overdrafts, tenants' own assets, and the operator's income. Every write.

use ledger::{AccountId, Currency, TenantId};
use wire::convert::account_name;
use wire::proto::v1;

use crate::call::Call;
use crate::views::money;
use crate::{Account, Annotated, Client, Error, Money, Posted};

/// The kinds of account that may go below zero.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum OverdraftKind {
    /// An account whose holder may spend more than it has.
    Overdraft,
    /// An account that mirrors money held outside paycore, such as a bank account or an asset's
    /// issuer.
    External,
}

/// How an account may go below zero.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Overdraft {
    /// Its kind.
    pub kind: OverdraftKind,
    /// Its limit, in minor units.
    pub limit: i64,
}

/// The most that a tenant's overdraft limits in one currency may add up to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct OverdraftCap {
    /// The currency.
    pub currency: Currency,
    /// The cap, in minor units.
    pub cap: i64,
    /// The sum of the limits, in minor units.
    pub used: i64,
}

/// The most of the operator's money that a tenant's credit lines in one currency may have out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LendingCap {
    /// The currency.
    pub currency: Currency,
    /// The cap, in minor units. `None` while a tenant from before feature level 4 has none.
    pub cap: Option<i64>,
    /// Principal, pending spending and losses, in minor units.
    pub used: i64,
}

impl Overdraft {
    pub(crate) fn read(account: &v1::Account) -> Option<Self> {
        let (limit, _) = money(account.overdraft_limit.as_ref())?;
        let is_external = account.exact_kind == ledger::AccountKind::External.name();
        let kind = if is_external { OverdraftKind::External } else { OverdraftKind::Overdraft };
        Some(Self { kind, limit })
    }
}

impl Account {
    pub(crate) fn read_annotated(sent: v1::Account) -> Option<Annotated<Self>> {
        let overdraft = Overdraft::read(&sent);
        Some(Annotated {
            overdraft,
            ..Annotated::new(Self::read(&sent)?, sent.memo, sent.metadata)
        })
    }
}

impl Annotated<Account> {
    /// The kind and limit of an account that may go below zero. `None` for any other.
    #[must_use]
    pub const fn overdraft(&self) -> Option<Overdraft> {
        self.overdraft
    }
}

impl Client {
    /// Sets the limit, in minor units, of an account that was opened [with an overdraft](crate::Request::with_overdraft).
    ///
    /// # Errors
    /// `OVERDRAFT_CAP_EXCEEDED`, `LIMIT_IN_USE`, `LIMIT_NOT_ALLOWED`, or as [`Client::send`].
    pub async fn set_overdraft_limit(
        &self,
        account: AccountId,
        limit: i64,
        key: &str,
    ) -> Result<Posted, Error> {
        let message = v1::SetOverdraftLimitRequest {
            account: account_name(account),
            limit_minor: Some(limit),
            idempotency_key: key.to_owned(),
        };
        self.write(Call::of(&message)).await
    }

    /// Sets a tenant's overdraft cap, in minor units. Operators only.
    ///
    /// # Errors
    /// `LIMIT_IN_USE`, or as [`Client::send`].
    pub async fn set_overdraft_cap(
        &self,
        tenant: TenantId,
        currency: Currency,
        cap: i64,
        key: &str,
    ) -> Result<Posted, Error> {
        let message = v1::SetOverdraftCapRequest {
            tenant: Some(tenant.0),
            currency_code: currency.code().to_owned(),
            cap_minor: Some(cap),
            lending_cap_minor: None,
            idempotency_key: key.to_owned(),
        };
        self.write(Call::of(&message)).await
    }

    /// Sets a tenant's lending cap, in minor units. Operators only.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn set_lending_cap(
        &self,
        tenant: TenantId,
        currency: Currency,
        cap: i64,
        key: &str,
    ) -> Result<Posted, Error> {
        let message = v1::SetOverdraftCapRequest {
            tenant: Some(tenant.0),
            currency_code: currency.code().to_owned(),
            cap_minor: None,
            lending_cap_minor: Some(cap),
            idempotency_key: key.to_owned(),
        };
        self.write(Call::of(&message)).await
    }

    /// Creates an asset from a three-letter code and a scale. Refer to it afterwards as, for
    /// example, `Currency::from_code("PTS/0")`.
    ///
    /// # Errors
    /// `NAME_TAKEN`, `TOO_MANY_ASSETS`, or as [`Client::send`].
    pub async fn create_asset(&self, code: &str, scale: u32, key: &str) -> Result<Posted, Error> {
        let message = v1::CreateAssetRequest {
            code: code.to_owned(),
            scale,
            idempotency_key: key.to_owned(),
        };
        self.write(Call::of(&message)).await
    }

    /// Pays income from fees and interest into an account. [`Self::audit_books`] shows how much there is. Operators only.
    ///
    /// # Errors
    /// `INCOME_EXCEEDED`, or as [`Client::send`].
    pub async fn pay_out_income(
        &self,
        payee: AccountId,
        money: Money,
        key: &str,
    ) -> Result<Posted, Error> {
        let message = v1::PayOutIncomeRequest {
            credit_account: account_name(payee),
            amount: Some(money.into()),
            idempotency_key: key.to_owned(),
        };
        self.write(Call::of(&message)).await
    }

    /// Sets a merchant's own fee rate in parts per million, or removes it. Operators only.
    ///
    /// # Errors
    /// `ACCOUNT_NOT_FOUND`, or as [`Client::send`].
    pub async fn set_merchant_fee(
        &self,
        merchant: AccountId,
        fee_ppm: Option<u32>,
        key: &str,
    ) -> Result<Posted, Error> {
        let message = v1::SetMerchantFeeRequest {
            account: account_name(merchant),
            fee_ppm,
            remove: fee_ppm.is_none(),
            idempotency_key: key.to_owned(),
        };
        self.write(Call::of(&message)).await
    }

    /// Reads the tenant's overdraft caps.
    ///
    /// # Errors
    /// When the cluster does not answer.
    pub async fn overdraft_caps(&self) -> Result<Vec<OverdraftCap>, Error> {
        let caps = self.read(v1::ListOverdraftCapsRequest {}).await?.caps;
        let read = |sent: &v1::OverdraftCap| {
            let ((cap, currency), (used, _)) =
                money(sent.cap.as_ref()).zip(money(sent.used.as_ref()))?;
            Some(OverdraftCap { currency, cap, used })
        };
        caps.iter().map(read).collect::<Option<_>>().ok_or(Error::Unreadable("cap"))
    }

    /// Reads the tenant's lending caps.
    ///
    /// # Errors
    /// When the cluster does not answer.
    pub async fn lending_caps(&self) -> Result<Vec<LendingCap>, Error> {
        let caps = self.read(v1::ListOverdraftCapsRequest {}).await?.lending_caps;
        let read = |sent: &v1::LendingCap| {
            let (used, currency) = money(sent.used.as_ref())?;
            Some(LendingCap { currency, cap: money(sent.cap.as_ref()).map(|(cap, _)| cap), used })
        };
        caps.iter().map(read).collect::<Option<_>>().ok_or(Error::Unreadable("cap"))
    }

    /// Reads the tenant's assets.
    ///
    /// # Errors
    /// When the cluster does not answer.
    pub async fn assets(&self) -> Result<Vec<Currency>, Error> {
        let assets = self.read(v1::ListAssetsRequest {}).await?.assets;
        let read = assets.iter().map(|asset| Currency::from_code(&asset.currency_code).ok());
        read.collect::<Option<_>>().ok_or(Error::Unreadable("asset"))
    }

    /// Reads a merchant's own fee rate in parts per million, if it has one.
    ///
    /// # Errors
    /// When the account does not exist, or the cluster does not answer.
    pub async fn merchant_fee(&self, merchant: AccountId) -> Result<Option<u32>, Error> {
        let request = v1::GetMerchantFeeRequest { account: account_name(merchant) };
        Ok(self.read(request).await?.fee_ppm)
    }
}
