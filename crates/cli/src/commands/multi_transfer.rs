//! `paycore multi-transfer`: several legs with atomic debits.

use std::path::{Path, PathBuf};

use client::{AccountId, Client, Currency, Error, Leg, Request, ReturnedSplit};
use import::history::hex;
use ledger::batch::LEGS_MAX;
use serde_json::json;
use sha2::{Digest, Sha256};

use super::annotation::AnnotationArgs;
use super::context::{CliContext, read_currency, read_money};
use super::payment_file::{Expected, FileRow, PaymentFile};
use super::period::ValueDateArg;
use super::views::{Done, Line, units};
use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;
use spreadsheet::Options;

/// Make several transfers in one request, with atomic debits
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore multi-transfer --currency CNY --leg acc_lin:acc_wang:8.88 --leg acc_lin:acc_shop:0.12"
)]
pub struct Args {
    /// One transfer, as DEBIT:CREDIT:AMOUNT. Repeat for up to 64 legs
    #[arg(
        long = "leg",
        value_name = "LEG",
        required_unless_present = "legs",
        conflicts_with = "legs"
    )]
    leg: Vec<String>,
    /// CSV or .xlsx file with the columns debit, credit and amount; up to 64 rows and 16 MiB
    #[arg(long, value_name = "FILE")]
    legs: Option<PathBuf>,
    /// ISO 4217 currency code, such as CNY
    #[arg(long, value_name = "CODE")]
    currency: String,
    /// Debited account under which to look the key up. A retry pays once with any of them [default: that of the first leg]
    #[arg(long, value_name = "ACCOUNT")]
    initiator: Option<String>,
    #[command(flatten)]
    annotation: AnnotationArgs,
    #[command(flatten)]
    date: ValueDateArg,
    #[command(flatten)]
    key: KeyArg,
    #[command(flatten)]
    format: Options,
}

/// A leg as the user wrote it, before its names and amount are resolved.
#[derive(Debug, PartialEq, Eq)]
struct Written {
    debit: String,
    credit: String,
    amount: String,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    let currency = read_currency(&args.currency)?;
    let leg = |flag: &String| {
        let Written { debit, credit, amount } = from_flag(flag)?;
        let amount = read_money(&amount, currency.code())?.amount;
        Ok(Leg { debit: context.account(&debit)?, credit: context.account(&credit)?, amount })
    };
    let legs = match &args.legs {
        Some(file) => from_file(file, &args.format, currency, &context)?,
        None => args.leg.iter().map(leg).collect::<Result<_, Failure>>()?,
    };
    let initiator = match (&args.initiator, legs.first()) {
        (Some(initiator), Some(_)) => context.account(initiator)?,
        (None, Some(first)) => first.debit,
        (_, None) => return Err(Failure::usage("the file has no legs below its header")),
    };
    app::block_on(async {
        let request_of =
            |initiator| args.annotation.add_to(Request::multi_transfer(initiator, currency, &legs));
        let mut request = request_of(initiator)?;
        if args.initiator.is_none() && legs.iter().any(|leg| leg.debit != initiator) {
            let key = args.key.idempotency_key.as_deref().unwrap_or(request.key()).to_owned();
            let client = context.connect().await?;
            let first = Box::pin(first_initiator(&client, &key, &legs, initiator)).await?;
            request = request_of(first)?.with_key(key);
        }
        let sent = context.send(args.date.add_to(request), Some(currency), &args.key).await?;
        let postings = Line::read_back(&context, &sent, currency, &legs).await;
        let sum = legs.iter().fold(0, |sum: i64, leg| sum.saturating_add(units(leg.amount)));
        let done = Done::new("transferred", &sent).with_amount(sum, currency);
        context.screen().show(&done.with_postings(postings))
    })
}

