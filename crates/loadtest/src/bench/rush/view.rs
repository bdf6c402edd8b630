//! Reads envelopes while they are being claimed.

use std::rc::Rc;
use std::time::Duration;

use prost::Message;
use wire::convert::{EnvelopeId, envelope_name};
use wire::proto::v1;

use super::Rush;
use crate::bench::grpc::{MethodHead, encoded};
use crate::bench::lane::{Lane, RECONNECT_AFTER};
use crate::bench::load::SharedLoad;
use crate::bench::statements::ENVELOPE_PATH;

/// The pause when no view is due.
const REST: Duration = Duration::from_millis(5);

#[derive(Debug)]
pub(in crate::bench) struct Viewer {
    lane: Rc<Lane>,
    method: Rc<MethodHead>,
}

impl Viewer {
    /// Creates `count` viewers that share a connection.
    pub(in crate::bench) fn several(lane: &Rc<Lane>, count: usize) -> anyhow::Result<Vec<Self>> {
        let method = Rc::new(lane.method(ENVELOPE_PATH)?);
        let viewer = || Self { lane: Rc::clone(lane), method: Rc::clone(&method) };
        Ok(std::iter::repeat_with(viewer).take(count).collect())
    }

    /// Reads envelopes at the workload's rate until the run ends.
    pub(in crate::bench) async fn run(self, load: SharedLoad, rush: Rush) {
        loop {
            let next = load.borrow_mut().take_view(rush);
            let Some(envelope) = next else {
                if load.borrow_mut().is_over() {
                    return;
                }
                tokio::time::sleep(REST).await;
                continue;
            };
            match self.look(envelope).await {
                Some(seen) => load.borrow_mut().viewed(&seen),
                None => tokio::time::sleep(RECONNECT_AFTER).await,
            }
        }
    }

    /// Reads an envelope. A stale read is good enough.
    async fn look(&self, envelope: EnvelopeId) -> Option<v1::Envelope> {
        let question = v1::GetEnvelopeRequest { name: envelope_name(envelope), stale_ok: true };
        let answer = self.lane.call(&self.method, encoded(&question)).await.ok()?;
        v1::Envelope::decode(answer).ok()
    }
}
