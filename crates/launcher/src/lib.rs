//! Runs a cluster as child processes on this machine, for the bench, the sandbox, the system tests and the Jepsen tests.
//!
//! A user takes [free addresses](free_block), writes a [`Topology`], and gives a [`Cluster`] the command for each [`Role`].
//! The user builds that command, so it decides the binary, the environment and the network namespace.
//!
//! A [`Process`] is killed when it is dropped. An owner that is itself killed drops nothing, so a child can also be told to
//! [end with its parent](child_of_this_thread).
//!
//! This crate knows paycore only by its command line and uses no other workspace crate, so black-box tests can use it.

mod cluster;
mod parent;
mod ports;
mod process;
mod topology;

pub use cluster::{Cluster, Role, isolated_command};
pub use parent::{child_of_this_thread, follow_parent};
pub use ports::{free_address, free_block};
pub use process::Process;
pub use rustix::process::Signal;
pub use topology::{Gateway, Topology, node_section};
