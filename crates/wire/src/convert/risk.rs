//! Risk rules, their findings, and reports of fraud.

use ledger::directory::{
    FraudReport, Name, REPORT_MS, RULE_PARTS_MAX, Record, Reporter, RuleFile, TABLE_BYTES_MAX,
};
use ledger::{AccountId, Directory, Key, TenantId, Time, TransferId};
use products::risk::{DEFAULT_RULES, Finding, RULE_FILE_BYTES_MAX, Rules, Verdict};

use super::directory::direct;
use super::envelopes::money;
use super::events::judged;
use super::fields::Fields;
use super::{
    Intent, Refusal, TenantContext, ToIntent, account_name, counter_name, invalid, key, timestamp,
    transfer_name, untimed_key,
};
use crate::proto::v1;

// A part ends up to three bytes early, at the boundary of a character.
const _: () = assert!(RULE_FILE_BYTES_MAX <= RULE_PARTS_MAX as usize * (TABLE_BYTES_MAX - 3));

fn parts(mut text: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let part;
        (part, text) = text.split_at(text.floor_char_boundary(TABLE_BYTES_MAX));
        (!part.is_empty()).then_some(part)
    })
}

/// The request that puts a rule file in force, once its [parts](rule_parts) are written.
impl ToIntent for v1::PublishRiskRulesRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let (key, tenant) = (key(&self.idempotency_key)?, context.into().tenant);
        Rules::parse(&self.text).map_err(|why| Refusal::field("text", why.to_string()))?;
        let count = u8::try_from(parts(&self.text).count()).unwrap_or(RULE_PARTS_MAX);
        let file = Record::RuleFile(Box::new(RuleFile::new(&self.text, count)));
        Ok(direct(key, tenant, Name::RuleFile(tenant), file))
    }
}

/// Refuses rules that are meant to stop payments, if they would only flag them without the tenant's having chosen that.
pub fn check_mode(text: &str, directory: &Directory, tenant: TenantId) -> Result<(), Refusal> {
    if directory.flags_unasked(tenant) && Rules::parse(text).is_ok_and(|it| it.can_stop()) {
        let why = "would stop no payment, because an upgraded tenant starts in the mode `flag`; \
                   first choose a mode, with SetRiskMode or `paycore risk mode enforce|flag`";
        return Err(Refusal::field("text", why));
    }
    Ok(())
}

/// The requests that write a file's parts. Their keys are new, because another publication may have replaced an earlier attempt's.
pub fn rule_parts(text: &str, tenant: TenantId) -> impl Iterator<Item = Intent> {
    parts(text).zip(0..RULE_PARTS_MAX).map(move |(part, number)| {
        let name = Name::RulePart(tenant, false, number);
        direct(untimed_key(), tenant, name, Record::Table(part.to_owned()))
    })
}

impl ToIntent for v1::SetRiskModeRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let (key, tenant) = (key(&self.idempotency_key)?, context.into().tenant);
        if self.mode() == v1::RiskMode::Unspecified {
            return Err(Refusal::field("mode", invalid::choice(self.mode, "flag or enforce")));
        }
        let is_enforced = Record::Switch(self.mode() == v1::RiskMode::Enforce);
        Ok(direct(key, tenant, Name::RulesEnforced(tenant), is_enforced))
    }
}

impl ToIntent for v1::WithdrawFraudReportRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let (key, context) = (key(&self.idempotency_key)?, context.into());
        let mut fields = Fields::of(context);
        let transfer = fields.transfer("transfer", &self.transfer);
        let name = Name::FraudReport(context.tenant, Reporter::Tenant, 0);
        Ok(direct(key, context.tenant, name, Record::Withdrawn(fields.done(transfer)?)))
    }
}

/// A valid request to report a payment, which the gateway has yet to read.
#[derive(Clone, Copy, Debug)]
pub struct NewReport {
    key: Key,
    tenant: TenantId,
    by: Reporter,
    pub transfer: TransferId,
    pub payer: Option<AccountId>,
    pub payee: Option<AccountId>,
}

