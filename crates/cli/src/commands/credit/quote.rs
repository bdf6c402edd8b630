//! `paycore credit quote`: a repayment schedule from its terms.

use std::num::NonZeroU64;

use app::Invocation;
use app::exit::Failure;
use ledger::Time;
use products::credit::{DayCount, Division, Model, Parts, Remainder, Rounding, Terms};
use products::{BusinessDate, Rate};
use rust_decimal::Decimal;
use serde::de::DeserializeOwned;

use super::schedule::ScheduleView;
use crate::commands::context::read_money;

/// Print a repayment schedule and its annual rate. Needs no cluster
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore credit quote --currency CNY --principal 1111.11 --periods 12 --model flat-fee --fee-rate 7.5%"
)]
pub(super) struct Args {
    /// ISO 4217 currency code, such as CNY
    #[arg(long, value_name = "CODE")]
    currency: String,
    /// Amount lent, such as 1111.11
    #[arg(long, value_name = "AMOUNT")]
    principal: String,
    /// Number of monthly periods, 1 to 360
    #[arg(long, value_name = "N")]
    periods: u16,
    /// How the plan is repaid
    #[arg(long, value_enum)]
    model: ModelName,
    /// Flat fee on the principal for the whole plan, such as 7.5%
    #[arg(long, value_name = "PERCENT", value_parser = percent, conflicts_with_all = ["annual_rate", "day_count"])]
    fee_rate: Option<Rate>,
    /// Annual interest rate, such as 4.9%
    #[arg(long, value_name = "PERCENT", value_parser = percent)]
    annual_rate: Option<Rate>,
    /// A period's share of the annual rate: 30/360, actual/365 or actual/actual
    #[arg(long, value_name = "RULE", value_parser = named::<DayCount>, default_value = "30/360")]
    day_count: DayCount,
    /// Day of the loan, such as 2027-01-15 [default: today in UTC+8]
    #[arg(long, value_name = "DATE")]
    start: Option<BusinessDate>,
    /// First due date, at most 366 days after the start [default: a month after the start]
    #[arg(long, value_name = "DATE")]
    first_due: Option<BusinessDate>,
    /// Where an exact half goes: half-up or half-even
    #[arg(long, value_name = "RULE", value_parser = named::<Rounding>, default_value = "half-even")]
    rounding: Rounding,
    /// How equal parts are rounded: floor or nearest
    #[arg(long, value_name = "RULE", value_parser = named::<Parts>, default_value = "floor")]
    parts: Parts,
    /// Which period takes what equal parts leave: last or first
    #[arg(long, value_name = "PERIOD", value_parser = named::<Remainder>, default_value = "last")]
    remainder: Remainder,
    /// Make an annuity's payment, or else the principal part, a multiple of this, such as 1.00 [default: one minor unit]
    #[arg(long, value_name = "AMOUNT")]
    unit: Option<String>,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum ModelName {
    /// Equal parts of the principal and of one fee
    FlatFee,
    /// Equal payments
    Annuity,
    /// Equal parts of the principal, and interest on the balance
    EqualPrincipal,
}

pub(super) fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let Args { periods, first_due, rounding, parts, remainder, .. } = *args;
    let lent = read_money(&args.principal, &args.currency)?;
    let unit = args.unit.as_ref().map(|unit| read_money(unit, &args.currency)).transpose()?;
    let unit =
        unit.and_then(|unit| NonZeroU64::new(unit.amount.minor())).unwrap_or(NonZeroU64::MIN);
    let terms = Terms {
        principal: lent.amount,
        periods,
        model: model(args)?,
        start: args.start.unwrap_or_else(today),
        first_due,
        division: Division { rounding, parts, remainder, unit },
    };
    let schedule = terms.schedule().map_err(|why| Failure::usage(format!("--{why}")))?;
    invocation.screen.show(&ScheduleView::new(
        &schedule,
        terms.annual_rate(&schedule),
        lent.currency,
    ))
}

fn model(args: &Args) -> Result<Model, Failure> {
    let missing = |flag| Failure::usage(format!("this --model needs {flag}, such as {flag} 4.5%"));
    let annual = args.annual_rate.ok_or_else(|| missing("--annual-rate"));
    Ok(match args.model {
        ModelName::FlatFee => Model::FlatFee(args.fee_rate.ok_or_else(|| missing("--fee-rate"))?),
        ModelName::Annuity => Model::Annuity(annual?, args.day_count),
        ModelName::EqualPrincipal => Model::EqualPrincipal(annual?, args.day_count),
    })
}

/// The percent sign is required: 0.5 could mean a half or half a percent.
pub(super) fn percent(text: &str) -> Result<Rate, &'static str> {
    let number = text.strip_suffix('%').and_then(|it| Decimal::from_str_exact(it.trim()).ok());
    let rate = number.and_then(|it| Rate::from_decimal(it.checked_div(Decimal::ONE_HUNDRED)?).ok());
    rate.ok_or("write a percentage from 0% to 100% with at most four decimals, such as 4.9%")
}

pub(super) fn named<T: DeserializeOwned>(text: &str) -> Result<T, serde_json::Error> {
    serde_json::from_value(text.into())
}

fn today() -> BusinessDate {
    BusinessDate::at(Time(jiff::Timestamp::now().as_millisecond().try_into().unwrap_or(0)))
}
