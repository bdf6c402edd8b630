//! Where the processes run: each in a network namespace of its own, when that is allowed, or all on this machine's
//! loopback; and on what disks.

pub(crate) mod bank;
pub(crate) mod cluster;
pub(crate) mod disks;
pub(crate) mod net;
pub(crate) mod proxy;
pub(crate) mod shell;
pub(crate) mod wires;

use std::fmt;

pub(crate) use launcher::Role;

/// What an error says beside its reason when the test bed itself has failed: whatever the history says then, it says nothing of
/// the cluster.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BedFailed;

impl fmt::Display for BedFailed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the test bed failed, not the cluster")
    }
}
