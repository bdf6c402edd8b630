//! The arguments of `paycore service`.

use std::path::PathBuf;

use app::options::KeyArg;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use client::{ServiceMode, ServiceStage};
use ledger::ServiceStage as Stage;
use strum::VariantArray as _;

use crate::commands::list::flags::ListFlags;

/// Onboard and monitor merchants' pay-later services
///
/// A service goes from application through review, contract, sandbox and gray release to live.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    pub(super) command: Command,
}

#[derive(Debug, clap::Subcommand)]
pub(super) enum Command {
    /// Apply for a service
    #[command(
        after_help = "Example:\n  paycore service apply acc_wang umbrella --mode deposit-free --threshold 550 --risk-cap 99.00 --currency CNY"
    )]
    Apply(Apply),
    /// Start the review of an application (operators only)
    #[command(after_help = "Example:\n  paycore service review acc_wang/umbrella")]
    Review(Target),
    /// Approve an application under review (operators only)
    #[command(after_help = "Example:\n  paycore service approve acc_wang/umbrella")]
    Approve(Target),
    /// Reject an application under review (operators only)
    #[command(after_help = "Example:\n  paycore service reject acc_wang/umbrella --note expired")]
    Reject(WithNote),
    /// Record the signed contract, and start the sandbox stage, in which named testers order with real money
    #[command(after_help = "Example:\n  paycore service sign acc_wang/umbrella --contract C-1042")]
    Sign {
        /// The contract's number
        #[arg(long, value_name = "NUMBER")]
        contract: String,
        /// A customer who may order before the release; up to 16
        #[arg(long, value_name = "ACCOUNT")]
        tester: Vec<String>,
        #[command(flatten)]
        target: Target,
    },
    /// Record a sandbox run for the sandbox gate
    #[command(
        after_help = "Example:\n  paycore service record-sandbox acc_wang/umbrella --report run.json"
    )]
    RecordSandbox {
        /// The output of `paycore sandbox run -o json`
        #[arg(long, value_name = "FILE")]
        report: PathBuf,
        /// Output of `paycore sandbox exam -o json`; the gate is then met only if the whole exam has passed too
        #[arg(long, value_name = "FILE")]
        exam: Option<PathBuf>,
        #[command(flatten)]
        target: Target,
    },
    /// Set the threshold, risk cap, gray release or circuit breaker (operators only)
    #[command(after_help = "Example:\n  paycore service configure acc_wang/umbrella --breaker")]
    Configure(Configure),
    /// Pass the gate from sandbox to gray, or from gray to live (operators only)
    #[command(after_help = "Example:\n  paycore service promote acc_wang/umbrella")]
    Promote(Target),
    /// Skip the gates before a stage (operators only)
    #[command(
        after_help = "Example:\n  paycore service waive acc_wang/umbrella --to live --reason pilot"
    )]
    Waive {
        /// The new stage
        #[arg(long, value_name = "STAGE", value_parser = stages(&[Stage::Sandbox, Stage::Gray, Stage::Live]))]
        to: ServiceStage,
        #[command(flatten)]
        target: Target,
    },
    /// Stop the new orders of a live service or a gray release (operators only)
    #[command(
        after_help = "Example:\n  paycore service suspend acc_wang/umbrella --note complaints"
    )]
    Suspend(WithNote),
    /// Return a suspended service to the stage that it had (operators only)
    #[command(after_help = "Example:\n  paycore service resume acc_wang/umbrella")]
    Resume(Target),
    /// Stop a service's new orders permanently
    #[command(after_help = "Example:\n  paycore service offboard acc_wang/umbrella")]
    Offboard(Target),
    /// Show a service's stage, gates, circuit breaker and order counts
    #[command(after_help = "Example:\n  paycore service show acc_wang/umbrella")]
    Show {
        /// Service id, or MERCHANT/CODE
        #[arg(value_name = "SERVICE")]
        service: String,
    },
    /// List services
    #[command(after_help = "Example:\n  paycore service list --stage applied")]
    List {
        /// List only this merchant's services
        #[arg(long, value_name = "ACCOUNT")]
        account: Option<String>,
        /// List only services in this stage
        #[arg(long, value_name = "STAGE", value_parser = stages(Stage::VARIANTS))]
        stage: Option<ServiceStage>,
        #[command(flatten)]
        page: ListFlags,
    },
    /// List a service's abnormal orders
    #[command(after_help = "Example:\n  paycore service monitor acc_wang/umbrella")]
    Monitor {
        /// Service id, or MERCHANT/CODE
        #[arg(value_name = "SERVICE")]
        service: String,
        #[command(flatten)]
        page: ListFlags,
    },
}

