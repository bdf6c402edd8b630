//! The commands for paying off, disputes, hardship and the lender's corrections.

use app::exit::Failure;
use client::credit::{CreditRequest, LineId};
use products::Rate;

use super::flags::{Card, Change, Quotable};
use super::quote::percent;
use super::send::bound_card;
use crate::commands::context::{CliContext, read_money};
use crate::commands::password::Password;

#[derive(Debug, clap::Subcommand)]
pub(super) enum Command {
    /// Repay everything that a line owes, plans included
    #[command(after_help = "Example:\n  paycore credit pay-off acc_lin --quote")]
    PayOff {
        /// The quoted price; a higher one is refused. Required if the product charges for repaying early
        #[arg(long, value_name = "AMOUNT")]
        at_most: Option<String>,
        #[command(flatten)]
        card: Card,
        #[command(flatten)]
        on: Quotable,
    },
    /// Dispute a purchase; needs --reason
    #[command(
        after_help = "Example:\n  paycore credit dispute acc_lin tr_0-57-0 --reason 'never delivered'"
    )]
    Dispute {
        #[command(flatten)]
        about: Purchase,
        /// Dispute only this much [default: all that was not refunded]
        #[arg(long, value_name = "AMOUNT")]
        amount: Option<String>,
    },
    /// Ask the lender to restructure all debt; needs --reason
    #[command(
        after_help = "Example:\n  paycore credit request-restructuring acc_lin --periods 12 --reason 'lost my job'"
    )]
    RequestRestructuring {
        /// Number of monthly instalments to propose
        #[arg(long, value_name = "N")]
        periods: u16,
        #[command(flatten)]
        password: Password,
        #[command(flatten)]
        on: Change,
    },
    /// Decide a dispute for the borrower; needs --reason (lender only)
    #[command(
        after_help = "Example:\n  paycore credit uphold acc_lin tr_0-57-0 --reason 'no proof of delivery'"
    )]
    Uphold(Purchase),
    /// Decide a dispute against the borrower; needs --reason (lender only)
    #[command(
        after_help = "Example:\n  paycore credit reject acc_lin tr_0-57-0 --reason 'signed for'"
    )]
    Reject(Purchase),
    /// Refuse a request for restructuring; needs --reason (lender only)
    #[command(
        after_help = "Example:\n  paycore credit refuse-restructuring acc_lin --reason 'no proof of hardship'"
    )]
    RefuseRestructuring(Change),
    /// Waive unpaid penalties, fees and interest; needs --reason (lender only)
    #[command(after_help = "Example:\n  paycore credit waive acc_lin 6 --reason 'first time late'")]
    Waive {
        /// Amount, such as 6.00
        #[arg(index = 2)]
        amount: Option<String>,
        /// Waive all of them
        #[arg(long, conflicts_with = "amount", required_unless_present = "amount")]
        all: bool,
        /// Let what exceeds the unpaid charges return paid ones to the wallet
        #[arg(long, requires = "amount")]
        include_paid: bool,
        #[command(flatten)]
        on: Change,
    },
    /// Give a credit against the debt; needs --reason (lender only)
    #[command(after_help = "Example:\n  paycore credit forgive acc_lin 20 --reason goodwill")]
    Forgive {
        /// Amount, such as 20.00
        #[arg(index = 2)]
        amount: String,
        /// Let what exceeds the debt return repayments to the wallet
        #[arg(long)]
        include_paid: bool,
        #[command(flatten)]
        on: Change,
    },
    /// Close a line and forgive all but an agreed sum; needs --reason (lender only)
    #[command(
        after_help = "Example:\n  paycore credit settle-for-less acc_lin 600 --reason 'agreement 12'"
    )]
    SettleForLess {
        /// What the borrower will pay, such as 600.00
        #[arg(index = 2)]
        amount: String,
        #[command(flatten)]
        on: Change,
    },
    /// Close a line and write off its debt with no claim; needs --reason (lender only)
    #[command(
        after_help = "Example:\n  paycore credit write-off-fraud acc_lin --reason 'stolen identity'"
    )]
    WriteOffFraud(Change),
    /// Set the daily interest of new borrowing; needs --reason (lender only)
    #[command(
        after_help = "Example:\n  paycore credit rate acc_lin 0.04% --reason 'yearly review'"
    )]
    Rate {
        /// Interest for one day, such as 0.04%
        #[arg(index = 2, value_name = "PERCENT", value_parser = percent)]
        daily: Rate,
        #[command(flatten)]
        on: Change,
    },
    /// Set the billing day; needs --reason (lender only)
    #[command(after_help = "Example:\n  paycore credit bill-day acc_lin 20 --reason payday")]
    BillDay {
        /// Billing day, 1 to 31
        #[arg(index = 2)]
        day: u8,
        #[command(flatten)]
        on: Change,
    },
}

