//! The commands that read lines.

use app::exit::Failure;
use client::credit::CreditLineState;
use client::{Client, Error};

use super::flags::Line;
use super::{export, view};
use crate::commands::context::CliContext;
use crate::commands::list::flags::ListFlags;

#[derive(Debug, clap::Subcommand)]
pub(super) enum Command {
    /// Show a line's available limit, debt and open bills
    #[command(after_help = "Example:\n  paycore credit show acc_lin")]
    Show {
        #[command(flatten)]
        line: Line,
    },
    /// Quote everything that an account owes, dearest first
    #[command(after_help = "Example:\n  paycore credit owed acc_lin")]
    Owed {
        /// Borrower's account alias or id
        #[arg(value_name = "ACCOUNT")]
        account: String,
    },
    /// List a line's bills
    #[command(after_help = "Example:\n  paycore credit bills acc_lin")]
    Bills {
        #[command(flatten)]
        page: ListFlags,
        #[command(flatten)]
        line: Line,
    },
    /// Show a bill with its items
    #[command(after_help = "Example:\n  paycore credit bill acc_lin 1")]
    Bill {
        /// The bill's number
        #[arg(index = 2)]
        number: u32,
        #[command(flatten)]
        line: Line,
    },
    /// List a line's disputes, requests and corrections, with their reasons
    #[command(after_help = "Example:\n  paycore credit cases acc_lin")]
    Cases {
        #[command(flatten)]
        page: ListFlags,
        #[command(flatten)]
        line: Line,
    },
    /// Show a plan's schedule and annual rate
    #[command(after_help = "Example:\n  paycore credit plan acc_lin 1")]
    Plan {
        /// The plan's number
        #[arg(index = 2)]
        plan: u32,
        #[command(flatten)]
        line: Line,
    },
    /// List a line's purchases, draws, refunds and repayments
    #[command(after_help = "Example:\n  paycore credit statement acc_lin")]
    Statement {
        #[command(flatten)]
        page: ListFlags,
        #[command(flatten)]
        line: Line,
    },
    /// List a line's credit record
    #[command(after_help = "Example:\n  paycore credit record acc_lin")]
    Record {
        #[command(flatten)]
        page: ListFlags,
        #[command(flatten)]
        line: Line,
    },
    /// List the tenant's lines
    #[command(after_help = "Example:\n  paycore credit list --state suspended")]
    List {
        /// Only this account's lines
        #[arg(long)]
        account: Option<String>,
        /// Only lines in this state: active, suspended, frozen, closed-with-debt or closed
        #[arg(long, value_parser = state)]
        state: Option<CreditLineState>,
        #[command(flatten)]
        page: ListFlags,
    },
    /// Export every line and its credit record for a bureau, as CSV or JSON lines
    #[command(after_help = "Example:\n  paycore credit export -o jsonl")]
    Export,
}

fn state(text: &str) -> Result<CreditLineState, &'static str> {
    let name = format!("CREDIT_LINE_STATE_{}", text.to_uppercase().replace('-', "_"));
    CreditLineState::from_str_name(&name)
        .ok_or("use active, suspended, frozen, closed-with-debt or closed")
}

impl Command {
    pub(super) fn run(&self, context: &CliContext<'_>) -> Result<(), Failure> {
        let screen = context.screen();
        match self {
            Self::Show { line } => {
                let line = line.id(context)?;
                screen.show(&view::line(&ask(context, async |it| it.credit_line(line).await)?))
            }
            Self::Owed { account, .. } => {
                let account = context.account(account)?;
                screen.show(&view::debts(&ask(context, async |it| it.credit_debts(account).await)?))
            }
            Self::Plan { plan, line } => {
                let line = line.id(context)?;
                screen
                    .show(&view::plan(&ask(context, async |it| it.credit_plan(line, *plan).await)?))
            }
            Self::Bills { page, line } => {
                let line = line.id(context)?;
                let page = ask(context, async |it| it.credit_bills(line, &page.query()).await)?;
                ListFlags::show(screen, &page, view::BILLS, view::bill_row)
            }
            Self::Bill { number, line } => {
                let line = line.id(context)?;
                let bill = ask(context, async |it| it.credit_bill(line, *number).await)?;
                screen.show(&view::itemized(&bill))
            }
            Self::Cases { page, line } => {
                let line = line.id(context)?;
                let page = ask(context, async |it| it.credit_cases(line, &page.query()).await)?;
                ListFlags::show(screen, &page, view::CASES, view::case_row)
            }
            Self::Statement { page, line } => {
                let line = line.id(context)?;
                let page =
                    ask(context, async |it| it.credit_activities(line, &page.query()).await)?;
                ListFlags::show(screen, &page, view::ACTIVITIES, view::activity_row)
            }
            Self::Record { page, line } => {
                let line = line.id(context)?;
                let page = ask(context, async |it| it.credit_marks(line, &page.query()).await)?;
                ListFlags::show(screen, &page, view::MARKS, view::mark_row)
            }
            Self::List { account, state, page, .. } => {
                let account = account.as_ref().map(|name| context.account(name)).transpose()?;
                let page = ask(context, async |it| {
                    page.search(async |query| it.credit_lines(account, *state, query).await).await
                })?;
                ListFlags::show(screen, &page, view::LINES, view::line_row)
            }
            Self::Export => app::block_on(export::run(context)),
        }
    }
}

pub(super) fn ask<T>(
    context: &CliContext<'_>,
    call: impl AsyncFnOnce(Client) -> Result<T, Error>,
) -> Result<T, Failure> {
    app::block_on(async { Ok(call(context.connect().await?).await?) })
}
