//! Passes a call about an order to a gateway, injects the fault that is due, and records both.

use std::rc::Rc;
use std::time::{Duration, Instant};

use anyhow::Result;

use super::answer::{Answer, Observed};
use super::call::{Call, Request};
use super::history::{Attempt, Event};
use super::proxy::Proxy;
use super::round::Round;
use super::scenarios::{Fault, NO_LEADER};
use super::upstream::send;
use crate::cluster::Listeners;
use crate::wait::until;

/// Longer than the usual time-outs of 10 and 30 seconds. A program that is still waiting then gets its answer.
const HOLD_MAX: Duration = Duration::from_secs(35);

/// A program that knows one address, as it would behind a load balancer, must be able to pass.
pub(super) const GATEWAY_DOWN: Duration = Duration::from_secs(3);

/// Longer than the 30 seconds for which the SDKs retry by default.
const OUTAGE: Duration = Duration::from_secs(35);

/// How long the system may take to close the connections of a killed program.
const DEATH_MAX: Duration = Duration::from_secs(2);

/// Where a call has come in.
#[derive(Clone, Copy)]
pub(super) struct Origin {
    pub(super) gateway: Listeners,
    /// Which start of the program opened the connection.
    pub(super) start: u32,
}

/// Returns the program's answer, or `None` to cut its connection.
pub(super) async fn disturb(
    proxy: &Proxy,
    round: Rc<Round>,
    origin: Origin,
    call: Call,
) -> Option<Answer> {
    let in_flight = round.in_flight.read().await;
    let requests = round.requests_of(&call);
    let target = requests.iter().find(|(entry, _)| entry.is_target).map(|(_, request)| request);
    let turn = if target.is_some() { Some(round.turn.lock().await) } else { None };
    let aimed = if round.is_in_outage() {
        target.map(|target| (NO_LEADER, target))
    } else {
        round.next_fault().zip(target.filter(|request| !request.is_lookup))
    };

    let passed = match aimed {
        Some((fault, target)) if fault.stops_request() => {
            fault.failure().and_then(|_| call.keeping(|place| place != target.place))
        }
        _ => Some(call.clone()),
    };
    let answer = match passed {
        Some(passed) => send(origin.gateway, &passed).await,
        None => None,
    };
    let said = |request: &Request| {
        answer.as_ref().map_or(Observed::Nothing, |answer| answer.said(call.form, request))
    };
    // To lose an answer that decides nothing would test nothing, so that fault waits for the retry.
    let aimed = aimed.filter(|(fault, target)| fault.stops_request() || said(target).is_final());

    for (entry, request) in &requests {
        let hit = aimed.filter(|(fault, target)| *target == request || fault.failure().is_none());
        let attempt = Attempt {
            is_lookup: request.is_lookup,
            form: call.form,
            key: request.key.clone(),
            start: origin.start,
            said: said(request),
            fault: hit.map(|(fault, _)| fault),
        };
        round.record(entry, Event::Sent(attempt));
    }
    let Some((fault, target)) = aimed else { return answer };
    round.faults_done.set(round.faults_done.get().saturating_add(1));

    if matches!(fault, Fault::Delay | Fault::DelayAndKillProgram) {
        let is_delayed = |place| place == target.place || fault.failure().is_none();
        round.delayed.replace(call.keeping(is_delayed));
    }
    if fault == Fault::Outage {
        round.outage_ends.set(Instant::now().checked_add(OUTAGE));
    }
    if matches!(fault, Fault::KillGateway | Fault::RefuseConnections) {
        let others = round.unreported().filter(|entry| !entry.is_target);
        others.for_each(|entry| round.record(entry, Event::GatewayDown));
    }
    if let Err(why) = kill(fault, proxy, &round, origin.gateway).await {
        round.error.replace(Some(why));
    }
    match (fault, fault.failure()) {
        (_, Some(failure)) => Answer::failing(&call, answer, target.place, failure),
        (Fault::ProxyError, None) => Some(Answer::proxy_error(call.form)),
        (Fault::ServerError, None) => Some(Answer::server_error(call.form)),
        (Fault::Silence, None) => {
            drop((turn, in_flight));
            tokio::time::sleep(HOLD_MAX).await;
            Some(Answer::proxy_error(call.form))
        }
        (Fault::HoldAnswer, None) => {
            let mut moved_on = round.moved_on.subscribe();
            drop((turn, in_flight));
            drop(tokio::time::timeout(HOLD_MAX, moved_on.changed()).await);
            answer
        }
        (_, None) => None,
    }
}

/// Kills the process or closes the ports that the fault names, if any.
async fn kill(fault: Fault, proxy: &Proxy, round: &Round, gateway: Listeners) -> Result<()> {
    let cluster = &proxy.cluster;
    match fault {
        Fault::RefuseConnections => proxy.refuse_connections(),
        Fault::KillLeader => Box::pin(cluster.kill_leader()).await?,
        Fault::KillGateway => {
            cluster.kill_gateway(gateway)?;
            let cluster = Rc::clone(cluster);
            tokio::task::spawn_local(async move {
                tokio::time::sleep(GATEWAY_DOWN).await;
                // The end of the scenario tries again, and reports the error.
                drop(cluster.start_gateways());
            });
        }
        Fault::KillProgram | Fault::DelayAndKillProgram | Fault::LoseRequestAndKillProgram => {
            round.kill_program();
            if tokio::time::timeout(DEATH_MAX, proxy.until_unconnected()).await.is_err() {
                round.has_survived.set(true);
            }
        }
        Fault::LoseRequest
        | Fault::Refuse(_)
        | Fault::Delay
        | Fault::LoseAnswer
        | Fault::HoldAnswer
        | Fault::HideOutcome
        | Fault::Silence
        | Fault::Outage
        | Fault::ServerError
        | Fault::ProxyError => {}
    }
    Ok(())
}

/// Lets the delayed call reach the ledger, if there is one.
pub(super) async fn deliver_delayed(round: &Round, gateway: Listeners) -> Result<()> {
    let Some(call) = round.delayed.take() else { return Ok(()) };
    let requests = round.requests_of(&call);
    let is_settled = |answer: &Answer| {
        requests.iter().all(|(_, request)| !answer.said(call.form, request).is_retryable())
    };
    let deliver = async || Ok(send(gateway, &call).await.filter(is_settled));
    let answer = until("the delayed transfer", deliver).await?;
    for (entry, request) in requests {
        let said = answer.said(call.form, &request);
        round.record(entry, Event::Arrived { key: request.key, said });
    }
    Ok(())
}