/// The initiator of the first run that sent these legs under this key. The key belongs to it, so a
/// run that lists another payer first would otherwise pay again.
async fn first_initiator(
    client: &Client,
    key: &str,
    legs: &[Leg],
    own: AccountId,
) -> Result<AccountId, Error> {
    let line = |leg: &Leg| format!("{} {} {}\n", leg.debit, leg.credit, leg.amount.minor());
    let mut lines: Vec<String> = legs.iter().map(line).collect();
    lines.sort_unstable();
    let hash = Sha256::new().chain_update(lines.concat()).chain_update(key);
    let name = format!("multi-transfer/{}", hex(hash));
    match client.create_bookmark(&name, &own.to_string()).await {
        Err(why) if why.code() == Some("KEY_REUSED") => {
            let content = client.bookmark(&name).await?.content;
            content.and_then(|id| id.parse().ok()).ok_or(Error::Unreadable("bookmark"))
        }
        created => created.map(|_| own),
    }
}

/// Adds the returned legs to a failure.
pub(super) fn returned(failure: Failure, split: &ReturnedSplit) -> Failure {
    let (mut named, mut legs) = (Vec::new(), Vec::new());
    for leg in &split.returned {
        let reason = leg.reason.as_ref().map(|code| format!(" ({code})")).unwrap_or_default();
        named.push(format!("the {} leg{reason}", ordinal(leg.index.saturating_add(1))));
        legs.push(json!({"index": leg.index, "reason": leg.reason}));
    }
    let transfer = split.transfer.map(|id| id.to_string());
    let see = transfer.as_ref().map(|id| format!("; see `paycore get-transfer {id}`"));
    let (named, see) = (named.join(", "), see.unwrap_or_default());
    failure
        .with_hint(format!("fix the cause, then send only {named} under a new key{see}"))
        .with_details(json!({"transfer": transfer, "returned_legs": legs, "paid_legs": split.paid}))
}

/// For numbers up to 100.
fn ordinal(number: usize) -> String {
    let suffix = match number % 10 {
        1 if number != 11 => "st",
        2 if number != 12 => "nd",
        3 if number != 13 => "rd",
        _ => "th",
    };
    format!("{number}{suffix}")
}

fn from_flag(leg: &str) -> Result<Written, Failure> {
    let parts: Vec<&str> = leg.split(':').collect();
    let [debit, credit, amount] = parts[..] else {
        return Err(Failure::usage(format!(
            "--leg `{leg}` does not have three parts; write DEBIT:CREDIT:AMOUNT"
        )));
    };
    Ok(Written { debit: debit.into(), credit: credit.into(), amount: amount.into() })
}

fn from_file(
    path: &Path,
    format: &Options,
    currency: Currency,
    context: &CliContext<'_>,
) -> Result<Vec<Leg>, Failure> {
    let expected = Expected {
        titles: ["debit", "credit"],
        currency,
        rows_max: LEGS_MAX,
        is_sum_checked: false,
        // The result names legs by their positions.
        skips_zero: false,
    };
    let file = PaymentFile::read(path, format, &expected, context.screen())?;
    file.titles_checked.clone()?;
    context.screen().say(format_args!("read as {}", file.detected));
    let leg = |FileRow { number, names: [debit, credit], amount }: &FileRow| {
        let account = |name: &str, column| {
            context.account(name).map_err(|why| file.locate(*number, column, why))
        };
        Ok(Leg {
            debit: account(debit, &file.columns[0])?,
            credit: account(credit, &file.columns[1])?,
            amount: *amount,
        })
    };
    file.rows.iter().map(leg).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leg_has_three_parts() {
        let leg = from_flag("acc_lin:acc_wang:8.88").unwrap();
        assert_eq!(
            (leg.debit.as_str(), leg.credit.as_str(), leg.amount.as_str()),
            ("acc_lin", "acc_wang", "8.88")
        );
        for bad in ["", "a:b", "a:b:1:2", "a b 1"] {
            assert_eq!(from_flag(bad).unwrap_err().exit(), 64, "{bad}");
        }
    }
}
