//! `paycore refund`: reads refunds. `paycore charge refund` makes them.

use app::Invocation;
use app::exit::Failure;
use app::output::{Paint, Show, one_line, time};
use clap::Subcommand;
use client::{Refund, RefundId};
use serde::Serialize;

use super::annotation::AnnotationView;
use super::context::CliContext;
use super::views::Amount;

/// Show a refund, by its id or the merchant's number
///
/// To make a refund, run `paycore charge refund`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Show a refund
    #[command(
        after_help = "Example:\n  paycore refund show ref_0192000000008500800000000deadb12-1042-0"
    )]
    Show {
        /// Refund id
        #[arg(value_name = "REFUND")]
        refund: RefundId,
    },
    /// Find a refund by the merchant's refund number
    #[command(after_help = "Example:\n  paycore refund find acc_shop R-1001")]
    Find {
        /// Merchant's account alias or id
        #[arg(value_name = "MERCHANT")]
        merchant: String,
        /// The refund's --out-refund-no
        #[arg(value_name = "NUMBER")]
        out_refund_no: String,
    },
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    let show = |refund: Refund| context.screen().show(&RefundView::new(&refund));
    match &args.command {
        Command::Show { refund, .. } => {
            app::block_on(async { show(context.connect().await?.refund(*refund).await?) })
        }
        Command::Find { merchant, out_refund_no, .. } => {
            let merchant = context.account(merchant)?;
            app::block_on(async {
                show(context.connect().await?.find_refund(merchant, out_refund_no).await?)
            })
        }
    }
}

#[derive(Debug, Serialize)]
pub(super) struct RefundView {
    refund: String,
    charge: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    out_refund_no: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    out_trade_no: Option<String>,
    merchant_account: String,
    payer_account: String,
    amount: Amount,
    returned_fee: Amount,
    #[serde(skip_serializing_if = "String::is_empty")]
    reason: String,
    transfer: String,
    create_time: String,
    #[serde(flatten)]
    annotation: AnnotationView,
}

impl RefundView {
    pub(super) fn new(refund: &Refund) -> Self {
        Self {
            refund: refund.id.to_string(),
            charge: refund.id.charge().to_string(),
            out_refund_no: refund.out_refund_no.clone(),
            out_trade_no: refund.out_trade_no.clone(),
            merchant_account: refund.merchant.to_string(),
            payer_account: refund.payer.to_string(),
            amount: Amount::new(refund.amount, refund.currency),
            returned_fee: Amount::new(refund.returned_fee, refund.currency),
            reason: refund.reason.clone(),
            transfer: refund.transfer.to_string(),
            create_time: time(refund.created_at),
            annotation: AnnotationView::new(&refund.memo, &refund.metadata),
        }
    }
}

impl Show for RefundView {
    fn text(&self, paint: Paint) -> String {
        let number = self.out_refund_no.as_ref().map(|number| format!(", number {number}"));
        let order = self.out_trade_no.as_ref().map(|number| format!(", order {number}"));
        let mut lines = vec![
            format!("refund     {}{}", paint.bold(&self.refund), number.unwrap_or_default()),
            format!("charge     {}{}", self.charge, order.unwrap_or_default()),
            format!("amount     {}", self.amount),
            format!("fee back   {}", self.returned_fee),
            format!("to         {}", self.payer_account),
            format!("created    {}, {}", self.create_time, self.transfer),
        ];
        if !self.reason.is_empty() {
            lines.push(format!("reason     {}", one_line(&self.reason)));
        }
        lines.extend(self.annotation.lines());
        lines.join("\n")
    }
}
