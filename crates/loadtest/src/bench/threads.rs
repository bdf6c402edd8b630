//! The threads of the load generator, and of the processes that a run starts.

use std::num::NonZeroUsize;

use anyhow::Context;
use tokio::sync::oneshot;
use tokio::task::LocalSet;

use super::args::Args;

/// The maximum per process: one thread for each group of the largest cluster.
pub(super) const THREADS_MAX: u16 = 64;

#[derive(Clone, Copy, Debug)]
pub(super) struct Threads {
    pub(super) node: u16,
    pub(super) gateway: u16,
}

impl Threads {
    /// The flags' values, or else an equal share of this machine's cores.
    pub(super) fn of(args: &Args, nodes: u8) -> Self {
        let each = share(cores(), nodes);
        Self {
            node: args.node_threads.unwrap_or(each),
            gateway: args.gateway_threads.unwrap_or(each),
        }
    }
}

/// The generator's threads share one scheduler, so the default stays small.
pub(super) fn of_generator(args: &Args) -> usize {
    args.generator_threads.map_or((cores() / 4).clamp(1, 4), usize::from)
}

/// Work on a thread of its own. It is cancelled when this is dropped.
pub(super) struct Apart<T>(oneshot::Receiver<Result<T, app::exit::Failure>>);

/// Starts `work` on a new thread, with its own runtime and sockets.
pub(super) fn apart<T: Send + 'static, F: Future<Output = anyhow::Result<T>>>(
    name: String,
    work: impl FnOnce() -> F + Send + 'static,
) -> anyhow::Result<Apart<T>> {
    let (mut done, result) = oneshot::channel();
    std::thread::Builder::new().name(name).spawn(move || {
        let ended = app::block_on(LocalSet::new().run_until(async {
            tokio::select! {
                ended = Box::pin(work()) => Ok(Some(ended?)),
                () = done.closed() => Ok(None),
            }
        }));
        if let Some(ended) = ended.transpose() {
            drop(done.send(ended));
        }
    })?;
    Ok(Apart(result))
}

impl<T> Apart<T> {
    pub(super) async fn join(self) -> anyhow::Result<T> {
        Ok(self.0.await.context("a thread of the generator ended early")??)
    }
}

fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, NonZeroUsize::get)
}

fn share(cores: usize, nodes: u8) -> u16 {
    let processes = usize::from(nodes).saturating_add(1);
    let each = cores.checked_div(processes).and_then(|each| u16::try_from(each).ok());
    each.unwrap_or(THREADS_MAX).clamp(1, THREADS_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_and_the_gateway_share_the_cores() {
        assert_eq!([share(2, 3), share(8, 1), share(18, 3), share(512, 1)], [1, 4, 4, 64]);
    }
}
