//! Quotes the fee of a repayment or a withdrawal.

use ledger::{AMOUNT_MAX, Order};
use products::customer::{Body, FeeQuote, Owner};
use products::repayment::Kind;
use products::tables::Cards;
use runtime::Instant;
use tonic::{Code, Status};
use wire::convert::{Refusal, customer_of, invalid, named_account};
use wire::proto::v1;

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::reads::ReadOptions;

impl Api {
    pub(super) async fn card_fee(
        &self,
        grant: &Grant,
        asked: &v1::GetCardFeeRequest,
        deadline: Instant,
    ) -> Result<v1::CardFee, Status> {
        let (context, options) = (grant.context(), ReadOptions::fresh(deadline));
        let id = named_account("account", &asked.account, context).map_err(refused)?;
        let wrong_kind = || refused(Refusal::field("kind", "must be repayment or withdrawal"));
        let kinds = [
            (v1::RepaymentKind::Repayment, Kind::Repayment),
            (v1::RepaymentKind::Withdrawal, Kind::Withdrawal),
        ];
        let (_, kind) = kinds.into_iter().find(|it| it.0 == asked.kind()).ok_or_else(wrong_kind)?;
        let minor = u64::try_from(asked.amount_minor).ok().filter(|minor| *minor <= AMOUNT_MAX);
        let minor = minor.ok_or_else(|| {
            let why = invalid::number(asked.amount_minor, format!("0 to {AMOUNT_MAX}"));
            refused(Refusal::field("amount_minor", why))
        })?;
        let (account, _) = self.reads.account_by_id(grant.tenant, id, options).await?;
        let records = match self.reads.order(context, customer_of(grant.tenant, id), options).await
        {
            Ok((record, ..)) => self.pooled_records(record, deadline).await?,
            Err(status) if status.code() == Code::NotFound => Vec::new(),
            Err(status) => return Err(status),
        };
        let now = self.now(deadline).await?;
        let table = Cards::at(&*self.reads.known(context)?, account.currency, now);
        let quote = FeeQuote::new(kind, minor, &records, &table, now).ok_or_else(wrong_kind)?;
        let money = |minor| {
            let units_minor = i64::try_from(minor).unwrap_or(i64::MAX);
            Some(v1::Money { units_minor, currency_code: account.currency.code().to_string() })
        };
        Ok(v1::CardFee {
            fee: money(quote.fee),
            free_quota: money(quote.quota),
            free_left: money(quote.quota_left),
            payment_max: money(table.order_max(false)),
            others_payment_max: money(table.order_max(true)),
        })
    }

    /// A record, and those that share its quota.
    async fn pooled_records(&self, record: Order, deadline: Instant) -> Result<Vec<Body>, Status> {
        let body = Body::of(&record);
        let Some(Owner(owner)) = body.owner else { return Ok(vec![body]) };
        let all = self.reads.owner_records(&record, owner, deadline).await?;
        Ok(all.iter().filter(|other| other.currency == record.currency).map(Body::of).collect())
    }
}