#[derive(Debug, clap::Args)]
pub(super) struct Purchase {
    /// The purchase's id in `paycore credit statement`
    #[arg(index = 2)]
    purchase: String,
    #[command(flatten)]
    on: Change,
}

impl Command {
    /// The shared flags, and whether only a quote is wanted.
    pub(super) const fn flags(&self) -> (&Change, bool) {
        match self {
            Self::PayOff { on, .. } => (&on.change, on.quote),
            Self::Dispute { about, .. } | Self::Uphold(about) | Self::Reject(about) => {
                (&about.on, false)
            }
            Self::RequestRestructuring { on, .. }
            | Self::RefuseRestructuring(on)
            | Self::Waive { on, .. }
            | Self::Forgive { on, .. }
            | Self::SettleForLess { on, .. }
            | Self::WriteOffFraud(on)
            | Self::Rate { on, .. }
            | Self::BillDay { on, .. } => (on, false),
        }
    }

    pub(super) fn request(
        &self,
        line: &LineId,
        currency: &str,
        context: &CliContext<'_>,
    ) -> Result<CreditRequest, Failure> {
        let money = |text: &String| read_money(text, currency);
        let optional = |text: &Option<String>| text.as_ref().map(money).transpose();
        let reason = context.credentials().reason.as_deref();
        let reason =
            reason.ok_or_else(|| Failure::usage("add --reason, and say why in a few words"));
        Ok(match self {
            Self::PayOff { at_most, card, .. } => {
                CreditRequest::pay_off(line, bound_card(card, line, context)?, optional(at_most)?)
            }
            Self::Dispute { about, amount } => {
                CreditRequest::dispute(line, &about.purchase, optional(amount)?, reason?)
            }
            Self::RequestRestructuring { periods, .. } => {
                CreditRequest::request_restructuring(line, *periods, reason?)
            }
            Self::Uphold(it) => CreditRequest::decide_dispute(line, &it.purchase, true, reason?),
            Self::Reject(it) => CreditRequest::decide_dispute(line, &it.purchase, false, reason?),
            Self::RefuseRestructuring(_) => CreditRequest::refuse_restructuring(line, reason?),
            Self::Waive { amount: Some(amount), include_paid: true, .. } => {
                CreditRequest::waive_including_paid(line, money(amount)?, reason?)
            }
            Self::Forgive { amount, include_paid: true, .. } => {
                CreditRequest::give_credit_including_paid(line, money(amount)?, reason?)
            }
            Self::Waive { amount, .. } => CreditRequest::waive(line, optional(amount)?, reason?),
            Self::Forgive { amount, .. } => {
                CreditRequest::give_credit(line, money(amount)?, reason?)
            }
            Self::SettleForLess { amount, .. } => {
                CreditRequest::settle_for_less(line, money(amount)?, reason?)
            }
            Self::WriteOffFraud(_) => CreditRequest::write_off_fraud(line, reason?),
            Self::Rate { daily, .. } => CreditRequest::set_rate(line, daily.ppm(), reason?),
            Self::BillDay { day, .. } => CreditRequest::set_bill_day(line, *day, reason?),
        })
    }
}
