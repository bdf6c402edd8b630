//! `paycore statement`: an account's postings, newest first, page by page.

use clap::{ValueEnum, value_parser};
use client::RepaymentKind;
use comfy_table::{CellAlignment, ContentArrangement, Table, presets};
use jiff::Timestamp;
use ledger::{AccountId, Currency, Time, ValueDate};
use serde::Serialize;
use wire::convert::{account_name, value_date_text};
use wire::limits::PAGE_SIZE_MAX;
use wire::proto::v1;

use super::annotation::AnnotationView;
use super::context::CliContext;
use super::repayment::word_of_kind;
use super::views::Amount;
use app::Invocation;
use app::exit::{Failure, UNKNOWN};
use app::output::{Format, Paint, Show, time};

/// List an account's postings, newest first
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore statement acc_lin --limit 50")]
pub struct Args {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Maximum number of postings
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = value_parser!(u32).range(1..=i64::from(PAGE_SIZE_MAX)))]
    limit: u32,
    /// Continue from this cursor, printed with the previous page
    #[arg(long, value_name = "CURSOR")]
    cursor: Option<String>,
    /// List only postings at or after this time, such as 2026-12-01T00:00:00+08:00
    #[arg(long, value_name = "TIME")]
    since: Option<Timestamp>,
    /// List only postings before this time
    #[arg(long, value_name = "TIME")]
    until: Option<Timestamp>,
    /// List only postings of this kind
    #[arg(long, value_enum)]
    kind: Option<Kind>,
    /// List only card postings of this kind, including returned money
    #[arg(long, value_enum, value_name = "KIND")]
    repayment_kind: Option<ByCard>,
    /// Order the postings by value date, and show the balance by value date
    #[arg(long, conflicts_with_all = ["since", "until", "kind", "repayment_kind", "stale_ok"])]
    by_value_date: bool,
    /// First value date to list, such as 2026-11-01
    #[arg(long, value_name = "DATE", requires = "by_value_date")]
    from: Option<ValueDate>,
    /// Last value date to list
    #[arg(long, value_name = "DATE", requires = "by_value_date")]
    to: Option<ValueDate>,
    /// Allow a stale read
    #[arg(long)]
    stale_ok: bool,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Kind {
    /// An opening balance
    Opening,
    /// A transfer
    Transfer,
    /// A posted hold
    Post,
    /// A reversal of a transfer
    Reversal,
    /// A transfer returned by the payee's shard
    Return,
    /// A red envelope sent or claimed
    Envelope,
    /// An offer sent or accepted
    Offer,
    /// A payment to or from a card
    Repayment,
    /// A payment to or from a charge
    Charge,
    /// Money returned to the payer of an envelope, offer, repayment or charge
    Refund,
    /// Unclaimed funds that could not be credited earlier
    Unclaimed,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum ByCard {
    /// From a card into the account
    TopUp,
    /// From the account to a card
    Withdrawal,
    /// A credit card repayment
    Repayment,
    /// A payment by card
    Payment,
    /// A refund to a card
    Refund,
}

impl Args {
    /// This command line without `--cursor`, for the hint about the next page.
    fn again(&self) -> String {
        let mut words = format!("paycore statement {} --limit {}", self.account, self.limit);
        for (flag, time) in [("since", self.since), ("until", self.until)] {
            words.extend(time.map(|time| format!(" --{flag} {time}")));
        }
        words.extend(self.by_value_date.then_some(" --by-value-date"));
        for (flag, date) in [("from", self.from), ("to", self.to)] {
            words.extend(date.map(|date| format!(" --{flag} {date}")));
        }
        let kind = self.kind.and_then(|kind| kind.to_possible_value());
        words.extend(kind.map(|kind| format!(" --kind {}", kind.get_name())));
        let kind = self.repayment_kind.and_then(|kind| kind.to_possible_value());
        words.extend(kind.map(|kind| format!(" --repayment-kind {}", kind.get_name())));
        words
    }
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    let account = context.account(&args.account)?;
    let page = app::block_on(page(args, account, &context))?;
    let screen = context.screen();
    let statement = Statement::read(account, &page, &context)
        .ok_or_else(|| Failure::new(UNKNOWN, "the server's postings cannot be read"))?;
    screen.show(&statement)?;
    // `-o json` has the cursor as a field, so it needs no hint.
    if let (Some(cursor), Format::Table | Format::Jsonl) = (&statement.next_cursor, screen.format())
    {
        screen.say(format_args!("more: {} --cursor {cursor}", args.again()));
    }
    Ok(())
}

/// Fetches one raw page, because the SDK's statement stream hides the cursor. With a filter, pages
/// without a match are skipped.
async fn page(
    args: &Args,
    account: AccountId,
    context: &CliContext<'_>,
) -> Result<v1::ListPostingsResponse, Failure> {
    let client = context.connect().await?;
    let kind = match args.kind {
        None => v1::JournalKind::Unspecified,
        Some(Kind::Opening) => v1::JournalKind::Opening,
        Some(Kind::Transfer) => v1::JournalKind::Transfer,
        Some(Kind::Post) => v1::JournalKind::Post,
        Some(Kind::Reversal) => v1::JournalKind::Reversal,
        Some(Kind::Return) => v1::JournalKind::Return,
        Some(Kind::Envelope) => v1::JournalKind::Envelope,
        Some(Kind::Offer) => v1::JournalKind::Offer,
        Some(Kind::Repayment) => v1::JournalKind::Repayment,
        Some(Kind::Charge) => v1::JournalKind::Charge,
        Some(Kind::Refund) => v1::JournalKind::Refund,
        Some(Kind::Unclaimed) => v1::JournalKind::Unclaimed,
    };
    let repayment_kind = match args.repayment_kind {
        None => v1::RepaymentKind::Unspecified,
        Some(ByCard::TopUp) => v1::RepaymentKind::TopUp,
        Some(ByCard::Withdrawal) => v1::RepaymentKind::Withdrawal,
        Some(ByCard::Repayment) => v1::RepaymentKind::Repayment,
        Some(ByCard::Payment) => v1::RepaymentKind::Payment,
        Some(ByCard::Refund) => v1::RepaymentKind::Refund,
    };
    let mut request = v1::ListPostingsRequest {
        parent: account_name(account),
        page_size: i32::try_from(args.limit).unwrap_or(i32::MAX),
        page_token: args.cursor.clone().unwrap_or_default(),
        stale_ok: args.stale_ok,
        since_time: args.since.map(|at| app::system_time(at).into()),
        until_time: args.until.map(|at| app::system_time(at).into()),
        kind: kind.into(),
        repayment_kind: repayment_kind.into(),
    };
    loop {
        let page = if args.by_value_date {
            let request = v1::ListValuePostingsRequest {
                parent: request.parent.clone(),
                page_size: request.page_size,
                page_token: request.page_token.clone(),
                from: value_date_text(args.from),
                to: value_date_text(args.to),
            };
            client.value_page(request).await?
        } else {
            client.page(request.clone()).await?
        };
        if !page.postings.is_empty() || page.next_page_token.is_empty() {
            return Ok(page);
        }
        request.page_token = page.next_page_token;
    }
}

#[derive(Debug, Serialize)]
struct Statement {
    account: String,
    data: Vec<Line>,
    next_cursor: Option<String>,
    has_more: bool,
}

#[derive(Debug, Serialize)]
struct Line {
    post_time: String,
    transfer: String,
    leg: u32,
    side: &'static str,
    kind: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    repayment_kind: Option<&'static str>,
    amount: Amount,
    balance: Amount,
    #[serde(skip_serializing_if = "Option::is_none")]
    value_date: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value_balance: Option<Amount>,
    counter_account: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    reverses: Option<String>,
    #[serde(flatten)]
    annotation: AnnotationView,
    #[serde(skip)]
    counter: String,
}

impl Statement {
    /// Converts a page. `None` if it is malformed.
    fn read(
        account: AccountId,
        page: &v1::ListPostingsResponse,
        context: &CliContext<'_>,
    ) -> Option<Self> {
        let data = page.postings.iter().map(|posting| Line::read(posting, context));
        let next_cursor = Some(page.next_page_token.clone()).filter(|token| !token.is_empty());
        Some(Self {
            account: account.to_string(),
            data: data.collect::<Option<_>>()?,
            has_more: next_cursor.is_some(),
            next_cursor,
        })
    }
}

impl Line {
    fn read(posting: &v1::Posting, context: &CliContext<'_>) -> Option<Self> {
        let id = |name: &str| name.rsplit('/').next().unwrap_or(name).to_owned();
        let amount = |money: Option<&v1::Money>| {
            let money = money?;
            Some(Amount::new(money.units_minor, Currency::from_code(&money.currency_code).ok()?))
        };
        let side = match posting.side() {
            v1::Side::Unspecified => return None,
            v1::Side::Debit => "debit",
            v1::Side::Credit => "credit",
        };
        let kind = match posting.kind() {
            v1::JournalKind::Unspecified => return None,
            _ if posting.exact_kind == "credit" => "credit",
            _ if posting.exact_kind == "service_order" => "service_order",
            v1::JournalKind::Opening => "opening",
            v1::JournalKind::Transfer => "transfer",
            v1::JournalKind::Post => "post",
            v1::JournalKind::Reversal => "reversal",
            v1::JournalKind::Return => "return",
            v1::JournalKind::Envelope => "envelope",
            v1::JournalKind::Offer => "offer",
            v1::JournalKind::Repayment => "repayment",
            v1::JournalKind::Charge => "charge",
            v1::JournalKind::Refund => "refund",
            v1::JournalKind::Unclaimed => "unclaimed",
        };
        // A statement names a service order as an account.
        let exact =
            wire::convert::read_counter(&posting.counter_account).map(wire::convert::counter_name);
        let counter_account = id(exact.as_ref().unwrap_or(&posting.counter_account));
        let named = counter_account.parse::<AccountId>().ok().map(|account| context.name(account));
        Some(Self {
            post_time: time(read_time(posting.post_time.as_ref()?)?),
            transfer: id(&posting.transfer),
            leg: posting.leg,
            side,
            kind,
            repayment_kind: RepaymentKind::read(posting.repayment_kind()).map(word_of_kind),
            amount: amount(posting.amount.as_ref())?,
            balance: amount(posting.balance.as_ref())?,
            value_date: Some(posting.value_date.clone()).filter(|date| !date.is_empty()),
            value_balance: amount(posting.value_balance.as_ref()),
            reverses: Some(id(&posting.reverses)).filter(|transfer| !transfer.is_empty()),
            annotation: AnnotationView::new(&posting.memo, &posting.metadata),
            counter: named.unwrap_or_else(|| counter_account.clone()),
            counter_account,
        })
    }
}

impl Show for Statement {
    fn text(&self, paint: Paint) -> String {
        if self.data.is_empty() {
            return paint.dim("no postings");
        }
        let mut table = Table::new();
        table.load_style(presets::NOTHING).set_content_arrangement(ContentArrangement::Disabled);
        let has_memos = self.data.iter().any(|line| line.annotation.brief().is_some());
        let has_dates = self.data.iter().any(|line| line.value_date.is_some());
        table.set_header(has_dates.then_some("value date").into_iter().chain([
            "time",
            "transfer",
            "kind",
            "debit",
            "credit",
            "balance",
            "other account",
            if has_memos { "memo" } else { "" },
        ]));
        for line in &self.data {
            let amount = line.amount.to_string();
            let (debit, credit) = if line.side == "debit" {
                (amount, String::new())
            } else {
                (String::new(), amount)
            };
            let kind = match &line.reverses {
                Some(transfer) => format!("{} of {transfer}", line.kind),
                None => reason(line.kind, line.repayment_kind),
            };
            let date = has_dates.then(|| line.value_date.clone().unwrap_or_default());
            table.add_row(date.into_iter().chain([
                line.post_time.clone(),
                line.transfer.clone(),
                kind,
                debit,
                credit,
                line.value_balance.as_ref().unwrap_or(&line.balance).to_string(),
                line.counter.clone(),
                line.annotation.brief().unwrap_or_default(),
            ]));
        }
        for column in if has_dates { [4, 5, 6] } else { [3, 4, 5] } {
            if let Some(column) = table.column_mut(column) {
                column.set_cell_alignment(CellAlignment::Right);
            }
        }
        table.trim_fmt()
    }

    fn lines(&self) -> serde_json::Result<Vec<String>> {
        self.data.iter().map(serde_json::to_string).collect()
    }
}

/// A posting's reason for display, such as `top-up` or `refund of withdrawal`.
pub(super) fn reason(kind: &str, repayment_kind: Option<&str>) -> String {
    match repayment_kind {
        Some(what) if kind == "repayment" => what.to_owned(),
        Some(what) => format!("{kind} of {what}"),
        None => kind.to_owned(),
    }
}

fn read_time(stamp: &prost_types::Timestamp) -> Option<Time> {
    let whole = u64::try_from(stamp.seconds).ok()?.checked_mul(1_000)?;
    let part = u64::try_from(stamp.nanos).ok()?.checked_div(1_000_000)?;
    whole.checked_add(part).map(Time)
}
