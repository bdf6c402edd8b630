//! The arguments of `paycore score`.

use app::exit::Failure;
use app::options::KeyArg;
use clap::Subcommand;
use client::scores::ScoreInputs;

use crate::commands::context::read_money;
use crate::commands::views::units;

/// Open and read a customer's Pay Score, and handle incidents and appeals
///
/// Every change prints the customer's report. A merchant key can neither read nor change a score.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    pub(super) command: Command,
}

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// Open a score. Needs a real name, a face check and a bound card
    #[command(after_help = "Example:\n  paycore score open acc_mei --born 1990-05-17 --social 700")]
    Open {
        #[command(flatten)]
        change: Change,
        /// Date of birth, as YYYY-MM-DD
        #[arg(long, value_name = "DATE")]
        born: String,
        /// Id of a guardian's consent; needed below the age of 18 and above 65
        #[arg(long, value_name = "ID")]
        guardian_consent: Option<String>,
        #[command(flatten)]
        inputs: Inputs,
    },
    /// Show the customer's report
    #[command(after_help = "Example:\n  paycore score show acc_mei")]
    Show(Customer),
    /// Show the score's curve with its reasons, newest first
    #[command(after_help = "Example:\n  paycore score history acc_mei")]
    History {
        #[command(flatten)]
        customer: Customer,
        /// Maximum number of results
        #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u16).range(1..=1_000))]
        limit: u16,
        /// Continue from this cursor, printed with the previous page
        #[arg(long, value_name = "CURSOR")]
        cursor: Option<String>,
    },
    /// Supply social and asset inputs for the next update
    #[command(after_help = "Example:\n  paycore score inputs acc_mei --money-fund 60000.00")]
    Inputs {
        #[command(flatten)]
        change: Change,
        #[command(flatten)]
        inputs: Inputs,
    },
    /// Record a substantiated complaint against the customer
    #[command(after_help = "Example:\n  paycore score complaint acc_mei --case C-204")]
    Complaint {
        #[command(flatten)]
        change: Change,
        /// The complaint's id in your systems
        #[arg(long, value_name = "ID")]
        case: String,
    },
    /// Put the customer on the blacklist
    #[command(after_help = "Example:\n  paycore score blacklist acc_mei --decision D-17")]
    Blacklist {
        #[command(flatten)]
        change: Change,
        /// Id of a person's decision
        #[arg(long, value_name = "ID")]
        decision: String,
    },
    /// Appeal against an incident. Freezes and the red zone are suspended until the decision
    #[command(after_help = "Example:\n  paycore score appeal acc_mei 2 --statement 'Paid in cash'")]
    Appeal {
        #[command(flatten)]
        change: Change,
        /// Number from `paycore score show`
        #[arg(value_name = "INCIDENT")]
        incident: u32,
        /// What the customer says, in up to 256 bytes
        #[arg(long, value_name = "TEXT")]
        statement: String,
    },
    /// Take up an appeal for review
    #[command(after_help = "Example:\n  paycore score review acc_mei 2")]
    Review {
        #[command(flatten)]
        change: Change,
        /// Number from `paycore score show`
        #[arg(value_name = "INCIDENT")]
        incident: u32,
    },
    /// Uphold an appeal, which undoes the incident
    #[command(after_help = "Example:\n  paycore score uphold acc_mei 2 --decision D-18")]
    Uphold(Decide),
    /// Reject an appeal. The third rejection is final
    #[command(after_help = "Example:\n  paycore score reject acc_mei 2 --decision D-18")]
    Reject(Decide),
}

#[derive(Debug, clap::Args)]
pub(super) struct Customer {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    pub(super) account: String,
}

#[derive(Debug, clap::Args)]
pub(super) struct Change {
    #[command(flatten)]
    pub(super) key: KeyArg,
    #[command(flatten)]
    customer: Customer,
}

#[derive(Debug, clap::Args)]
pub(super) struct Decide {
    #[command(flatten)]
    pub(super) change: Change,
    /// Number from `paycore score show`
    #[arg(value_name = "INCIDENT")]
    pub(super) incident: u32,
    /// Id of the reviewer's decision
    #[arg(long, value_name = "ID")]
    pub(super) decision: String,
}

#[derive(Debug, clap::Args)]
#[group(skip)]
pub(super) struct Inputs {
    /// Social sub-score before its bonus, 0 to 1000
    #[arg(long, value_name = "N")]
    social: Option<u32>,
    /// Assets sub-score before its bonus, 0 to 1000
    #[arg(long, value_name = "N")]
    assets: Option<u32>,
    /// Number of friends in good standing
    #[arg(long, value_name = "N")]
    good_friends: Option<u32>,
    /// Holdings in a money fund, in CNY
    #[arg(long, value_name = "AMOUNT")]
    money_fund: Option<String>,
    /// Your id for this set of inputs
    #[arg(long, value_name = "ID")]
    snapshot: Option<String>,
}

impl Inputs {
    pub(super) fn read(&self) -> Result<ScoreInputs, Failure> {
        let money_fund_minor = match self.money_fund.as_deref() {
            None => None,
            // Unlike a payment, a holding can be zero.
            Some("0" | "0.0" | "0.00") => Some(0),
            Some(amount) => Some(units(read_money(amount, "CNY")?.amount)),
        };
        Ok(ScoreInputs {
            social: self.social,
            assets: self.assets,
            good_friends: self.good_friends,
            money_fund_minor,
            snapshot_id: self.snapshot.clone().unwrap_or_default(),
        })
    }
}

impl Args {
    pub(super) const fn customer(&self) -> &Customer {
        match &self.command {
            Command::Show(customer) | Command::History { customer, .. } => customer,
            Command::Open { change, .. }
            | Command::Inputs { change, .. }
            | Command::Complaint { change, .. }
            | Command::Blacklist { change, .. }
            | Command::Appeal { change, .. }
            | Command::Review { change, .. }
            | Command::Uphold(Decide { change, .. })
            | Command::Reject(Decide { change, .. }) => &change.customer,
        }
    }
}
