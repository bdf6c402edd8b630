//! `paycore repayment list`: what went from and to an account's cards.

use client::EventId;
use serde::Serialize;

use super::super::context::CliContext;
use super::RepaymentView;
use app::exit::Failure;
use app::output::{Paint, Show};

/// List an account's repayments, top-ups, withdrawals and card payments
///
/// Lists the oldest first, each with its current status. Includes card-to-card payments, which do not appear on
/// statements.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore repayment list acc_lin")]
pub(super) struct Args {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// List only payments from or to this card (label or resource name)
    #[arg(long, value_name = "CARD")]
    card: Option<String>,
    /// Continue after this event id, printed by the previous call
    #[arg(long, value_name = "EVENT")]
    after: Option<EventId>,
    /// Stop after N results; the last page is printed in full, so there may be more than N
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = clap::value_parser!(u16).range(1..))]
    limit: u16,
}

#[derive(Debug, Serialize)]
struct Listed {
    repayments: Vec<RepaymentView>,
    /// What `--after` takes, where there may be more.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_after: Option<String>,
}

pub(super) fn run(args: &Args, context: &CliContext<'_>) -> Result<(), Failure> {
    let account = context.account(&args.account)?;
    app::block_on(async {
        let client = context.connect().await?;
        let card = match &args.card {
            Some(card) => Some(crate::commands::card::find(&client, account, card).await?),
            None => None,
        };
        let (mut repayments, mut after) = (Vec::new(), args.after);
        loop {
            let page = client.repayments(account, card, after).await?;
            repayments.extend(page.repayments.iter().map(|one| RepaymentView::new(one, context)));
            after = page.next;
            if after.is_none() || repayments.len() >= usize::from(args.limit) {
                let next_after = after.map(|after| after.to_string());
                return context.screen().show(&Listed { repayments, next_after });
            }
        }
    })
}

impl Show for Listed {
    fn text(&self, _: Paint) -> String {
        let line = |one: &RepaymentView| {
            let RepaymentView { repayment, kind, amount, state, .. } = one;
            let began = one.progress.first().map_or("", |first| first.reach_time.as_str());
            let card = if one.card.is_empty() { &one.from_card } else { &one.card };
            format!("{began}  {repayment}  {kind:<10}  {amount}  {state:<9}  {card}")
        };
        let none = self.repayments.is_empty().then(|| "no repayments".to_owned());
        let more =
            self.next_after.iter().map(|after| format!("there may be more: --after {after}"));
        self.repayments.iter().map(line).chain(none).chain(more).collect::<Vec<_>>().join("\n")
    }

    fn lines(&self) -> serde_json::Result<Vec<String>> {
        self.repayments.iter().map(serde_json::to_string).collect()
    }
}
