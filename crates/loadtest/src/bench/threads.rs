//! The threads of the load generator, and of the processes that a run starts.

use std::num::NonZeroUsize;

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
