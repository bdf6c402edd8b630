//! Hosts the processes under test: each in its own network namespace if permitted, or else all on
//! loopback, optionally with their own disks. A [`remote`] cluster is hosted by its owner.

pub(crate) mod bank;
pub(crate) mod cluster;
pub(crate) mod disks;
pub(crate) mod net;
pub(crate) mod proxy;
pub(crate) mod remote;
pub(crate) mod shell;
pub(crate) mod wires;

use std::fmt;

pub(crate) use launcher::Role;

/// Marks an error as a failure of the test bed. The history then proves nothing about the cluster.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TestBedFailed;

impl fmt::Display for TestBedFailed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the test bed failed, not the cluster")
    }
}
