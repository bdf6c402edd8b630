//! The command line of `paycore service-order`.

use std::time::Duration;

use app::options::KeyArg;
use app::output::duration;
use clap::{Subcommand, ValueEnum};
use strum::IntoEnumIterator as _;

use crate::commands::bank_result::WaitArg;
use crate::commands::list::flags::ListFlags;
use crate::commands::password::Password;

/// Rent without a deposit, or buy now and pay later
///
/// An ORDER is its id, sord_…, or MERCHANT/NUMBER. A SERVICE is its id, svc_…, or MERCHANT/CODE. Amounts are in the
/// service's currency. Refund a paid order by refunding its charge.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    pub(super) command: Command,
}

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    Create(Create),
    /// Confirm an order for a customer. The deposit is waived, or paid from the wallet
    #[command(after_help = "Example:\n  paycore service-order confirm acc_powerbank/R-1 acc_tang")]
    Confirm {
        #[command(flatten)]
        target: Target,
        /// Alias or id of the customer's account
        customer: String,
        #[command(flatten)]
        password: Password,
    },
    /// Cancel an order that is not paid. The order keeps the --reason
    #[command(after_help = "Example:\n  paycore service-order cancel acc_powerbank/R-1")]
    Cancel(Target),
    /// Set the total and collect it. For a pay-later order, start its 7 days
    #[command(
        after_help = "Example:\n  paycore service-order complete acc_powerbank/R-1 --item Rental=5.00 --discount Coupon=0.50"
    )]
    Complete {
        #[command(flatten)]
        priced: Priced,
        #[command(flatten)]
        wait: WaitArg,
    },
    /// Replace the lines of an unpaid order to lower its total. The order keeps the --reason
    #[command(
        after_help = "Example:\n  paycore service-order modify acc_powerbank/R-1 --item Rental=3.00"
    )]
    Modify(Priced),
    /// Return goods of a pay-later order within its 7 days
    #[command(after_help = "Example:\n  paycore service-order return acc_boutique/P-1 39.00")]
    Return {
        #[command(flatten)]
        target: Target,
        /// Value of the goods
        amount: Option<String>,
        /// Return goods for the whole total
        #[arg(long, conflicts_with = "amount", required_unless_present = "amount")]
        all: bool,
    },
    /// Mark an unpaid order as paid elsewhere
    #[command(after_help = "Example:\n  paycore service-order sync acc_powerbank/R-1")]
    Sync {
        #[command(flatten)]
        target: Target,
        /// When the customer paid, such as 2027-01-31T09:00:00+08:00. A later default is withdrawn. Required after a default
        #[arg(long, value_name = "TIME")]
        paid_at: Option<jiff::Timestamp>,
    },
    /// Start an extra collection attempt for the merchant
    #[command(after_help = "Example:\n  paycore service-order collect acc_powerbank/R-1")]
    Collect {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        wait: WaitArg,
    },
    /// Pay an order at the customer's request
    #[command(after_help = "Example:\n  paycore service-order pay acc_powerbank/R-1 --from credit")]
    Pay {
        #[command(flatten)]
        target: Target,
        /// `wallet`, `credit`, or a card by its id or label
        #[arg(long, value_name = "SOURCE", default_value = "wallet")]
        from: String,
        #[command(flatten)]
        wait: WaitArg,
        #[command(flatten)]
        password: Password,
    },
    /// Show an order. Waits up to 3 seconds for the result of an attempt that is open or due
    #[command(after_help = "Example:\n  paycore service-order show acc_powerbank/R-1")]
    Show {
        /// Order id, or MERCHANT/NUMBER
        order: String,
    },
    /// List orders, newest first
    #[command(
        after_help = "Example:\n  paycore service-order list --account acc_tang --state completed"
    )]
    List {
        /// List only orders in this state
        #[arg(long, value_parser = clap::builder::PossibleValuesParser::new(ledger::ServiceOrderState::iter().map(ledger::ServiceOrderState::name)))]
        state: Option<String>,
        #[command(flatten)]
        list: List,
    },
    /// Let a service create orders for a customer without confirmation
    #[command(
        after_help = "Example:\n  paycore service-order authorize acc_tang acc_hospital/visit"
    )]
    Authorize(Authorize),
    /// Withdraw a customer's authorization of a service. Open orders are still collected
    #[command(
        after_help = "Example:\n  paycore service-order withdraw acc_tang acc_hospital/visit"
    )]
    Withdraw(Parties),
    /// List the services that customers have authorized or used
    #[command(after_help = "Example:\n  paycore service-order authorizations --account acc_tang")]
    Authorizations(List),
    Funding(Funding),
}

