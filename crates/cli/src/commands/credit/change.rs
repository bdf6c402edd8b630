//! The commands that change a line.

use client::ChargeId;

use super::flags::{Card, Change, Quotable, Terms};
use crate::commands::charge::read_charge;
use crate::commands::password::Password;

#[derive(Debug, clap::Subcommand)]
pub(super) enum Command {
    /// Open a credit line for an approved application (lender only)
    #[command(
        after_help = "Example:\n  paycore credit open acc_lin --limit 5000 --bill-day 1 --decision app-1042"
    )]
    Open {
        /// The limit, such as 5000.00
        #[arg(long, value_name = "AMOUNT")]
        limit: String,
        /// Billing day, 1 to 31
        #[arg(long, value_name = "DAY", default_value_t = 1)]
        bill_day: u8,
        /// Id of the lender's decision, for the credit record
        #[arg(long, value_name = "ID")]
        decision: String,
        #[command(flatten)]
        on: Change,
    },
    /// Pay a merchant with credit
    #[command(
        after_help = "Example:\n  paycore credit pay acc_lin acc_shop 1200 --periods 12 --quote"
    )]
    Pay {
        /// Charge id, merchant's account, or text of a QR code (`paycore:…`)
        #[arg(index = 2)]
        payee: String,
        /// Amount, such as 100.00
        #[arg(index = 3)]
        amount: String,
        /// The payer confirmed the payment, for example by fingerprint
        #[arg(long)]
        confirmed: bool,
        #[command(flatten)]
        terms: Terms,
        #[command(flatten)]
        on: Quotable,
    },
    /// Draw cash, or take a loan in instalments
    #[command(
        after_help = "Example:\n  paycore credit draw acc_lin 1000 --periods 6 --model daily"
    )]
    Draw {
        /// Amount, such as 100.00
        #[arg(index = 2)]
        amount: String,
        #[command(flatten)]
        card: Card,
        #[command(flatten)]
        terms: Terms,
        #[command(flatten)]
        on: Quotable,
    },
    /// Return today's draw or loan from the wallet, at no cost
    #[command(after_help = "Example:\n  paycore credit cancel acc_lin 1000")]
    Cancel {
        /// How much cash to return
        #[arg(index = 2, required_unless_present = "plan")]
        amount: Option<String>,
        /// Return the loan with this plan number
        #[arg(long, value_name = "N", conflicts_with = "amount")]
        plan: Option<u32>,
        #[command(flatten)]
        on: Change,
    },
    /// Repay bills and unbilled debt
    #[command(after_help = "Example:\n  paycore credit repay acc_lin 300")]
    Repay {
        /// Amount, such as 100.00
        #[arg(index = 2)]
        amount: String,
        /// Pay the debt with the highest rate first, instead of the oldest bill
        #[arg(long)]
        dearest_first: bool,
        #[command(flatten)]
        card: Card,
        #[command(flatten)]
        on: Quotable,
    },
    /// Set what is collected on each due date
    #[command(after_help = "Example:\n  paycore credit autopay acc_lin full")]
    Autopay {
        /// What to collect, together with anything past due
        #[arg(index = 2, value_enum)]
        part: Part,
        /// Collect from the wallet instead of the earlier --card. Without it, leaving the card out is refused
        #[arg(long)]
        replace: bool,
        #[command(flatten)]
        password: Password,
        #[command(flatten)]
        card: Card,
        #[command(flatten)]
        on: Change,
    },
    /// Turn the current bill, or unbilled purchases, into instalments
    #[command(after_help = "Example:\n  paycore credit convert acc_lin --periods 6 --quote")]
    Convert {
        /// Convert this much of the unbilled purchases instead of the bill
        #[arg(long, value_name = "AMOUNT")]
        unbilled: Option<String>,
        /// The purchase's charge, so that its refunds reduce the plan. Required if the amount is an unbilled charge's price
        #[arg(long, value_parser = read_charge, requires = "unbilled")]
        charge: Option<ChargeId>,
        #[command(flatten)]
        password: Password,
        #[command(flatten)]
        terms: Terms,
        #[command(flatten)]
        on: Quotable,
    },
    /// Pay off a plan early
    #[command(after_help = "Example:\n  paycore credit settle acc_lin 1 --quote")]
    Settle {
        /// The plan's number
        #[arg(index = 2)]
        plan: u32,
        /// The quoted price; a higher one is refused. Required if the product charges for repaying early
        #[arg(long, value_name = "AMOUNT")]
        at_most: Option<String>,
        #[command(flatten)]
        card: Card,
        #[command(flatten)]
        on: Quotable,
    },
    /// Repay part of a plan early
    #[command(after_help = "Example:\n  paycore credit prepay acc_lin 1 300 --lower-payment")]
    Prepay {
        /// The plan's number
        #[arg(index = 2)]
        plan: u32,
        /// Principal to repay; any charges come on top
        #[arg(index = 3)]
        amount: String,
        /// The quoted price; a higher one is refused. Required if the product charges for repaying early
        #[arg(long, value_name = "AMOUNT")]
        at_most: Option<String>,
        /// Lower the plan's payment instead of shortening it
        #[arg(long)]
        lower_payment: bool,
        #[command(flatten)]
        card: Card,
        #[command(flatten)]
        on: Quotable,
    },
    /// Close a line. Its debt stays payable
    #[command(after_help = "Example:\n  paycore credit close acc_lin")]
    Close {
        #[command(flatten)]
        password: Password,
        #[command(flatten)]
        on: Change,
    },
    /// Set a line's limit (lender only)
    #[command(after_help = "Example:\n  paycore credit limit acc_lin 8000 --decision review-7")]
    Limit {
        /// The new limit
        #[arg(index = 2)]
        amount: String,
        /// Id of the lender's decision, for the credit record
        #[arg(long, value_name = "ID")]
        decision: String,
        #[command(flatten)]
        on: Change,
    },
    /// Stop a line from lending (lender only)
    #[command(after_help = "Example:\n  paycore credit freeze acc_lin")]
    Freeze {
        #[command(flatten)]
        on: Change,
    },
    /// Let a frozen line lend again (lender only)
    #[command(after_help = "Example:\n  paycore credit unfreeze acc_lin")]
    Unfreeze {
        #[command(flatten)]
        on: Change,
    },
    /// Record that the bank took a card repayment back (lender only)
    #[command(after_help = "Example:\n  paycore credit bounce acc_lin tr_0-57-0")]
    Bounce {
        /// The repayment's id in `paycore credit statement`
        #[arg(index = 2)]
        activity: String,
        #[command(flatten)]
        on: Change,
    },
    /// Turn overdue principal into instalments, or all principal if the borrower asked (lender only)
    #[command(
        after_help = "Example:\n  paycore credit restructure acc_lin --periods 6 --waive 20 --quote"
    )]
    Restructure {
        /// Waive up to this much of the penalties
        #[arg(long, value_name = "AMOUNT")]
        waive: Option<String>,
        #[command(flatten)]
        terms: Terms,
        #[command(flatten)]
        on: Quotable,
    },
    /// Make all plans of an overdue line due at once (lender only)
    #[command(after_help = "Example:\n  paycore credit accelerate acc_lin")]
    Accelerate {
        #[command(flatten)]
        on: Change,
    },
    /// Write off an overdue line and close it (lender only)
    #[command(after_help = "Example:\n  paycore credit write-off acc_lin")]
    WriteOff {
        #[command(flatten)]
        on: Change,
    },
    #[command(flatten)]
    Service(super::servicing::Command),
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(super) enum Part {
    /// The whole bill
    Full,
    /// The minimum payment
    Minimum,
    /// Nothing
    Off,
}

impl Command {
    /// The shared flags, and whether only a quote is wanted.
    pub(super) const fn flags(&self) -> (&Change, bool) {
        match self {
            Self::Pay { on, .. }
            | Self::Draw { on, .. }
            | Self::Repay { on, .. }
            | Self::Convert { on, .. }
            | Self::Settle { on, .. }
            | Self::Prepay { on, .. }
            | Self::Restructure { on, .. } => (&on.change, on.quote),
            Self::Open { on, .. }
            | Self::Cancel { on, .. }
            | Self::Autopay { on, .. }
            | Self::Close { on, .. }
            | Self::Limit { on, .. }
            | Self::Freeze { on, .. }
            | Self::Unfreeze { on, .. }
            | Self::Bounce { on, .. }
            | Self::Accelerate { on, .. }
            | Self::WriteOff { on, .. } => (on, false),
            Self::Service(command) => command.flags(),
        }
    }
}
