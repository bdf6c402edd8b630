//! The lists of `paycore risk`.

use app::block_on;
use app::exit::Failure;
use clap::ValueEnum;
use client::risk::{FindingFilter, FraudReportState, ReportFilter, RiskRule, RiskVerdict};
use client::{AccountId, ListPage, ListQuery};
use jiff::Timestamp;
use transcode::to_json;
use wire::proto::v1;

use crate::commands::api_view::{field, id, money};
use crate::commands::context::CliContext;
use crate::commands::list::flags::ListFlags;
use crate::commands::tables::when;

/// List the payments that the rules have flagged or stopped
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore risk findings --rule reported_payee")]
pub(super) struct Findings {
    /// List only this wallet's payments
    #[arg(long, value_name = "ACCOUNT")]
    account: Option<String>,
    /// List only payments that this rule has matched
    #[arg(long, value_name = "NAME")]
    rule: Option<String>,
    /// List only payments with this verdict, whether it was applied or not
    #[arg(long, value_enum)]
    verdict: Option<Verdict>,
    /// List only the payments that were stopped
    #[arg(long, conflicts_with = "paid")]
    stopped: bool,
    /// List only the payments that have paid, which is all of them in the mode flag
    #[arg(long)]
    paid: bool,
    #[command(flatten)]
    flags: ListFlags,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Verdict {
    /// Only a shadow rule objects
    Allow,
    /// The rules flag it
    Flag,
    /// The rules challenge it
    Challenge,
    /// The rules hold it
    Hold,
    /// The rules deny it
    Deny,
}

/// Count the findings by day and rule
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore risk counts --since 2026-12-01T00:00:00+08:00")]
pub(super) struct Counts {
    /// Count only findings at or after this time, such as 2026-12-01T00:00:00+08:00
    #[arg(long, value_name = "TIME")]
    since: Option<Timestamp>,
    /// Count only findings before this time
    #[arg(long, value_name = "TIME")]
    until: Option<Timestamp>,
}

/// List the reports of fraud, and customers' requests for one
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore risk reports --state requested")]
pub(super) struct Reports {
    /// List only the payments of this account
    #[arg(long, value_name = "ACCOUNT")]
    payer: Option<String>,
    /// List only the payments to this account
    #[arg(long, value_name = "ACCOUNT")]
    payee: Option<String>,
    /// List only reports in this state
    #[arg(long, value_enum)]
    state: Option<State>,
    #[command(flatten)]
    flags: ListFlags,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum State {
    /// A customer's, which waits for you
    Requested,
    /// Yours, which the rules see
    Reported,
}

fn account(name: Option<&str>, context: &CliContext<'_>) -> Result<Option<AccountId>, Failure> {
    name.map(|name| context.account(name)).transpose()
}

pub(super) fn rule_name(name: &str, is_shadow: bool) -> String {
    if is_shadow { format!("{name} (shadow)") } else { name.to_owned() }
}

impl Findings {
    pub(super) fn run(&self, context: &CliContext<'_>) -> Result<(), Failure> {
        let verdict = self.verdict.map(|verdict| match verdict {
            Verdict::Allow => RiskVerdict::Allow,
            Verdict::Flag => RiskVerdict::Flag,
            Verdict::Challenge => RiskVerdict::Challenge,
            Verdict::Hold => RiskVerdict::Hold,
            Verdict::Deny => RiskVerdict::Deny,
        });
        let account = account(self.account.as_deref(), context)?;
        let filter = FindingFilter {
            account,
            rule: self.rule.clone(),
            verdict,
            is_stopped: (self.stopped || self.paid).then_some(self.stopped),
        };
        let page = block_on(async {
            let client = context.connect().await?;
            Ok(self
                .flags
                .search(async |query| client.list_risk_findings(&filter, query).await)
                .await?)
        })?;
        let header = [
            "TIME",
            "WALLET",
            "PAYEE",
            "AMOUNT",
            "VERDICT",
            "IN SHADOW",
            "POINTS",
            "OUTCOME",
            "RULES",
        ];
        ListFlags::show(context.screen(), &page, header, |it| {
            let json = to_json(it);
            let name = |RiskRule { rule, is_shadow }: &RiskRule| rule_name(rule, *is_shadow);
            let cells = [
                when(it.create_time.as_ref()),
                id(&it.account).to_owned(),
                id(&it.payee).to_owned(),
                money(it.amount.as_ref()),
                field(&json, "verdict").to_owned(),
                field(&json, "shadow_verdict").to_owned(),
                it.points.to_string(),
                if it.is_stopped {
                    "stopped".to_owned()
                } else {
                    format!("paid as {}", id(&it.subject))
                },
                it.rules.iter().map(name).collect::<Vec<_>>().join(", "),
            ];
            (json, cells)
        })
    }
}

impl Counts {
    pub(super) fn run(&self, context: &CliContext<'_>) -> Result<(), Failure> {
        let [since_time, until_time] =
            [self.since, self.until].map(|it| it.map(|time| app::system_time(time).into()));
        let query = ListQuery::from(v1::ListQuery { since_time, until_time, ..Default::default() });
        let counts =
            block_on(async { Ok(context.connect().await?.count_risk_findings(&query).await?) })?;
        let page = ListPage::new(counts, String::new());
        ListFlags::show(
            context.screen(),
            &page,
            ["DATE", "RULE", "MATCHED", "STOPPED", "WOULD STOP"],
            |it| {
                let rule = rule_name(&it.rule, it.is_shadow);
                (
                    to_json(it),
                    [
                        it.date.clone(),
                        rule,
                        it.matched.to_string(),
                        it.stopped.to_string(),
                        it.would_stop.to_string(),
                    ],
                )
            },
        )
    }
}

impl Reports {
    pub(super) fn run(&self, context: &CliContext<'_>) -> Result<(), Failure> {
        let filter = ReportFilter {
            payer: account(self.payer.as_deref(), context)?,
            payee: account(self.payee.as_deref(), context)?,
            state: self.state.map(|state| match state {
                State::Requested => FraudReportState::Requested,
                State::Reported => FraudReportState::Reported,
            }),
        };
        let page = block_on(async {
            let client = context.connect().await?;
            Ok(self
                .flags
                .search(async |query| client.list_fraud_reports(filter, query).await)
                .await?)
        })?;
        let header = ["TIME", "STATE", "TRANSFER", "PAYER", "PAYEE", "AMOUNT"];
        ListFlags::show(context.screen(), &page, header, |it| {
            let json = to_json(it);
            let cells = [
                when(it.create_time.as_ref()),
                field(&json, "state").to_owned(),
                id(&it.transfer).to_owned(),
                id(&it.payer_account).to_owned(),
                id(&it.payee_account).to_owned(),
                money(it.amount.as_ref()),
            ];
            (json, cells)
        })
    }
}
