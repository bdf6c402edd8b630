//! Runs a plan's connections, divided among the generator's threads.
//!
//! Each thread has its own runtime and sockets. They share only the scheduler, so a run has one
//! sequence of requests however many threads send it.

use std::rc::Rc;
use std::sync::Arc;

use anyhow::Context;
use futures::future::{LocalBoxFuture, join_all, try_join_all};

use super::args::{Api, ViewApi};
use super::flood::Traffic;
use super::flow::Customer;
use super::flow::wallet::{Holder, Wallets};
use super::gate::GatewayAddress;
use super::grpc::MethodHead;
use super::http::HttpCaller;
use super::lane::Lane;
use super::load::SharedLoad;
use super::marketplace::Buyer;
use super::plan::Plan;
use super::rush::{self, Phones};
use super::session::{self, SendMode};
use super::statements::ENVELOPE_PATH;
use super::threads;
use super::unary::{self, Caller, GrpcCaller};

type Worker = LocalBoxFuture<'static, ()>;

#[derive(Clone)]
pub(super) struct Connections {
    pub(super) plan: Plan,
    pub(super) load: SharedLoad,
    pub(super) gate: GatewayAddress,
    /// The gateway's HTTP address, if the run started it.
    pub(super) http: Option<String>,
    pub(super) wallets: Option<Arc<Wallets>>,
    /// Set if envelopes are claimed and viewed over HTTP.
    pub(super) phones: Option<Arc<Phones>>,
}

impl Connections {
    /// Sends requests until the run ends. Dropping the future stops the other threads.
    pub(super) async fn run(self) -> anyhow::Result<()> {
        let others = (1..self.plan.generator_threads).map(|thread| self.clone().spawn(thread));
        tokio::try_join!(try_join_all(others), self.clone().drive(0)).map(drop)
    }

    async fn spawn(self, thread: usize) -> anyhow::Result<()> {
        threads::apart(format!("load-{thread}"), move || self.drive(thread))?.join().await
    }

    async fn drive(self, thread: usize) -> anyhow::Result<()> {
        let connections = (thread..self.plan.connections).step_by(self.plan.generator_threads);
        if let Some(phones) = &self.phones {
            phones.run(&self.load, connections.len()).await;
            return Ok(());
        }
        let mut workers = Vec::new();
        for _ in connections {
            workers.extend(self.connect(Traffic::Ordinary)?);
            if self.plan.is_flood() {
                workers.extend(self.connect(Traffic::Flood)?);
            }
            if self.plan.rush.is_some_and(|rush| rush.views > 0) {
                workers.push(self.viewer()?);
            }
        }
        join_all(workers).await;
        Ok(())
    }

    /// The workers of one connection.
    fn connect(&self, traffic: Traffic) -> anyhow::Result<Vec<Worker>> {
        let intents = self.load.lock().intents;
        let lane = Lane::to(&self.gate);
        if let Some(flow) = self.plan.flow {
            let mut customer = Customer::at(&lane, (flow, intents))?;
            if self.plan.api == Api::Session {
                customer = customer.in_session(&self.gate)?;
            }
            return Ok(self.callers(traffic, customer));
        }
        if intents.is_marketplace {
            return Ok(self.callers(traffic, Buyer::at(&lane, intents)?));
        }
        if let Some(wallets) = &self.wallets {
            return Ok(self.callers(traffic, Holder::at(&lane, (wallets, intents))?));
        }
        Ok(match self.plan.api {
            Api::Session => {
                let Plan { batch, inflight, is_traced, .. } = self.plan;
                let (gate, inflight_max) = (self.gate.clone(), self.plan.inflight_max());
                let send_mode = SendMode { gate, batch, inflight, inflight_max, is_traced };
                vec![Box::pin(session::run(self.load.clone(), send_mode))]
            }
            Api::Unary => {
                let method = Rc::new(lane.method(unary::PATH)?);
                self.callers(traffic, GrpcCaller::on(&lane, &method))
            }
            Api::Http | Api::Phone => {
                let address = self.http.as_deref().context("HTTP needs a spawned cluster")?;
                let caller = HttpCaller::to(address.into());
                vec![Box::pin(unary::run(self.load.clone(), traffic, caller))]
            }
        })
    }

    fn callers(&self, traffic: Traffic, caller: impl Caller + Clone + 'static) -> Vec<Worker> {
        let run = |caller| -> Worker { Box::pin(unary::run(self.load.clone(), traffic, caller)) };
        std::iter::repeat_n(caller, self.plan.inflight).map(run).collect()
    }

    fn viewer(&self) -> anyhow::Result<Worker> {
        let (load, gate) = (self.load.clone(), self.gate.clone());
        let method = |path| MethodHead::new(&self.gate, path);
        Ok(match self.plan.view_api {
            ViewApi::Unary => Box::pin(rush::view_by_calls(load, gate, method(ENVELOPE_PATH)?)),
            ViewApi::Session => Box::pin(rush::view_in_session(load, gate, method(session::PATH)?)),
        })
    }
}
