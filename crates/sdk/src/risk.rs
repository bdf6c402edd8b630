//! The rules that screen protected wallets' payments, and reports of fraud.
//!
//! A payment that a rule challenges gets `RISK_CHALLENGED`. Authorize it anew with the password, and send it again under its key.

use ledger::{AccountId, TransferId};
use wire::convert::{account_name, transfer_name};
use wire::proto::v1;
pub use wire::proto::v1::{
    FraudReport, FraudReportState, RiskCount, RiskFinding, RiskMode, RiskRule, RiskRules,
    RiskVerdict,
};

use crate::call::Call;
use crate::client::Client;
use crate::error::Error;
use crate::posted::Posted;
use crate::{ListPage, ListQuery};

/// A payment to report as fraud.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReportedPayment {
    /// The transfer that paid it.
    pub transfer: TransferId,
    /// Selects a leg by its payer, if the transfer has several.
    pub payer: Option<AccountId>,
    /// Selects a leg by its payee, if the transfer has several.
    pub payee: Option<AccountId>,
}

impl From<TransferId> for ReportedPayment {
    fn from(transfer: TransferId) -> Self {
        Self { transfer, payer: None, payee: None }
    }
}

/// Selects findings. The default selects all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FindingFilter {
    /// Only this wallet's payments.
    pub account: Option<AccountId>,
    /// Only payments that a rule of this name has matched.
    pub rule: Option<String>,
    /// Only payments with this verdict, whether it was applied or not.
    pub verdict: Option<RiskVerdict>,
    /// Only the payments that were stopped, or only those that have paid.
    pub is_stopped: Option<bool>,
}

/// Selects reports of fraud. The default selects all.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReportFilter {
    /// Only the payments of this account.
    pub payer: Option<AccountId>,
    /// Only the payments to this account.
    pub payee: Option<AccountId>,
    /// Only reports in this state.
    pub state: Option<FraudReportState>,
}

impl Client {
    /// Replaces the tenant's rules with a rule file, and returns once every shard applies it.
    ///
    /// # Errors
    /// As [`Client::send`], `INVALID_FIELD` with the line of a mistake, and `TABLE_CHANGED` beside another publication.
    pub async fn publish_risk_rules(&self, text: &str, key: &str) -> Result<Posted, Error> {
        let message =
            v1::PublishRiskRulesRequest { idempotency_key: key.to_owned(), text: text.to_owned() };
        self.write(Call::of(&message)).await
    }

    /// Lets the rules stop payments, or only flag them.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn set_risk_mode(&self, mode: RiskMode, key: &str) -> Result<Posted, Error> {
        let message = v1::SetRiskModeRequest { idempotency_key: key.to_owned(), mode: mode.into() };
        self.write(Call::of(&message)).await
    }

    /// Reads the rules in force, and their mode.
    ///
    /// # Errors
    /// If the call fails.
    pub async fn risk_rules(&self) -> Result<RiskRules, Error> {
        self.read(v1::GetRiskRulesRequest {}).await
    }

    /// Reads a page of the payments that the rules have flagged or stopped.
    ///
    /// # Errors
    /// As [`Client::list_accounts`].
    pub async fn list_risk_findings(
        &self,
        filter: &FindingFilter,
        query: &ListQuery,
    ) -> Result<ListPage<RiskFinding>, Error> {
        let request = v1::ListRiskFindingsRequest {
            query: Some(query.to_proto()),
            account: filter.account.map(account_name),
            rule: filter.rule.clone(),
            verdict: filter.verdict.unwrap_or_default().into(),
            is_stopped: filter.is_stopped,
        };
        let page = self.read(request).await?;
        Ok(ListPage::new(page.findings, page.next_page_token))
    }

    /// Counts the findings of a time range, by day and then by rule. It takes one call for each 20,000.
    ///
    /// # Errors
    /// As [`Client::list_accounts`].
    pub async fn count_risk_findings(&self, query: &ListQuery) -> Result<Vec<RiskCount>, Error> {
        let (mut query, mut counts) = (query.to_proto(), Vec::new());
        loop {
            let page =
                self.read(v1::CountRiskFindingsRequest { query: Some(query.clone()) }).await?;
            counts.extend(page.counts);
            query.page_token = page.next_page_token;
            if query.page_token.is_empty() {
                break;
            }
        }
        let name = |it: &RiskCount| (it.date.clone(), it.rule.clone(), it.is_shadow);
        counts.sort_by_cached_key(name);
        counts.dedup_by(|next, sum| {
            let is_same = name(next) == name(sum);
            if is_same {
                sum.matched = sum.matched.saturating_add(next.matched);
                sum.stopped = sum.stopped.saturating_add(next.stopped);
                sum.would_stop = sum.would_stop.saturating_add(next.would_stop);
            }
            is_same
        });
        Ok(counts)
    }

    /// Reports a payment as fraud, and returns once every shard knows.
    ///
    /// # Errors
    /// As [`Client::send`], `TRANSFER_NOT_FOUND`, `TOO_MANY_FRAUD_REPORTS`, and `INVALID_FIELD` unless it names one payer and one payee.
    pub async fn report_fraud(
        &self,
        payment: impl Into<ReportedPayment>,
        key: &str,
    ) -> Result<Posted, Error> {
        let ReportedPayment { transfer, payer, payee } = payment.into();
        let message = v1::ReportFraudRequest {
            idempotency_key: key.to_owned(),
            transfer: transfer_name(transfer),
            payer_account: payer.map(account_name).unwrap_or_default(),
            payee_account: payee.map(account_name).unwrap_or_default(),
        };
        self.write(Call::of(&message)).await
    }

    /// Asks the tenant to report a wallet's payment, as its customer does. `payee` selects one of several.
    ///
    /// # Errors
    /// As [`Self::report_fraud`].
    pub async fn request_fraud_report(
        &self,
        wallet: AccountId,
        transfer: TransferId,
        payee: Option<AccountId>,
        key: &str,
    ) -> Result<Posted, Error> {
        let message = v1::RequestFraudReportRequest {
            idempotency_key: key.to_owned(),
            account: account_name(wallet),
            transfer: transfer_name(transfer),
            payee_account: payee.map(account_name).unwrap_or_default(),
        };
        self.write(Call::of(&message)).await
    }

    /// Withdraws the reports of a transfer, and dismisses the requests for one.
    ///
    /// # Errors
    /// As [`Client::send`], and `RECORD_NOT_FOUND` if it has none.
    pub async fn withdraw_fraud_report(
        &self,
        transfer: TransferId,
        key: &str,
    ) -> Result<Posted, Error> {
        let message = v1::WithdrawFraudReportRequest {
            idempotency_key: key.to_owned(),
            transfer: transfer_name(transfer),
        };
        self.write(Call::of(&message)).await
    }

    /// Reads a page of the reports and the requests of the last 30 days.
    ///
    /// # Errors
    /// As [`Client::list_accounts`].
    pub async fn list_fraud_reports(
        &self,
        filter: ReportFilter,
        query: &ListQuery,
    ) -> Result<ListPage<FraudReport>, Error> {
        let request = v1::ListFraudReportsRequest {
            query: Some(query.to_proto()),
            payer_account: filter.payer.map(account_name),
            payee_account: filter.payee.map(account_name),
            state: filter.state.unwrap_or_default().into(),
        };
        let page = self.read(request).await?;
        Ok(ListPage::new(page.reports, page.next_page_token))
    }
}
