//! Large merchants, whose charges are spread over buckets on many shards.
//!
//! A bucket's shard does not have the merchant's account, so the gateway checks that account before
//! a charge is created.

use std::collections::HashMap;
use std::sync::Mutex;

use futures::future::try_join_all;
use ledger::{AccountId, Buckets, Command, Currency, TenantId};
use runtime::Instant;
use tonic::{Code, Status};
use wire::convert::{self, Intent, Refusal, TenantContext};
use wire::proto::v1;

use crate::api::{Api, refused};
use crate::reads::ReadOptions;
use crate::reads::Reads;

/// The size of the merchant cache. It is cleared when full.
const MERCHANTS_MAX: usize = 4_096;

const UNPOISONED: &str = "nothing panics while it holds the merchants";

/// The currencies of merchants with buckets. Such an account is never closed, so an entry never
/// goes stale.
pub(crate) type Merchants = Mutex<HashMap<(TenantId, AccountId), Currency>>;

impl Api {
    /// Checks that a bucketed merchant exists and has the new charge's currency, which the bucket's
    /// shard cannot do. The result is not recorded under the key, so the error is a refusal of
    /// `field` and not a rejection.
    pub(crate) async fn check_merchant(
        &self,
        field: &'static str,
        make: &Intent,
        deadline: Instant,
    ) -> Result<(), Status> {
        let Command::Make { order, currency, terms, .. } = make.request.command.bare() else {
            return Ok(());
        };
        let merchant = products::merchant::merchant_of(*order, terms);
        let Some(merchant) = merchant.filter(|merchant| merchant.buckets() != Buckets::ONE) else {
            return Ok(());
        };
        match self.merchants_currency(make.request.tenant, merchant, deadline).await {
            Ok(own) if own == *currency => Ok(()),
            Err(status) if status.code() != Code::NotFound => Err(status),
            Ok(_) | Err(_) => {
                let code = currency.code();
                let why = format!(
                    "this tenant has no {code} account {merchant}; check the id and currency"
                );
                Err(refused(Refusal::field(field, why)))
            }
        }
    }

    async fn merchants_currency(
        &self,
        tenant: TenantId,
        merchant: AccountId,
        deadline: Instant,
    ) -> Result<Currency, Status> {
        if let Some(known) = self.merchants.lock().expect(UNPOISONED).get(&(tenant, merchant)) {
            return Ok(*known);
        }
        let (account, _) =
            self.reads.account_by_id(tenant, merchant, ReadOptions::fresh(deadline)).await?;
        let mut merchants = self.merchants.lock().expect(UNPOISONED);
        if merchants.len() >= MERCHANTS_MAX {
            merchants.clear();
        }
        merchants.insert((tenant, merchant), account.currency);
        Ok(account.currency)
    }
}

impl Reads {
    /// A merchant's unsettled funds, by bucket.
    pub(crate) async fn pending_balance(
        &self,
        context: TenantContext<'_>,
        asked: &v1::GetPendingBalanceRequest,
        deadline: Instant,
    ) -> Result<v1::PendingBalance, Status> {
        let merchant =
            convert::named_account("account", &asked.account, context).map_err(refused)?;
        let options = ReadOptions { stale_ok: asked.stale_ok, deadline };
        let (account, _) = self.account_by_id(context.tenant, merchant, options).await?;
        let asking =
            merchant.all_buckets().map(|bucket| self.bucket(context.tenant, bucket, options));
        Ok(convert::pending_balance(merchant, account.currency, try_join_all(asking).await?))
    }
}
