//! The commands for credit applications, and for amending a mark in the credit record.

use app::exit::Failure;
use app::options::KeyArg;
use client::credit::{CreditApplication, CreditApplicationState, NewApplication};
use client::{AccountId, Client, Freshness, Money};
use serde_json::Value;
use transcode::to_json;
use wire::convert::account_name;

use super::flags::{Change, Line};
use super::read::ask;
use super::view::{joined, money, word};
use crate::commands::api_view::{View, field, id};
use crate::commands::context::{CliContext, read_money};
use crate::commands::list::flags::ListFlags;
use crate::commands::views::Done;

const COLUMNS: [&str; 7] = ["account", "id", "product", "state", "limit", "answer by", "reasons"];

#[derive(Debug, clap::Subcommand)]
pub(super) enum Command {
    /// Apply for a credit line. The answer is granted, referred to the lender, or refused
    #[command(after_help = "Example:\n  paycore credit apply acc_lin --born 1990-05-17")]
    Apply {
        /// Date of birth, as YYYY-MM-DD
        #[arg(long, value_name = "DATE")]
        born: String,
        /// Ask for no more than this limit
        #[arg(long, value_name = "AMOUNT")]
        limit: Option<String>,
        /// Billing day, 1 to 31
        #[arg(long, value_name = "DAY", default_value_t = 1)]
        bill_day: u8,
        #[command(flatten)]
        on: Change,
    },
    /// Show an application and its reasons
    #[command(after_help = "Example:\n  paycore credit application acc_lin")]
    Application {
        /// The application's id [default: the newest for the product]
        #[arg(index = 2)]
        id: Option<String>,
        #[command(flatten)]
        line: Line,
    },
    /// List the tenant's applications
    #[command(after_help = "Example:\n  paycore credit applications --state referred")]
    Applications {
        /// Only this account's applications
        #[arg(long)]
        account: Option<String>,
        /// Only applications in this state: referred, granted, refused or assessing
        #[arg(long, value_parser = state)]
        state: Option<CreditApplicationState>,
        #[command(flatten)]
        page: ListFlags,
    },
    /// Grant or refuse a referred application (lender only)
    #[command(
        after_help = "Example:\n  paycore credit decide acc_lin --limit 3000 --decision review-7"
    )]
    Decide {
        /// The application's id [default: the newest referred one for the product]
        #[arg(index = 2)]
        id: Option<String>,
        /// Grant this limit
        #[arg(long, value_name = "AMOUNT", required_unless_present = "refuse")]
        limit: Option<String>,
        /// Refuse the application
        #[arg(long, conflicts_with = "limit")]
        refuse: bool,
        /// Id of the lender's decision, for the credit record
        #[arg(long, value_name = "ID")]
        decision: String,
        #[command(flatten)]
        on: Change,
    },
    /// Withdraw a mark of the credit record, or correct its amount. Needs --reason (lender only)
    #[command(
        after_help = "Example:\n  paycore credit amend acc_lin mk_1a2f3c0d400-39-2 --withdraw --reason 'The bank was late'"
    )]
    Amend {
        /// The mark's id in `paycore credit record`
        #[arg(index = 2)]
        mark: String,
        /// Correct the mark to this amount
        #[arg(long, value_name = "AMOUNT")]
        amount: Option<String>,
        /// Withdraw the mark
        #[arg(long, conflicts_with = "amount")]
        withdraw: bool,
        #[command(flatten)]
        on: Change,
    },
}

fn state(text: &str) -> Result<CreditApplicationState, &'static str> {
    let name = format!("CREDIT_APPLICATION_STATE_{}", text.to_uppercase());
    CreditApplicationState::from_str_name(&name)
        .ok_or("use referred, granted, refused or assessing")
}

