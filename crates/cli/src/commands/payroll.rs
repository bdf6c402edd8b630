//! `paycore payroll`: a named batch of transfers from one account to many wallets 商家转账到零钱.
//!
//! The gateway keeps the batch's journal, and compares its rows with earlier payments. This command reads the file, and looks for
//! what only its text or an older release can show (`changed_keys`).

mod changed_keys;
mod report;

use std::collections::BTreeMap;
use std::path::PathBuf;

use client::{AccountId, CheckedPayrollRow, Client, Error, Freshness, Money, Payroll};
use import::history::{ClusterHistory, History, all};
use wire::convert::payroll_name;
use wire::limits::BATCH_REQUESTS_MAX;

use self::report::Report;
use super::context::{CliContext, read_money};
use super::payment_file::{Expected, FileRow, PaymentFile};
use super::views::{Amount, units};
use app::Invocation;
use app::exit::{self, Failure};
use app::output::Screen;
use spreadsheet::{HiddenRows, Options, shown};

/// Pay many wallets from one account, as a named batch
///
/// Nothing is sent unless every row can be read, the rows add up to --total, and the payer has enough money. Each row is then
/// paid or rejected on its own. Running a batch again pays only the rows that its record shows as unpaid, whatever their order or ids, and
/// all runs together never pay more than the total. To pay a rejected row, correct it and give it a new id.
///
/// The run pays nothing if an unpaid row looks like an earlier payment.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore payroll acc_shop examples/wages.csv --batch 2026-12 --total 9000.00 --currency CNY"
)]
pub struct Args {
    /// Paying account, by id or alias
    #[arg(value_name = "PAYER")]
    payer: String,
    /// CSV or .xlsx file with the columns id, account and amount; up to 8,192 rows and 16 MiB
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Name of the batch, such as 2026-12. Each payment keeps it, like an order number
    #[arg(long, value_name = "NAME", value_parser = payroll_name)]
    batch: String,
    /// Amount that the rows must add up to
    #[arg(long, value_name = "AMOUNT")]
    total: String,
    /// ISO 4217 currency code, such as CNY
    #[arg(long, value_name = "CODE")]
    currency: String,
    /// Run all checks and show what would be paid, without paying
    #[arg(long)]
    dry_run: bool,
    /// Pay a row although the payer has paid its account the same amount in the last 5 days
    #[arg(long)]
    allow_repeats: bool,
    #[command(flatten)]
    format: Options,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    let total = read_money(&args.total, &args.currency)?;
    let file = read(args, total, context.screen())?;
    let payer = context.account(&args.payer)?;
    app::block_on(Batch { args, context, payer, total, file }.pay())
}

fn read(args: &Args, total: Money, screen: &Screen) -> Result<PaymentFile, Failure> {
    let Money { amount, currency } = total;
    let expected = Expected {
        titles: ["id", "account"],
        currency,
        rows_max: BATCH_REQUESTS_MAX,
        is_sum_checked: true,
        skips_zero: true,
    };
    let mut file =
        PaymentFile::read(&args.file, &args.format, &expected, screen).map_err(wrong_file)?;
    keep_released_ids(&mut file)?;
    let mut ids = BTreeMap::new();
    for FileRow { number, names: [id, _], .. } in &file.rows {
        let cause = match (payroll_name(id), ids.insert(id, number)) {
            (Err(_), _) => "is not an id; use 1 to 64 bytes without spaces".to_owned(),
            (_, Some(first)) => format!("is also the id of row {first}; give each row its own"),
            (Ok(_), None) => continue,
        };
        return Err(file.locate(
            *number,
            &file.columns[0],
            Failure::usage(format!("`{}` {cause}", shown(id))),
        ));
    }
    let sum = file.rows.iter().map(|row| units(row.amount)).fold(0, i64::saturating_add);
    if sum != units(amount) {
        let [sum, total] = [sum, units(amount)].map(|minor| Amount::new(minor, currency));
        let message =
            format!("{}: the rows add up to {sum}, but --total is {total}", args.file.display());
        return Err(Failure::usage(message)
            .with_hint(format!("correct the file or --total; it was read as {}", file.detected)));
    }
    Ok(file)
}

/// Scripts rely on exit code 64 for a wrong file.
fn wrong_file(why: Failure) -> Failure {
    match why.hint() {
        Some(hint) if why.exit() == exit::BAD_FIELD => {
            Failure::usage(why.message()).with_hint(hint)
        }
        _ => why,
    }
}

/// The first release took an id such as `="001"` literally. Its batches have no journal, so their keys must stay the same.
fn keep_released_ids(file: &mut PaymentFile) -> Result<(), Failure> {
    #[derive(serde::Deserialize)]
    struct Released {
        id: String,
    }
    let reader = csv::ReaderBuilder::new().trim(csv::Trim::All).from_reader(file.source.read()?);
    let mut released = reader.into_deserialize().map_while(Result::ok);
    let mut zero_rows = file.zero_rows.iter().peekable();
    for row in &mut file.rows {
        let skipped = std::iter::from_fn(|| zero_rows.next_if(|zero| **zero < row.number)).count();
        let Some(Released { id }) = released.nth(skipped) else { break };
        if [id.as_str(), id.trim_matches('"')].map(spreadsheet::clean).contains(&row.names[0]) {
            row.names[0] = id;
        }
    }
    Ok(())
}

