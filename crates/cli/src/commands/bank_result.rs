//! Waits for a bank's result, so that a command which pays to a card succeeds only if the money has arrived. The gateway waits
//! for a card's debit.

use std::time::Duration;

use app::exit::Failure;
use client::{Freshness, RepaymentState};
use ledger::Rejection;

use super::context::{CliContext, Sent, interrupted};

const LOOK_EVERY: Duration = Duration::from_millis(50);

/// How far a payment is.
#[derive(Clone, Copy)]
pub(super) enum Progress {
    Pending,
    Paid,
    Failed,
}

#[derive(Debug, clap::Args)]
pub(super) struct WaitArg {
    /// Succeed once a card's bank has been asked, instead of waiting up to --timeout for its result
    #[arg(long)]
    pub(super) no_wait: bool,
}

impl WaitArg {
    /// Waits for the movement to or from a card that the request started, if it started one.
    pub(super) async fn repayment(
        &self,
        sent: &Sent,
        context: &CliContext<'_>,
    ) -> Result<(), Failure> {
        let Some(id) = sent.posted.repayment else { return Ok(()) };
        let look = async || {
            Ok(match sent.client.repayment(id, Freshness::Linearizable).await?.state {
                RepaymentState::Unpaid | RepaymentState::UnderWay => Progress::Pending,
                RepaymentState::Done => Progress::Paid,
                RepaymentState::Refunded => Progress::Failed,
            })
        };
        self.until_paid(&id.to_string(), sent, context, look).await
    }

    /// Calls `look` until the payment `name` has ended.
    ///
    /// # Errors
    /// `PAYMENT_DECLINED` if it failed, and `OUTCOME_UNKNOWN` if its end was not seen.
    pub(super) async fn until_paid(
        &self,
        name: &str,
        sent: &Sent,
        context: &CliContext<'_>,
        look: impl AsyncFn() -> Result<Progress, Failure>,
    ) -> Result<(), Failure> {
        if self.no_wait {
            return Ok(());
        }
        let watch = async {
            loop {
                match look().await {
                    Ok(Progress::Pending) => tokio::time::sleep(LOOK_EVERY).await,
                    Ok(Progress::Paid) => return Ok(true),
                    Ok(Progress::Failed) => return Ok(false),
                    Err(why) => return Err(format!("its result cannot be read: {why}")),
                }
            }
        };
        let is_paid = tokio::select! {
            is_paid = Box::pin(watch) => is_paid,
            () = tokio::time::sleep(context.timeout()) => Err("the bank has not answered".to_owned()),
            () = interrupted() => Err("the wait was interrupted".to_owned()),
        };
        let failure = match is_paid {
            Ok(true) => return Ok(()),
            Ok(false) => Failure::coded(
                Rejection::PaymentDeclined.code(),
                format!("the payment of {name} was declined or returned"),
            )
            .with_hint("try another card or source, with a new idempotency key"),
            Err(why) => {
                Failure::coded("OUTCOME_UNKNOWN", format!("{name} is under way, and {why}"))
            }
        };
        Err(failure.with_details(serde_json::json!({ "payment": name })).with_key(&sent.key))
    }
}
