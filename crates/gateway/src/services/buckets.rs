//! Large merchants, whose charges live in buckets all over the cluster.
//!
//! A bucket's shard does not know its merchant's account, so a gateway does two things for it. It sees that the account is there before a
//! charge is made. And it has the merchant fund a refund for which the charge has too little:
//!
//! ```text
//! ask the charge ──INSUFFICIENT──▶ transfer from the merchant ──not taken──▶ ask the charge why
//! ```
//!
//! Each step has a key and a final outcome, and follows only the rejection of the one before. So every retry, through any gateway, goes
//! the same way, one step at the most moves money, and a gateway that dies between two leaves nothing half done.

use std::collections::HashMap;
use std::sync::Mutex;

use futures::future::try_join_all;
use ledger::{
    AccountId, AccountKind, Amount, Answer, Buckets, Command, Currency, OrderId, Rejection,
    ScopedKey, TenantId,
};
use runtime::Instant;
use tonic::{Code, Status};
use wire::Reply;
use wire::convert::{self, Behalf, FundedRefund, Intent, Refusal};
use wire::proto::v1;

use crate::auth::Grant;
use crate::call::Caller;
use crate::grpc::{Doors, refused};
use crate::reads::{Reads, read};
use crate::services::payments::is_rejected;

/// Merchants that a gateway remembers; with more it begins anew.
const MERCHANTS_MAX: usize = 4_096;

const UNPOISONED: &str = "nothing panics while it holds the merchants";

/// The currencies of merchants who have buckets. Such an account is never closed, so what was read once stays true.
pub(crate) type Merchants = Mutex<HashMap<(TenantId, AccountId), Currency>>;

/// Whether a rejection's code says that a charge has too little for a refund.
fn is_short(code: Option<&str>) -> bool {
    code == Some(Rejection::Insufficient { available: 0, requested: 0 }.code())
}

/// Whether it says that a charge did not take its merchant's money: another refund came first, or its time is over.
fn is_not_taken(code: Option<&str>) -> bool {
    let returned = Rejection::Returned { why: ledger::Refusal::OrderNotPayable, legs: 1 };
    code == Some(Rejection::OrderNotPayable.code()) || code == Some(returned.code())
}

impl Doors {
    /// Whether the merchant of a new charge can have it, as far as its shard may not know. No key remembers this, so it is a refusal of
    /// the field that names him, and no rejection.
    pub(crate) async fn check_merchant(
        &self,
        (field, make): (&'static str, &Intent),
        deadline: Instant,
    ) -> Result<(), Status> {
        let Command::Make { order, currency, terms, .. } = make.request.command.bare() else {
            return Ok(());
        };
        let merchant = products::merchant::merchant_of(*order, terms);
        let Some(merchant) = merchant.filter(|merchant| merchant.buckets() != Buckets::ONE) else {
            return Ok(());
        };
        match self.merchants_currency((make.request.tenant, merchant), deadline).await {
            Ok(his) if his == *currency => Ok(()),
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
        who: (TenantId, AccountId),
        deadline: Instant,
    ) -> Result<Currency, Status> {
        if let Some(known) = self.merchants.lock().expect(UNPOISONED).get(&who) {
            return Ok(*known);
        }
        let (account, _) = self.reads.account_by_id(who, (false, deadline)).await?;
        let mut merchants = self.merchants.lock().expect(UNPOISONED);
        if merchants.len() >= MERCHANTS_MAX {
            merchants.clear();
        }
        merchants.insert(who, account.currency);
        Ok(account.currency)
    }

    /// Refunds a part of a charge, wherever it lives.
    pub(crate) async fn refund_charge(
        &self,
        grant: &Grant,
        asked: &v1::RefundChargeRequest,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        let refund = grant.read(asked).map_err(refused)?;
        let (key, deadline) = (refund.request.scoped_key(), caller.deadline);
        let first = self.carry_out(Ok(refund), caller).await;
        if !is_short(is_rejected(&first)) {
            return first;
        }
        let Some(refund) = self.reads.funded_refund(&key, deadline).await? else { return first };
        let amount = read(Amount::from_minor(asked.units_minor.unsigned_abs()).ok())?;
        let [fund, why] = refund.intents(amount);
        let funded = self.send(fund, deadline.into()).await;
        if is_not_taken(is_rejected(&funded)) {
            self.send(why, deadline.into()).await
        } else {
            funded
        }
    }
}

impl Reads {
    /// How a refund goes on for which its charge had too little; `None` when that was the last word.
    async fn funded_refund(
        &self,
        key: &ScopedKey,
        deadline: Instant,
    ) -> Result<Option<FundedRefund>, Status> {
        let id = OrderId::from_u128(key.subject);
        if id.kind() != Some(AccountKind::Charge) {
            return Ok(None);
        }
        let (charge, ..) = self.order(key.tenant.into(), id, (false, deadline)).await?;
        Ok(FundedRefund::of(&charge, key.key))
    }

    /// What became of a request. Of a refund that is what became of its last step; while one is missing, it has no outcome.
    pub(crate) async fn final_reply(
        &self,
        key: &ScopedKey,
        deadline: Instant,
    ) -> Result<Reply, Status> {
        let code = |reply: &Reply| {
            let Reply::Answer(Answer { outcome: Err(why), .. }) = reply else { return None };
            Some(why.code())
        };
        let first = self.kept_reply(key, deadline).await?;
        if !is_short(code(&first)) {
            return Ok(first);
        }
        let Some(refund) = self.funded_refund(key, deadline).await? else { return Ok(first) };
        let [fund, why] = refund.keys();
        let funded = self.kept_reply(&fund, deadline).await?;
        if is_not_taken(code(&funded)) { self.kept_reply(&why, deadline).await } else { Ok(funded) }
    }

    /// What is pending for a merchant, bucket by bucket.
    pub(crate) async fn pending_balance(
        &self,
        behalf: Behalf<'_>,
        asked: &v1::GetPendingBalanceRequest,
        deadline: Instant,
    ) -> Result<v1::PendingBalance, Status> {
        let merchant =
            convert::named_account("account", &asked.account, behalf).map_err(refused)?;
        let how = (asked.stale_ok, deadline);
        let (account, _) = self.account_by_id((behalf.tenant, merchant), how).await?;
        let asking = merchant.all_buckets().map(|bucket| self.bucket((behalf.tenant, bucket), how));
        Ok(convert::pending_balance((merchant, account.currency), try_join_all(asking).await?))
    }
}
