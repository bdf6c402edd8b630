//! Webhooks that are repeated, early, lost, forged or stale.

use anyhow::Result;
use standardwebhooks::Webhook;

use super::checkout::{Checkout, FUNDS};
use crate::api::Reply;
use crate::session::Session;
use crate::tap::{Call, Loss};

/// Standard Webhooks libraries allow five minutes. These skews, in seconds, are clearly on either side.
const SKEW_REFUSED: i64 = 3_600;
const SKEW_ALLOWED: i64 = 60;

pub(super) async fn duplicate(session: &mut Session) -> Result<()> {
    let first = unacknowledged(session).await?;
    session.receiver.must_process(&first).await?;
    let again = session.retry_of(&first).await?;
    session.receiver.must_deduplicate(&again).await?;
    let other = paid_webhook(session).await?;
    session.receiver.must_process_once(&other).await
}

/// `charge.paid` also overtakes `charge.created`, so it is the merchant's first event of the
/// charge.
pub(super) async fn early(session: &mut Session) -> Result<()> {
    let checkout = Checkout::unpaid(session, FUNDS).await?;
    let unread = session.api.attempt(&checkout.payment).send().await?;
    let paid = session.intercept(&checkout.charge, "charge.paid").await?;
    session.receiver.must_process(&paid).await?;
    Reply::read(unread).await?.accepted()?;
    checkout.expect_paid_once(session).await
}

/// Newer events arrive before the retry, which catches a receiver that deduplicates by the newest id.
pub(super) async fn lost(session: &mut Session) -> Result<()> {
    let lost = unacknowledged(session).await?;
    let retry = session.retry_of(&lost).await?;
    Checkout::paid(session).await?;
    session.deliver().await?;
    session.receiver.must_process(&retry).await
}

pub(super) async fn bad_signature(session: &mut Session) -> Result<()> {
    let genuine = paid_webhook(session).await?;
    let forged = signed(&genuine, &Webhook::from_bytes(vec![0; 32])?, 0)?;
    session.receiver.must_refuse(&forged, "signed with another key").await?;
    let body = str::from_utf8(&genuine.body)?.replace("charges/chg_", "charges/chg_0");
    let altered = Call { body: body.into(), ..genuine.clone() };
    session.receiver.must_refuse(&altered, "with an altered subject").await?;
    let mut unsigned = genuine.clone();
    unsigned.headers.remove("webhook-signature");
    session.receiver.must_refuse(&unsigned, "without a signature").await?;
    // A forgery must not use up the event's id.
    session.receiver.must_process(&genuine).await
}

pub(super) async fn replayed(session: &mut Session) -> Result<()> {
    let genuine = paid_webhook(session).await?;
    session.receiver.must_process(&genuine).await?;
    Checkout::paid(session).await?;
    session.deliver().await?;
    session.receiver.must_ignore(&genuine).await
}

pub(super) async fn clock_skew(session: &mut Session) -> Result<()> {
    let genuine = paid_webhook(session).await?;
    let skewed = |seconds| signed(&genuine, &session.signer, seconds);
    session.receiver.must_refuse(&skewed(-SKEW_REFUSED)?, "signed an hour ago").await?;
    session.receiver.must_refuse(&skewed(SKEW_REFUSED)?, "signed an hour ahead").await?;
    session.receiver.must_process(&skewed(-SKEW_ALLOWED)?).await
}

/// The `charge.paid` of a new payment, with all earlier events delivered.
async fn paid_webhook(session: &mut Session) -> Result<Call> {
    let checkout = Checkout::paid(session).await?;
    let paid = session.intercept(&checkout.charge, "charge.paid").await?;
    session.deliver().await?;
    Ok(paid)
}

/// Like `paid_webhook`, but the cluster gets no acknowledgement.
async fn unacknowledged(session: &mut Session) -> Result<Call> {
    let checkout = Checkout::unpaid(session, FUNDS).await?;
    session.deliver().await?;
    session.webhooks.lose(Loss::Responses);
    session.api.perform(&checkout.payment).await?;
    session.intercept(&checkout.charge, "charge.paid").await
}

/// The webhook as signed by a sender whose clock is off by `skew` seconds.
fn signed(webhook: &Call, signer: &Webhook, skew: i64) -> Result<Call> {
    let time = webhook.header("webhook-timestamp").parse::<i64>()?.saturating_add(skew);
    let signature = signer.sign(webhook.header("webhook-id"), time, &webhook.body)?;
    let mut copy = webhook.clone();
    copy.headers.insert("webhook-timestamp", time.into());
    copy.headers.insert("webhook-signature", signature.parse()?);
    Ok(copy)
}