impl Command {
    pub(super) fn run(&self, context: &CliContext<'_>) -> Result<(), Failure> {
        let screen = context.screen();
        match self {
            Self::Apply { born, limit, bill_day, on } => {
                let key = key_of(&on.key, context);
                let new = NewApplication::new(on.line.id(context)?, born);
                let mut new = new.with_key(key).with_bill_day(*bill_day);
                let limit = amount(limit.as_ref(), on, context)?;
                if let Some(limit) = limit {
                    new = new.with_limit(limit);
                }
                let applied = ask(context, async |it| it.apply_for_credit(&new).await);
                let currency = limit.map(|it| it.currency);
                screen.show(&view(&applied.map_err(|failure| failure.in_currency(currency))?))
            }
            Self::Application { id, line } => {
                let name = find(id.as_ref(), line, None, context)?;
                screen.show(&view(&ask(context, async |it| it.credit_application(&name).await)?))
            }
            Self::Applications { account, state, page, .. } => {
                let account = account.as_ref().map(|name| context.account(name)).transpose()?;
                let list = async |it: Client| {
                    page.search(async |query| it.credit_applications(account, *state, query).await)
                        .await
                };
                ListFlags::show(screen, &ask(context, list)?, COLUMNS, row)
            }
            Self::Decide { id, limit, decision, on, .. } => {
                let referred = Some(CreditApplicationState::Referred);
                let name = &find(id.as_ref(), &on.line, referred, context)?;
                let limit = amount(limit.as_ref(), on, context)?;
                let send = async |client: &Client, key: &str| {
                    client.decide_credit_application(key, name, limit, decision).await
                };
                app::block_on(async {
                    let sent = context.send_new(limit.map(|it| it.currency), &on.key, send).await?;
                    screen.show(&view(&sent.client.credit_application(name).await?))
                })
            }
            Self::Amend { amount: None, withdraw: false, .. } => {
                Err(Failure::usage("add --amount to correct the mark, or --withdraw"))
            }
            Self::Amend { mark, amount: corrected, on, .. } => {
                let reason = context.credentials().reason.as_ref();
                let reason = reason.ok_or_else(|| {
                    Failure::usage("add --reason, which says why the mark is wrong")
                })?;
                let name = &on.line.id(context)?.mark_name(id(mark));
                let corrected = amount(corrected.as_ref(), on, context)?;
                let send = async |client: &Client, key: &str| {
                    client.amend_credit_mark(key, name, corrected, reason).await
                };
                app::block_on(async {
                    let sent =
                        context.send_new(corrected.map(|it| it.currency), &on.key, send).await?;
                    screen.show(&Done::new("credit", &sent))
                })
            }
        }
    }
}

/// A generated key is printed, so that an interrupted command can be repeated.
fn key_of(key: &KeyArg, context: &CliContext<'_>) -> String {
    key.idempotency_key.clone().unwrap_or_else(|| {
        let made = client::new_key();
        if !context.screen().progress_is_live() {
            context.screen().say(format_args!("idempotency key {made}"));
        }
        made
    })
}

fn amount(
    text: Option<&String>,
    on: &Change,
    context: &CliContext<'_>,
) -> Result<Option<Money>, Failure> {
    let Some(text) = text else { return Ok(None) };
    let account = on.line.id(context)?.account;
    let wallet = async |client: Client| client.account(account, Freshness::Linearizable).await;
    let code = match &on.currency {
        Some(code) => code,
        None => ask(context, wallet)?.currency.code(),
    };
    read_money(text, code).map(Some)
}

/// The resource name of the given application, or else of the line's newest application in `state`.
fn find(
    given: Option<&String>,
    line: &Line,
    state: Option<CreditApplicationState>,
    context: &CliContext<'_>,
) -> Result<String, Failure> {
    let is_guess = state.is_some() && line.product.is_none();
    let line = line.id(context)?;
    let account: AccountId = line.account;
    if let Some(given) = given {
        return Ok(format!("{}/credit-applications/{}", account_name(account), id(given)));
    }
    let query = client::ListQuery::default();
    let page = ask(context, async |it| it.credit_applications(Some(account), state, &query).await)?;
    if is_guess && page.items.len() > 1 {
        return Err(Failure::usage(
            "the account has several referred applications; add --product, or the ID of one",
        ));
    }
    let found = page.items.into_iter().find(|it| it.product == line.product);
    found.map(|it| it.name).ok_or_else(|| {
        let which = if state.is_some() { "referred application" } else { "application" };
        Failure::coded("ORDER_NOT_FOUND", format!("{account} has no {which} for {}", line.product))
            .with_hint("`paycore credit applications` lists them")
    })
}

fn row(application: &CreditApplication) -> (Value, [String; 7]) {
    let json = to_json(application);
    let reasons = json.get("reasons").and_then(Value::as_array).into_iter().flatten();
    let is_referred = application.state() == CreditApplicationState::Referred;
    let cells = [
        id(&application.account).to_owned(),
        id(&application.name).to_owned(),
        application.product.clone(),
        word(&json, "state"),
        money(&application.limit),
        if is_referred { field(&json, "due_time").to_string() } else { String::new() },
        joined(reasons.filter_map(Value::as_str).map(|it| it.replace('_', " "))),
    ];
    (json, cells)
}

fn view(application: &CreditApplication) -> View {
    let (json, [_, id, product, state, limit, answer_by, reasons]) = row(application);
    let CreditApplication { payments, income, table_version, decision_id, .. } = application;
    let has_limit = client::credit::minor(application.limit.as_ref()) > 0;
    let rows = [
        ("limit", if has_limit { limit } else { String::new() }),
        ("reasons", reasons),
        ("six months", format!("payments {}, income {}", money(payments), money(income))),
        ("table", format!("credit.{product}, version {table_version}")),
        ("answer by", answer_by),
        ("decision", decision_id.clone()),
    ];
    let rows = rows.iter().filter(|(_, text)| !text.is_empty());
    let rows: Vec<_> = rows.map(|(label, text)| format!("  {label:<10} {text}")).collect();
    View { json, text: format!("{id} · {product} · {state}\n{}", rows.join("\n")) }
}