impl NewReport {
    pub fn of_tenant(
        asked: &v1::ReportFraudRequest,
        context: TenantContext<'_>,
    ) -> Result<Self, Refusal> {
        let (key, mut fields) = (key(&asked.idempotency_key)?, Fields::of(context));
        let transfer = fields.transfer("transfer", &asked.transfer);
        let payer = fields.optional_account("payer_account", &asked.payer_account);
        let payee = fields.optional_account("payee_account", &asked.payee_account);
        let (tenant, by) = (context.tenant, Reporter::Tenant);
        Ok(Self { key, tenant, by, transfer: fields.done(transfer)?, payer, payee })
    }

    pub fn of_customer(
        asked: &v1::RequestFraudReportRequest,
        context: TenantContext<'_>,
    ) -> Result<Self, Refusal> {
        let (own_key, mut fields) = (key(&asked.idempotency_key)?, Fields::of(context));
        let transfer = fields.transfer("transfer", &asked.transfer);
        let payer = fields.account("account", &asked.account);
        let payee = fields.optional_account("payee_account", &asked.payee_account);
        let (transfer, payer) = fields.done(transfer.zip(payer))?;
        // All of a tenant's changes to the directory share their keys, and a customer must not take one of the tenant's.
        let key = key(&format!("fraud report/{payer}/{:032x}", own_key.to_u128()))?;
        Ok(Self {
            key,
            tenant: context.tenant,
            by: Reporter::Customer,
            transfer,
            payer: Some(payer),
            payee,
        })
    }

    #[must_use]
    pub fn into_intent(self, report: FraudReport) -> Intent {
        let name = Name::FraudReport(self.tenant, self.by, 0);
        direct(self.key, self.tenant, name, Record::FraudReport(Box::new(report)))
    }
}

impl Fields<'_> {
    fn optional_account(&mut self, field: &'static str, text: &str) -> Option<AccountId> {
        if text.is_empty() { None } else { self.account(field, text) }
    }
}

#[must_use]
pub fn rules(directory: &Directory, tenant: TenantId) -> v1::RiskRules {
    let text = directory.rule_text(tenant);
    let mode =
        if directory.enforces_rules(tenant) { v1::RiskMode::Enforce } else { v1::RiskMode::Flag };
    let rule = |(name, is_shadow): (&str, bool)| v1::RiskRule { rule: name.to_owned(), is_shadow };
    v1::RiskRules {
        is_default: text.is_none(),
        text: text.unwrap_or_else(|| DEFAULT_RULES.to_owned()),
        mode: mode.into(),
        rules: Rules::of(directory, tenant).names().map(rule).collect(),
    }
}

#[must_use]
pub const fn verdict(verdict: Verdict) -> v1::RiskVerdict {
    match verdict {
        Verdict::Allow => v1::RiskVerdict::Allow,
        Verdict::Flag => v1::RiskVerdict::Flag,
        Verdict::Challenge => v1::RiskVerdict::Challenge,
        Verdict::Hold => v1::RiskVerdict::Hold,
        Verdict::Deny => v1::RiskVerdict::Deny,
    }
}

#[must_use]
pub fn finding(at: Time, finding: Finding) -> v1::RiskFinding {
    let rule = |(rule, is_shadow)| v1::RiskRule { rule, is_shadow };
    v1::RiskFinding {
        create_time: Some(timestamp(at)),
        account: account_name(finding.payer),
        subject: judged(finding.about, finding.payer),
        payee: finding.payee.map(counter_name).unwrap_or_default(),
        amount: Some(money(finding.currency, finding.amount.minor())),
        verdict: verdict(finding.verdict).into(),
        is_stopped: finding.is_stopped,
        points: finding.points,
        shadow_verdict: verdict(finding.shadow_verdict).into(),
        rules: finding.rules.into_iter().map(rule).collect(),
    }
}

#[must_use]
pub const fn report_state(by: Reporter) -> v1::FraudReportState {
    match by {
        Reporter::Tenant => v1::FraudReportState::Reported,
        Reporter::Customer => v1::FraudReportState::Requested,
    }
}

#[must_use]
pub fn fraud_report(by: Reporter, report: &FraudReport) -> v1::FraudReport {
    v1::FraudReport {
        transfer: transfer_name(report.transfer),
        state: report_state(by).into(),
        payer_account: account_name(report.payer),
        payee_account: account_name(report.payee),
        amount: Some(money(report.currency, report.amount.minor())),
        pay_time: Some(timestamp(report.paid_at)),
        create_time: Some(timestamp(report.reported_at)),
        expire_time: Some(timestamp(report.reported_at.plus_ms(REPORT_MS))),
    }
}
