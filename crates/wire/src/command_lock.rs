//! What nodes and the CLI agree on about the lock that lets one cluster command run at a time.

use std::time::Duration;

/// The metadata entry with the id of the command that makes a call.
pub const COMMAND_ID: &str = "paycore-command";

/// A lock that is not renewed for this long is free. It outlasts a round of renewals in which a
/// node does not answer.
pub const LAPSES_AFTER: Duration = Duration::from_secs(6);

/// The longest description of a lock's holder.
pub const HOLDER_BYTES_MAX: usize = 1_024;
