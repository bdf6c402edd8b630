//! The `Risk` service. Rules and reports are records of the directory, and findings are child records on each payer's shard.

use std::collections::BTreeMap;

use ledger::directory::{FraudReport, Reporter};
use ledger::lists::{Slice, Window};
use ledger::{
    AccountId, AccountKind, Directory, Feature, OrderId, Rejection, Sequence, TenantId, Time,
    TransferId,
};
use products::BusinessDate;
use products::risk::{Finding, Verdict};
use runtime::Instant;
use tonic::{Request, Response, Status};
use wire::convert::risk::{self as convert, NewReport};
use wire::convert::{Intent, LegView, Refusal, invalid, named_account};
use wire::lists::{Pager, text_filter};
use wire::proto::v1;
use wire::proto::v1::risk_server::Risk;
use wire::status;
use wire::transfers::LegState;

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::reads::ReadOptions;
use crate::write::Caller;

/// The findings that a filter examines in one read of a shard.
const FILTERED_FINDINGS: u16 = 1_000;

/// One page of counts covers this many pages of findings.
const COUNTED_PAGES: usize = 20;
const COUNTED_PAGE_SIZE: i32 = 1_000;

impl Api {
    /// Changes the directory, and waits until every shard has all of it.
    async fn change_risk(
        &self,
        intent: Intent,
        caller: Caller,
    ) -> Result<Response<v1::Posted>, Status> {
        let deadline = caller.deadline;
        let posted = self.writer.write(Ok(intent), caller).await?;
        self.await_shards_at(Directory::version_for_shards, deadline).await?;
        Ok(Response::new(posted))
    }

    /// The one payment of a transfer that a report means.
    async fn reported_payment(
        &self,
        tenant: TenantId,
        new: &NewReport,
        deadline: Instant,
    ) -> Result<FraudReport, Status> {
        let wrong =
            |why: &str| refused(Refusal::field("transfer", format!("{} {why}", new.transfer)));
        let (legs, paid_at) = self.own_payments(tenant, new.transfer, deadline).await?;
        let mut found: Vec<FraudReport> = Vec::new();
        let mut is_payer = false;
        for (payer, leg) in legs {
            if new.payer.is_some_and(|named| named != payer) {
                continue;
            }
            is_payer = true;
            let ((paid, currency), transfer) = (leg.money(), new.transfer);
            let order = OrderId::credited_by(leg.payee);
            let payees = match order {
                Some(order) => self.reads.payees_of(tenant, order, deadline).await?,
                None => vec![(leg.payee, paid)],
            };
            let is_shared = order.and_then(OrderId::kind) == Some(AccountKind::Envelope);
            for (payee, share) in payees {
                let amount = if is_shared { share } else { paid };
                let report = FraudReport {
                    transfer,
                    payer,
                    payee,
                    amount,
                    currency,
                    paid_at,
                    reported_at: Time(0),
                };
                let is_meant = payee != payer
                    && !AccountKind::reserves(payee)
                    && new.payee.is_none_or(|named| named == payee);
                if is_meant
                    && leg.state == LegState::Posted
                    && !found.iter().any(|it| it.is_of_same_payment(&report))
                {
                    found.push(report);
                }
            }
        }
        match *found {
            [report] => Ok(report),
            // A customer learns nothing of another's transfer.
            [] if !is_payer => Err(status::rejection(&Rejection::TransferNotFound, false)),
            [] if new.payee.is_some() => Err(wrong("has not paid that payee_account")),
            [] => Err(wrong(
                "has paid no account; report a transfer, a purchase, an offer, or an envelope that is claimed or names its receivers",
            )),
            _ => Err(wrong("has several payments; name one with payer_account and payee_account")),
        }
    }

    /// The legs of a transfer that the tenant's accounts have paid, themselves or with credit, and the transfer's time.
    async fn own_payments(
        &self,
        tenant: TenantId,
        id: TransferId,
        deadline: Instant,
    ) -> Result<(Vec<(AccountId, LegView)>, Time), Status> {
        let transfers = self.reads.transfers(tenant, deadline);
        if let Some((line, leg, at)) = transfers.financed(id).await? {
            let line = self.reads.own_order(tenant, line, ReadOptions::fresh(deadline)).await?;
            let line = line.as_ref().and_then(products::credit::order::Body::read);
            return Ok((Vec::from_iter(line.map(|line| (line.account, leg))), at));
        }
        let (view, _) = transfers.arrived(id).await?;
        let own = view.legs.iter().filter(|leg| leg.is_paid_by(tenant));
        Ok((own.map(|leg| (leg.payer, *leg)).collect(), view.journal.at))
    }

