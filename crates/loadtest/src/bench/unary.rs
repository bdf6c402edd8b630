//! Single calls: every caller has one open at a time. Over gRPC several callers share a connection.

use std::rc::Rc;

use prost::Message;

use super::answers::{Heard, PostedAnswer};
use super::flood::Traffic;
use super::grpc::{MethodHead, put_message};
use super::lane::{Lane, RECONNECT_AFTER};
use super::load::{SharedLoad, Turn};
use super::template::{Template, Transfer};

/// The door.
pub(super) const PATH: &str = "/paycore.v1.Payments/Transfer";

/// One transfer's message takes so many bytes.
pub(super) const MESSAGE_BYTES: usize = 192;

/// Who makes single calls.
pub(super) trait Caller {
    /// Asks for a transfer, and hears what became of it.
    async fn call(&mut self, transfer: &Transfer) -> Heard;
}

/// Calls until there is nothing to ask any more.
pub(super) async fn run(load: SharedLoad, traffic: Traffic, mut caller: impl Caller) {
    let clock = load.borrow().clock;
    loop {
        let turn = load.borrow_mut().take_for(traffic);
        match turn {
            Ok(item) => {
                clock.sleep_until_later(item.start).await;
                let transfer = load.borrow().transfer(item.n);
                let heard = caller.call(&transfer).await;
                let failed = matches!(heard, Heard::Failed { .. });
                load.borrow_mut().answered(item, &heard, clock.now());
                if failed {
                    // A gateway that refuses or is gone is not asked again at once.
                    tokio::time::sleep(RECONNECT_AFTER).await;
                }
            }
            Err(Turn::Wait(then)) => clock.sleep_until(then).await,
            Err(Turn::Send | Turn::Over) => {
                if load.borrow_mut().is_over() {
                    return;
                }
                // Others' calls are open; what becomes of them may have to be sent again.
                tokio::time::sleep(RECONNECT_AFTER).await;
            }
        }
    }
}

/// A caller over gRPC.
#[derive(Debug)]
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
    async fn call(&mut self, transfer: &Transfer) -> Heard {
        let mut message = Vec::with_capacity(MESSAGE_BYTES);
        put_message(&mut message, |to| self.template.put(transfer, to));
        match self.lane.call(&self.method, message.into()).await {
            Ok(answer) => {
                PostedAnswer::decode(answer).map_or_else(|_| Heard::nothing(), Heard::from)
            }
            Err(why) => Heard::no_answer(&why),
        }
    }
}
