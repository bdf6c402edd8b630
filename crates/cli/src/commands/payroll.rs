//! `paycore payroll`: a named batch of transfers from one account to many wallets 商家转账到零钱.
//!
//! A row's idempotency key is the batch's name and the row's id. So, unlike an import, the file may be sorted, extended or corrected
//! between two runs, and nobody is paid twice.

use std::collections::BTreeSet;
use std::path::PathBuf;

use client::{AccountId, Client, Error, Freshness, Money, Operation, Posted, Request, Subject};
use serde::{Deserialize, Serialize};
use wire::convert::{payroll_key, payroll_name};
use wire::limits::BATCH_REQUESTS_MAX;

use super::context::{CliContext, read_money};
use super::views::{Amount, units};
use app::Invocation;
use app::exit::Failure;
use app::options::Connection;
use app::output::{Paint, Show};

/// Pay many wallets from one account, as a named batch
///
/// Nothing is sent unless every row can be read, the rows add up to --total, and the payer has enough. Then each row is paid or rejected
/// by itself. Running a batch again pays only rows that have no outcome yet; to pay a rejected row, correct it and give it a new id.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore payroll acc_shop wages.csv --batch 2026-12 --total 9000.00 --currency CNY"
)]
pub struct Args {
    /// Who pays: an alias, or an id
    #[arg(value_name = "PAYER")]
    payer: String,
    /// A CSV file with the header id,account,amount and up to 8,192 rows; the id, such as an employee's number, names a row in its batch
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// The batch's name: under it the payer pays each id once
    #[arg(long, value_name = "NAME", value_parser = payroll_name)]
    batch: String,
    /// What all rows must add up to
    #[arg(long, value_name = "AMOUNT")]
    total: String,
    /// The currency, by its code in ISO 4217
    #[arg(long, value_name = "CODE")]
    currency: String,
    /// How to connect to the cluster.
    #[command(flatten)]
    pub reach: Connection,
}

/// A row as it is written.
#[derive(Debug, Deserialize)]
struct Written {
    id: String,
    account: String,
    amount: String,
}

#[derive(Debug)]
struct Row {
    id: String,
    account: AccountId,
    money: Money,
    key: String,
}

/// Runs the command.
pub fn run(args: &Args, around: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(around)?;
    let (payer, total) = (context.account(&args.payer)?, read_money(&args.total, &args.currency)?);
    let rows = read(args, &context)?;
    let shown = |minor| Amount::new(minor, total.currency);
    if sum(&rows) != units(total.amount) {
        let (sum, total) = (shown(sum(&rows)), shown(units(total.amount)));
        return Err(Failure::usage(format!("the rows add up to {sum}, not to {total}")));
    }
    let outcomes = app::block_on(async {
        let client = context.connect().await?;
        check_payer(&client, (payer, total), &rows).await?;
        let request =
            |row: &Row| Request::transfer(payer, row.account, row.money).with_key(&row.key);
        Ok(client.send_batch(&rows.iter().map(request).collect::<Vec<_>>()).await)
    })?;
    let both = || rows.iter().zip(&outcomes);
    context.screen().show(&Report {
        batch: args.batch.clone(),
        total: shown(units(total.amount)),
        paid: shown(sum(both().filter(|(_, outcome)| outcome.is_ok()).map(|(row, _)| row))),
        rows: both().map(RowView::new).collect(),
    })?;
    // The exit code says first whether another run is needed.
    let errors = || outcomes.iter().filter_map(|outcome| outcome.as_ref().err());
    // Only the ledger's own no is final: a row that was turned away before it may have been paid by an earlier run.
    let is_open = |why: &Error| !matches!(why, Error::Rejected { .. });
    let Some(worst) =
        errors().max_by_key(|why| (why.is_unknown(), why.is_retryable(), is_open(why)))
    else {
        return Ok(());
    };
    let hint = if is_open(worst) {
        "run the same command again, with the same ids: no row is paid twice"
    } else {
        "give a corrected row a new id; but KEY_REUSED means that a row was changed after it was sent, and it may have been paid"
    };
    let message = format!("{} of {} rows are not confirmed as paid", errors().count(), rows.len());
    Err(Failure::from(worst.clone()).saying(message).with_hint(hint))
}

