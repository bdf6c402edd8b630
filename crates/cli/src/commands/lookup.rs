//! `paycore lookup`: shows a request's outcome without sending it again.

use clap::ValueEnum;
use client::{Operation, Posted, Subject};
use serde::Serialize;

use super::charge::read_charge;
use super::context::{CliContext, told};
use super::envelope::read_envelope;
use super::hold::read_hold;
use super::offer::read_offer;
use app::Invocation;
use app::exit::Failure;
use app::output::{Paint, Show, time};

/// Look up a request's outcome by its idempotency key
///
/// Does not resend the request. Exits with 0 if it succeeded, with the rejection's exit code if it was rejected, and
/// with 4 if the key has no outcome yet.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore lookup acc_lin transfer 0199a1b2-c3d4-7e5f-8a9b-0c1d2e3f4a5b"
)]
pub struct Args {
    /// Account, hold, envelope, offer or charge that the request acted on; depends on OPERATION
    #[arg(value_name = "SUBJECT")]
    subject: String,
    /// Operation of the request
    #[arg(value_name = "OPERATION", value_enum)]
    operation: Asked,
    /// Idempotency key of the request
    #[arg(value_name = "KEY")]
    key: String,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Asked {
    /// Open an account (subject: the account)
    Open,
    /// Freeze an account (subject: the account)
    Freeze,
    /// Lift a freeze (subject: the account)
    Unfreeze,
    /// Close an account (subject: the account)
    Close,
    /// Transfer or multi-transfer (subject: the payer)
    Transfer,
    /// Place a hold (subject: the payer)
    Hold,
    /// Post a hold (subject: the hold)
    Post,
    /// Void a hold (subject: the hold)
    Void,
    /// Reverse a transfer (subject: the original payee)
    Reverse,
    /// Claim a share (subject: the envelope)
    Claim,
    /// Accept or return an offer (subject: the offer)
    Answer,
    /// Close, refund, share or settle a charge (subject: the charge)
    Charge,
    /// Change a customer or card, top up, withdraw, or repay a bound card (subject: the account)
    Customer,
    /// Change a webhook endpoint (subject: the account)
    Endpoint,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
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
        let found = context.connect().await?.outcome(subject, operation, &args.key).await;
        match found {
            Ok(found) => context.screen().show(&Found::new(&found)),
            Err(error) => Err(context.in_currency_of(subject, told(error, None)).await),
        }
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
