//! `paycore payroll`: a named batch of transfers from one account to many wallets 商家转账到零钱.
//!
//! A row's idempotency key is the batch's name and the row's id. Spreadsheets change ids, so the batch also has a `journal` in
//! the cluster, and each run first matches its rows with the earlier ones (`plan`).

mod journal;
mod plan;
mod repeats;
mod report;
mod spelling;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use client::{AccountId, Client, Freshness, Money, Request};
use import::alias_trail::AliasTrail;
use import::history::{ClusterHistory, History, Outcome, all};
use wire::convert::{payroll_key, payroll_name};
use wire::limits::BATCH_REQUESTS_MAX;

use self::journal::{Journal, Row};
use self::plan::{PaidAgain, Plan, Step};
use self::report::Report;
use super::context::{CliContext, read_money};
use super::payment_file::{Expected, FileRow, PaymentFile};
use super::views::{Amount, units};
use app::Invocation;
use app::exit::{self, Failure};
use app::output::Screen;
use spreadsheet::{HiddenRows, Options, plain, shown};

/// Pay many wallets from one account, as a named batch
///
/// Nothing is sent unless every row can be read, the rows add up to --total, and the payer has enough money. Each row is then
/// paid or rejected on its own. Running a batch again pays only its unpaid rows, even if their order or ids have changed, and
/// all runs together never pay more than the total. To pay a rejected row, correct it and give it a new id.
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
    /// Name of the batch, such as 2026-12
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
        let (client, batch) = (self.context.connect().await?, &self.args.batch);
        let history = ClusterHistory::new(&client);
        let rows = all(self.file.rows.iter().map(|row| self.resolve(&history, row))).await?;
        let journal = Journal::read(&history, self.payer, batch).await?;
        let ids: BTreeSet<&str> =
            rows.iter().chain(&journal.rows).map(|row| row.id.as_str()).collect();
        let outcome =
            async |id| Ok((id, history.outcome(self.payer, &payroll_key(batch, id)).await?));
        let outcomes = all(ids.into_iter().map(outcome)).await?.into_iter().collect();
        let plan =
            Plan::new(&rows, &journal.rows, &outcomes).map_err(|again| self.paid_again(&again))?;
        let scope = format!("payroll {}", plain(batch));
        let trail = AliasTrail::read(
            &history,
            self.context.aliases(),
            &scope,
            &self.args.payer,
            self.payer,
        )
        .await?;
        if let Some(trail) = trail.as_ref().filter(|_| plan.to_pay() > 0) {
            self.check_former_payers(&history, trail, &rows).await?;
        }
        self.check_hidden_matches(&plan)?;
        self.check_total(&plan, &journal)?;
        self.check_payer(&client, plan.to_pay()).await?;
        self.check_ids(&history, &plan, &outcomes).await?;
        let is_begun = outcomes.values().any(|outcome| *outcome != Outcome::Unused);
        if !is_begun {
            self.file.titles_checked.clone().map_err(wrong_file)?;
        }
        self.claim_name(&history, is_begun).await?;
        self.check_recent_payments(&history, &plan).await?;
        Box::pin(self.claim_rows(&history, &plan)).await?;

        let mut results = Vec::new();
        if !self.args.dry_run {
            if let Some(trail) = &trail {
                trail.record(&history).await?;
            }
            if !plan.new_rows.is_empty() {
                journal.append(&history, units(self.total.amount), &plan.new_rows).await?;
            }
            let request = |Step { row, id, .. }: &Step<'_>| {
                let money = Money { amount: row.amount, ..self.total };
                Request::transfer(self.payer, row.account, money)
                    .with_key(payroll_key(batch, id))
                    .with_batch(batch)
            };
            results = client.send_batch(&plan.steps.iter().map(request).collect::<Vec<_>>()).await;
        }
        self.context.screen().show(&Report::new(
            batch,
            &self.file,
            self.total,
            &plan.steps,
            &results,
        ))?;
        report::verdict(&results)
    }

    async fn resolve(&self, history: &impl History, row: &FileRow) -> Result<Row, Failure> {
        let [id, name] = &row.names;
        let aliases = self.context.aliases();
        let found = history.meaning(aliases, name).await?;
        let account = found
            .and_then(|account| account.ok_or_else(|| aliases.unknown(name)))
            .map_err(|why| self.file.locate(row.number, &self.file.columns[1], why))?;
        Ok(Row { id: id.clone(), account, amount: row.amount })
    }

    /// Keys and journals belong to the paying account, so another account under the same alias would pay every row again.
    async fn check_former_payers(
        &self,
        history: &impl History,
        trail: &AliasTrail,
        rows: &[Row],
    ) -> Result<(), Failure> {
        let Args { batch, payer: alias, .. } = self.args;
        for &former in &trail.former {
            let journal = Journal::read(history, former, batch).await?;
            let keys: BTreeSet<_> =
                rows.iter().chain(&journal.rows).map(|row| payroll_key(batch, &row.id)).collect();
            let outcomes = all(keys.iter().map(|key| history.outcome(former, key))).await?;
            if outcomes.iter().any(|outcome| matches!(outcome, Outcome::Paid(..))) {
                let message = format!(
                    "batch {batch} was paid from {former}, but `{alias}` has moved to {}; nothing was paid now",
                    self.payer
                );
                let hint = format!(
                    "to finish the batch, give {former} as the payer; for other payments, use another --batch"
                );
                return Err(Failure::usage(message).with_hint(hint));
            }
        }
        Ok(())
    }

    fn paid_again(&self, PaidAgain { index, earlier }: &PaidAgain<'_>) -> Failure {
        let (account, amount) =
            (self.context.name(earlier.account), self.amount(units(earlier.amount)));
        let message = format!(
            "this batch has already sent {amount} to {account}, under the id `{}`; nothing was paid now",
            earlier.id
        );
        let failure = Failure::usage(message).with_hint(
            "restore the row's amount; to pay more, add a second row for the difference",
        );
        self.file.locate(
            self.file.rows.get(*index).map_or(0, |row| row.number),
            &self.file.columns[1],
            failure,
        )
    }

    /// With hidden rows skipped, a row that matches a paid one under another id may be a real
    /// second payment, with the first one hidden.
    fn check_hidden_matches(&self, plan: &Plan<'_>) -> Result<(), Failure> {
        if self.args.format.hidden_rows == Some(HiddenRows::Skip)
            && let Some(Step { row, id, .. }) =
                plan.steps.iter().find(|step| plain(step.id) != plain(&step.row.id))
        {
            let message = format!(
                "`{}` has the account and amount of the earlier row `{id}`, which may be hidden; nothing was paid now",
                row.id
            );
            return Err(Failure::usage(message)
                .with_hint("keep the batch's earlier rows visible, with their ids"));
        }
        Ok(())
    }

    fn check_total(&self, plan: &Plan<'_>, journal: &Journal) -> Result<(), Failure> {
        let total = journal.total.max(units(self.total.amount));
        if plan.committed <= total || plan.to_pay() == 0 {
            return Ok(());
        }
        let (batch, committed, total) =
            (&self.args.batch, self.amount(plan.committed), self.amount(total));
        Err(Failure::usage(format!("with its earlier runs, batch {batch} would pay {committed}, more than its total of {total}; nothing was paid now"))
            .with_hint("to extend the batch, keep its earlier rows in the file and raise --total; for other payments, use another --batch"))
    }

    /// A rejection is final, so do not start a batch that the payer cannot afford.
    async fn check_payer(&self, client: &Client, needed: i64) -> Result<(), Failure> {
        let account = client.account(self.payer, Freshness::Linearizable).await?;
        if account.currency != self.total.currency {
            let message = format!(
                "--currency is {}, but the payer's account is in {}",
                self.total.currency, account.currency
            );
            return Err(Failure::usage(message));
        }
        if needed > account.available {
            let message = format!(
                "{} available, {} needed; nothing was sent",
                self.amount(account.available),
                self.amount(needed)
            );
            return Err(Failure::coded("INSUFFICIENT", message)
                .with_hint("add funds, and run the same command again"));
        }
        Ok(())
    }

    fn amount(&self, minor: i64) -> Amount {
        Amount::new(minor, self.total.currency)
    }
}
