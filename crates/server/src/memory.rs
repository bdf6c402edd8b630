//! A node keeps the memory that it frees, so that its huge pages stay whole.
//!
//! A busy node frees several hundred megabytes with each spill, and needs them again within
//! seconds. mimalloc would return them to the system, which must then fault in and clear every page
//! again. Returning part of a huge page also splits it, whatever the delay, and that slows every
//! lookup in a large table.

use std::env;
use std::os::unix::process::CommandExt;
use std::process::Command;

/// mimalloc's setting of how long freed memory is kept, in milliseconds.
const PURGE_DELAY: &str = "MIMALLOC_PURGE_DELAY";

/// Never purge.
const PURGE_DELAY_MS: &str = "-1";

/// Sets the purge delay, unless the operator has. mimalloc reads it before `main` and has no safe
/// setter, so the process re-executes itself with the same arguments. Call this before anything
/// else.
pub(super) fn keep_freed_memory() {
    if env::var_os(PURGE_DELAY).is_some() {
        return;
    }
    let mut arguments = env::args_os();
    if let (Ok(program), Some(name)) = (env::current_exe(), arguments.next()) {
        let mut again = Command::new(program);
        // `exec` returns only on failure, and then the node is merely slower.
        let _refused = again.arg0(name).args(arguments).env(PURGE_DELAY, PURGE_DELAY_MS).exec();
    }
}
