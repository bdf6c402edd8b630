//! All that a gateway does for an HTTP call, with its connections to the caller and to a node.
//!
//! Callgrind counts only the thread that has entered `count`. The gateway runs on that thread, and the caller and the node
//! have threads of their own.

mod caller;
mod node;

use std::collections::BTreeMap;
use std::hint::black_box;
use std::thread;
use std::time::Duration;

use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::{Either, LocalBoxFuture, pending, select};
use gateway::{GatewayConfig, Options, Topology};
use ingress::{Gateway, ServeError};
use ledger::Shards;
use tokio::net::TcpListener;
use tokio::runtime::{Builder, Runtime};

use self::caller::Caller;
use crate::callgrind::{count, end_part, end_part_of};
use crate::workloads::OPERATIONS;

/// Far fewer than other workloads have operations, because each call takes hundreds of thousands of instructions.
const CALLS: usize = 200;

const STATEMENT_ROWS: usize = 50;

const YUAN: &str = r#""amount":{"amount":100,"currency":"CNY"}"#;

pub(crate) fn count_all() {
    route_deepest_path();
    make_calls(CALLS);
}

/// The time to find a route grows with the segments of its path, and with nothing else.
fn route_deepest_path() {
    let templates = transcode::routes().iter().map(transcode::Route::path);
    let template = templates.max_by_key(|it| (it.split('/').count(), it.len())).expect("a route");
    let id = format!("acc_{:032x}", u128::MAX);
    let parts = template.split(['{', '}']).zip([false, true].into_iter().cycle());
    let path: String = parts.map(|(part, is_id)| if is_id { id.as_str() } else { part }).collect();
    for _ in 0..OPERATIONS {
        let ids = count(|| ingress::path_parameters(black_box(&path)));
        assert_eq!(ids.len(), template.matches('{').count());
    }
    end_part("route/http");
}

fn make_calls(calls: usize) {
    let mut scene = Scene::start();
    let [payer, payee, merchant] = scene.run(|caller| {
        let body =
            r#"{"currency_code":"CNY","opening_balance":{"amount":1000000,"currency":"CNY"}}"#;
        [body; 3].map(|body| caller.create("/v1/accounts", body))
    });

    let body = format!(r#"{{"debit_account":"{payer}","credit_account":"{payee}",{YUAN}}}"#);
    let transfer = |caller: &mut Caller| drop(caller.post("/v1/transfers", &body));
    scene.run(|caller| (0..STATEMENT_ROWS).for_each(|_| transfer(caller)));
    scene.count("transfer/http", calls, transfer);

    let body = format!(r#"{{"merchant_account":"{merchant}",{YUAN}}}"#);
    let mut charges: Vec<_> =
        scene.run(|caller| (0..=calls).map(|_| caller.create("/v1/charges", &body)).collect());
    let body = format!(r#"{{"payer_account":"{payer}",{YUAN}}}"#);
    scene.count("pay/http", calls, |caller| {
        let charge = charges.pop().expect("a charge for each call");
        let paid = caller.post(&format!("/v1/{charge}:pay"), &body);
        assert!(paid.contains(r#""charge":{"#), "the charge is read back: {paid}");
    });

    scene.count("statement-of-50/http", calls, |caller| {
        let page = caller.get(&format!("/v1/{payee}/postings?limit={STATEMENT_ROWS}"));
        assert_eq!(page.matches("counter_account").count(), STATEMENT_ROWS);
    });
}

/// A gateway that runs only while its caller works.
struct Scene {
    gateway: LocalBoxFuture<'static, Result<(), ServeError>>,
    runtime: Runtime,
    caller: Caller,
}

impl Scene {
    fn start() -> Self {
        let shards = Shards::new(1).expect("one shard");
        let topology =
            Topology::everywhere(shards, &BTreeMap::from([(node::ID, node::start(shards))]));
        let gateway = Gateway::new(GatewayConfig::new(topology), Options::default());
        let runtime = new_runtime();
        let (grpc, http) = (listen(&runtime), listen(&runtime));
        let caller = Caller::connect(http.local_addr().expect("it is bound"));
        let gateway = gateway.expect("a sound configuration").with_http(http);
        let gateway = gateway.with_renewal_age(Duration::from_hours(1));
        Self { gateway: gateway.serve(grpc, pending().boxed_local()), runtime, caller }
    }

    fn run<T: Send>(&mut self, work: impl FnOnce(&mut Caller) -> T + Send) -> T {
        let Self { gateway, runtime, caller } = self;
        let (working, ended) = oneshot::channel::<()>();
        thread::scope(|scope| {
            let worker = scope.spawn(move || {
                let _working = working;
                work(caller)
            });
            if let Either::Left((stopped, _)) = runtime.block_on(select(gateway, ended)) {
                panic!("the gateway stopped: {stopped:?}");
            }
            worker.join().expect("every call succeeds")
        })
    }

    /// Makes one more call first, because a route's first call prepares its tables.
    fn count(&mut self, part: &str, calls: usize, mut call: impl FnMut(&mut Caller) + Send) {
        self.run(&mut call);
        count(|| self.run(|caller| (0..calls).for_each(|_| call(caller))));
        end_part_of(part, calls);
    }
}

fn new_runtime() -> Runtime {
    Builder::new_current_thread().enable_all().build().expect("a runtime starts")
}

fn listen(runtime: &Runtime) -> TcpListener {
    runtime.block_on(TcpListener::bind("127.0.0.1:0")).expect("a port is free")
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_counted_calls_succeed() {
        super::route_deepest_path();
        super::make_calls(2);
    }
}
