//! `paycore repayment suspense`: what was booked to suspense and is not cleared.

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
struct Case {
    reference: String,
    /// With its bank; empty when it is another tenant's.
    card: String,
    amount: Amount,
    /// Whether somebody owes it; otherwise it is owed to somebody.
    collect: bool,
    book_time: String,
}

impl From<SuspenseCase> for Case {
    fn from(case: SuspenseCase) -> Self {
        Self {
            reference: case.reference,
            card: case.card,
            amount: Amount::new(case.amount, case.currency),
            collect: case.is_collected,
            book_time: time(case.booked_at),
        }
    }
}

pub(super) fn run(invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    app::block_on(async {
        let (client, mut cases) = (context.connect().await?, Vec::<SuspenseCase>::new());
        // The audit says which currencies there are.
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
        let line = |Case { reference, card, amount, collect, book_time }: &Case| {
            let next = if *collect { "to be collected" } else { "to be paid out" };
            format!("{book_time}  {reference}  {amount}  {next}  {card}")
        };
        self.suspense.iter().map(line).collect::<Vec<_>>().join("\n")
    }

    fn lines(&self) -> serde_json::Result<Vec<String>> {
        self.suspense.iter().map(serde_json::to_string).collect()
    }
}