    async fn findings(
        &self,
        tenant: TenantId,
        shard: u16,
        window: Window,
        deadline: Instant,
    ) -> Result<Slice<Finding>, Status> {
        let scans = [window.scan(Finding::parent(tenant))];
        let children = self.reads.children(shard, &scans, deadline).await?.concat();
        Ok(window.children(children).filter_map(|_, child| Finding::read(&child.value)))
    }
}

fn account_filter(
    field: &'static str,
    text: Option<&str>,
    grant: &Grant,
) -> Result<Option<AccountId>, Status> {
    text.map(|text| named_account(field, text, grant.context())).transpose().map_err(refused)
}

#[tonic::async_trait]
impl Risk for Api {
    async fn publish_risk_rules(
        &self,
        call: Request<v1::PublishRiskRulesRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let intent = grant.read(call.get_ref()).map_err(refused)?;
        self.reads.require(Feature::RiskRules, caller.deadline).await?;
        self.follower.look(caller.deadline).await?;
        let text = &call.get_ref().text;
        convert::check_mode(text, &self.follower.known(), grant.tenant).map_err(refused)?;
        let parts = convert::rule_parts(text, grant.tenant);
        futures::future::try_join_all(parts.map(|part| self.writer.send(part, caller.deadline)))
            .await?;
        self.change_risk(intent, caller).await
    }

    async fn set_risk_mode(
        &self,
        call: Request<v1::SetRiskModeRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let intent = grant.read(call.get_ref()).map_err(refused)?;
        self.reads.require(Feature::RiskRules, caller.deadline).await?;
        self.change_risk(intent, caller).await
    }

