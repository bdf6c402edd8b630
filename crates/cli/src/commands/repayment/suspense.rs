//! `paycore repayment suspense`: lists the uncleared payments in suspense.

use client::SuspenseCase;
use serde::Serialize;

use super::super::context::CliContext;
use super::super::views::Amount;
use app::Invocation;
use app::exit::Failure;
use app::output::{Paint, Show, time};

/// List bank payments in suspense
///
/// Lists all tenants' payments, oldest first, with the arguments for `paycore repayment clear`. Cards are shown only
/// for the operator's own payments and those of --tenant. Operators only.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore repayment suspense")]
pub(super) struct Args {}

#[derive(Debug, Serialize)]
struct Listed {
    suspense: Vec<Case>,
}

#[derive(Debug, Serialize)]
pub(super) struct Case {
    reference: String,
    /// The card with its bank. Empty if it is another tenant's.
    card: String,
    amount: Amount,
    /// Whether the amount must be collected, as opposed to paid out.
    collect: bool,
    book_time: String,
    /// The wallet of a payment that a restore has lost.
    #[serde(skip_serializing_if = "Option::is_none")]
    account: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    tenant: Option<u32>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    awaits_refund: bool,
}

impl From<SuspenseCase> for Case {
    fn from(case: SuspenseCase) -> Self {
        Self {
            reference: case.reference,
            card: case.card,
            amount: Amount::new(case.amount, case.currency),
            collect: case.is_collected,
            book_time: time(case.booked_at),
            account: case.account.map(|(_, account)| account.to_string()),
            tenant: case.account.map(|(tenant, _)| tenant.0),
            awaits_refund: case.awaits_refund,
        }
    }
}

impl Case {
    pub(super) fn line(&self) -> String {
        let Self { reference, card, amount, collect, book_time, account, tenant, awaits_refund } =
            self;
        let next = match (awaits_refund, collect) {
            (true, _) => "until the merchant repeats the refund",
            (false, true) => "to be collected",
            (false, false) => "to be paid out",
        };
        let whose =
            account.as_ref().zip(*tenant).map(|(id, tenant)| format!("  {id} of tenant {tenant}"));
        format!("{book_time}  {reference}  {amount}  {next}  {card}{}", whose.unwrap_or_default())
    }
}

pub(super) fn run(invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    app::block_on(async {
        let (client, mut cases) = (context.connect().await?, Vec::<SuspenseCase>::new());
        // The audit lists the currencies in use.
        for sum in client.audit().await?.sums {
            cases.extend(client.suspense(sum.currency).await?);
        }
        cases.sort_by_key(|case| case.booked_at);
        context.screen().show(&Listed { suspense: cases.into_iter().map(Case::from).collect() })
    })
}

impl Show for Listed {
    fn text(&self, _: Paint) -> String {
        if self.suspense.is_empty() {
            return "no bank payments are in suspense".to_owned();
        }
        self.suspense.iter().map(Case::line).collect::<Vec<_>>().join("\n")
    }

    fn lines(&self) -> serde_json::Result<Vec<String>> {
        self.suspense.iter().map(serde_json::to_string).collect()
    }
}
