//! The flags that several credit commands share.

use app::exit::Failure;
use app::options::KeyArg;
use client::ListQuery;
use client::credit::{self, Instalments, LineId};
use products::Rate;
use products::credit::DayCount;
use products::tables::PAY_LATER;

use super::quote::{named, percent};
use super::read::ask;
use crate::commands::api_view;
use crate::commands::bank_result::WaitArg;
use crate::commands::context::CliContext;

#[derive(Debug, clap::Args)]
pub(super) struct Line {
    /// Borrower's account alias or id
    #[arg(value_name = "ACCOUNT", index = 1)]
    account: String,
    /// The line's product: pay-later, cash-loan, or a published one. Required to change one of several lines [default: pay-later]
    #[arg(long, value_name = "NAME")]
    pub(super) product: Option<String>,
}

impl Line {
    pub(super) fn id(&self, context: &CliContext<'_>) -> Result<LineId, Failure> {
        Ok(LineId::new(
            context.account(&self.account)?,
            self.product.as_deref().unwrap_or(PAY_LATER),
        ))
    }

    /// Like [`Self::id`], but refuses to choose among several lines.
    pub(super) fn sole(&self, context: &CliContext<'_>) -> Result<LineId, Failure> {
        let line = self.id(context)?;
        if self.product.is_some() {
            return Ok(line);
        }
        let names = ask(context, async |client| {
            let (mut names, mut query) = (Vec::new(), ListQuery::default());
            loop {
                let page = client.credit_lines(Some(line.account), None, &query).await?;
                names.extend(page.items.into_iter().map(|line| line.name));
                let Some(cursor) = page.next_cursor else { return Ok(names) };
                query = query.cursor(cursor);
            }
        })?;
        if names.len() > 1 {
            let products: Vec<&str> = names.iter().map(|name| api_view::id(name)).collect();
            return Err(Failure::usage(format!(
                "{} has several lines ({}); add --product",
                self.account,
                products.join(", ")
            )));
        }
        Ok(line)
    }
}

#[derive(Debug, clap::Args)]
pub(super) struct Change {
    /// ISO 4217 currency code of the amounts [default: the account's]
    #[arg(long, value_name = "CODE")]
    pub(super) currency: Option<String>,
    #[command(flatten)]
    pub(super) key: KeyArg,
    #[command(flatten)]
    pub(super) line: Line,
}

#[derive(Debug, clap::Args)]
pub(super) struct Quotable {
    /// Show the price, the schedule and the result, and change nothing
    #[arg(long, visible_alias = "dry-run")]
    pub(super) quote: bool,
    #[command(flatten)]
    pub(super) change: Change,
}

#[derive(Debug, clap::Args)]
pub(super) struct Card {
    /// Use this bound card (label or id) instead of the wallet
    #[arg(long = "card", value_name = "CARD")]
    pub(super) name: Option<String>,
    #[command(flatten)]
    pub(super) wait: WaitArg,
}

#[derive(Debug, clap::Args)]
pub(in crate::commands) struct Terms {
    /// Number of monthly instalments
    #[arg(long, value_name = "N")]
    periods: Option<u16>,
    /// What the instalments cost [default: listed]
    #[arg(long, value_enum, requires = "periods")]
    model: Option<Model>,
    /// Flat fee on the principal for the whole plan, such as 7.5%
    #[arg(long, value_name = "PERCENT", value_parser = percent, requires = "model")]
    fee_rate: Option<Rate>,
    /// Annual interest rate, such as 4.9%
    #[arg(long, value_name = "PERCENT", value_parser = percent, requires = "model")]
    annual_rate: Option<Rate>,
    /// A period's share of the annual rate: 30/360, actual/365 or actual/actual [default: 30/360]
    #[arg(long, value_name = "RULE", value_parser = named::<DayCount>, requires = "annual_rate")]
    day_count: Option<DayCount>,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Model {
    /// The product's fee for that many periods
    Listed,
    /// Equal principal with the line's daily interest
    Daily,
    /// The merchant bears the listed fee (lender only)
    MerchantPaid,
    /// A fee of --fee-rate (lender only)
    FlatFee,
    /// Equal payments at --annual-rate (lender only)
    Annuity,
    /// Equal principal at --annual-rate (lender only)
    EqualPrincipal,
}

impl Terms {
    pub(in crate::commands) fn optional(&self) -> Result<Option<Instalments>, Failure> {
        self.periods.map(|_| self.required()).transpose()
    }

    pub(super) fn required(&self) -> Result<Instalments, Failure> {
        let periods =
            self.periods.ok_or_else(|| Failure::usage("add --periods, such as --periods 6"))?;
        let [fee, annual] = [self.fee_rate, self.annual_rate].map(|rate| rate.map(Rate::ppm));
        let plan = match (self.model.unwrap_or(Model::Listed), fee, annual) {
            (Model::Listed, None, None) => Instalments::listed(periods),
            (Model::Daily, None, None) => Instalments::daily(periods),
            (Model::MerchantPaid, None, None) => Instalments::merchant_paid(periods),
            (Model::FlatFee, Some(fee), None) => Instalments::flat_fee(periods, fee),
            (Model::Annuity, None, Some(rate)) => Instalments::annuity(periods, rate),
            (Model::EqualPrincipal, None, Some(rate)) => {
                Instalments::equal_principal(periods, rate)
            }
            _ => {
                return Err(Failure::usage(
                    "--model flat-fee needs --fee-rate, annuity and equal-principal need --annual-rate, and the others take no rate",
                ));
            }
        };
        Ok(match self.day_count.unwrap_or_default() {
            DayCount::Thirty360 => plan,
            DayCount::Actual365 => plan.with_day_count(credit::DayCount::Actual365),
            DayCount::ActualActual => plan.with_day_count(credit::DayCount::ActualActual),
        })
    }
}
