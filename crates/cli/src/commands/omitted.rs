//! Refuses a change that would reset a setting which the command leaves out.
//!
//! The old values are not filled in, because a retry has to send the same request as the first run.

use app::exit::Failure;
use app::options::KeyArg;
use client::{AccountId, Client, Error, Operation, Subject};

use super::context::CliContext;

/// Reads the current settings. `None` if there are none, or the caller may not read them; the change then reports why.
pub(super) fn current<T>(
    context: &CliContext<'_>,
    read: impl AsyncFnOnce(&Client) -> Result<T, Error>,
) -> Result<Option<T>, Failure> {
    app::block_on(async {
        match read(&context.connect().await?).await {
            Ok(found) => Ok(Some(found)),
            Err(Error::Rejected { .. } | Error::Refused { .. }) => Ok(None),
            Err(why) => Err(why.into()),
        }
    })
}

/// Whether the key has the outcome of a change to this customer, which the command then only replays.
pub(super) fn is_retry(
    context: &CliContext<'_>,
    customer: AccountId,
    key: &KeyArg,
) -> Result<bool, Failure> {
    let Some(key) = &key.idempotency_key else { return Ok(false) };
    let outcome = current(context, async |client: &Client| {
        match client.outcome(Subject::Customer(customer), Operation::Transfer, key).await {
            Ok(_) | Err(Error::Rejected { .. } | Error::KeyInUse { .. }) => Ok(()),
            Err(why) => Err(why),
        }
    })?;
    Ok(outcome.is_some())
}

/// Takes each flag with whether leaving it out resets its setting.
pub(super) fn check(what: &str, flags: &[(&str, bool)]) -> Result<(), Failure> {
    let reset: Vec<&str> = flags.iter().filter(|(_, is_reset)| *is_reset).map(|it| it.0).collect();
    if reset.is_empty() {
        return Ok(());
    }
    Err(Failure::usage(format!(
        "this would reset what {what} has for {}; nothing was changed",
        reset.join(", ")
    ))
    .with_hint("give those flags too, or add --replace to reset them"))
}