#[derive(Debug, clap::Args)]
pub(super) struct Target {
    /// Service id, or MERCHANT/CODE
    #[arg(value_name = "SERVICE")]
    pub(super) service: String,
    #[command(flatten)]
    pub(super) key: KeyArg,
}

#[derive(Debug, clap::Args)]
pub(super) struct WithNote {
    /// Explanation for the merchant, up to 64 characters
    #[arg(long, value_name = "TEXT")]
    note: Option<String>,
    #[command(flatten)]
    pub(super) target: Target,
}

impl WithNote {
    pub(super) fn note(&self) -> String {
        self.note.clone().unwrap_or_default()
    }
}

#[derive(Debug, clap::Args)]
pub(super) struct Apply {
    /// Account alias or id
    #[arg(value_name = "MERCHANT")]
    pub(super) merchant: String,
    /// The merchant's name for the service: up to 32 letters, digits, hyphens or underscores
    #[arg(value_name = "CODE")]
    pub(super) code: String,
    /// What happens to a customer below the threshold
    #[arg(long, value_name = "MODE", value_enum)]
    pub(super) mode: Mode,
    /// Lowest Pay Score that is served on trust, 0 to 1000
    #[arg(long, value_name = "SCORE")]
    pub(super) threshold: u32,
    /// Largest deposit or estimated cost of one order
    #[arg(long, value_name = "AMOUNT")]
    pub(super) risk_cap: String,
    /// ISO 4217 currency code, such as CNY
    #[arg(long, value_name = "CODE")]
    pub(super) currency: String,
    /// Name that customers see
    #[arg(long, value_name = "TEXT")]
    pub(super) title: Option<String>,
    /// The merchant's ICP licence number, which approval needs
    #[arg(long, value_name = "NUMBER")]
    pub(super) licence: Option<String>,
    #[command(flatten)]
    pub(super) key: KeyArg,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(super) enum Mode {
    /// The customer pays a deposit
    DepositFree,
    /// The customer is refused
    UseFirst,
}

impl From<Mode> for ServiceMode {
    fn from(mode: Mode) -> Self {
        match mode {
            Mode::DepositFree => Self::DepositFree,
            Mode::UseFirst => Self::UseFirst,
        }
    }
}

#[derive(Debug, clap::Args)]
pub(super) struct Configure {
    /// Lowest Pay Score that is served on trust
    #[arg(long, value_name = "SCORE")]
    pub(super) threshold: Option<u32>,
    /// Largest deposit or estimated cost of one order
    #[arg(long, value_name = "AMOUNT")]
    pub(super) risk_cap: Option<String>,
    /// Serve one customer in N during the gray release
    #[arg(long, value_name = "N")]
    pub(super) gray_one_in: Option<u32>,
    /// Users that the conversion gate needs
    #[arg(long, value_name = "N")]
    pub(super) gray_users: Option<u32>,
    /// Install a closed circuit breaker with the settings below
    #[arg(long)]
    pub(super) breaker: bool,
    /// Fewest collections in the window that can open the breaker [default: 50]
    #[arg(long, value_name = "N", requires = "breaker")]
    pub(super) min_calls: Option<u32>,
    /// Share of failed collections that opens it [default: 50]
    #[arg(long, value_name = "N", requires = "breaker")]
    pub(super) failure_percent: Option<u32>,
    /// Length of the window [default: 10]
    #[arg(long, value_name = "N", requires = "breaker")]
    pub(super) window_seconds: Option<u32>,
    /// How long it stays open [default: 30]
    #[arg(long, value_name = "N", requires = "breaker")]
    pub(super) open_seconds: Option<u32>,
    /// Orders admitted while it is half open, and successes that close it [default: 5]
    #[arg(long, value_name = "N", requires = "breaker")]
    pub(super) probes: Option<u32>,
    /// Reset the breaker's settings that you leave out. Without it, that is refused
    #[arg(long, requires = "breaker")]
    pub(super) replace: bool,
    #[command(flatten)]
    pub(super) target: Target,
}

fn stages(allowed: &'static [Stage]) -> impl TypedValueParser<Value = ServiceStage> {
    PossibleValuesParser::new(allowed.iter().map(|stage| stage.name())).map(|name| {
        ServiceStage::from_str_name(&format!("SERVICE_STAGE_{}", name.to_uppercase()))
            .unwrap_or_default()
    })
}
