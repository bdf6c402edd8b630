//! A gRPC connection that reconnects when it breaks.

use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::Mutex;

use super::gate::GatewayAddress;
use super::grpc::{CallError, Channel, MethodHead};

/// A connection counts as dead after this long without a response. The gateway responds within 10
/// seconds, if only with a failure.
pub(super) const ANSWER_TIMEOUT: Duration = Duration::from_secs(12);

/// The pause before reconnecting.
pub(super) const RECONNECT_AFTER: Duration = Duration::from_millis(50);

/// A connection for unary calls, shared by its callers.
#[derive(Debug)]
pub(super) struct Lane {
    gate: GatewayAddress,
    channel: Mutex<Option<Rc<Channel>>>,
}

impl Lane {
    /// Connects lazily, on first use.
    pub(super) fn to(gate: &GatewayAddress) -> Rc<Self> {
        Rc::new(Self { gate: gate.clone(), channel: Mutex::new(None) })
    }

    pub(super) fn method(&self, path: &str) -> anyhow::Result<MethodHead> {
        MethodHead::new(&self.gate, path)
    }

    /// Makes a unary call. If the connection is broken, the next call reconnects.
    pub(super) async fn call(
        &self,
        method: &MethodHead,
        message: Bytes,
    ) -> Result<Bytes, CallError> {
        let channel = self.channel().await.map_err(CallError::NotConnected)?;
        match tokio::time::timeout(ANSWER_TIMEOUT, channel.unary(method, message)).await {
            Ok(answer) => answer,
            Err(_) => {
                self.forget(&channel).await;
                Err(CallError::Nonsense("timed out"))
            }
        }
    }

    /// Returns the connection. One caller reconnects if necessary, while the others wait.
    async fn channel(&self) -> anyhow::Result<Rc<Channel>> {
        let mut held = self.channel.lock().await;
        if let Some(channel) = held.as_ref().filter(|channel| !channel.is_closed()) {
            return Ok(Rc::clone(channel));
        }
        *held = None;
        let channel = Rc::new(Channel::connect(&self.gate).await?);
        *held = Some(Rc::clone(&channel));
        Ok(channel)
    }

    async fn forget(&self, dead: &Rc<Channel>) {
        let mut held = self.channel.lock().await;
        if held.as_ref().is_some_and(|channel| Rc::ptr_eq(channel, dead)) {
            *held = None;
        }
    }
}
