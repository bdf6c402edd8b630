//! Sends the views that are due on one connection, as single calls or in a session.

use std::time::Duration;

use anyhow::{Context, ensure};
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use prost::Message;
use wire::convert::{EnvelopeId, envelope_name};
use wire::proto::v1;

use crate::bench::gate::GatewayAddress;
use crate::bench::grpc::{Channel, MethodHead, encoded};
use crate::bench::lane::{ANSWER_TIMEOUT, Lane, RECONNECT_AFTER};
use crate::bench::load::SharedLoad;
use crate::bench::reads::{BATCH_READS_MAX, EnvelopeAnswer, FrameResults, ViewTemplate};

/// The pause when no view is due.
const REST: Duration = Duration::from_millis(5);

/// Single calls in flight on a connection.
const CALLS: usize = 16;

#[derive(Clone, Copy, Debug)]
pub(in crate::bench) struct View {
    pub(in crate::bench) envelope: EnvelopeId,
    /// When the share that it follows was paid. Latency is measured from here.
    pub(in crate::bench) start: u64,
}

/// Makes a call for each view until the run ends. A stale read is good enough.
pub(in crate::bench) async fn view_by_calls(
    load: SharedLoad,
    gate: GatewayAddress,
    method: MethodHead,
) {
    let lane = Lane::to(&gate);
    let read = async |view: View| {
        let question =
            v1::GetEnvelopeRequest { name: envelope_name(view.envelope), stale_ok: true };
        EnvelopeAnswer::decode(lane.call(&method, encoded(&question)).await.ok()?).ok()
    };
    view_with(&load, CALLS, read).await;
}

/// Keeps up to `calls_max` reads in flight until the run ends.
pub(super) async fn view_with(
    load: &SharedLoad,
    calls_max: usize,
    read: impl AsyncFn(View) -> Option<EnvelopeAnswer>,
) {
    let call = async |view: View| {
        let seen = read(view).await;
        load.lock().viewed(seen.as_ref().map(|seen| (view, seen)));
        if seen.is_none() {
            tokio::time::sleep(RECONNECT_AFTER).await;
        }
    };
    let (mut calls, mut views) = (FuturesUnordered::new(), Vec::new());
    loop {
        let goes_on = load.lock().take_views(calls_max.saturating_sub(calls.len()), &mut views);
        calls.extend(views.drain(..).map(&call));
        match calls.next().await {
            Some(()) => {}
            None if goes_on => tokio::time::sleep(REST).await,
            None => return,
        }
    }
}

/// Sends frames of views until the run ends, and reconnects as needed.
pub(in crate::bench) async fn view_in_session(
    load: SharedLoad,
    gate: GatewayAddress,
    method: MethodHead,
) {
    let mut views = Vec::new();
    while session(&load, &gate, &method, &mut views).await.is_err() {
        views.clear();
        if !load.lock().take_views(BATCH_READS_MAX, &mut views) {
            return;
        }
        tokio::time::sleep(RECONNECT_AFTER).await;
    }
}

/// Keeps one frame in flight. After an error, `views` has those that were not answered.
async fn session(
    load: &SharedLoad,
    gate: &GatewayAddress,
    method: &MethodHead,
    views: &mut Vec<View>,
) -> anyhow::Result<()> {
    let channel = Channel::connect(gate).await?;
    let (mut send, mut answers) = channel.stream(method).await?;
    let template = ViewTemplate::new();
    while load.lock().take_views(BATCH_READS_MAX, views) {
        if views.is_empty() {
            tokio::time::sleep(REST).await;
            continue;
        }
        send.send_data(template.frame(views.iter().map(|view| view.envelope)), false)?;
        let answer = tokio::time::timeout(ANSWER_TIMEOUT, answers.next()).await??;
        let FrameResults { results } = FrameResults::decode(answer.context("the stream ended")?)?;
        ensure!(results.len() == views.len(), "wrong number of results");
        let answered = views.drain(..).zip(&results);
        load.lock().viewed(answered.filter_map(|(view, it)| Some((view, it.envelope.as_ref()?))));
    }
    Ok(send.send_data(bytes::Bytes::new(), true)?)
}
