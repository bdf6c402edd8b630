//! The network between the processes, with partitions: iptables rules between namespaces, or
//! proxies on loopback.

use super::Role;
use super::net::Net;
use super::proxy::Proxies;

#[derive(Clone, Debug)]
pub(crate) enum Wires {
    Net(Net),
    Proxies(Proxies),
}

impl Wires {
    /// Blocks all traffic from `from` to `to`.
    pub(crate) fn cut(&self, from: Role, to: Role) -> anyhow::Result<()> {
        match self {
            Self::Net(net) => net.cut(from, to),
            Self::Proxies(proxies) => {
                proxies.cut(from, to);
                Ok(())
            }
        }
    }

    /// The traffic to a process that was blocked so far, and its unit.
    pub(crate) fn missed(&self, at: Role) -> anyhow::Result<(u64, &'static str)> {
        match self {
            Self::Net(net) => Ok((net.dropped(at)?, "packets")),
            Self::Proxies(proxies) => Ok((proxies.held(at), "bytes")),
        }
    }

    /// Removes all network faults of a process.
    pub(crate) fn heal(&self, at: Role) -> anyhow::Result<()> {
        match self {
            Self::Net(net) => net.heal(at),
            Self::Proxies(proxies) => {
                proxies.heal(at);
                Ok(())
            }
        }
    }

    /// The namespaces, for faults that need them. Fails on loopback.
    pub(crate) fn net(&self) -> anyhow::Result<&Net> {
        match self {
            Self::Net(net) => Ok(net),
            Self::Proxies(_) => anyhow::bail!("there are no namespaces"),
        }
    }
}