/// One run of a batch, whose file has been read.
struct Batch<'a> {
    args: &'a Args,
    context: CliContext<'a>,
    payer: AccountId,
    total: Money,
    file: PaymentFile,
}

impl Batch<'_> {
    async fn pay(self) -> Result<(), Failure> {
        let (client, args) = (self.context.connect().await?, self.args);
        let history = ClusterHistory::new(&client);
        let accounts = all(self.file.rows.iter().map(|row| self.resolve(&history, row))).await?;
        self.check_currency(&client).await?;
        self.check_former_payers(&history).await?;
        self.check_ids_without_journal(&history).await?;

        let mut payroll = Payroll::new(self.payer, &args.batch, self.total).whole_batch();
        for (row, account) in self.file.rows.iter().zip(&accounts) {
            payroll = payroll.with_row(&row.names[0], *account, row.amount);
        }
        if args.allow_repeats {
            payroll = payroll.allowing_repeats();
        }
        let show = |outcomes: &[_]| {
            let report = Report::new(args, &self.file, self.total, &accounts, outcomes);
            self.context.screen().show(&report)
        };
        if args.dry_run || self.skips_hidden_rows() || self.file.titles_checked.is_err() {
            let rows = client.check_payroll(&payroll).await.map_err(|why| self.explain(why))?;
            self.check_hidden_matches(&rows)?;
            if rows.iter().all(|row| row.outcome.is_none()) {
                self.file.titles_checked.clone().map_err(wrong_file)?;
            }
            if args.dry_run {
                return show(&Vec::from_iter(rows.into_iter().map(|row| row.outcome)));
            }
        }
        let results = client.send_payroll(&payroll).await;
        if let Some(Err(why)) = results.first()
            && results.iter().all(|result| matches!(result, Err(Error::Refused { .. })))
        {
            return Err(self.explain(why.clone()));
        }
        show(&Vec::from_iter(results.iter().cloned().map(Some)))?;
        report::verdict(&results)
    }

    async fn resolve(&self, history: &impl History, row: &FileRow) -> Result<AccountId, Failure> {
        let (aliases, name) = (self.context.aliases(), &row.names[1]);
        let found = history.meaning(aliases, name).await?;
        found
            .and_then(|account| account.ok_or_else(|| aliases.unknown(name)))
            .map_err(|why| self.file.locate(row.number, &self.file.columns[1], why))
    }

    /// Says the gateway's refusal in terms of the file and the flags.
    fn explain(&self, error: Error) -> Failure {
        let field = match &error {
            Error::Refused { violations, .. } => violations.first().map(|it| it.field.to_string()),
            _ => None,
        };
        let failure = Failure::from(error);
        let Some(field) = field else { return failure };
        let text = failure.message().trim_start_matches(&format!("{field}: "));
        let text = text.replace("set allow_repeats", "pass --allow-repeats");
        let (cause, remedy) = text.split_once("; ").unwrap_or((&text, "correct the file"));
        let cause = format!("{cause}; nothing was paid now");
        if field == "amount.units_minor" {
            return Failure::coded("INSUFFICIENT", cause).with_hint(remedy);
        }
        let failure = Failure::usage(cause).with_hint(remedy);
        let place = field.strip_prefix("rows[").and_then(|it| it.split_once(']')?.0.parse().ok());
        match place.and_then(|place: usize| self.file.rows.get(place)) {
            Some(row) => self.file.locate(row.number, &self.file.columns[1], failure),
            None => failure,
        }
    }

    fn skips_hidden_rows(&self) -> bool {
        self.args.format.hidden_rows == Some(HiddenRows::Skip)
    }

    /// With hidden rows skipped, a row that matches a paid one under another id may be a real
    /// second payment, with the first one hidden.
    fn check_hidden_matches(&self, checked: &[CheckedPayrollRow]) -> Result<(), Failure> {
        let mut rows = self.file.rows.iter().zip(checked);
        let Some((row, _)) = rows.find(|(_, it)| it.has_new_id && self.skips_hidden_rows()) else {
            return Ok(());
        };
        let message = format!(
            "`{}` has the account and amount of an earlier row, which may be hidden; nothing was paid now",
            row.names[0]
        );
        Err(Failure::usage(message)
            .with_hint("keep the batch's earlier rows visible, with their ids"))
    }

    async fn check_currency(&self, client: &Client) -> Result<(), Failure> {
        let currency = client.account(self.payer, Freshness::Linearizable).await?.currency;
        if currency == self.total.currency {
            return Ok(());
        }
        Err(Failure::usage(format!(
            "--currency is {}, but the payer's account is in {currency}",
            self.total.currency
        )))
    }
}
