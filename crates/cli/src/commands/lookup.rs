//! `paycore lookup`: what became of a request, without sending it again.

use clap::ValueEnum;
use client::{Operation, Posted, Subject};
use serde::Serialize;

use super::charge::read_charge;
use super::context::CliContext;
use super::envelope::read_envelope;
use super::hold::read_hold;
use super::offer::read_offer;
use app::Invocation;
use app::exit::Failure;
use app::options::Connection;
use app::output::{Paint, Show, time};

/// Ask what became of a request, without sending it again
///
/// Ends as the request itself ended: 0 when it was done, the rejection's own exit code when the ledger said no, and 4
/// when nothing was done under this key so far.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore lookup acc_lin transfer 0199a1b2-c3d4-7e5f-8a9b-0c1d2e3f4a5b"
)]
pub struct Args {
    /// What it was about: the account that paid (was opened, frozen, closed, credited), the hold, the envelope, the offer, or the charge
    #[arg(value_name = "SUBJECT")]
    subject: String,
    /// What it was to do
    #[arg(value_name = "OPERATION", value_enum)]
    operation: Asked,
    /// Its idempotency key
    #[arg(value_name = "KEY")]
    key: String,
    /// How to connect to the cluster.
    #[command(flatten)]
    pub reach: Connection,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Asked {
    /// Open an account, by the account
    Open,
    /// Freeze an account, by the account
    Freeze,
    /// Lift a freeze, by the account
    Unfreeze,
    /// Close an account, by the account
    Close,
    /// Transfer or multi-transfer, by who paid
    Transfer,
    /// Place a hold, by who was to pay
    Hold,
    /// Post a hold, by the hold
    Post,
    /// Void a hold, by the hold
    Void,
    /// Reverse a transfer, by who had been paid
    Reverse,
    /// Claim a share, by the envelope
    Claim,
    /// Accept or return an offer, by the offer
    Answer,
    /// Close, refund, share or settle a charge, by the charge
    Charge,
    /// Change a customer or his cards, top up, withdraw, or repay a card that he has bound, by the account
    Customer,
    /// Change where events are sent, by the account
    Endpoint,
}

/// Runs the command.
pub fn run(args: &Args, around: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(around)?;
    let unread =
        |why: String| Failure::coded("INVALID_FIELD", format!("`{}`: {why}", args.subject));
    let subject = match args.operation {
        Asked::Post | Asked::Void => Subject::Hold(read_hold(&args.subject).map_err(unread)?),
        Asked::Claim => Subject::Envelope(read_envelope(&args.subject).map_err(unread)?),
        Asked::Answer => Subject::Offer(read_offer(&args.subject).map_err(unread)?),
        Asked::Charge => Subject::Charge(read_charge(&args.subject).map_err(unread)?),
        Asked::Customer => Subject::Customer(context.account(&args.subject)?),
        Asked::Endpoint => Subject::Endpoint(context.account(&args.subject)?),
        Asked::Open
        | Asked::Freeze
        | Asked::Unfreeze
        | Asked::Close
        | Asked::Transfer
        | Asked::Hold
        | Asked::Reverse => Subject::Account(context.account(&args.subject)?),
    };
    let operation = match args.operation {
        Asked::Open => Operation::Open,
        Asked::Freeze => Operation::Freeze,
        Asked::Unfreeze => Operation::Unfreeze,
        Asked::Close => Operation::Close,
        Asked::Transfer => Operation::Transfer,
        Asked::Hold => Operation::Hold,
        Asked::Post => Operation::Post,
        Asked::Void => Operation::Void,
        Asked::Reverse => Operation::Reverse,
        Asked::Claim | Asked::Answer | Asked::Charge | Asked::Customer | Asked::Endpoint => {
            Operation::Act
        }
    };
    app::block_on(async {
        let found = context.connect().await?.outcome(subject, operation, &args.key).await?;
        context.screen().show(&Found::new(&found))
    })
}

#[derive(Debug, Serialize)]
struct Found {
    transfer: String,
    post_time: String,
}

impl Found {
    fn new(posted: &Posted) -> Self {
        Self { transfer: posted.transfer.to_string(), post_time: time(posted.at) }
    }
}

impl Show for Found {
    fn text(&self, paint: Paint) -> String {
        format!("{} {} · {}", paint.good("DONE"), self.transfer, self.post_time)
    }
}
