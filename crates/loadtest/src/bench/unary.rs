//! Sends requests as unary calls, one at a time per caller. Over gRPC, several callers share a
//! connection.

use std::rc::Rc;

use prost::Message;

use super::answers::{AttemptResult, PostedAnswer};
use super::flood::Traffic;
use super::grpc::{MethodHead, put_message};
use super::lane::{Lane, RECONNECT_AFTER};
use super::load::{SharedLoad, Turn};
use super::template::{Template, Transfer};

pub(super) const PATH: &str = "/paycore.v1.Payments/Transfer";

/// The buffer size for one encoded transfer.
pub(super) const MESSAGE_BYTES: usize = 192;

/// Makes one call at a time.
pub(super) trait Caller {
    /// Makes one attempt at a transfer.
    async fn call(&mut self, transfer: &Transfer) -> AttemptResult;
}

/// Makes calls until the run ends.
pub(super) async fn run(load: SharedLoad, traffic: Traffic, mut caller: impl Caller) {
    let clock = load.lock().clock;
    loop {
        let turn = load.lock().take_for(traffic);
        match turn {
            Ok(item) => {
                clock.sleep_until_later(item.start).await;
                let transfer = load.lock().transfer(item.n);
                let heard = caller.call(&transfer).await;
                let failed = matches!(heard, AttemptResult::Failed { .. });
                load.lock().answered(item, &heard, clock.now());
                if failed {
                    // Back off from a gateway that refuses or is down.
                    tokio::time::sleep(RECONNECT_AFTER).await;
                }
            }
            Err(Turn::Wait(then)) => clock.sleep_until(then).await,
            Err(Turn::Send | Turn::Over) => {
                if load.lock().is_over() {
                    return;
                }
                // Other callers still have open requests, which may be handed back for a retry.
                tokio::time::sleep(RECONNECT_AFTER).await;
            }
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct GrpcCaller {
    lane: Rc<Lane>,
    method: Rc<MethodHead>,
    template: Template,
}

impl GrpcCaller {
    pub(super) fn on(lane: &Rc<Lane>, method: &Rc<MethodHead>) -> Self {
        let (lane, method) = (Rc::clone(lane), Rc::clone(method));
        Self { lane, method, template: Template::single() }
    }
}

impl Caller for GrpcCaller {
    async fn call(&mut self, transfer: &Transfer) -> AttemptResult {
        let mut message = Vec::with_capacity(MESSAGE_BYTES);
        put_message(&mut message, |to| self.template.put(transfer, to));
        match self.lane.call(&self.method, message.into()).await {
            Ok(answer) => PostedAnswer::decode(answer)
                .map_or_else(|_| AttemptResult::nothing(), AttemptResult::from),
            Err(why) => AttemptResult::no_answer(&why),
        }
    }
}
