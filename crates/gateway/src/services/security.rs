//! The `Security` service. It makes a bounded number of reads on the account's shard, however long
//! the account's history is.

use std::cmp::Reverse;

use ledger::{Account, AccountId, ChildScan, Direction, FreezeOrder, Rejection, RiskRecord};
use products::customer::Body;
use runtime::Instant;
use tonic::{Code, Request, Response, Status};
use wire::convert;
use wire::convert::TenantContext;
use wire::lists::ListRequest;
use wire::proto::v1;
use wire::proto::v1::security_server::Security;

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::reads::ReadOptions;
use crate::write::{Caller, WriteResult};

/// Risk decisions in a status: one screen.
const RISK_DECISIONS_MAX: u16 = 20;

/// Pages of 100 that are searched for service authorizations, and for credit lines.
const PAGES_MAX: usize = 10;

impl Api {
    /// The rows of a list on the account's shard, and whether there may be more.
    async fn rows_beside<R: ListRequest + Send + Sync>(
        &self,
        account: AccountId,
        context: TenantContext<'_>,
        request: fn(Option<String>, Option<v1::ListQuery>) -> R,
        deadline: Instant,
    ) -> Result<(Vec<R::Row>, bool), Status> {
        let (mut rows, mut page_token) = (Vec::new(), String::new());
        for _ in 0..PAGES_MAX {
            let query = v1::ListQuery { page_token, ..Default::default() };
            let request = request(Some(convert::account_name(account)), Some(query));
            let page = self.reads.list_beside(Some(account), context, &request, deadline).await?;
            rows.extend(page.rows);
            page_token = page.next_page_token;
            if page_token.is_empty() {
                return Ok((rows, false));
            }
        }
        Ok((rows, true))
    }

    /// Withdraws an account's authorizations of services, each as its customer would, so that its merchant is told.
    pub(super) async fn withdraw_services(
        &self,
        grant: &Grant,
        id: AccountId,
        deadline: Instant,
    ) -> Result<(), Status> {
        let (name, context) = (convert::account_name(id), grant.context());
        let (mut services, mut next) = (Vec::new(), Some(String::new()));
        while let Some(page_token) = next {
            let query = Some(v1::ListQuery { page_token, ..Default::default() });
            let request =
                v1::ListServiceAuthorizationsRequest { query, account: Some(name.clone()) };
            let page = self.reads.list_beside(Some(id), context, &request, deadline).await?;
            services.extend(page.rows.into_iter().filter(|it| it.account == name && it.authorized));
            next = Some(page.next_page_token).filter(|token| !token.is_empty());
        }
        for granted in services {
            let at = granted.authorize_time.unwrap_or_default();
            let withdrawal = v1::WithdrawServiceAuthorizationRequest {
                idempotency_key: format!("password reset/{}.{}", at.seconds, at.nanos),
                account: granted.account,
                service: granted.service,
            };
            let written = self.writer.write(grant.read(&withdrawal), Caller::from(deadline)).await;
            if !written.is_rejected(Rejection::ServiceNotAuthorized) {
                written?;
            }
        }
        Ok(())
    }

    async fn credit_autopays(
        &self,
        account: AccountId,
        context: TenantContext<'_>,
        deadline: Instant,
    ) -> Result<Vec<v1::CreditAutopayStatus>, Status> {
        let request =
            |account, query| v1::ListCreditLinesRequest { account, query, ..Default::default() };
        let (mut lines, _) = self.rows_beside(account, context, request, deadline).await?;
        lines.retain(|line| line.autopay() != v1::CreditAutopay::Off);
        let status = |line: v1::CreditLine| v1::CreditAutopayStatus {
            line: line.name,
            autopay: line.autopay,
            card: line.autopay_card,
        };
        Ok(lines.into_iter().map(status).collect())
    }

    async fn freeze_orders(
        &self,
        grant: &Grant,
        account: &Account,
        deadline: Instant,
    ) -> Result<Vec<v1::FreezeOrder>, Status> {
        if !account.freezes.stops_debit() || grant.sender().credential.is_some() {
            return Ok(Vec::new());
        }
        let scan = ChildScan::newest(FreezeOrder::parent(account.tenant, account.id));
        let shard = self.router.shards().shard(account.id.slot());
        let newest = self.reads.children(shard, &[scan], deadline).await?.concat();
        let orders = FreezeOrder::standing(account, newest.first().map(|it| &*it.value));
        Ok(orders.iter().map(convert::freeze_order).collect())
    }

    async fn risk_decisions(
        &self,
        account: &Account,
        deadline: Instant,
    ) -> Result<Vec<v1::RiskDecision>, Status> {
        let customer = convert::customer_of(account.tenant, account.id);
        let scans = [account.id.to_u128(), customer.to_u128()].map(|subject| {
            ChildScan::new(RiskRecord::parent(subject), Direction::NewestFirst, RISK_DECISIONS_MAX)
        });
        let shard = self.router.shards().shard(account.id.slot());
        let mut records = self.reads.children(shard, &scans, deadline).await?.concat();
        records.sort_unstable_by_key(|record| Reverse(record.sequence));
        records.truncate(RISK_DECISIONS_MAX.into());
        Ok(records.iter().filter_map(|record| convert::risk_decision(account, record)).collect())
    }
}

#[tonic::async_trait]
impl Security for Api {
    async fn get_security_status(
        &self,
        call: Request<v1::GetSecurityStatusRequest>,
    ) -> Result<Response<v1::SecurityStatus>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        let (context, deadline) = (grant.context(), caller.deadline);
        let id =
            convert::named_account("account", &call.get_ref().account, context).map_err(refused)?;
        if !*self.follower.is_read().borrow() {
            self.follower.look(deadline).await?;
        }
        let directory = self.follower.known();
        let (customer, options) =
            (convert::customer_of(context.tenant, id), ReadOptions::fresh(deadline));
        let (account, position) = self.reads.account_by_id(context.tenant, id, options).await?;
        let record = match self.reads.order(context, customer, options).await {
            Ok((record, ..)) => Some(record),
            Err(status) if status.code() == Code::NotFound => None,
            Err(status) => return Err(status),
        };
        let (record, now) = (record.as_ref(), self.now(deadline).await?);
        let v1::Account { name, freezes, .. } =
            convert::account(&account, position).map_err(refused)?;
        let v1::Customer { cards, card_verification, .. } = record
            .map(|record| convert::customer((record, now), position, (&self.banks, &directory)))
            .unwrap_or_default();
        let body = record.map_or_else(|| Body::new(id), Body::of);
        let request = |account, query| v1::ListServiceAuthorizationsRequest { query, account };
        let (mut services, has_more) = self.rows_beside(id, context, request, deadline).await?;
        // The list also includes authorizations in which the account is the merchant.
        services.retain(|it| it.account == name && (it.authorized || !it.open_orders.is_empty()));
        Ok(Response::new(v1::SecurityStatus {
            account: name,
            currency_code: account.currency.code().to_owned(),
            freezes,
            freeze_orders: self.freeze_orders(&grant, &account, deadline).await?,
            password: Some(convert::password_status(body.password, now)),
            protection: Some(convert::protection(&account, record, &directory, now)),
            cards,
            card_verification,
            risk_decisions: self.risk_decisions(&account, deadline).await?,
            service_authorizations: services,
            has_more_service_authorizations: has_more,
            funding_order: convert::funding_order(&body, self.reads.known_level()).sources,
            credit_autopays: self.credit_autopays(id, context, deadline).await?,
        }))
    }
}
