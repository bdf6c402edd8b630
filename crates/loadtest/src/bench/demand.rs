//! Unary calls that are repeated until they are answered or refused.

use std::time::Instant;

use anyhow::{Context, anyhow, bail};
use prost::Message;

use super::grpc::{CallError, MethodHead, encoded};
use super::lane::{Lane, RECONNECT_AFTER};
use super::load::LIVENESS;
use super::statements::is_refusal;

/// As [`demand`], for a method such as `Customers/SetPassword`.
pub(super) async fn call<A: Message + Default>(
    lane: &Lane,
    method: &str,
    request: &impl Message,
) -> anyhow::Result<A> {
    let head = lane.method(&format!("/paycore.v1.{method}"))?;
    demand(lane, &head, request).await.with_context(|| method.to_owned())
}

/// As [`ask`], but a refusal is an error too.
pub(super) async fn demand<A: Message + Default>(
    lane: &Lane,
    method: &MethodHead,
    request: &impl Message,
) -> anyhow::Result<A> {
    ask(lane, method, request).await?.map_err(|status| anyhow!("{}", status.message()))
}

/// Retries a request until it is answered or refused.
///
/// # Errors
/// When the timeout expires without an outcome.
pub(super) async fn ask<A: Message + Default>(
    lane: &Lane,
    method: &MethodHead,
    request: &impl Message,
) -> anyhow::Result<Result<A, Box<tonic::Status>>> {
    ask_with(lane, method, request, || tokio::time::sleep(RECONNECT_AFTER)).await
}

/// As [`ask`], with the caller's `pause` before each retry.
pub(super) async fn ask_with<A: Message + Default, F: Future<Output = ()>>(
    lane: &Lane,
    method: &MethodHead,
    request: &impl Message,
    pause: impl Fn() -> F,
) -> anyhow::Result<Result<A, Box<tonic::Status>>> {
    let message = encoded(request);
    let began = Instant::now();
    loop {
        match lane.call(method, message.clone()).await {
            Ok(answer) => return Ok(Ok(A::decode(answer)?)),
            Err(CallError::Status(status))
                if is_refusal(status.code()) || status.code() == tonic::Code::NotFound =>
            {
                return Ok(Err(status));
            }
            Err(why) if began.elapsed() >= LIVENESS => bail!("no response: {why}"),
            Err(_) => pause().await,
        }
    }
}