    async fn get_risk_rules(
        &self,
        call: Request<v1::GetRiskRulesRequest>,
    ) -> Result<Response<v1::RiskRules>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        self.reads.require(Feature::RiskRules, caller.deadline).await?;
        self.follower.look(caller.deadline).await?;
        Ok(Response::new(convert::rules(&self.follower.known(), grant.tenant)))
    }

    async fn list_risk_findings(
        &self,
        call: Request<v1::ListRiskFindingsRequest>,
    ) -> Result<Response<v1::ListRiskFindingsResponse>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        let (asked, tenant, shards) = (call.get_ref(), grant.tenant, self.router.shards());
        let account = account_filter("account", asked.account.as_deref(), &grant)?;
        let rule = text_filter("rule", asked.rule.as_deref()).map_err(refused)?;
        let verdict = v1::RiskVerdict::try_from(asked.verdict).map_err(|_| {
            refused(Refusal::field(
                "verdict",
                invalid::choice(asked.verdict, "allow, flag, challenge, hold or deny"),
            ))
        })?;
        let verdict = Some(verdict).filter(|it| *it != v1::RiskVerdict::Unspecified);
        let own = account.map(|it| shards.shard(it.slot()));
        let groups = own.map_or(0..shards.count(), |shard| shard..shard.saturating_add(1));
        let identity = ("risk findings", tenant, account, rule, asked.verdict, asked.is_stopped);
        let is_stopped = asked.is_stopped;
        let pager = Pager::new(asked.query.as_ref(), groups, &identity).map_err(refused)?;
        let is_filtered =
            account.is_some() || rule.is_some() || verdict.is_some() || is_stopped.is_some();
        let fetch = |shard, window: Window| async move {
            let limit = if is_filtered { FILTERED_FINDINGS } else { window.limit };
            let found = self.findings(tenant, shard, Window { limit, ..window }, deadline).await?;
            Ok(found.filter_map(|place, it| {
                let is_wanted = account.is_none_or(|account| account == it.payer)
                    && is_stopped.is_none_or(|is_stopped| is_stopped == it.is_stopped)
                    && rule.is_none_or(|rule| it.rules.iter().any(|(name, _)| name == rule))
                    && verdict.is_none_or(|verdict| verdict == convert::verdict(it.verdict));
                is_wanted.then(|| convert::finding(place.at, it))
            }))
        };
        let page = pager.read(fetch).await?;
        let (findings, next_page_token) = (page.rows, page.next_page_token);
        Ok(Response::new(v1::ListRiskFindingsResponse { findings, next_page_token }))
    }

    async fn count_risk_findings(
        &self,
        call: Request<v1::CountRiskFindingsRequest>,
    ) -> Result<Response<v1::CountRiskFindingsResponse>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        let (tenant, query) = (grant.tenant, call.into_inner().query.unwrap_or_default());
        let mut query = v1::ListQuery { page_size: COUNTED_PAGE_SIZE, ..query };
        // Each finding becomes a page of counts of its own, so that the pager can carry it.
        let fetch = |shard, window: Window| async move {
            let found = self.findings(tenant, shard, window, deadline).await?;
            Ok(found.filter_map(|place, finding| Some(counts_of(place.at, finding))))
        };
        let mut sums: BTreeMap<_, v1::RiskCount> = BTreeMap::new();
        for _ in 0..COUNTED_PAGES {
            let pager =
                Pager::new(Some(&query), 0..self.router.shards().count(), &("risk counts", tenant));
            let page = pager.map_err(refused)?.read(fetch).await?;
            for one in page.rows.into_iter().flat_map(|it| it.counts) {
                let add = |sum: &mut v1::RiskCount| {
                    sum.matched = sum.matched.saturating_add(one.matched);
                    sum.stopped = sum.stopped.saturating_add(one.stopped);
                    sum.would_stop = sum.would_stop.saturating_add(one.would_stop);
                };
                sums.entry((one.date.clone(), one.rule.clone(), one.is_shadow))
                    .and_modify(add)
                    .or_insert(one);
            }
            query.page_token = page.next_page_token;
            if query.page_token.is_empty() {
                break;
            }
        }
        let (counts, next_page_token) = (sums.into_values().collect(), query.page_token);
        Ok(Response::new(v1::CountRiskFindingsResponse { counts, next_page_token }))
    }

    async fn report_fraud(
        &self,
        call: Request<v1::ReportFraudRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let new = NewReport::of_tenant(call.get_ref(), grant.context()).map_err(refused)?;
        self.reads.require(Feature::RiskRules, caller.deadline).await?;
        let report = self.reported_payment(grant.tenant, &new, caller.deadline).await?;
        self.change_risk(grant.allow(new.into_intent(report)).map_err(refused)?, caller).await
    }

    async fn request_fraud_report(
        &self,
        call: Request<v1::RequestFraudReportRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let new = NewReport::of_customer(call.get_ref(), grant.context()).map_err(refused)?;
        self.reads.require(Feature::RiskRules, caller.deadline).await?;
        let report = self.reported_payment(grant.tenant, &new, caller.deadline).await?;
        self.change_directory(grant.allow(new.into_intent(report)), caller).await.map(Response::new)
    }

    async fn withdraw_fraud_report(
        &self,
        call: Request<v1::WithdrawFraudReportRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let intent = grant.read(call.get_ref()).map_err(refused)?;
        self.reads.require(Feature::RiskRules, caller.deadline).await?;
        self.change_risk(intent, caller).await
    }

    async fn list_fraud_reports(
        &self,
        call: Request<v1::ListFraudReportsRequest>,
    ) -> Result<Response<v1::ListFraudReportsResponse>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        let (asked, tenant) = (call.get_ref(), grant.tenant);
        let payer = account_filter("payer_account", asked.payer_account.as_deref(), &grant)?;
        let payee = account_filter("payee_account", asked.payee_account.as_deref(), &grant)?;
        let state = v1::FraudReportState::try_from(asked.state).map_err(|_| {
            refused(Refusal::field("state", invalid::choice(asked.state, "requested or reported")))
        })?;
        let identity = ("fraud reports", tenant, payer, payee, asked.state);
        let pager = Pager::new(asked.query.as_ref(), 0..1, &identity).map_err(refused)?;
        self.follower.look(deadline).await?;
        let (now, mut rows) = (self.now(deadline).await?, Vec::new());
        let directory = self.follower.known();
        for by in [Reporter::Tenant, Reporter::Customer] {
            let is_asked =
                [v1::FraudReportState::Unspecified, convert::report_state(by)].contains(&state);
            let list = directory.fraud_reports(tenant, by).filter(|_| is_asked);
            for (place, it) in list.into_iter().flat_map(|list| list.live(now)) {
                if payer.is_none_or(|payer| payer == it.payer)
                    && payee.is_none_or(|payee| payee == it.payee)
                {
                    let position = Sequence {
                        at: it.reported_at,
                        index: u64::from(place).saturating_add(1),
                        number: by as u32,
                    };
                    rows.push((position, (by, it)));
                }
            }
        }
        rows.sort_unstable_by_key(|(position, _)| *position);
        let fetch = |_, window: Window| {
            let found = window.take(rows.iter().copied().filter(|(at, _)| window.contains(*at)));
            std::future::ready(Ok(
                found.filter_map(|_, (by, it)| Some(convert::fraud_report(by, it)))
            ))
        };
        let page = pager.read(fetch).await?;
        let (reports, next_page_token) = (page.rows, page.next_page_token);
        Ok(Response::new(v1::ListFraudReportsResponse { reports, next_page_token }))
    }
}

fn counts_of(
    at: Time,
    Finding { rules, is_stopped, shadow_verdict, .. }: Finding,
) -> v1::CountRiskFindingsResponse {
    let date = BusinessDate::at(at).to_string();
    let count = |(rule, is_shadow)| v1::RiskCount {
        date: date.clone(),
        rule,
        is_shadow,
        matched: 1,
        stopped: is_stopped.into(),
        would_stop: (shadow_verdict > Verdict::Flag).into(),
    };
    v1::CountRiskFindingsResponse {
        counts: rules.into_iter().map(count).collect(),
        ..Default::default()
    }
}
