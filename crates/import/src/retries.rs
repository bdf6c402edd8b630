//! A rejection is final, so a rejected row is retried under the next key of a chain ([`Keys::retry`]).
//!
//! A key is used only after the one before it was rejected, so at most one key of a chain pays.

use app::exit::Failure;
use ledger::AccountId;

use super::keys::{Keys, RETRIES_MAX};
use crate::history::{History, Outcome};

/// The outcome of the latest attempt at the payment whose first key this is.
pub(super) async fn last_outcome(
    history: &impl History,
    payer: AccountId,
    mut key: String,
) -> Result<Outcome, Failure> {
    for attempt in 0..=RETRIES_MAX {
        match history.outcome(payer, &key).await? {
            Outcome::Rejected => key = Keys::retry(&key),
            Outcome::Unused if attempt > 0 => break,
            outcome @ (Outcome::Unused | Outcome::Paid(..)) => return Ok(outcome),
        }
    }
    Ok(Outcome::Rejected)
}
