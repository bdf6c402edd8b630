//! Transfers. They are most of the traffic, so they skip the gRPC service, and go straight to the writer.

use super::extract::{Body, Call};
use super::key::IdempotencyKey;
use super::outcome::Answer;
use super::requests::{MultiTransfer, Transfer};

pub(super) async fn transfer(call: Call, key: IdempotencyKey, body: Body<Transfer>) -> Answer {
    call.carry_out(key, String::new(), body.0).await
}

pub(super) async fn multi_transfer(
    call: Call,
    key: IdempotencyKey,
    body: Body<MultiTransfer>,
) -> Answer {
    call.carry_out_with_amounts(key, String::new(), body.0).await
}