fn read(args: &Args, context: &CliContext<'_>) -> Result<Vec<Row>, Failure> {
    let path = args.file.display();
    let file = std::fs::File::open(&args.file).map_err(|why| Failure::io(&path, &why))?;
    let mut reader = csv::ReaderBuilder::new().trim(csv::Trim::All).from_reader(file);
    let (mut rows, mut ids) = (Vec::new(), BTreeSet::new());
    for (number, written) in (1_usize..).zip(reader.deserialize::<Written>()) {
        let wrong = |why: &str| Failure::usage(format!("{path}, row {number}: {why}"));
        if number > BATCH_REQUESTS_MAX {
            return Err(wrong("too many rows for one file"));
        }
        let Written { id, account, amount } = written.map_err(|why| wrong(&why.to_string()))?;
        if !ids.insert(payroll_name(&id).map_err(wrong)?) {
            return Err(wrong("its id is used twice"));
        }
        let money = read_money(&amount, &args.currency).map_err(|why| wrong(why.message()))?;
        let key = payroll_key(&args.batch, &id);
        rows.push(Row { id, account: context.account(&account)?, money, key });
    }
    Ok(rows)
}

fn sum<'a>(rows: impl IntoIterator<Item = &'a Row>) -> i64 {
    rows.into_iter().map(|row| units(row.money.amount)).fold(0, i64::saturating_add)
}

/// A rejection is final, so a batch that the payer plainly cannot pay is not begun. Rows that an earlier run has sent need no money.
async fn check_payer(
    client: &Client,
    (payer, total): (AccountId, Money),
    rows: &[Row],
) -> Result<(), Failure> {
    let account = client.account(payer, Freshness::Linearizable).await?;
    if account.currency != total.currency {
        return Err(Failure::usage(format!("the payer's account is in {}", account.currency)));
    }
    let (available, mut needed) = (account.posted.saturating_sub(account.held), sum(rows));
    let mut rows = rows.iter();
    while needed > available {
        let Some(row) = rows.next() else {
            let [available, needed] =
                [available, needed].map(|minor| Amount::new(minor, total.currency));
            let message = format!("{available} available, {needed} needed; nothing was sent");
            return Err(Failure::coded("INSUFFICIENT", message)
                .with_hint("pay in, and run the same command again"));
        };
        match client.outcome(Subject::Account(payer), Operation::Transfer, &row.key).await {
            Err(why) if why.code() == Some("OUTCOME_NOT_FOUND") => {}
            Ok(_) | Err(Error::Rejected { .. }) => needed = needed.saturating_sub(sum([row])),
            Err(why) => return Err(why.into()),
        }
    }
    Ok(())
}

#[derive(Debug, Serialize)]
struct Report {
    batch: String,
    total: Amount,
    paid: Amount,
    rows: Vec<RowView>,
}

#[derive(Debug, Serialize)]
struct RowView {
    id: String,
    account: String,
    amount: Amount,
    /// `paid`, `paid before`, `not sent`, or a code of the catalogue.
    outcome: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    transfer: Option<String>,
}

impl RowView {
    fn new((row, outcome): (&Row, &Result<Posted, Error>)) -> Self {
        let word = match outcome {
            Ok(posted) if posted.replayed => "paid before",
            Ok(_) => "paid",
            Err(Error::Unreadable(_)) => "OUTCOME_UNKNOWN",
            Err(why) => why.code().unwrap_or("not sent"),
        };
        Self {
            id: row.id.clone(),
            account: row.account.to_string(),
            amount: Amount::new(units(row.money.amount), row.money.currency),
            outcome: word.to_owned(),
            transfer: outcome.as_ref().ok().map(|posted| posted.transfer.to_string()),
        }
    }
}

impl Show for Report {
    fn text(&self, paint: Paint) -> String {
        let line = |RowView { id, account, amount, outcome, .. }: &RowView| {
            format!("{id}  {account}  {amount}  {outcome}")
        };
        let last =
            format!("batch {}: {} of {} paid", paint.bold(&self.batch), self.paid, self.total);
        self.rows.iter().map(line).chain([last]).collect::<Vec<_>>().join("\n")
    }

    fn lines(&self) -> serde_json::Result<Vec<String>> {
        self.rows.iter().map(serde_json::to_string).collect()
    }
}
