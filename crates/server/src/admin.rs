//! The admin port: liveness, readiness and metrics.
//!
//! It runs on its own thread and runtime, so a scrape costs the serving thread only one short
//! answer. The admin thread never reads the serving thread's state directly. It sends a probe
//! (`pulse.rs`), which the serving thread answers between two tasks in a few microseconds. So
//! `/livez` and systemd's watchdog prove that the thread that moves money is still running.
//!
//! - **Invariant:** the number, duration and size of requests are bounded, so a scrape can be slow
//!   but never delays payments.

mod http;
mod metrics;
mod notify;
mod process;
mod pulse;
pub(crate) mod series;
mod thread_load;
mod trace;

use std::thread::JoinHandle;

use tokio::sync::oneshot;

use crate::Sockets;
use app::config::Trace;
use app::exit::Failure;

pub(crate) use metrics::Metrics;
pub use notify::Supervisor;
pub(crate) use process::{flag, float};
pub(crate) use pulse::answer;
pub(crate) use pulse::{LivenessProbe, Reading, Sample};

/// The admin thread, which stops when this is dropped.
pub(crate) struct Admin {
    stop: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<()>>,
    traces: trace::Traces,
}

#[derive(Clone, Debug, Default)]
pub struct Ports {
    pub admin: Option<String>,
    pub trace: Trace,
    /// Sockets that are already open, for this port and the others.
    pub sockets: Sockets,
}

impl Admin {
    /// Opens the admin port, if one is configured, and starts the admin thread.
    pub(crate) fn open(
        ports: &Ports,
        metrics: Metrics,
        pulse: LivenessProbe,
        supervisor: Supervisor,
    ) -> Result<Self, Failure> {
        let address = ports.admin.as_deref();
        let listener = address.map(|address| {
            let bound = ports.sockets.listen_std(address);
            bound.map_err(|why| {
                Failure::io(format!("the admin port cannot listen on {address}"), &why)
            })
        });
        let listener = listener.transpose()?;
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .map_err(|why| Failure::io("the admin runtime", &why))?;
        let entered = runtime.enter();
        let traces = trace::Traces::begin(&ports.trace, metrics.about())?;
        drop(entered);
        let (stop, stopped) = oneshot::channel::<()>();
        let work = async move {
            let port = http::serve(listener, metrics.clone(), pulse.clone());
            let ended = async {
                let _ = stopped.await;
            };
            tokio::select! {
                () = port => {}
                () = metrics.keep() => {}
                () = supervisor.watch(&pulse) => {}
                () = ended => {}
            }
        };
        let thread = std::thread::Builder::new().name("admin".to_owned());
        let thread = thread
            .spawn(move || runtime.block_on(work))
            .map_err(|why| Failure::io("the admin thread", &why))?;
        if let Some(address) = address {
            tracing::info!(address, "admin port opened");
        }
        Ok(Self { stop: Some(stop), thread: Some(thread), traces })
    }
}

impl Drop for Admin {
    fn drop(&mut self) {
        self.traces.end();
        drop(self.stop.take());
        if let Some(thread) = self.thread.take()
            && thread.join().is_err()
        {
            tracing::error!("the admin thread panicked");
        }
    }
}