/// Create an order
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore service-order create acc_powerbank/rental R-1 99.00")]
pub(super) struct Create {
    /// Service id, or MERCHANT/CODE
    pub(super) service: String,
    /// The merchant's order number
    pub(super) number: String,
    /// The deposit or the estimated cost
    pub(super) risk_fund: String,
    /// What the risk fund of a deposit-free service stands for [default: deposit]
    #[arg(long, value_enum)]
    pub(super) kind: Option<Kind>,
    /// What the order is for
    #[arg(long, value_name = "TEXT")]
    pub(super) description: Option<String>,
    /// Start without confirmation, for a customer who has authorized the service
    #[arg(long, value_name = "ACCOUNT")]
    pub(super) customer: Option<String>,
    /// Collect 7 days after completion, and allow returns until then
    #[arg(long)]
    pub(super) pay_later: bool,
    #[command(flatten)]
    pub(super) lines: Lines,
    #[command(flatten)]
    pub(super) key: KeyArg,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum Kind {
    /// A deposit
    Deposit,
    /// An advance payment
    Advance,
    /// A cash guarantee
    CashDeposit,
}

#[derive(Debug, clap::Args)]
pub(super) struct Target {
    /// Order id, or MERCHANT/NUMBER
    pub(super) order: String,
    #[command(flatten)]
    pub(super) key: KeyArg,
}

#[derive(Debug, clap::Args)]
pub(super) struct Lines {
    /// An item; repeat for up to 100
    #[arg(long = "item", value_name = "NAME=AMOUNT")]
    pub(super) items: Vec<String>,
    /// A discount; repeat for up to 30
    #[arg(long = "discount", value_name = "NAME=AMOUNT")]
    pub(super) discounts: Vec<String>,
}

#[derive(Debug, clap::Args)]
pub(super) struct Priced {
    #[command(flatten)]
    pub(super) lines: Lines,
    /// The total, to check the lines against. Required without --item [default: the items less the discounts]
    #[arg(long, value_name = "AMOUNT", required_unless_present = "items")]
    pub(super) total: Option<String>,
    #[command(flatten)]
    pub(super) target: Target,
}

#[derive(Debug, clap::Args)]
#[group(skip)]
pub(super) struct List {
    /// List only those of this merchant or customer
    #[arg(long)]
    pub(super) account: Option<String>,
    #[command(flatten)]
    pub(super) flags: ListFlags,
}

#[derive(Debug, clap::Args)]
pub(super) struct Authorize {
    /// The merchant's number for the authorization
    #[arg(long)]
    pub(super) code: Option<String>,
    /// The most that one day's orders may cost [default: 1000.00, or as the table `authorizations` says]
    #[arg(long, value_name = "AMOUNT")]
    pub(super) daily: Option<String>,
    /// Time until it expires, such as 90d [default: 365d]
    #[arg(long = "for", value_name = "TIME", value_parser = duration)]
    pub(super) lasts: Option<Duration>,
    /// Reset the settings that you leave out. Without it, that is refused
    #[arg(long)]
    pub(super) replace: bool,
    #[command(flatten)]
    pub(super) password: Password,
    #[command(flatten)]
    pub(super) parties: Parties,
}

#[derive(Debug, clap::Args)]
pub(super) struct Parties {
    /// Alias or id of the customer's account
    pub(super) customer: String,
    /// Service id, or MERCHANT/CODE
    pub(super) service: String,
    #[command(flatten)]
    pub(super) key: KeyArg,
}

/// Show or set the order in which a customer's sources are tried
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore service-order funding acc_tang credit wallet")]
pub(super) struct Funding {
    /// Alias or id of the customer's account
    pub(super) customer: String,
    /// Up to 8 sources to try first: `wallet`, `credit`, or a card by its id or label
    pub(super) sources: Vec<String>,
    #[command(flatten)]
    pub(super) password: Password,
    #[command(flatten)]
    pub(super) key: KeyArg,
}
