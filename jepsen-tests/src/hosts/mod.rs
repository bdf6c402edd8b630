//! Hosts the processes under test: each in its own network namespace if permitted, or else all on
//! loopback, optionally with their own disks.

pub(crate) mod bank;
pub(crate) mod cluster;
pub(crate) mod disks;
pub(crate) mod net;
pub(crate) mod process;
pub(crate) mod proxy;
pub(crate) mod shell;
pub(crate) mod wires;

use std::fmt;

/// A process of the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Role {
    /// A node, by its id.
    Node(u64),
    /// A gateway, numbered from 1.
    Gateway(u64),
    /// The simulated bank. It is not part of the cluster, and no faults target it.
    Bank,
}

/// Marks an error as a failure of the test bed. The history then proves nothing about the cluster.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BedFailed;

impl fmt::Display for BedFailed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the test bed failed, not the cluster")
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Node(id) => write!(f, "n{id}"),
            Self::Gateway(number) => write!(f, "g{number}"),
            Self::Bank => f.write_str("bank"),
        }
    }
}
